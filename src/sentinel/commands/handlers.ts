// Handlers for the SENTINEL subcommands, and for the sentinel versions of ROLE, ACL SETUSER and PUBLISH.
// Sentinels use PUBLISH to send hello messages to each other.
import { DEFAULT_USER } from "../../acl/users.ts";
import { lowerAscii } from "../../base/ascii.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { Glob } from "../../base/glob.ts";
import { setUser } from "../../commands/acl/handlers.ts";
import { intAt, integerAt, redactAfter } from "../../commands/arguments.ts";
import type { Context } from "../../commands/context.ts";
import { writeHelp } from "../../commands/help.ts";
import type { Args } from "../../engine/args.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { HELLO_CHANNEL } from "../connections.ts";
import { handleHello } from "../hello.ts";
import type { Instance, Master } from "../instance.ts";
import { parseInteger } from "../number.ts";
import {
  MASTER_OPTIONS,
  SENTINEL_OPTIONS,
  type SentinelOption,
  sentinelOptionText,
  setSentinelOption,
} from "../options.ts";
import { currentAddress } from "../phase.ts";
import * as requests from "../requests.ts";
import { CRASHES, type SentinelState } from "../state.ts";
import type { StepContext } from "../step-context.ts";
import { TIMING_NAMES } from "../timings.ts";
import { fieldsOf, type Fields } from "./fields.ts";

const NO_SUCH_MASTER = new ReplyError("ERR No such master with that name");
const NOT_SAVED = new ReplyError("ERR Failed to save config file. Check server logs.");
const SCRIPTS_DENIED = new ReplyError(
  "ERR Reconfiguration of scripts path is denied for security reasons. Check the deny-scripts-reconfig configuration " +
    "directive in your Sentinel configuration",
);

const NEEDS_LOGIN = new ReplyError(
  "ERR A client without a login could obtain auth-pass with this command. Make the change in the sentinel's file, or set requirepass there",
);
const NEEDS_AUTH_PASS = new ReplyError(
  "ERR A client without a login must repeat auth-pass before this option: SENTINEL SET <master> auth-pass <password> <option> ...",
);
/** The options of SENTINEL SET that can send `auth-pass` to another place. */
const REVEALING_OPTIONS = new Set(["verify-replicas", "rename-command"]);

/** The interface through which command handlers access the sentinel. */
export interface SentinelApi {
  readonly state: SentinelState;
  /** The current time on the clock of `state`. */
  readonly nowMs: number;
  /**
   * Runs `action` in the sentinel's state machine, and executes the resulting effects (saving the
   * configuration, sending requests) before returning. Afterwards, `state.isSaved` is true if the changes are
   * on disk.
   */
  runRequest<Answer>(action: (step: StepContext) => Answer): Answer;
}

/** A command handler that also receives the sentinel. */
export type SentinelHandler = (sentinel: SentinelApi, args: Args, reply: Reply, ctx: Context) => void;

function masterAt({ state }: SentinelApi, args: Args): Master {
  const master = state.masters.get(args.latin1(2));
  if (master === undefined) throw NO_SUCH_MASTER;
  return master;
}

/** True if the client has not logged in, and this sentinel has an `auth-pass` to keep from it. */
const isUntrusted = ({ state }: SentinelApi, { client: { user } }: Context): boolean =>
  user.name === DEFAULT_USER &&
  user.rules.isPasswordless &&
  state.masters.values().some(({ settings }) => settings.password !== "");

/**
 * With `sentinel-pass`, a client could sign a hello that names its own address as the master. Many settings can reveal
 * that password, such as `announce-ip`.
 */
function protectSentinelPass(sentinel: SentinelApi, ctx: Context): void {
  if (sentinel.state.settings.password !== "" && isUntrusted(sentinel, ctx)) throw NEEDS_LOGIN;
}

/** Replies OK if the configuration was saved. Otherwise throws an error reply. */
function replyIfSaved({ state }: SentinelApi, reply: Reply): void {
  if (!state.isSaved) throw NOT_SAVED;
  reply.ok();
}

