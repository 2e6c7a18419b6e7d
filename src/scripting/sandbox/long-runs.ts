// Suspends and aborts long-running scripts. A Lua hook runs every 100 000 instructions and asks the server
// whether the script should continue, abort, or be suspended so that the server can do other work.
//
// A Lua 5.1 thread can yield only if there is no C call on its stack. A script therefore cannot be suspended
// inside a `table.sort` comparator or a metamethod. The standard `pcall` is a C function too, so this file
// replaces it with a version that runs the protected function in a new thread. When that thread is suspended,
// `pcall` suspends its calling thread, and so on up to the script's thread.
//
// A library function cannot be suspended either, and the hook does not run inside it. Instead, its loops
// "poll": they call `#poll` every few milliseconds (see src/tooling/lua/patch.ts). If the server aborts the script
// during a poll, an exception unwinds the interpreter.
import { ReplyError } from "../../resp/errors.ts";
import { DEBUG, LUA_MASKCOUNT, LUA_MASKLINE, LUA_OK, LUA_YIELD, type Pointer } from "../lua/c-api.ts";
import { C_CALLS, type HostFunction, type Lua } from "../lua/lua.ts";
import { STACK_SLOTS } from "../libraries/values.ts";
import { unwrapError } from "./base-functions.ts";
import { pushError } from "../values/reply-values.ts";

const HOOK_INTERVAL_INSTRUCTIONS = 100_000;

/** Chunk name of the `pcall` implementation, as it appears in Lua's debug information. */
export const PCALL_SOURCE = "=pcall";

/**
 * After this many polls without a hook call, the script is considered stuck in a library function, and each
 * further poll asks the server whether to abort it. Earlier polls do not ask, because a poll cannot suspend
 * the script. If the library function returns soon, the hook can suspend the script instead.
 */
const STUCK_POLLS = 64;
/**
 * Each `pcall` counts as this many loop iterations towards the next poll. Without this cost, a script could
 * avoid all checks, because a short-lived thread never runs enough instructions to trigger the hook.
 */
const THREAD_COST = 256;

/**
 * Offsets in `lua_State`: the C call depth at the last resume, the "hooks allowed" flag, and the instructions
 * until the next hook.
 */
const C_CALLS_AT_START = 54;
const ALLOWS_HOOK = 57;
const HOOK_COUNT = 64;

/** The server's decision about a running script. `{ error }` aborts the script with that message. */
export type Verdict = "continue" | "suspended" | { readonly error: string };

/**
 * Lua source of the suspendable `pcall`. The chunk receives three JavaScript functions. `start` runs the
 * protected function in a new thread, and `resume` continues that thread. Both report the results of the
 * `pcall`, or nil if the thread was suspended. `suspend` suspends the calling thread.
 */
const PCALL = `
local start, resume, suspend = ...
local function finish(thread, isDone, ...)
  if isDone ~= nil then return isDone, ... end
  suspend()
  return finish(thread, resume(thread))
end
return function(...) return finish(start(...)) end`;

export class LongRuns {
  /**
   * Called periodically to decide what happens to the script. `canSuspend` is true if the script can be
   * suspended at this point.
   */
  checkProgress: (canSuspend: boolean) => Verdict = () => "continue";
  /** The active `pcall` threads. Each can be suspended together with its calling thread. */
  readonly #pcallThreads = new Set<Pointer>();
  /** Number of polls since the hook last ran. Undefined while no script code is running. */
  #polls: number | undefined;
  readonly #hook: number;
  readonly #debugRecord: Pointer;

  /** @param script returns the thread that the script runs in */
  constructor(
    private readonly lua: Lua,
    private readonly script: () => Pointer,
  ) {
    this.#hook = lua.hook((L) => this.#onHook(L));
    this.#debugRecord = lua.api.malloc(DEBUG.size);
    lua.onPoll = () => this.#poll();
  }

  /** Allows the server to abort the script inside a library function, until `stopPolling` is called. */
  startPolling(): void {
    this.#polls = 0;
  }

  stopPolling(): void {
    this.#polls = undefined;
  }

