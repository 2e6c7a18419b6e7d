// The `redis` table of the Lua API: `redis.call`, `redis.pcall`, `redis.log` and the other functions and
// constants.
import { STATE_ARGC } from "../../assembly/abi.ts";
import { beforeNul, byteText } from "../base/byte-text.ts";
import type { ReplyArena } from "../engine/arena.ts";
import type { RequestArena } from "../engine/request-memory.ts";
import { REDIS_VERSION } from "../resp/redis-version.ts";
import { LUA_TSTRING, type Pointer } from "./lua/c-api.ts";
import { POLL_INTERVAL } from "./lua/imports.ts";
import type { HostFunction, Lua } from "./lua/lua.ts";
import { REPLICATE_ALL, REPLICATE_AOF, REPLICATE_REPLICAS, type ScriptHost } from "./script-host.ts";
import type { BadArguments, CallArguments } from "./values/call-arguments.ts";
import { withoutLeadingBreaks, withoutTrailingBreaks } from "./values/line-text.ts";
import { pushError, ReplyValues } from "./values/reply-values.ts";

const BAD_ARGUMENTS: Readonly<Record<BadArguments, string>> = {
  none: "ERR Please specify at least one argument for this redis lib call",
  type: "ERR Lua redis lib command arguments must be strings or integers",
  memory: "OOM command not allowed when used memory > 'maxmemory'.",
};

const ARGC = STATE_ARGC >> 2;
/**
 * If `redis.call` has up to this many arguments, the Lua stack still has space for the reply. If it has more,
 * the arguments are removed from the stack first.
 */
const MAX_ARGUMENTS_KEPT_ON_STACK = 64;
/** The hook alone would notice a slow script only after thousands of calls. With this fuel, it takes eight. */
const COSTLY_CALL_FUEL = POLL_INTERVAL / 8;

/** The engine's functions for direct calls, in the order of assembly/lua/calls.ts. */
const ENGINE_FUNCTIONS = [
  "beginDirectCall",
  "addDirectString",
  "continueDirectString",
  "addDirectNumber",
  "runDirectCall",
  "readDirectReply",
] as const;

const DEBUG = 0;
const WARNING = 3;
/**
 * `redis.log` truncates messages to this size. A script can pass one large string many times, so the joined
 * message could otherwise be far larger than the interpreter's memory.
 */
const MAX_LOG_BYTES = 1 << 20;

export interface ApiParts {
  readonly requests: RequestArena;
  readonly replies: ReplyArena;
  readonly host: ScriptHost;
}

