// The sandbox that scripts run in: a Lua 5.1 interpreter with no access to files or the operating system, and
// with read-only libraries and globals. Scripts run one at a time in a dedicated Lua thread.
//
// The sandbox isolates interpreter failures. A WebAssembly trap, a stack overflow or running out of memory
// fails the script and marks the sandbox as broken. The code that created the sandbox must then replace it.
// Only exceptions from the server's own code are rethrown.
import { beforeNul, byteText } from "../../base/byte-text.ts";
import { ReplyError } from "../../resp/errors.ts";
import { openLibraries } from "../libraries/libraries.ts";
import { Values } from "../libraries/values.ts";
import {
  DEBUG,
  LUA_ERRMEM,
  LUA_GCCOLLECT,
  LUA_GLOBALSINDEX,
  LUA_OK,
  LUA_REGISTRYINDEX,
  LUA_TSTRING,
  LUA_TTABLE,
  LUA_YIELD,
  type Pointer,
} from "../lua/c-api.ts";
import { LuaError, LuaOutOfMemory } from "../lua/lua-error.ts";
import { type HostFunction, Lua } from "../lua/lua.ts";
import { lineText } from "../values/line-text.ts";
import { baseFunctions, plainPcall } from "./base-functions.ts";
import { registerCoroutines } from "./coroutines.ts";
import { describeException, failureOf, OUT_OF_SCRIPT_MEMORY, type ScriptFailure } from "./failures.ts";
import { LongRuns, PCALL_SOURCE } from "./long-runs.ts";
import { registerRandom } from "./random.ts";
import { ReadOnlyTables } from "./read-only.ts";
import { widenIntegers } from "./wide-integers.ts";

/** Base library functions that are removed because they access files, print, or bypass read-only tables. */
const REMOVED = ["dofile", "getfenv", "loadfile", "newproxy", "print", "setfenv"];

/** Global library tables. Each one that exists is made read-only. */
const LIBRARIES = [
  "bit",
  "cjson",
  "cmsgpack",
  "coroutine",
  "math",
  "os",
  "redis",
  "string",
  "struct",
  "table",
];

/** Permanent slots on the main thread's stack: the real globals table, and the thread that scripts run in. */
const GLOBALS = 1;
const THREAD = 2;

export type { ScriptFailure };

/** Returned when a script was suspended. Call `resume` to continue it. */
export const SUSPENDED = Symbol("suspended");
export type ScriptStop = ScriptFailure | typeof SUSPENDED;

export class Sandbox {
  readonly lua: Lua;
  /** The Lua thread that scripts run in. It is replaced after a script error. */
  thread: Pointer = 0;
  readonly longRuns: LongRuns;
  /** True once the interpreter has failed. Its state may be inconsistent, so no code may run in it any more. */
  isBroken = false;
  /** Called once when the sandbox breaks, with the script's error. */
  onBroken: (text: string) => void = () => {};
  readonly #tables: ReadOnlyTables;
  readonly #values: Values;
  readonly #debugRecord: Pointer;
  /**
   * Lua registry references: the real globals table, and the metatable that raises an error for undefined
   * names.
   */
  readonly #globals: number;
  #strictMetatable = 0;