  #poll(): void {
    if (this.#polls === undefined) return;
    // The hook's instruction count is not reliable: a few instructions can take a long time, and each new
    // thread restarts the count. Force the hook to run at the next instruction.
    const { u32 } = this.lua;
    for (const thread of [this.script(), ...this.#pcallThreads]) u32[(thread + HOOK_COUNT) >>> 2] = 1;
    if (++this.#polls < STUCK_POLLS) return;
    const verdict = this.lua.inServer(undefined, () => this.checkProgress(false));
    if (typeof verdict === "object") throw new ReplyError(verdict.error);
  }

  /** Installs the instruction count hook on a thread. Threads that this thread creates inherit the hook. */
  installHook(L: Pointer): void {
    this.lua.api.lua_sethook(L, this.#hook, LUA_MASKCOUNT, HOOK_INTERVAL_INSTRUCTIONS);
  }

  /**
   * Returns true for the script's thread and for `pcall` threads, and false for coroutines that the script
   * created.
   */
  isScriptThread(L: Pointer): boolean {
    return L === this.script() || this.#pcallThreads.has(L);
  }

  #canSuspend(L: Pointer): boolean {
    const { bytes } = this.lua;
    const hasNoCCalls = bytes[L + C_CALLS] === bytes[L + C_CALLS_AT_START];
    return hasNoCCalls && this.isScriptThread(L);
  }

  #onHook(L: Pointer): void {
    const { api } = this.lua;
    this.#polls = 0;
    const verdict = this.lua.inServer(L, () => this.checkProgress(this.#canSuspend(L)));
    if (verdict === "continue") return;
    if (verdict === "suspended") {
      api.lua_yield(L, 0);
      return;
    }
    // Abort. Run the hook on every line of every thread from now on, so that `pcall` cannot swallow the
    // error.
    for (const thread of [L, this.script(), ...this.#pcallThreads])
      api.lua_sethook(thread, this.#hook, LUA_MASKLINE, 0);
    if (this.#isInsidePcall(L)) return;
    pushError(L, this.lua, verdict.error, false);
    this.lua.bytes[L + ALLOWS_HOOK] = 1; // otherwise an xpcall error handler could loop forever
    api.lua_error(L);
  }

  /** Returns true if the thread is executing the `pcall` implementation itself. */
  #isInsidePcall(L: Pointer): boolean {
    const { api, u32 } = this.lua;
    const record = this.#debugRecord;
    api.lua_getstack(L, 0, record);
    api.lua_getinfo(L, this.lua.name("S"), record);
    return this.lua.textAt(u32[(record + DEBUG.source) >>> 2]!) === PCALL_SOURCE;
  }

  /**
   * Pushes the suspendable `pcall`.
   * @param plain fallback implementation for contexts that cannot be suspended
   */
  pushProtectedCall(L: Pointer, plain: HostFunction): void {
    const { lua } = this;
    const { api } = lua;
    const chunk = new TextEncoder().encode(PCALL);
    if (lua.load(L, chunk, lua.name(PCALL_SOURCE)) !== LUA_OK)
      throw new Error("failed to compile the built-in pcall");
    lua.pushFunction(L, (at) => this.#start(at, plain));
    lua.pushFunction(L, (at) => this.#resume(at, api.lua_tothread(at, 1), 0));
    lua.pushFunction(L, (at) => api.lua_yield(at, 0));
    api.lua_call(L, 3, 1);
  }

  #start(L: Pointer, plain: HostFunction): number {
    const { lua } = this;
    const { api } = lua;
    const args = api.lua_gettop(L);
    // A host function or a routine, such as cjson.decode, is never suspended, so it needs no thread.
    if (args === 0 || args > STACK_SLOTS || !this.#canSuspend(L) || lua.isHostFunction(L, 1)) {
      const count = plain(L, lua);
      api.lua_pushnil(L); // no thread
      api.lua_insert(L, -1 - count);
      return count + 1;
    }
    lua.spendFuel(THREAD_COST);
    const thread = api.lua_newthread(L);
    api.lua_checkstack(thread, args); // lua_xmove does not grow the stack
    lua.bytes[thread + C_CALLS] = lua.bytes[L + C_CALLS]!; // inherit the C call depth, which limits nested pcalls
    api.lua_insert(L, 1);
    api.lua_xmove(L, thread, args);
    this.#pcallThreads.add(thread);
    return this.#resume(L, thread, args - 1) + 1;
  }

  /**
   * Resumes a `pcall` thread. Pushes nil if the thread was suspended, and otherwise the success flag followed
   * by the results or the error. Returns the number of values pushed.
   */
  #resume(L: Pointer, thread: Pointer, args: number): number {
    const { lua } = this;
    const { api } = lua;
    const status = api.lua_resume(thread, args);
    if (status === LUA_YIELD) {
      api.lua_pushnil(L);
      return 1;
    }
    this.#pcallThreads.delete(thread);
    const below = api.lua_gettop(L);
    const results = status === LUA_OK ? api.lua_gettop(thread) : 1;
    api.luaL_checkstack(L, results + 3, lua.name("too many results"));
    api.lua_pushboolean(L, status === LUA_OK ? 1 : 0);
    api.lua_xmove(thread, L, results);
    if (status !== LUA_OK) unwrapError(L, lua);
    return api.lua_gettop(L) - below;
  }
}
