// A Lua 5.1 interpreter: its C API (`api`), its memory, and what a host needs around them. Strings are bytes here as
// they are in Lua.
//
// Lua's memory grows, and each growth replaces the views `bytes`, `u32` and `f64`: they are read anew after any call into Lua.
import { byteText } from "../../resp/byte-text.ts";
import { copyBytes } from "../../resp/copies.ts";
import {
  LUA_ERRMEM,
  LUA_GCCOUNT,
  LUA_GCCOUNTB,
  LUA_REGISTRYINDEX,
  type LuaApi,
  type Pointer,
} from "./c-api.ts";
import type { LuaModules } from "./compile.ts";
import { importsOf, POLL_INTERVAL } from "./imports.ts";
import { LuaError, LuaOutOfMemory } from "./lua-error.ts";
import { requireStackHeadroom } from "./stack-headroom.ts";

/**
 * A function scripts can call. Its arguments are on the stack of `L` from 1 on; it pushes its results and returns how
 * many. It fails by throwing a LuaError, or by what the C API itself raises (luaL_argerror, lua_error, …): both throw
 * through it, so it must hold nothing that has to be given back, or do that in a `finally`.
 */
export type HostFunction = (L: Pointer, lua: Lua) => number;

/** C code on its way down (patterns, sorting, the parser) needs far more than the 64 KiB that the module has. */
const C_STACK_BYTES = 1 << 20;

/** The first byte of bytecode. */
const ESCAPE = 27;
const SPACE = 32;

const SCRATCH_BYTES = 65_536;

/** Offset in `lua_State` of the number of nested C calls, including those of the threads that resumed this one. */
export const C_CALLS = 52;
/** So few nested C calls take only a small part of the runtime's stack. */
const SHALLOW_C_CALLS = 16;

/** A module of one import, `e.f`, which it exports again: only functions of WASM can stand in its tables. */
const wrapper = (parameters: number, results: number): WebAssembly.Module => {
  const type = [
    0x60,
    parameters,
    ...Array<number>(parameters).fill(0x7f),
    results,
    ...Array<number>(results).fill(0x7f),
  ];
  return new WebAssembly.Module(
    // prettier-ignore
    new Uint8Array([
      0, 0x61, 0x73, 0x6d, 1, 0, 0, 0,
      1, type.length + 1, 1, ...type, // types: one
      2, 7, 1, 1, 0x65, 1, 0x66, 0, 0, // imports: "e" "f"
      7, 5, 1, 1, 0x66, 0, 0, // exports: "f"
    ]),
  );
};

export class Lua {
  readonly api: LuaApi;
  /** The main thread. */
  readonly state: Pointer;
  /** All of the interpreter's memory. */
  bytes = new Uint8Array(0);
  /** The same as 32-bit words: index = address >> 2. */
  u32 = new Uint32Array(0);
  /** The same as doubles: index = address >> 3. */
  f64 = new Float64Array(0);
  /** Where readLength() and friends have lengths written to. */
  readonly lengthAt: Pointer;
  /** C's function pointers are places in it. */
  readonly functions: WebAssembly.Table;
  /**
   * True while a script is calling the server's code, and afterwards if that code threw. Such an exception is a bug in the
   * server and must stop the node. Any other exception can only have damaged the interpreter.
   */
  isInServer = false;
  /** True once an allocation has failed. */
  hasReachedLimit = false;
  /** Called every few milliseconds while library code runs. It must not call into Lua, but may throw. */
  onPoll: () => void = () => {};
  /** Work that host functions may do before the next poll. */
  #fuel = POLL_INTERVAL;
  readonly #names = new Map<string, Pointer>();
  readonly #hostFunction = wrapper(1, 1);
  /** What `attempt` runs, and in Lua's registry the function that runs it. */
  #attempted: HostFunction = () => 0;
  readonly #attempt: number;
  /** Where short strings lie while Lua copies them. */
  readonly #scratch: Pointer;

