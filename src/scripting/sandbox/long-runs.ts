// Scripts that run for long. Lua looks up every 100 000 instructions, and the host says whether the script goes on, ends, or is
// suspended so that the host can do something else meanwhile.
//
// A thread of Lua 5.1 can be suspended only where nothing but Lua is between its start and where it is: not within what
// `table.sort` or a metamethod calls. `pcall` is C code too, so it is made of threads here: it runs its function in one of its own, and
// when that one is suspended it suspends the thread it was called in, and so on up to the script's.
//
// A library function cannot be suspended either. It is polled while it runs, and if the host ends the script there, an
// exception unwinds the interpreter.
import { ReplyError } from "../../resp/errors.ts";
import { DEBUG, LUA_MASKCOUNT, LUA_MASKLINE, LUA_OK, LUA_YIELD, type Pointer } from "../lua/c-api.ts";
import { C_CALLS, type HostFunction, type Lua } from "../lua/lua.ts";
import { STACK_SLOTS } from "../libraries/values.ts";
import { unwrapError } from "./base-functions.ts";
import { pushError } from "../values/reply-values.ts";

const LOOK_EVERY = 100_000;

/** What Lua tells as the source of `pcall`. */
export const PCALL_SOURCE = "=pcall";

/**
 * Polls without a call of the hook after which the script counts as stuck in a library function. Before that the host is
 * not asked: it could only end a script that is about to reach a point where it can be suspended.
 */
const STUCK_POLLS = 64;
/** What a `pcall` counts as, in loop iterations: the instructions of a short-lived thread never add up to a hook. */
const THREAD_COST = 256;

/** Offsets in `lua_State`: nested C calls when the thread was last resumed, whether hooks run, instructions until the hook. */
const C_CALLS_AT_START = 54;
const ALLOWS_HOOK = 57;
const HOOK_COUNT = 64;

/** What the host wants of a script that runs; a text ends it. */
export type Verdict = "goes on" | "suspended" | { readonly ends: string };

/** `pcall` in Lua: `start` and `resume` tell nil when the thread is suspended, and otherwise what pcall returns. */
const PCALL = `
local start, resume, suspend = ...
local function finish(thread, isDone, ...)
  if isDone ~= nil then return isDone, ... end
  suspend()
  return finish(thread, resume(thread))
end
return function(...) return finish(start(...)) end`;

export class LongRuns {
  /** Asked from time to time. @param canSuspend whether it may be suspended just now */
  look: (canSuspend: boolean) => Verdict = () => "goes on";
  /** Threads of `pcall` that can be suspended with those they were called in. */
  readonly #protected = new Set<Pointer>();
  /** Polls since the hook last ran; undefined = no script code is running. */
  #polls: number | undefined;
  readonly #hook: number;
  readonly #debugRecord: Pointer;

  /** @param script the thread that the script runs in */
  constructor(
    private readonly lua: Lua,
    private readonly script: () => Pointer,
  ) {
    this.#hook = lua.hook((L) => this.#lookUp(L));
    this.#debugRecord = lua.api.malloc(DEBUG.size);
    lua.onPoll = () => this.#poll();
  }

  /** From here until `stopPolling`, the host may end the script inside a library function. */
  startPolling(): void {
    this.#polls = 0;
  }

  stopPolling(): void {
    this.#polls = undefined;
  }

