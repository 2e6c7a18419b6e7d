// An interpreter with the server around it: runs what was compiled in it for the request at hand, and replies with what
// that returned.
import type { Args } from "../engine/args.ts";
import { ReplyError } from "../resp/errors.ts";
import type { Reply } from "../resp/reply.ts";
import type { Pointer } from "./lua/c-api.ts";
import type { LuaModules } from "./lua/compile.ts";
import type { HostFunction, Lua } from "./lua/lua.ts";
import { type ApiParts, pushRedisApi } from "./redis-api.ts";
import { describeException } from "./sandbox/failures.ts";
import { Sandbox, type ScriptFailure, type ScriptStop } from "./sandbox/sandbox.ts";
import { CallArguments } from "./values/call-arguments.ts";
import { Results } from "./values/results.ts";

export interface WorldParts extends ApiParts {
  readonly args: Args;
  readonly reply: Reply;
  /** The interpreter's WebAssembly. */
  lua(): LuaModules;
  /** What the interpreter may use now, bytes. */
  limitBytes(): number;
  /** A script returned an error. @param isWhole as its value, not within it */
  errorReturned(text: string, isCounted: boolean, isWhole: boolean): void;
}

/** The log level of `ScriptHost.log`. */
const WARNING = 3;

/** Argument buffers are in the engine's memory, so all interpreters of a node share them: a discarded one cannot leak any. */
const callArguments = new WeakMap<WorldParts, CallArguments>();

export class World {
  readonly sandbox: Sandbox;
  readonly #results: Results;

  /**
   * Throws a ReplyError if the runtime has no memory for another interpreter.
   * @param discard called when the interpreter has failed and must not be used again
   * @param adapt changes the table `redis`, on top of the stack, before scripts find it
   */
  constructor(
    private readonly parts: WorldParts,
    discard: () => void,
    adapt: (L: Pointer, lua: Lua) => void = () => {},
  ) {
    const words = callArguments.get(parts) ?? new CallArguments(parts.requests);
    callArguments.set(parts, words);
    const limitBytes = (): number => parts.limitBytes();
    try {
      this.sandbox = new Sandbox(parts.lua(), limitBytes, (lua, L) => {
        pushRedisApi(lua, L, parts, words);
        adapt(L, lua);
        lua.api.lua_setfield(L, 1, lua.name("redis"));
      });
    } catch (error) {
      throw new ReplyError(describeException(error));
    }
    this.sandbox.onBroken = (text) => {
      parts.host.log(WARNING, `Restarting the Lua interpreter after this error: ${text}`);
      discard();
    };
    this.sandbox.longRuns.look = (canSuspend) => parts.host.look(canSuspend);
    this.#results = new Results(this.sandbox.lua, parts.reply, limitBytes, (text, isCounted, isWhole) => {
      parts.reply.error(text);
      parts.errorReturned(text, isCounted, isWhole);
    });
  }

  /** What Lua's values take, bytes. */
  get memoryBytes(): number {
    return this.sandbox.lua.usedBytes;
  }

  /**
   * Runs what was compiled; `reply` is to follow unless it fails.
   * @param prepare leaves `args` arguments for it on the stack
   */
  run(reference: number, prepare: HostFunction, args = 0): ScriptStop | undefined {
    this.parts.host.protocol = 2;
    return this.sandbox.run(reference, prepare, args);
  }

  /** Goes on with what was suspended. */
  resume(): ScriptStop | undefined {
    return this.sandbox.resume();
  }

  /** Replies with what was returned. */
  reply(): ScriptFailure | undefined {
    this.#results.protocol = this.parts.host.protocol;
    return this.sandbox.finish(this.#takeResult);
  }

  readonly #takeResult: HostFunction = (L) => {
    this.#results.take(L);
    return 0;
  };

  /** Pushes a table of the request's arguments from one up to another. */
  pushWords(L: Pointer, from: number, to: number): void {
    const { lua } = this.sandbox;
    const { args, requests } = this.parts;
    lua.api.lua_createtable(L, to - from, 0);
    for (let i = from; i < to; i++) {
      lua.pushFrom(L, requests.memory.bytes, args.ptr(i), args.length(i));
      lua.api.lua_rawseti(L, -2, i - from + 1);
    }
  }
}