  /** @param fill adds the server API to the globals table, which is on top of the stack */
  constructor(
    interpreter: WebAssembly.Module,
    limitBytes: () => number,
    fill: (lua: Lua, L: Pointer) => void,
  ) {
    const lua = (this.lua = new Lua(interpreter, limitBytes));
    const { api, state } = lua;
    this.#values = new Values(lua);
    this.longRuns = new LongRuns(lua, () => this.thread);
    api.luaopen_base(state);
    api.luaopen_table(state);
    api.luaopen_string(state);
    api.luaopen_math(state);
    this.#tables = new ReadOnlyTables(lua);
    openLibraries(lua, state, (L) => this.#tables.protect(L));
    api.lua_settop(state, 0);
    api.lua_pushvalue(state, LUA_GLOBALSINDEX);
    for (const name of REMOVED) {
      api.lua_pushnil(state);
      api.lua_setfield(state, GLOBALS, lua.name(name));
    }
    for (const [name, run] of Object.entries(baseFunctions(lua))) lua.register(state, name, run);
    widenIntegers(lua, state, GLOBALS);
    api.lua_getfield(state, GLOBALS, lua.name("math"));
    registerRandom(lua, state);
    api.lua_getfield(state, GLOBALS, lua.name("coroutine"));
    registerCoroutines(lua, state, (L) => this.longRuns.isScriptThread(L));
    this.longRuns.pushProtectedCall(state, plainPcall);
    api.lua_setfield(state, GLOBALS, lua.name("pcall"));
    api.lua_settop(state, GLOBALS);
    fill(lua, state);
    this.#lock(state);
    api.lua_pushvalue(state, GLOBALS);
    this.#globals = api.luaL_ref(state, LUA_REGISTRYINDEX);
    this.#debugRecord = api.malloc(DEBUG.size);
    api.lua_settop(state, GLOBALS);
    this.#replaceThread();
  }

  /** Makes the libraries and globals read-only, so that a script cannot affect other scripts. */
  #lock(L: Pointer): void {
    const { lua } = this;
    const { api } = lua;
    for (const name of LIBRARIES) {
      api.lua_getfield(L, GLOBALS, lua.name(name));
      if (api.lua_type(L, -1) === LUA_TTABLE) {
        this.#tables.protect(L);
        api.lua_setfield(L, GLOBALS, lua.name(name));
      } else api.lua_settop(L, -2);
    }
    this.#aliasApi(L, GLOBALS);
    this.#tables.registerFunctions(L);
    // Reading an undefined global raises an error instead of returning nil.
    api.lua_createtable(L, 0, 2);
    lua.register(L, "__index", (at) => {
      throw new LuaError(
        `Script attempted to access nonexistent global variable '${byteText(lua.readBytes(at, 2) ?? new Uint8Array(0))}'`,
      );
    });
    api.lua_pushvalue(L, -1);
    this.#tables.protect(L);
    api.lua_setfield(L, -2, lua.name("__metatable")); // `getmetatable` returns this read-only proxy
    api.lua_pushvalue(L, -1);
    this.#strictMetatable = api.luaL_ref(L, LUA_REGISTRYINDEX);
    api.lua_setmetatable(L, GLOBALS);
    api.lua_pushvalue(L, GLOBALS);
    this.#tables.protect(L);
    api.lua_pushvalue(L, -1);
    api.lua_setfield(L, GLOBALS, lua.name("_G"));
    api.lua_replace(L, LUA_GLOBALSINDEX);
  }