  #poll(): void {
    if (this.#polls === undefined) return;
    // A few instructions can take long, and each new thread starts a new count: run the hook at the next instruction.
    const { u32 } = this.lua;
    for (const thread of [this.script(), ...this.#protected]) u32[(thread + HOOK_COUNT) >>> 2] = 1;
    if (++this.#polls < STUCK_POLLS) return;
    const verdict = this.lua.inServer(undefined, () => this.look(false));
    if (typeof verdict === "object") throw new ReplyError(verdict.ends);
  }

  /** Has Lua look up while the thread, and those it starts, run. */
  watch(L: Pointer): void {
    this.lua.api.lua_sethook(L, this.#hook, LUA_MASKCOUNT, LOOK_EVERY);
  }

  /** Whether the thread may yield to whoever resumed it: a script's own coroutines may. */
  isScripts(L: Pointer): boolean {
    return L === this.script() || this.#protected.has(L);
  }

  #canSuspend(L: Pointer): boolean {
    const { bytes } = this.lua;
    const isBare = bytes[L + C_CALLS] === bytes[L + C_CALLS_AT_START];
    return isBare && this.isScripts(L);
  }

  #lookUp(L: Pointer): void {
    const { api } = this.lua;
    this.#polls = 0;
    const verdict = this.lua.inServer(L, () => this.look(this.#canSuspend(L)));
    if (verdict === "goes on") return;
    if (verdict === "suspended") {
      api.lua_yield(L, 0);
      return;
    }
    // From here on at each line, wherever the script goes on: pcall does not save it.
    for (const thread of [L, this.script(), ...this.#protected])
      api.lua_sethook(thread, this.#hook, LUA_MASKLINE, 0);
    if (this.#isWithinCall(L)) return;
    pushError(L, this.lua, verdict.ends, false);
    this.lua.bytes[L + ALLOWS_HOOK] = 1; // or the error handler of an xpcall could loop forever
    api.lua_error(L);
  }

  /** Whether the thread is at a line of `pcall` itself. */
  #isWithinCall(L: Pointer): boolean {
    const { api, u32 } = this.lua;
    const record = this.#debugRecord;
    api.lua_getstack(L, 0, record);
    api.lua_getinfo(L, this.lua.name("S"), record);
    return this.lua.textAt(u32[(record + DEBUG.source) >>> 2]!) === PCALL_SOURCE;
  }

  /** Pushes `pcall`. @param plain the one for places where nothing can be suspended */
  pushProtectedCall(L: Pointer, plain: HostFunction): void {
    const { lua } = this;
    const { api } = lua;
    const chunk = new TextEncoder().encode(PCALL);
    if (lua.load(L, chunk, lua.name(PCALL_SOURCE)) !== LUA_OK) throw new Error("pcall cannot be compiled");
    lua.pushFunction(L, (at) => this.#start(at, plain));
    lua.pushFunction(L, (at) => this.#resume(at, api.lua_tothread(at, 1), 0));
    lua.pushFunction(L, (at) => api.lua_yield(at, 0));
    api.lua_call(L, 3, 1);
  }

  #start(L: Pointer, plain: HostFunction): number {
    const { lua } = this;
    const { api } = lua;
    const args = api.lua_gettop(L);
    if (args === 0 || args > STACK_SLOTS || !this.#canSuspend(L)) {
      const count = plain(L, lua);
      api.lua_pushnil(L); // no thread
      api.lua_insert(L, -1 - count);
      return count + 1;
    }
    lua.spend(THREAD_COST);
    const thread = api.lua_newthread(L);
    api.lua_checkstack(thread, args); // lua_xmove does not grow the stack
    lua.bytes[thread + C_CALLS] = lua.bytes[L + C_CALLS]!; // so that they end somewhere within one another
    api.lua_insert(L, 1);
    api.lua_xmove(L, thread, args);
    this.#protected.add(thread);
    return this.#resume(L, thread, args - 1) + 1;
  }

  /** Pushes whether the thread is done, and what it returned or raised; returns how many. */
  #resume(L: Pointer, thread: Pointer, args: number): number {
    const { lua } = this;
    const { api } = lua;
    const status = api.lua_resume(thread, args);
    if (status === LUA_YIELD) {
      api.lua_pushnil(L);
      return 1;
    }
    this.#protected.delete(thread);
    const below = api.lua_gettop(L);
    const results = status === LUA_OK ? api.lua_gettop(thread) : 1;
    api.luaL_checkstack(L, results + 3, lua.name("too many results"));
    api.lua_pushboolean(L, status === LUA_OK ? 1 : 0);
    api.lua_xmove(thread, L, results);
    if (status !== LUA_OK) unwrapError(L, lua);
    return api.lua_gettop(L) - below;
  }
}
