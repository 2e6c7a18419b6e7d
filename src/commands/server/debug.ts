// The DEBUG command, limited to the subcommands that are useful for testing a server: sleeping, inspecting
// keys, toggling background tasks, reloading data and simulating crashes.
import { EVENT_MODIFIED, FAULT_ACCESS, FAULT_UNREACHABLE } from "../../../assembly/abi.ts";
import { listLinks } from "../../cluster/requests/replies.ts";
import type { Args } from "../../engine/args.ts";
import { toUnicode } from "../../resp/byte-text.ts";
import {
  LOADING,
  NOT_IN_TRANSACTION,
  RELOAD_FAILED,
  RELOAD_OPTIONS,
  NOT_POSITIVE,
  ReplyError,
  SAVE_FAILED,
  wrongForm,
} from "../../resp/errors.ts";
import { joinBytes } from "../../resp/copies.ts";
import type { Reply } from "../../resp/reply.ts";
import { integerAt } from "../arguments.ts";
import type { Context } from "../context.ts";
import { Glob } from "../glob.ts";
import { writeHelp } from "../help.ts";
import { SAMPLE_NAMES, writeSample } from "./debug-replies.ts";
import { clientEviction, replyBuffer } from "./debug-clients.ts";
import { databaseTable, listpack, object, quicklist, sdslen, valueTable } from "./debug-values.ts";

const encoder = new TextEncoder();

type Run = (ctx: Context, args: Args, reply: Reply) => void;

/**
 * The subcommands by name, with their minimum and maximum argument counts (including DEBUG and the
 * subcommand).
 */
const SUBCOMMANDS: Readonly<Record<string, readonly [least: number, most: number, run: Run]>> = {
  "aof-flush-sleep": [3, 3, delayAppending],
  assert: [2, 2, (ctx) => ctx.server.admin.debugging.fault(FAULT_UNREACHABLE)],
  "change-repl-id": [2, 2, changeReplicationId],
  "client-eviction": [2, 2, clientEviction],
  clusterlink: [5, 5, killLinks],
  "config-rewrite-force-all": [2, 2, rewriteWholeConfig],
  digest: [2, 2, (ctx, _args, reply) => reply.simple(hex(ctx.rdb.digest()))],
  "digest-value": [2, Infinity, digestValues],
  "drop-cluster-packet-filter": [3, 3, dropMessages],
  error: [3, 3, (_ctx, args, reply) => reply.error(args.latin1(2))],
  help: [2, 2, (_ctx, _args, reply) => help(reply)],
  htstats: [3, 3, databaseTable],
  "htstats-key": [3, 3, valueTable],
  listpack: [3, 3, listpack],
  loadaof: [2, 2, onceLoaded(loadAppendOnly)],
  log: [3, 3, log],
  object: [3, 3, object],
  panic: [2, Infinity, (ctx) => ctx.server.admin.debugging.fault(FAULT_UNREACHABLE)],
  "pause-cron": [3, 3, pauseCron],
  populate: [3, 5, onceLoaded(populate)],
  protocol: [3, 3, (_ctx, args, reply) => writeSample(args.latin1(2).toLowerCase(), reply)],
  quicklist: [3, 4, quicklist],
  "quicklist-packed-threshold": [3, 3, separate],
  reload: [2, Infinity, onceLoaded(reload)],
  replicate: [3, Infinity, replicate],
  replybuffer: [4, 4, replyBuffer],
  reserve: [3, 3, reserve],
  sdslen: [3, 3, sdslen],
  segfault: [2, Infinity, (ctx) => ctx.server.admin.debugging.fault(FAULT_ACCESS)],
  "set-active-expire": [3, 3, setActiveExpire],
  "set-disable-deny-scripts": [3, 3, allowInScripts],
  "set-skip-checksum-validation": [3, 3, skipChecksums],
  sleep: [3, 3, sleep],
  "stringmatch-test": [2, 2, matchAnything],
};

export function debug(ctx: Context, args: Args, reply: Reply): void {
  const name = args.latin1(1).toLowerCase();
  const found = Object.hasOwn(SUBCOMMANDS, name) ? SUBCOMMANDS[name] : undefined;
  if (found === undefined || args.count < found[0] || args.count > found[1])
    throw wrongForm("DEBUG", args.latin1(1));
  found[2](ctx, args, reply);
}

/**
 * Wraps a subcommand that saves or replaces the dataset, so that it is rejected during loading. Keys that are
 * not loaded yet would be lost.
 */
function onceLoaded(run: Run): Run {
  return (ctx, args, reply) => {
    if (ctx.server.admin.debugging.isLoading) throw LOADING;
    run(ctx, args, reply);
  };
}

function log(ctx: Context, args: Args, reply: Reply): void {
  ctx.server.admin.warn(`DEBUG LOG: ${toUnicode(args.latin1(2))}`);
  reply.ok();
}

function changeReplicationId(ctx: Context, _args: Args, reply: Reply): void {
  ctx.server.admin.debugging.beginHistory();
  reply.ok();
}

