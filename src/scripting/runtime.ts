// Connects a Lua sandbox to the server. The runtime installs the `redis` API, runs compiled code for the
// current request and writes the result as the reply. EVAL and FUNCTION each have their own runtime.
import type { Args } from "../engine/args.ts";
import { ReplyError } from "../resp/errors.ts";
import type { Reply } from "../resp/reply.ts";
import { Values } from "./libraries/values.ts";
import { LUA_GCSETPAUSE, LUA_GCSETSTEPMUL, LUA_GCSTEP, type Pointer } from "./lua/c-api.ts";
import type { HostFunction, Lua } from "./lua/lua.ts";
import { type ApiParts, pushRedisApi } from "./redis-api.ts";
import { describeException } from "./sandbox/failures.ts";
import { Sandbox, type ScriptFailure, type ScriptStop } from "./sandbox/sandbox.ts";
import { CallArguments } from "./values/call-arguments.ts";
import { Results } from "./values/results.ts";

const LARGE_ARGUMENT_BYTES = 4096;
const MAX_RETAINED_BYTES = 32 << 20;
/** Lua's default for the collector's pause and step multiplier. */
const COLLECTOR_PERCENT = 200;

export interface RuntimeParts extends ApiParts {
  readonly args: Args;
  readonly reply: Reply;
  /** Returns the interpreter's compiled WebAssembly module. */
  lua(): WebAssembly.Module;
  /** Returns the interpreter's current memory limit. */
  limitBytes(): number;
  /**
   * Writes an error that a script returns to the reply.
   * @param isCounted true if the error statistics already include this error
   * @param isTopLevel true if the error is the return value itself, and false if it is nested in a table
   */
  writeReturnedError(text: string, isCounted: boolean, isTopLevel: boolean): void;
}

/** The warning level of `ScriptHost.log`. */
const WARNING = 3;

/**
 * The buffers for `redis.call` arguments, one set per node. They are allocated in the memory of the keyspace
 * engine, not in Lua's. All interpreters of a node share the buffers, so that discarding an interpreter does
 * not leak them.
 */
const callArguments = new WeakMap<RuntimeParts, CallArguments>();

export class ScriptRuntime {
  readonly sandbox: Sandbox;
  readonly #results: Results;
  readonly #values: Values;
  /** Addresses of the tables in the globals KEYS and ARGV; 0 before the first script. */
  #keys = 0;
  #argv = 0;

  /**
   * Throws a ReplyError if the interpreter cannot be created, for example for lack of memory.
   * @param discard called when the interpreter has failed and must not be used again
   * @param adapt modifies the `redis` table, which is on top of the stack, before scripts can see it
   */
  constructor(
    private readonly parts: RuntimeParts,
    discard: () => void,
    adapt: (L: Pointer, lua: Lua) => void = () => {},
  ) {
    const callArgs = callArguments.get(parts) ?? new CallArguments(parts.requests);
    callArguments.set(parts, callArgs);
    const limitBytes = (): number => parts.limitBytes();
    try {
      this.sandbox = new Sandbox(parts.lua(), limitBytes, (lua, L) => {
        pushRedisApi(lua, L, parts, callArgs);
        adapt(L, lua);
        lua.api.lua_setfield(L, 1, lua.name("redis"));
        lua.api.lua_createtable(L, 0, 1);
        lua.register(L, "clock", (at) => {
          lua.api.lua_pushnumber(at, parts.host.cpuSeconds());
          return 1;
        });
        lua.api.lua_setfield(L, 1, lua.name("os"));
      });
    } catch (error) {
      throw new ReplyError(describeException(error));
    }
    this.sandbox.onBroken = (text) => {
      parts.host.log(WARNING, `Restarting the Lua interpreter after this error: ${text}`);
      discard();
    };
    this.sandbox.longRuns.checkProgress = (canSuspend) => parts.host.checkProgress(canSuspend);
    const { memory } = parts.requests;
    const { lua } = this.sandbox;
    this.#values = new Values(lua);
    this.#results = new Results(lua, memory, parts.reply, limitBytes, (text, isCounted, isTopLevel) =>
      parts.writeReturnedError(text, isCounted, isTopLevel),
    );
  }

  /** True if a flush should discard the interpreter, because WebAssembly memory never shrinks. */
  get isLarge(): boolean {
    return this.sandbox.lua.bytes.length > MAX_RETAINED_BYTES;
  }

  /** Restores the settings that scripts can change with `collectgarbage`, and collects all garbage. */
  resetCollector(): void {
    const { api, state } = this.sandbox.lua;
    api.lua_gc(state, LUA_GCSETPAUSE, COLLECTOR_PERCENT);
    api.lua_gc(state, LUA_GCSETSTEPMUL, COLLECTOR_PERCENT);
    this.sandbox.collectGarbage();
  }

  /** Bytes used by Lua values. */
  get memoryBytes(): number {
    return this.sandbox.lua.usedBytes;
  }

  /**
   * Runs a compiled function. Returns undefined on success; the caller must then call `reply`.
   * @param prepare pushes the function's `args` arguments
   */
  run(reference: number, prepare: HostFunction, args = 0): ScriptStop | undefined {
    this.parts.host.protocol = 2;
    return this.sandbox.run(reference, prepare, args);
  }

  /** Resumes the suspended function. */
  resume(): ScriptStop | undefined {
    return this.sandbox.resume();
  }

  /** Writes the function's return value as the reply. */
  reply(): ScriptFailure | undefined {
    this.#results.protocol = this.parts.host.protocol;
    return this.sandbox.finish(this.#writeResult, this.#writeFlatResult);
  }

  readonly #writeFlatResult = (L: Pointer): boolean => this.#results.writeFlatReply(L);

  readonly #writeResult: HostFunction = (L) => {
    this.#results.writeReply(L);
    return 0;
  };

  /**
   * Pushes a Lua array of the request's arguments from index `from` up to, but not including, `to`. Returns the
   * table's address.
   */
  pushArguments(L: Pointer, from: number, to: number): Pointer {
    const { api } = this.sandbox.lua;
    api.lua_createtable(L, to - from, 0);
    const table = this.#values.topTable(L);
    this.#storeArguments(L, table, from, to);
    return table;
  }

  /**
   * Like `pushArguments`, but assigns the array to a global. Overwrites the previous script's array if it has the
   * right shape. No script can have kept it, because the globals and the libraries are read-only.
   */
  setArguments(L: Pointer, name: "KEYS" | "ARGV", from: number, to: number): void {
    const { sandbox } = this;
    const old = name === "KEYS" ? this.#keys : this.#argv;
    if (old !== 0 && this.#values.isPlainArray(old, to - from)) return this.#storeArguments(L, old, from, to);
    const table = this.pushArguments(L, from, to);
    sandbox.setGlobal(sandbox.lua.name(name));
    if (name === "KEYS") this.#keys = table;
    else this.#argv = table;
  }

  #storeArguments(L: Pointer, table: Pointer, from: number, to: number): void {
    const { lua } = this.sandbox;
    const { args, requests } = this.parts;
    for (let i = from; i < to; i++) {
      // An allocation runs one fixed step of the collector, so the garbage of large arguments would pile up.
      if (args.length(i) > LARGE_ARGUMENT_BYTES) lua.api.lua_gc(L, LUA_GCSTEP, args.length(i) >> 10);
      lua.storeFrom(L, table, i - from, requests.memory, args.ptr(i), args.length(i));
    }
  }
}