const text = (reply: Reply, value: string | number): void => reply.bulkLatin1(String(value));

function pairs(reply: Reply, fields: Fields): void {
  reply.map(fields.length);
  for (const [name, value] of fields) {
    text(reply, name);
    text(reply, value);
  }
}

function instances({ state, nowMs }: SentinelApi, reply: Reply, all: readonly Instance[]): void {
  reply.array(all.length);
  for (const instance of all) pairs(reply, fieldsOf(state, instance, nowMs));
}

export function masters(sentinel: SentinelApi, _args: Args, reply: Reply): void {
  instances(sentinel, reply, [...sentinel.state.masters.values()]);
}

export function describe(sentinel: SentinelApi, args: Args, reply: Reply): void {
  pairs(reply, fieldsOf(sentinel.state, masterAt(sentinel, args), sentinel.nowMs));
}

export function replicas(sentinel: SentinelApi, args: Args, reply: Reply): void {
  const all = [...masterAt(sentinel, args).replicas.values()];
  const announced = all.filter(({ isAnnounced }) => isAnnounced);
  instances(sentinel, reply, announced);
}

export function sentinels(sentinel: SentinelApi, args: Args, reply: Reply): void {
  instances(sentinel, reply, [...masterAt(sentinel, args).sentinels.values()]);
}

export function addressByName(sentinel: SentinelApi, args: Args, reply: Reply): void {
  const { state } = sentinel;
  const found = state.masters.get(args.latin1(2));
  if (found === undefined) return reply.nullArray();
  const address = currentAddress(found);
  reply.array(2);
  text(reply, state.announcedHost(address));
  text(reply, address.port);
}

export function isMasterDown(sentinel: SentinelApi, args: Args, reply: Reply): void {
  const port = Number(integerAt(args, 3));
  const epoch = Number(integerAt(args, 4));
  const word = args.latin1(5);
  const candidate = word === "*" ? undefined : word;
  const view = sentinel.runRequest((step) =>
    requests.viewOfMaster(step, args.latin1(2), port, epoch, candidate),
  );
  const { isDown, leader = "*", epoch: voteEpoch } = requests.withoutUnsavedVote(sentinel.state, view);
  reply.array(3);
  reply.integer(isDown ? 1 : 0);
  text(reply, leader);
  reply.integer(voteEpoch);
}

export function reset(sentinel: SentinelApi, args: Args, reply: Reply): void {
  const glob = new Glob(bytesOf(args.latin1(2)));
  const named = [...sentinel.state.masters.values()].filter(({ name }) => glob.matches(bytesOf(name)));
  sentinel.runRequest((step) => requests.reset(step, named));
  if (named.length > 0 && !sentinel.state.isSaved) throw NOT_SAVED;
  reply.integer(named.length);
}

export function failover(sentinel: SentinelApi, args: Args, reply: Reply): void {
  const found = masterAt(sentinel, args);
  sentinel.runRequest((step) => requests.failOver(step, found));
  replyIfSaved(sentinel, reply); // a failed save has aborted the failover
}

export function monitor(sentinel: SentinelApi, args: Args, reply: Reply, ctx: Context): void {
  protectSentinelPass(sentinel, ctx);
  const quorum = intAt(args, 5, new ReplyError("ERR Invalid quorum"));
  intAt(args, 4, new ReplyError("ERR Invalid port"));
  sentinel.runRequest((step) =>
    requests.monitor(step, args.latin1(2), args.latin1(3), args.latin1(4), quorum),
  );
  replyIfSaved(sentinel, reply);
}

export function remove(sentinel: SentinelApi, args: Args, reply: Reply, ctx: Context): void {
  protectSentinelPass(sentinel, ctx); // without its masters, the sentinel would reveal that password
  const found = masterAt(sentinel, args);
  sentinel.runRequest((step) => requests.stopMonitoring(step, found));
  replyIfSaved(sentinel, reply);
}