/** DEBUG CLUSTERLINK KILL: closes the cluster bus links to another node, to simulate a network failure. */
function killLinks(ctx: Context, args: Args, reply: Reply): void {
  const { cluster } = ctx.server;
  if (!args.is(2, "KILL")) throw wrongForm("DEBUG", args.latin1(1));
  if (cluster === undefined)
    throw new ReplyError("ERR Debug option only available for cluster mode enabled setup!");
  const id = args.latin1(4);
  if (!cluster.state.nodes.has(id)) throw new ReplyError(`ERR Unknown node ${id}`);
  const direction = args.latin1(3).toLowerCase();
  if (!["to", "from", "all"].includes(direction))
    throw new ReplyError(`ERR Unknown direction ${args.latin1(3)}`);
  for (const link of listLinks(cluster.state))
    if (link.node === id && [link.direction, "all"].includes(direction)) cluster.closeLink(link.link);
  reply.ok();
}

/** DEBUG DROP-CLUSTER-PACKET-FILTER: simulates the loss of all cluster bus messages of one type. */
function dropMessages(ctx: Context, args: Args, reply: Reply): void {
  const type = Number(integerAt(args, 2));
  ctx.server.cluster?.dropMessages(type);
  reply.ok();
}

function delayAppending(ctx: Context, args: Args, reply: Reply): void {
  ctx.server.admin.debugging.delayAppends(Math.max(0, args.number(2) ?? 0) / 1000);
  reply.ok();
}

function rewriteWholeConfig(ctx: Context, _args: Args, reply: Reply): void {
  const reason = ctx.server.admin.rewriteConfig(true);
  if (reason !== undefined) throw new ReplyError(`ERR CONFIG-REWRITE-FORCE-ALL failed: ${reason}`);
  reply.ok();
}

const MATCHES = 100_000;

/**
 * DEBUG STRINGMATCH-TEST: matches random glob patterns against random strings. The test passes if every match
 * terminates.
 */
function matchAnything(ctx: Context, _args: Args, reply: Reply): void {
  let state = ctx.nowMs;
  const next = (below: number): number => {
    state = Math.imul(state, 1_664_525) + 1_013_904_223;
    return (state >>> 16) % below;
  };
  for (let i = 0; i < MATCHES; i++) {
    const [pattern, text] = [next(32), next(32)].map((length) =>
      Uint8Array.from({ length }, () => next(128)),
    );
    new Glob(pattern!).matches(text!);
  }
  reply.simple("All patterns came to an end: test passed");
}

/**
 * DEBUG REPLICATE: propagates a command without executing it here. The replicas may then diverge from the
 * master.
 */
function replicate(ctx: Context, args: Args, reply: Reply): void {
  const words = Array.from({ length: args.count - 2 }, (_, i) => args.bytes(i + 2));
  ctx.server.admin.debugging.tellReplicas(words);
  reply.ok();
}

/**
 * DEBUG POPULATE: creates test strings. They are not propagated to replicas or the AOF, and slot ownership is
 * ignored.
 */
function populate(ctx: Context, args: Args, reply: Reply): void {
  const count = positiveAt(args, 2);
  const prefix = args.count > 3 ? args.bytes(3) : encoder.encode("key");
  const size = args.count > 4 ? positiveAt(args, 4) : 0;
  const sized = new Uint8Array(size);
  for (let i = 0; i < count; i++) {
    const key = joinBytes([prefix, encoder.encode(`:${i}`)]);
    if (ctx.keys.has(key)) continue;
    const text = encoder.encode(`value:${i}`);
    if (size > 0) sized.fill(0, 0, 32).set(text.subarray(0, size));
    ctx.server.admin.debugging.beforeWrite(key);
    ctx.keys.setString(key, size > 0 ? sized : text, { plain: true });
    ctx.notify(EVENT_MODIFIED, key);
  }
  reply.ok();
}

function positiveAt(args: Args, index: number): number {
  const value = args.integer(index);
  if (value === undefined || value < 0n) throw NOT_POSITIVE;
  return Number(value);
}

function sleep(ctx: Context, args: Args, reply: Reply): void {
  const seconds = Number.parseFloat(args.text(2));
  ctx.server.admin.debugging.sleep(Number.isFinite(seconds) ? Math.max(0, seconds * 1000) : 0);
  reply.ok();
}

function loadAppendOnly(ctx: Context): void {
  if (ctx.client.cannotWait) throw NOT_IN_TRANSACTION;
  ctx.server.admin.debugging.reloadAppendOnly(ctx.client);
}

function reload(ctx: Context, args: Args, reply: Reply): void {
  const words = new Set(Array.from({ length: args.count - 2 }, (_, i) => args.text(i + 2).toUpperCase()));
  const saves = !words.delete("NOSAVE");
  const empties = !words.delete("NOFLUSH");
  const merges = words.delete("MERGE");
  if (words.size > 0) throw RELOAD_OPTIONS;
  const { persistence } = ctx.server.admin;
  if (saves && !persistence.save(false)) throw SAVE_FAILED;
  if (!persistence.reload({ empties, merges })) throw RELOAD_FAILED;
  reply.ok();
}