  /** @param limitBytes what the interpreter may use in all, asked when it needs more; Lua raises "not enough memory" there */
  constructor({ interpreter, allocator }: LuaModules, limitBytes: () => number) {
    const { exports } = new WebAssembly.Instance(
      interpreter,
      importsOf({
        instance: () => this,
        limitBytes,
        grown: () => this.#refresh(),
        refused: () => (this.hasReachedLimit = true),
        poll: () => this.onPoll(),
        // The only unprotected operations that can fail are allocations, such as growing the stack of another thread.
        panic: () => {
          throw new LuaOutOfMemory();
        },
      }),
    );
    const api = (this.api = exports as unknown as LuaApi);
    this.functions = exports["__indirect_function_table"] as WebAssembly.Table;
    api.emscripten_stack_init();
    (exports["__wasm_call_ctors"] as () => void)();
    // Compiled C takes it for granted that its stack begins at a multiple of 16; printf loses digits otherwise.
    api.stackRestore((api.malloc(C_STACK_BYTES) + C_STACK_BYTES) & ~15);
    this.#refresh();
    this.lengthAt = api.malloc(8);
    this.#scratch = api.malloc(SCRATCH_BYTES);
    const memory = new WebAssembly.Instance(allocator, { env: { memory: api.memory }, interpreter: exports });
    this.state = api.lua_newstate(this.#placeFunction(memory.exports["reallocate"]), 0);
    this.pushFunction(this.state, (L) => this.#attempted(L, this));
    this.#attempt = api.luaL_ref(this.state, LUA_REGISTRYINDEX);
  }

  #refresh(): void {
    this.bytes = new Uint8Array(this.api.memory.buffer);
    this.u32 = new Uint32Array(this.api.memory.buffer);
    this.f64 = new Float64Array(this.api.memory.buffer);
  }

  /**
   * Precedes a call from thread `L` into the server's code; `leaveServer` follows if that returns. A stack overflow in the
   * server could leave a key half changed, so if the stack is nearly full it overflows here instead.
   * @param L undefined = the depth is unknown
   */
  enterServer(L: Pointer | undefined): void {
    if (L === undefined || this.bytes[L + C_CALLS]! > SHALLOW_C_CALLS) requireStackHeadroom();
    this.isInServer = true;
  }

  leaveServer(): void {
    this.isInServer = false;
  }

  /** Runs `call` between `enterServer` and `leaveServer`. */
  inServer<T>(L: Pointer | undefined, call: () => T): T {
    this.enterServer(L);
    const result = call();
    this.leaveServer();
    return result;
  }

  /** Accounts for loop iterations of a host function, so that it is polled like the C code. */
  spend(iterations: number): void {
    for (this.#fuel -= iterations; this.#fuel <= 0; this.#fuel += POLL_INTERVAL) this.onPoll();
  }

  /** The address of a zero-terminated text that stays for good: for names in the source, never for what clients send. */
  name(text: string): Pointer {
    const known = this.#names.get(text);
    if (known !== undefined) return known;
    const encoded = new TextEncoder().encode(text);
    const at = this.api.malloc(encoded.length + 1);
    if (at === 0) throw new LuaOutOfMemory();
    this.bytes.set(encoded, at);
    this.bytes[at + encoded.length] = 0;
    this.#names.set(text, at);
    return at;
  }

  /** What Lua's values take, garbage included. */
  get usedBytes(): number {
    const { api, state } = this;
    return api.lua_gc(state, LUA_GCCOUNT, 0) * 1024 + api.lua_gc(state, LUA_GCCOUNTB, 0);
  }

  /** The zero-terminated text at an address, one character per byte. */
  textAt(at: Pointer): string {
    return byteText(this.bytes, at, this.bytes.indexOf(0, at));
  }

  static isBytecode(code: Uint8Array): boolean {
    return code[0] === ESCAPE;
  }

  /**
   * Pushes a chunk as a function, or what is wrong with it. Bytecode is taken for text, and so for an error: Lua does not check
   * what it does.
   * @returns LUA_OK or another status
   */
  load(L: Pointer, code: Uint8Array, name: Pointer): number {
    const { api } = this;
    const isBytecode = Lua.isBytecode(code);
    const length = code.length + (isBytecode ? 1 : 0);
    const at = api.malloc(length);
    if (at === 0 && length > 0) {
      this.pushText(L, "not enough memory");
      return LUA_ERRMEM;
    }
    this.bytes[at] = SPACE;
    this.bytes.set(code, at + length - code.length);
    const status = api.luaL_loadbuffer(L, at, length, name);
    api.free(at);
    return status;
  }

  /** Pushes a string of these bytes. */
  pushBytes(L: Pointer, bytes: Uint8Array): void {
    this.pushFrom(L, bytes, 0, bytes.length);
  }

  /** Pushes a string of `length` bytes that lie at `from`, without a view of them if they are few. */
  pushFrom(L: Pointer, bytes: Uint8Array, from: number, length: number): void {
    const { api } = this;
    if (length > SCRATCH_BYTES) return this.#pushLarge(L, bytes.subarray(from, from + length));
    const at = this.#scratch;
    copyBytes(bytes, from, from + length, this.bytes, at);
    api.lua_pushlstring(L, at, length);
  }

  /** The bytes pass through a block of Lua's own, which its garbage collector gives back even if there is no memory for the string. */
  #pushLarge(L: Pointer, bytes: Uint8Array): void {
    const { api } = this;
    const at = api.lua_newuserdata(L, bytes.length);
    this.bytes.set(bytes, at);
    api.lua_pushlstring(L, at, bytes.length);
    api.lua_remove(L, -2);
  }

  /** Pushes a text as UTF-8. */
  pushText(L: Pointer, text: string): void {
    this.pushBytes(L, new TextEncoder().encode(text));
  }

  /**
   * The bytes of a string or number at `index`, good until the next call into Lua; undefined = it is neither. A number
   * becomes a string where it stands, which confuses lua_next if it is a key.
   */
  readBytes(L: Pointer, index: number): Uint8Array | undefined {
    const at = this.api.lua_tolstring(L, index, this.lengthAt);
    return at === 0 ? undefined : this.bytes.subarray(at, at + this.u32[this.lengthAt >>> 2]!);
  }

  /** The string argument of a host function, good until the next call into Lua; raises "bad argument" if it is none. */
  checkBytes(L: Pointer, argument: number): Uint8Array {
    const at = this.api.luaL_checklstring(L, argument, this.lengthAt);
    return this.bytes.subarray(at, at + this.u32[this.lengthAt >>> 2]!);
  }

  /** Pushes a function of the host's. Each call makes a new one that stays for good: for those in the source. */
  pushFunction(L: Pointer, run: HostFunction): void {
    this.api.lua_pushcclosure(L, this.functionPointer(run), 0);
  }

  /** A function of the host's as lua_pushcclosure takes it, any number of times. It stays for good. */
  functionPointer(run: HostFunction): number {
    const call = (state: Pointer): number => {
      try {
        return run(state, this);
      } catch (error) {
        if (error instanceof LuaError) this.#raise(state, error);
        // A longjmp passes through. The sandbox catches anything else.
        throw error;
      }
    };
    return this.#place(this.#hostFunction, call);
  }

  /**
   * Calls a function of the host's so that an error of Lua's ends it alone: not even a string can be pushed without one, once
   * memory is used up. Its arguments, on the stack, are taken; then its results stand there, or the error.
   * @returns LUA_OK or another status
   */
  attempt(L: Pointer, run: HostFunction, args = 0, results = 0): number {
    const { api } = this;
    this.#attempted = run;
    api.lua_rawgeti(L, LUA_REGISTRYINDEX, this.#attempt);
    if (args > 0) api.lua_insert(L, -1 - args);
    return api.lua_pcall(L, args, results, 0);
  }

  /** What is run by `attempt` finds the table at `index` at LUA_ENVIRONINDEX from here on. */
  setAttemptGlobals(L: Pointer, index: number): void {
    const { api } = this;
    api.lua_pushvalue(L, index);
    api.lua_rawgeti(L, LUA_REGISTRYINDEX, this.#attempt);
    api.lua_insert(L, -2);
    api.lua_setfenv(L, -2);
    api.lua_settop(L, -2);
  }

  /** Puts a function of the host's into the table on top of the stack. */
  register(L: Pointer, name: string, run: HostFunction): void {
    this.pushFunction(L, run);
    this.api.lua_setfield(L, -2, this.name(name));
  }

  /** Makes a hook for lua_sethook, and says its place in the function table. */
  hook(run: (L: Pointer) => void): number {
    return this.#place(wrapper(2, 0), run);
  }

  #place(module: WebAssembly.Module, run: (L: Pointer) => unknown): number {
    return this.#placeFunction(new WebAssembly.Instance(module, { e: { f: run } }).exports["f"]);
  }

  /** Gives a function of WASM's a place in the table of functions. */
  #placeFunction(run: unknown): number {
    const at = this.functions.grow(1);
    this.functions.set(at, run);
    return at;
  }

  #raise(L: Pointer, error: LuaError): never {
    const { api } = this;
    if (error.hasPlace) api.luaL_where(L, 1);
    this.pushText(L, error.message);
    if (error.hasPlace) api.lua_concat(L, 2);
    return api.lua_error(L);
  }
}