export function flushConfig(sentinel: SentinelApi, _args: Args, reply: Reply): void {
  sentinel.runRequest((step) => step.save());
  replyIfSaved(sentinel, reply);
}

export function checkQuorum(sentinel: SentinelApi, args: Args, reply: Reply): void {
  const { sentinels: others, settings } = masterAt(sentinel, args);
  const usable = 1 + [...others.values()].filter(({ isDown }) => !isDown).length;
  const problems = [
    ...(usable < settings.quorum
      ? ["Not enough available Sentinels to reach the specified quorum for this master"]
      : []),
    ...(usable < Math.floor((others.size + 1) / 2) + 1
      ? ["Not enough available Sentinels to reach the majority and authorize a failover"]
      : []),
  ];
  if (problems.length > 0)
    throw new ReplyError(`NOQUORUM ${usable} usable Sentinels. ${problems.join(". ")}`);
  reply.simple(`OK ${usable} usable Sentinels. Quorum and failover authorization can be reached`);
}

/** SENTINEL SET. As in Redis, the options that precede an invalid option stay applied. */
export function set(sentinel: SentinelApi, args: Args, reply: Reply, ctx: Context): void {
  for (const { name, type } of MASTER_OPTIONS)
    if (type === "credential") redactAfter(ctx, args, name.toUpperCase(), 1);
  const found = masterAt(sentinel, args);
  protectSentinelPass(sentinel, ctx);
  let mayReveal = !isUntrusted(sentinel, ctx) || found.settings.password === "";
  for (let at = 3; at < args.count;) {
    const givenName = args.latin1(at);
    const option = MASTER_OPTIONS.find(({ name }) => name === lowerAscii(givenName));
    const count = option?.type === "renaming" ? 2 : 1;
    if (option === undefined || at + count >= args.count)
      throw new ReplyError(`ERR Unknown option or number of arguments for SENTINEL SET '${givenName}'`);
    const values = Array.from({ length: count }, (_, i) => args.latin1(at + 1 + i));
    mayReveal ||= option.name === "auth-pass";
    if (!mayReveal && REVEALING_OPTIONS.has(option.name)) throw NEEDS_AUTH_PASS;
    if (option.type === "script") checkScript(sentinel, option.name, values[0]!);
    const invalidIndex = sentinel.runRequest((step) =>
      requests.changeMaster(step, found, option, givenName, values),
    );
    if (invalidIndex !== undefined)
      throw new ReplyError(`ERR Invalid argument '${values[invalidIndex]}' for SENTINEL SET '${givenName}'`);
    at += 1 + count;
  }
  replyIfSaved(sentinel, reply);
}

function checkScript({ state }: SentinelApi, option: string, path: string): void {
  if (state.settings.deniesScriptsReconfig) throw SCRIPTS_DENIED;
  if (path === "" || state.environment.isExecutable(path)) return;
  const what = option === "notification-script" ? "Notification" : "Client reconfiguration";
  throw new ReplyError(`ERR ${what} script seems non existing or non executable`);
}

export function config(sentinel: SentinelApi, args: Args, reply: Reply, ctx: Context): void {
  redactAfter(ctx, args, "SENTINEL-PASS", 1);
  if (args.is(2, "GET")) return configGet(sentinel, args, reply, ctx);
  if (args.is(2, "SET") && args.count >= 5) return configSet(sentinel, args, reply, ctx);
  throw new ReplyError(
    "ERR Only SENTINEL CONFIG GET <param> [<param> <param> ...] / SET <param> <value> [<param> <value> ...] are supported.",
  );
}

function configGet(sentinel: SentinelApi, args: Args, reply: Reply, ctx: Context): void {
  const { state } = sentinel;
  const hidden = state.settings.password !== "" && isUntrusted(sentinel, ctx) ? "sentinel-pass" : undefined;
  const found = new Set<SentinelOption>();
  for (let at = 3; at < args.count; at++) {
    const glob = new Glob(bytesOf(args.latin1(at)), { ignoreCase: true });
    for (const option of SENTINEL_OPTIONS)
      if (option.name !== hidden && glob.matches(bytesOf(option.name))) found.add(option);
  }
  pairs(
    reply,
    Array.from(found, (option) => [option.name, sentinelOptionText(state, option)]),
  );
}