function digestValues(ctx: Context, args: Args, reply: Reply): void {
  reply.array(args.count - 2);
  for (let i = 2; i < args.count; i++) reply.simple(hex(ctx.rdb.digestOf(args.at(i))));
}

/** DEBUG SET-DISABLE-DENY-SCRIPTS: lets scripts call commands flagged `noscript`, for tests. */
function allowInScripts({ server }: Context, args: Args, reply: Reply): void {
  server.scripting.allowsAll = args.equals(2, "1");
  reply.ok();
}

function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

function setActiveExpire(ctx: Context, args: Args, reply: Reply): void {
  ctx.server.admin.debugging.expiresActively = (args.number(2) ?? 0) !== 0;
  reply.ok();
}

function skipChecksums(ctx: Context, args: Args, reply: Reply): void {
  ctx.rdb.takesAnyChecksum = (args.number(2) ?? 0) !== 0;
  reply.ok();
}

function reserve(ctx: Context, args: Args, reply: Reply): void {
  ctx.server.admin.debugging.reserve(positiveAt(args, 2));
  reply.ok();
}

function separate(ctx: Context, args: Args, reply: Reply): void {
  if (!ctx.server.admin.debugging.separate(args.latin1(2)))
    throw new ReplyError("ERR argument must be a memory value bigger than 1 and smaller than 4gb");
  reply.ok();
}

function pauseCron(ctx: Context, args: Args, reply: Reply): void {
  ctx.server.admin.debugging.isCronPaused = (args.number(2) ?? 0) !== 0;
  reply.ok();
}

function help(reply: Reply): void {
  const lines = [
    ["AOF-FLUSH-SLEEP <microseconds>", "Hold the server so long before each write to the append-only file."],
    ["ASSERT", "Crash the server, as PANIC does."],
    ["CHANGE-REPL-ID", "Begin a new history: replicas that come back get a full copy."],
    ["CLIENT-EVICTION", "Show how much clients take that maxmemory-clients may close."],
    ["CLUSTERLINK KILL <to|from|all> <node>", "Close connections of the bus with a node; new ones are made."],
    ["CONFIG-REWRITE-FORCE-ALL", "Rewrite the configuration file with every directive, defaults too."],
    ["DIGEST", "Show 20 bytes, in hex, that tell what all keys hold."],
    ["DIGEST-VALUE <key> [<key> ...]", "Show 20 bytes, in hex, that tell what each key holds."],
    [
      "DROP-CLUSTER-PACKET-FILTER <type>",
      "Lose messages of the cluster bus that are of this type, by its number; -1 = none.",
    ],
    ["ERROR <text>", "Reply with this error."],
    ["HTSTATS <database>", "Show what the hashtables of a database look like, one a slot."],
    ["HTSTATS-KEY <key>", "The same of the hashtable that a key's value is."],
    ["LISTPACK <key>", "Show the elements of a small hash or sorted set, and where each begins."],
    ["LOADAOF", "Replace the data by what the append-only file holds."],
    ["LOG <text>", "Write a line to the log."],
    ["OBJECT <key>", "Show how a key's value is kept."],
    ["PANIC", "Crash the server: its engine comes to a place that cannot be reached."],
    ["PAUSE-CRON <0|1>", "Whether the server leaves what it does by itself now and then."],
    [
      "POPULATE <count> [<prefix>] [<size>]",
      "Make strings <prefix>:0, <prefix>:1 and so on, for this server alone; what is there stays.",
    ],
    [`PROTOCOL <${SAMPLE_NAMES}>`, "Show a reply of this type."],
    ["QUICKLIST <key>", "Show the nodes of a list."],
    [
      "QUICKLIST-PACKED-THRESHOLD <size>",
      "From this size on elements that are pushed to a list get a node of their own; 0 = as usual.",
    ],
    [
      "RELOAD [NOSAVE] [NOFLUSH] [MERGE]",
      "Save the data, delete them and load them again; or leave some of that out.",
    ],
    ["REPLICATE <command> [<arg> ...]", "Have replicas run a command that is not run here."],
    [
      "REPLYBUFFER PEAK-RESET-TIME <NEVER|RESET|milliseconds>",
      "How often the most that a client's replies took is measured anew.",
    ],
    ["RESERVE <bytes>", "Take memory that is never used, which costs addresses alone."],
    ["SDSLEN <key>", "Show the lengths of a string and its key, and the memory they take."],
    ["SEGFAULT", "Crash the server: its engine reads memory that is not there."],
    ["SET-ACTIVE-EXPIRE <0|1>", "Whether expired keys are looked for."],
    ["SET-SKIP-CHECKSUM-VALIDATION <0|1>", "Whether RESTORE and files take data whose checksum is wrong."],
    ["SLEEP <seconds>", "Hold the whole server; fractions are allowed."],
    ["STRINGMATCH-TEST", "Try random glob patterns on random texts."],
  ] as const;
  writeHelp("DEBUG", lines, reply);
}