/** Creates the `redis` table and pushes it. */
export function pushRedisApi(
  lua: Lua,
  L: Pointer,
  { requests, replies, host }: ApiParts,
  callArgs: CallArguments,
): void {
  const { api } = lua;
  const values = new ReplyValues(lua, requests.memory);

  /** Raises {err = text}, the error format of the `redis` table's functions. */
  const raise = (at: Pointer, text: string): never => {
    pushError(at, lua, text, false);
    return api.lua_error(at);
  };

  const requireRunning = (at: Pointer, name: string): void => {
    if (!host.isRunning) raise(at, `ERR ${name} can only be called inside a script invocation`);
  };

  const call =
    (raises: boolean): HostFunction =>
    (at) => {
      requireRunning(at, "redis.call/pcall");
      lua.enterServer(at);
      const problem = host.isCallUnfinished ? undefined : callArgs.copyFromStack(at, lua);
      const isLong = requests.memory.u32[ARGC]! > MAX_ARGUMENTS_KEPT_ON_STACK;
      const error = problem === undefined ? host.call() : BAD_ARGUMENTS[problem];
      lua.leaveServer();
      if (isLong) api.lua_settop(at, 0); // free stack space for the reply
      if (error !== undefined) pushError(at, lua, error, problem === undefined);
      else {
        const { bytes, start } = replies;
        const from = start + host.replyAt;
        const isError = bytes[from] === 45; // -
        try {
          values.push(at, from);
        } finally {
          // Discard the reply even if Lua runs out of memory. Otherwise the client would receive it.
          host.discardReply();
        }
        if (host.wasCostly) lua.spendFuel(COSTLY_CALL_FUEL);
        if (!isError) return 1;
      }
      return raises ? api.lua_error(at) : 1;
    };

  const functions: Readonly<Record<string, HostFunction>> = {
    sha1hex: (at) => {
      if (api.lua_gettop(at) !== 1) raise(at, "ERR wrong number of arguments");
      lua.spendFuel(api.lua_objlen(at, 1));
      lua.pushByteText(at, host.sha1(lua.readBytes(at, 1) ?? new Uint8Array(0)));
      return 1;
    },
    error_reply: (at) => {
      if (api.lua_gettop(at) !== 1 || api.lua_type(at, 1) !== LUA_TSTRING)
        pushError(at, lua, "ERR wrong number or type of arguments", false);
      else pushError(at, lua, withCode(beforeNul(lua.readBytes(at, 1)!)), false);
      return 1;
    },
    status_reply: (at) => {
      if (api.lua_gettop(at) !== 1 || api.lua_type(at, 1) !== LUA_TSTRING)
        pushError(at, lua, "ERR wrong number or type of arguments", false);
      else {
        api.lua_createtable(at, 0, 1);
        api.lua_pushvalue(at, 1);
        api.lua_setfield(at, -2, lua.name("ok"));
      }
      return 1;
    },
    log: (at) => {
      const count = api.lua_gettop(at);
      if (count < 2) raise(at, "ERR redis.log() requires two arguments or more.");
      if (api.lua_isnumber(at, 1) === 0) raise(at, "ERR First argument must be a number (log level).");
      const level = Math.trunc(api.lua_tonumber(at, 1));
      if (!(level >= DEBUG && level <= WARNING)) raise(at, "ERR Invalid log level.");
      const parts: string[] = [];
      for (let i = 2, left = MAX_LOG_BYTES; i <= count && left > 0; i++) {
        const bytes = lua.readBytes(at, i);
        if (bytes === undefined) continue;
        parts.push(byteText(bytes.subarray(0, left)));
        left -= bytes.length;
      }
      lua.inServer(at, () => host.log(level, parts.join(" ")));
      return 0;
    },
    setresp: (at) => {
      requireRunning(at, "redis.setresp");
      if (api.lua_gettop(at) !== 1) raise(at, "ERR redis.setresp() requires one argument.");
      const protocol = Math.trunc(api.lua_tonumber(at, 1));
      if (protocol !== 2 && protocol !== 3) return raise(at, "ERR RESP version must be 2 or 3.");
      lua.inServer(at, () => (host.protocol = protocol));
      return 0;
    },
    set_repl: (at) => {
      requireRunning(at, "redis.set_repl");
      if (api.lua_gettop(at) !== 1) raise(at, "ERR redis.set_repl() requires one argument.");
      const targets = Math.trunc(api.lua_tonumber(at, 1));
      if ((targets & ~REPLICATE_ALL) !== 0)
        raise(at, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
      lua.inServer(at, () => host.replicateTo(targets));
      return 0;
    },
    acl_check_cmd: (at) => {
      requireRunning(at, "redis.acl_check_cmd");
      const problem = lua.inServer(at, () => callArgs.copyFromStack(at, lua));
      if (problem !== undefined) raise(at, BAD_ARGUMENTS[problem]);
      const verdict = lua.inServer(at, () => host.checkPermission());
      if (verdict === "unknownCommand") raise(at, "ERR Invalid command passed to redis.acl_check_cmd()");
      if (verdict === "wrongArity") raise(at, "ERR Wrong number of args for redis.acl_check_cmd()");
      api.lua_pushboolean(at, verdict === "allowed" ? 1 : 0);
      return 1;
    },
    // Compatibility stubs: scripts always use effects replication, and there is no Lua debugger.
    replicate_commands: (at) => {
      api.lua_pushboolean(at, 1);
      return 1;
    },
    breakpoint: (at) => {
      api.lua_pushboolean(at, 0);
      return 1;
    },
    debug: () => 0,
  };

  const [major = 0, minor = 0, patch = 0] = REDIS_VERSION.split(".").map(Number);
  const numbers: Readonly<Record<string, number>> = {
    LOG_DEBUG: DEBUG,
    LOG_VERBOSE: 1,
    LOG_NOTICE: 2,
    LOG_WARNING: WARNING,
    REPL_NONE: 0,
    REPL_AOF: REPLICATE_AOF,
    REPL_SLAVE: REPLICATE_REPLICAS,
    REPL_REPLICA: REPLICATE_REPLICAS,
    REPL_ALL: REPLICATE_ALL,
    REDIS_VERSION_NUM: (major << 16) | (minor << 8) | patch,
  };
  api.lua_createtable(L, 0, 32);
  const engineIndexes = ENGINE_FUNCTIONS.map((name) => lua.addToTable(requests.memory.wasm[name]));
  api.connectEngine(engineIndexes[0]!);
  for (const name of ["call", "pcall"]) {
    lua.pushClosure(L, lua.addFunction(call(name === "call")), 0, api.callCommand);
    api.lua_setfield(L, -2, lua.name(name));
  }
  for (const [name, run] of Object.entries(functions)) lua.register(L, name, run);
  for (const [name, value] of Object.entries(numbers)) {
    api.lua_pushnumber(L, value);
    api.lua_setfield(L, -2, lua.name(name));
  }
  lua.pushText(L, REDIS_VERSION);
  api.lua_setfield(L, -2, lua.name("REDIS_VERSION"));
}

/**
 * Formats an error as "CODE message". A single word gets the code ERR. Line breaks around the message are
 * removed.
 */
function withCode(bytes: Uint8Array): string {
  const text = bytes.subarray(bytes[0] === 45 ? 1 : 0); // -
  const space = text.indexOf(32);
  const message = withoutLeadingBreaks(withoutTrailingBreaks(text.subarray(space + 1)));
  return `${space < 0 ? "ERR" : byteText(text, 0, space)} ${byteText(message)}`;
}