/** Changes all given options, or none if one is invalid. */
function configSet(sentinel: SentinelApi, args: Args, reply: Reply, ctx: Context): void {
  protectSentinelPass(sentinel, ctx);
  const trial = { settings: { ...sentinel.state.settings } };
  const values = new Map<SentinelOption, string>();
  for (let at = 3; at < args.count; at += 2) {
    const givenName = args.latin1(at);
    const option = SENTINEL_OPTIONS.find(({ name }) => name === lowerAscii(givenName));
    if (option === undefined)
      throw new ReplyError(`ERR Invalid argument '${givenName}' to SENTINEL CONFIG SET`);
    if (option.field === "password" && isUntrusted(sentinel, ctx)) throw NEEDS_LOGIN;
    if (values.has(option))
      throw new ReplyError(`ERR Duplicate argument '${givenName}' to SENTINEL CONFIG SET`);
    if (at + 1 === args.count) throw new ReplyError(`ERR Missing argument '${givenName}' value`);
    const value = args.latin1(at + 1);
    if (!setSentinelOption(trial, option, value))
      throw new ReplyError(`ERR Invalid value '${value}' to SENTINEL CONFIG SET '${givenName}'`);
    values.set(option, value);
  }
  sentinel.runRequest((step) => requests.setGlobalOptions(step, values));
  replyIfSaved(sentinel, reply);
}

export function infoCache(sentinel: SentinelApi, args: Args, reply: Reply): void {
  const { state } = sentinel;
  const names = Array.from({ length: args.count - 2 }, (_, i) => args.latin1(i + 2));
  const all = [...state.masters.values()].filter(({ name }) => names.length === 0 || names.includes(name));
  reply.array(all.length * 2);
  for (const found of all) {
    text(reply, found.name);
    const servers = [found, ...found.replicas.values()];
    reply.array(servers.length);
    for (const { info, infoAtMs } of servers) {
      reply.array(2);
      reply.integer(infoAtMs === 0 ? 0 : sentinel.nowMs - infoAtMs);
      if (info === undefined) reply.null();
      else reply.bulk(info);
    }
  }
}

export function pendingScripts(sentinel: SentinelApi, _args: Args, reply: Reply): void {
  const { jobs } = sentinel.state.scripts;
  reply.array(jobs.length);
  for (const { command, running, dueAtMs, tries } of jobs) {
    reply.map(5);
    text(reply, "argv");
    reply.array(command.length);
    for (const word of command) text(reply, word);
    const time: Fields =
      running === undefined
        ? [["run-delay", Math.max(0, dueAtMs - sentinel.nowMs)]]
        : [["run-time", sentinel.nowMs - running.sinceMs]];
    const rest: Fields = [
      ["flags", running === undefined ? "scheduled" : "running"],
      ["pid", running?.pid ?? 0],
      ...time,
      ["retry-num", tries],
    ];
    for (const field of rest.flat()) text(reply, field);
  }
}

export function simulateFailure(sentinel: SentinelApi, args: Args, reply: Reply): void {
  const { crashes } = sentinel.state;
  crashes.clear();
  for (let i = 2; i < args.count; i++) {
    const word = lowerAscii(args.latin1(i));
    const crash = CRASHES.find((known) => known === word);
    if (crash !== undefined) crashes.add(crash);
    else if (word !== "help") throw new ReplyError("ERR Unknown failure simulation specified");
    else {
      reply.array(CRASHES.length);
      for (const known of CRASHES) text(reply, known);
      return;
    }
  }
  reply.ok();
}