  /** Defines `server`, which is Valkey's name for `redis`, in the table at the stack index `globals`. */
  #aliasApi(L: Pointer, globals: number): void {
    const { lua } = this;
    lua.api.lua_getfield(L, globals, lua.name("redis"));
    lua.api.lua_setfield(L, globals, lua.name("server"));
  }

  /**
   * Creates an alternative globals table that contains only a read-only `redis` table and its alias.
   * @param table Lua registry reference to that table
   * @returns a registry reference to the new globals, for `useGlobals`
   */
  createApiGlobals(table: number): number {
    const { lua } = this;
    const { api, state } = lua;
    api.lua_createtable(state, 0, 2);
    api.lua_rawgeti(state, LUA_REGISTRYINDEX, table);
    this.#makeStrict(state);
    this.#tables.protect(state);
    api.lua_setfield(state, -2, lua.name("redis"));
    this.#aliasApi(state, api.lua_gettop(state));
    this.#makeStrict(state);
    return api.luaL_ref(state, LUA_REGISTRYINDEX);
  }

  /**
   * Makes the table on top of the stack raise an error, instead of returning nil, when a missing key is read.
   */
  #makeStrict(L: Pointer): void {
    const { api } = this.lua;
    api.lua_rawgeti(L, LUA_REGISTRYINDEX, this.#strictMetatable);
    api.lua_setmetatable(L, -2);
  }

  /**
   * Switches the globals that all compiled code sees, including code compiled later. Default: the standard
   * globals.
   */
  useGlobals(globals = this.#globals): void {
    if (this.isBroken) return;
    const { api, state } = this.lua;
    api.lua_getmetatable(state, LUA_GLOBALSINDEX);
    api.lua_rawgeti(state, LUA_REGISTRYINDEX, globals);
    api.lua_setfield(state, -2, this.lua.name("__index"));
    api.lua_settop(state, -2);
  }

  #replaceThread(): void {
    const { api, state } = this.lua;
    api.lua_settop(state, GLOBALS);
    this.thread = api.lua_newthread(state);
    this.longRuns.installHook(this.thread);
  }

  /**
   * Compiles a script.
   * @returns its Lua registry reference, or the error message (one character per byte)
   */
  compile(code: Uint8Array, name: string): number | string {
    const { lua } = this;
    const { api, state } = lua;
    try {
      let reference: number | undefined;
      const status = lua.protectedCall(state, (L) => {
        if (lua.load(L, code, lua.name(name)) !== LUA_OK) api.lua_error(L);
        reference = api.luaL_ref(L, LUA_REGISTRYINDEX);
        return 0;
      });
      const text = status === LUA_OK ? "" : lineText(lua.readBytes(state, -1)!);
      api.lua_settop(state, THREAD);
      if (reference === undefined) this.#breakIfOutOfMemory();
      return reference ?? text;
    } catch (error) {
      return this.#handleException(error).text.replace(/^ERR /, "");
    }
  }

  /** Releases a Lua registry reference. */
  release(reference: number): void {
    this.#maintain(({ api, state }) => api.luaL_unref(state, LUA_REGISTRYINDEX, reference));
  }

  collectGarbage(): void {
    this.#maintain(({ api, state }) => api.lua_gc(state, LUA_GCCOLLECT, 0));
  }

  #maintain(work: (lua: Lua) => void): void {
    try {
      if (!this.isBroken) work(this.lua);
    } catch (error) {
      this.#handleException(error);
    }
  }

  /**
   * Runs a compiled function. Returns undefined on success. The function's first result is then the only
   * value on the stack of `thread`, until `finish` is called.
   * @param prepare sets globals with `setGlobal` and pushes the function's `args` arguments. It must not run
   * script code or raise an error.
   */
  run(reference: number, prepare: HostFunction, args = 0): ScriptStop | undefined {
    const { api, state } = this.lua;
    try {
      // No protected call is needed. Only an allocation can fail, which breaks the sandbox in any case.
      prepare(state, this.lua);
      const L = this.thread;
      if (this.#values.argumentCount(L) > 0) api.lua_settop(L, 0); // the previous result
      api.lua_rawgeti(L, LUA_REGISTRYINDEX, reference);
      if (args > 0) api.lua_xmove(state, L, args);
    } catch (error) {
      return this.#handleException(error);
    }
    return this.resume(args);
  }

  /**
   * Resumes the suspended script.
   * @param args number of values on the thread's stack to pass to it
   */
  resume(args = 0): ScriptStop | undefined {
    const { api, state } = this.lua;
    const L = this.thread;
    try {
      this.longRuns.startPolling();
      const status = api.lua_resume(L, args);
      this.longRuns.stopPolling();
      if (status === LUA_YIELD) return SUSPENDED;
      if (status !== LUA_OK) return this.#fail(L, status);
      this.#tables.restore(state);
      if (this.#values.argumentCount(L) !== 1) api.lua_settop(L, 1); // keep the first result, or nil
      return undefined;
    } catch (error) {
      return this.#handleException(error);
    }
  }

  /** Pops the value on top of the main thread's stack and stores it as a global. */
  setGlobal(name: Pointer): void {
    const { api, state } = this.lua;
    api.lua_setfield(state, GLOBALS, name);
  }

  /**
   * Passes the last script's result to `use` as its argument, and removes the result from the stack.
   * @param tryFirst runs without a protected call, so it must not allocate in Lua. Returns true if `use` is not needed.
   */
  finish(use: HostFunction, tryFirst?: (L: Pointer) => boolean): ScriptFailure | undefined {
    const { thread } = this;
    try {
      if (tryFirst?.(thread) === true) {
        this.#values.pop(thread);
        this.#breakIfOutOfMemory();
        return undefined;
      }
      this.longRuns.startPolling();
      const status = this.lua.protectedCall(thread, use, 1);
      this.longRuns.stopPolling();
      if (status !== LUA_OK) return this.#fail(thread, status);
      this.#breakIfOutOfMemory();
      return undefined;
    } catch (error) {
      return this.#handleException(error);
    }
  }

  /**
   * Converts an exception that unwound the interpreter to a script failure, and marks the sandbox as broken.
   * Rethrows an exception that indicates a bug in the server.
   */
  #handleException(error: unknown): ScriptFailure {
    const isInServer = this.lua.isInServer || this.lua.api.isInEngine() !== 0;
    if (isInServer && !(error instanceof ReplyError)) throw error;
    const text = error instanceof LuaOutOfMemory ? OUT_OF_SCRIPT_MEMORY : describeException(error);
    this.#break(text);
    return failureOf(text);
  }

  /**
   * Marks the sandbox as broken if it has reached its memory limit, even if the script caught the error. Lua
   * 5.1 does not collect garbage when an allocation fails, so later scripts would fail too.
   */
  #breakIfOutOfMemory(): void {
    if (this.lua.hasReachedLimit) this.#break(OUT_OF_SCRIPT_MEMORY);
  }

  #break(text: string): void {
    this.isBroken = true;
    this.onBroken(text);
  }

  /** Converts the Lua error that ended a thread to a script failure, and replaces the script's thread. */
  #fail(L: Pointer, status: number): ScriptFailure {
    // After a memory error, the whole interpreter must be replaced. Its memory never shrinks, and may be full
    // of values that a function library still references.
    if (status === LUA_ERRMEM) throw new LuaOutOfMemory();
    const failure = { ...this.#error(L), location: this.#errorLocation(L) };
    this.#tables.restore(this.lua.state);
    this.#replaceThread();
    this.#breakIfOutOfMemory();
    return failure;
  }

  #error(L: Pointer): Pick<ScriptFailure, "text" | "isCounted"> {
    const { lua, longRuns } = this;
    const { api, state } = lua;
    if (api.lua_type(L, -1) !== LUA_TTABLE)
      return { text: `ERR ${this.#errorToString(L)}`, isCounted: false };
    const error = { text: "ERR unknown error", isCounted: false };
    const takeText = (at: Pointer): void => {
      const bytes = lua.readBytes(at, -1);
      if (bytes !== undefined) error.text = lineText(beforeNul(bytes));
    };
    // The table's __index metamethod is script code: it may fail or loop.
    api.lua_xmove(L, state, 1);
    longRuns.installHook(state);
    longRuns.startPolling();
    const readFields: HostFunction = (at) => {
      api.lua_getfield(at, 1, lua.name("err"));
      takeText(at);
      api.lua_getfield(at, 1, lua.name("ignore_error_stats_update"));
      error.isCounted = api.lua_toboolean(at, -1) !== 0;
      return 0;
    };
    if (lua.protectedCall(state, readFields, 1) !== LUA_OK && api.lua_type(state, -1) === LUA_TTABLE) {
      // The metamethod itself raised an error table, for example because the script was killed.
      api.lua_pushstring(state, lua.name("err"));
      api.lua_rawget(state, -2);
      takeText(state);
    }
    longRuns.stopPolling();
    return error;
  }

  /** Returns the error value on top of the stack, formatted with `tostring`. */
  #errorToString(L: Pointer): string {
    const { api, state } = this.lua;
    if (api.lua_type(L, -1) !== LUA_TSTRING) {
      api.lua_getfield(state, GLOBALS, this.lua.name("tostring"));
      api.lua_xmove(L, state, 1);
      const status = api.lua_pcall(state, 1, 1, 0);
      api.lua_xmove(state, L, 1);
      if (status !== LUA_OK) return "error in error handling";
    }
    return lineText(beforeNul(this.lua.readBytes(L, -1) ?? new Uint8Array(0)));
  }

  /**
   * Returns the source location of an error: the function that raised the error, or its caller if that
   * function is native (written in C or JavaScript).
   */
  #errorLocation(L: Pointer): string | undefined {
    const { lua } = this;
    const { api } = lua;
    const record = this.#debugRecord;
    let isRaised = false;
    for (let level = 0; api.lua_getstack(L, level, record) !== 0; level++) {
      api.lua_getinfo(L, lua.name("Sl"), record);
      const source = lineText(beforeNul(lua.bytes.subarray(lua.u32[(record + DEBUG.source) >>> 2])));
      if (source === PCALL_SOURCE || source === "=(tail call)") continue;
      const isHost = lua.bytes[lua.u32[(record + DEBUG.what) >>> 2]!] === 67; // "C"
      if (!isHost || isRaised) return `${source}:${lua.u32[(record + DEBUG.line) >>> 2]! | 0}`;
      isRaised = true;
    }
    return undefined;
  }
}