/** SENTINEL DEBUG: returns or sets the timing parameters. */
export function debug(sentinel: SentinelApi, args: Args, reply: Reply): void {
  const { timings } = sentinel.state;
  if (args.count === 2)
    return pairs(
      reply,
      TIMING_NAMES.map(([name, timing]) => [name.toUpperCase(), timings[timing]]),
    );
  for (let at = 2; at < args.count; at += 2) {
    const givenName = args.latin1(at);
    const timing = TIMING_NAMES.find(([name]) => name === lowerAscii(givenName))?.[1];
    if (timing === undefined || at + 1 >= args.count)
      throw new ReplyError(`ERR Unknown option or number of arguments for SENTINEL DEBUG '${givenName}'`);
    const ms = parseInteger(args.latin1(at + 1));
    if (ms === undefined || ms <= 0)
      throw new ReplyError(`ERR Invalid argument '${args.latin1(at + 1)}' for SENTINEL DEBUG '${givenName}'`);
    timings[timing] = ms;
  }
  reply.ok();
}

export function myId(sentinel: SentinelApi, _args: Args, reply: Reply): void {
  text(reply, sentinel.state.id);
}

export function help(_sentinel: SentinelApi, _args: Args, reply: Reply): void {
  writeHelp(
    "SENTINEL",
    [
      ["CKQUORUM <master>", "Check whether enough sentinels are reachable to fail over the master."],
      ["CONFIG SET <option> <value>", "Set a global option of this sentinel."],
      ["CONFIG GET <option>", "Return the global options that match a glob-style pattern."],
      ["DEBUG [<period> <milliseconds> ...]", "Return or set this sentinel's timing parameters."],
      ["GET-MASTER-ADDR-BY-NAME <master>", "Return the master's current address and port."],
      ["FAILOVER <master>", "Force a failover without agreement from the other sentinels."],
      ["FLUSHCONFIG", "Rewrite the configuration file with the current state."],
      ["INFO-CACHE [<master> ...]", "Return the cached INFO replies of masters and their replicas."],
      ["IS-MASTER-DOWN-BY-ADDR <ip> <port> <epoch> <id>", "Report whether this sentinel considers the master down, and vote for <id> unless it is *."],
      ["MASTER <master>", "Return the state and settings of a master."],
      ["MASTERS", "Return the state and settings of all monitored masters."],
      ["MONITOR <master> <ip> <port> <quorum>", "Start monitoring a master."],
      ["MYID", "Return this sentinel's ID."],
      ["PENDING-SCRIPTS", "List the running and queued notification and reconfiguration scripts."],
      ["REMOVE <master>", "Stop monitoring a master."],
      ["REPLICAS <master>", "List the master's replicas and their state."],
      ["RESET <pattern>", "Clear the discovered replicas, sentinels and failover state of matching masters."],
      ["SENTINELS <master>", "List the other sentinels that monitor the master."],
      ["SET <master> <option> <value> [...]", "Set monitoring options of a master."],
      ["SIMULATE-FAILURE [CRASH-AFTER-ELECTION] [CRASH-AFTER-PROMOTION] [HELP]", "Make this sentinel crash during a failover. For testing only."],
    ],
    reply,
  ); // prettier-ignore
}

export function role(sentinel: SentinelApi, _args: Args, reply: Reply): void {
  const names = [...sentinel.state.masters.keys()];
  reply.array(2);
  text(reply, "sentinel");
  reply.array(names.length);
  for (const name of names) text(reply, name);
}

/** ACL SETUSER, with which a client could otherwise give itself a login. */
export function setSentinelUser(sentinel: SentinelApi, args: Args, reply: Reply, ctx: Context): void {
  if (isUntrusted(sentinel, ctx)) throw NEEDS_LOGIN;
  setUser(ctx, args, reply);
}

export function publishHello(sentinel: SentinelApi, args: Args, reply: Reply): void {
  if (args.latin1(1) !== HELLO_CHANNEL)
    throw new ReplyError("ERR Only HELLO messages are accepted by Sentinel instances.");
  const hello = args.latin1(2);
  sentinel.runRequest((step) => handleHello(step, hello));
  reply.integer(1);
}
