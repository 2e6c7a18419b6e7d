// The DEBUG command, limited to the subcommands that are useful for testing a server: sleeping, inspecting
// keys, toggling background tasks, reloading data and simulating crashes.
import { EVENT_MODIFIED, FAULT_ACCESS, FAULT_UNREACHABLE } from "../../../assembly/abi.ts";
import { toUnicode } from "../../base/byte-text.ts";
import { joinBytes } from "../../base/copies.ts";
import { Glob } from "../../base/glob.ts";
import { listLinks } from "../../cluster/requests/replies.ts";
import type { Args } from "../../engine/args.ts";
import {
  LOADING,
  NOT_IN_TRANSACTION,
  RELOAD_FAILED,
  RELOAD_OPTIONS,
  NOT_POSITIVE,
  ReplyError,
  SAVE_FAILED,
  subcommandSyntaxError,
} from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { integerAt } from "../arguments.ts";
import type { Context } from "../context.ts";
import { writeHelp } from "../help.ts";
import { clientEviction, replyBuffer } from "./debug-clients.ts";
import { SAMPLE_NAMES, writeSample } from "./debug-replies.ts";
import { databaseTable, listpack, object, quicklist, sdslen, valueTable } from "./debug-values.ts";

const encoder = new TextEncoder();

type Run = (ctx: Context, args: Args, reply: Reply) => void;

/**
 * The subcommands by name, with their minimum and maximum argument counts (including DEBUG and the
 * subcommand).
 */
const SUBCOMMANDS: Readonly<Record<string, readonly [min: number, max: number, run: Run]>> = {
  "aof-flush-sleep": [3, 3, delayAppending],
  assert: [2, 2, (ctx) => ctx.server.admin.debugging.fault(FAULT_UNREACHABLE)],
  "change-repl-id": [2, 2, changeReplicationId],
  "client-eviction": [2, 2, clientEviction],
  clusterlink: [5, 5, killLinks],
  "config-rewrite-force-all": [2, 2, rewriteWholeConfig],
  digest: [2, 2, (ctx, _args, reply) => reply.simple(ctx.rdb.digest().toHex())],
  "digest-value": [2, Infinity, digestValues],
  "drop-cluster-packet-filter": [3, 3, dropMessages],
  error: [3, 3, (_ctx, args, reply) => reply.error(args.latin1(2))],
  help: [2, 2, (_ctx, _args, reply) => help(reply)],
  htstats: [3, 3, databaseTable],
  "htstats-key": [3, 3, valueTable],
  listpack: [3, 3, listpack],
  loadaof: [2, 2, unlessLoading(loadAppendOnly)],
  log: [3, 3, log],
  object: [3, 3, object],
  panic: [2, Infinity, (ctx) => ctx.server.admin.debugging.fault(FAULT_UNREACHABLE)],
  "pause-cron": [3, 3, pauseCron],
  populate: [3, 5, unlessLoading(populate)],
  protocol: [3, 3, (_ctx, args, reply) => writeSample(args.latin1(2).toLowerCase(), reply)],
  quicklist: [3, 4, quicklist],
  "quicklist-packed-threshold": [3, 3, setPackedThreshold],
  reload: [2, Infinity, unlessLoading(reload)],
  replicate: [3, Infinity, replicate],
  replybuffer: [4, 4, replyBuffer],
  reserve: [3, 3, reserve],
  sdslen: [3, 3, sdslen],
  segfault: [2, Infinity, (ctx) => ctx.server.admin.debugging.fault(FAULT_ACCESS)],
  "set-active-expire": [3, 3, setActiveExpire],
  "set-disable-deny-scripts": [3, 3, allowInScripts],
  "set-skip-checksum-validation": [3, 3, skipChecksums],
  sleep: [3, 3, sleep],
  "stringmatch-test": [2, 2, stringMatchTest],
};

export function debug(ctx: Context, args: Args, reply: Reply): void {
  const name = args.latin1(1).toLowerCase();
  const found = Object.hasOwn(SUBCOMMANDS, name) ? SUBCOMMANDS[name] : undefined;
  if (found === undefined || args.count < found[0] || args.count > found[1])
    throw subcommandSyntaxError("DEBUG", args.latin1(1));
  found[2](ctx, args, reply);
}

/**
 * Wraps a subcommand that saves, replaces or fills the dataset, so that the subcommand is rejected during
 * loading. Otherwise keys that are not loaded yet could be lost.
 */
function unlessLoading(run: Run): Run {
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
  ctx.server.admin.debugging.changeReplicationId();
  reply.ok();
}

/** DEBUG CLUSTERLINK KILL: closes the cluster bus links to another node, to simulate a network failure. */
function killLinks(ctx: Context, args: Args, reply: Reply): void {
  const { cluster } = ctx.server;
  if (!args.is(2, "KILL")) throw subcommandSyntaxError("DEBUG", args.latin1(1));
  if (cluster === undefined)
    throw new ReplyError("ERR Debug option only available for cluster mode enabled setup!");
  const id = args.latin1(4);
  if (!cluster.state.nodes.has(id)) throw new ReplyError(`ERR Unknown node ${id}`);
  const direction = args.latin1(3).toLowerCase();
  if (!["to", "from", "all"].includes(direction))
    throw new ReplyError(`ERR Unknown direction ${args.latin1(3)}`);
  for (const link of listLinks(cluster.state))
    if (link.node === id && [link.direction, "all"].includes(direction)) cluster.bus.closeLink(link.link);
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
function stringMatchTest(ctx: Context, _args: Args, reply: Reply): void {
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
  reply.simple("Every pattern match terminated: test passed");
}

/**
 * DEBUG REPLICATE: propagates a command without executing it here. The replicas may then diverge from the
 * master.
 */
function replicate(ctx: Context, args: Args, reply: Reply): void {
  const words = Array.from({ length: args.count - 2 }, (_, i) => args.bytes(i + 2));
  ctx.server.admin.debugging.propagateToReplicas(words);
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
    ctx.server.admin.debugging.beforeWrite(key, size);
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
  if (ctx.client.cannotBlock) throw NOT_IN_TRANSACTION;
  ctx.server.admin.debugging.reloadAppendOnly(ctx.client);
}

function reload(ctx: Context, args: Args, reply: Reply): void {
  const words = new Set(Array.from({ length: args.count - 2 }, (_, i) => args.text(i + 2).toUpperCase()));
  const saves = !words.delete("NOSAVE");
  const flushFirst = !words.delete("NOFLUSH");
  const overwriteKeys = words.delete("MERGE");
  if (words.size > 0) throw RELOAD_OPTIONS;
  // A bucket relies on the AOF's write barrier after the reload, and that barrier does not stop a running transaction.
  if (ctx.client.cannotBlock && ctx.server.admin.config.hasBucket) throw NOT_IN_TRANSACTION;
  if (saves && !ctx.server.admin.persistence.save(false)) throw SAVE_FAILED;
  if (!ctx.server.databases.reload({ flushFirst, overwriteKeys })) throw RELOAD_FAILED;
  reply.ok();
}

function digestValues(ctx: Context, args: Args, reply: Reply): void {
  reply.array(args.count - 2);
  for (let i = 2; i < args.count; i++) reply.simple(ctx.rdb.digestOf(args.at(i)).toHex());
}

/** DEBUG SET-DISABLE-DENY-SCRIPTS: lets scripts call commands flagged `noscript`, for tests. */
function allowInScripts({ server }: Context, args: Args, reply: Reply): void {
  server.scripting.allowsAll = args.equals(2, "1");
  reply.ok();
}

function setActiveExpire(ctx: Context, args: Args, reply: Reply): void {
  ctx.server.admin.debugging.expiresActively = (args.number(2) ?? 0) !== 0;
  reply.ok();
}

function skipChecksums(ctx: Context, args: Args, reply: Reply): void {
  ctx.rdb.skipsChecksums = (args.number(2) ?? 0) !== 0;
  reply.ok();
}

function reserve(ctx: Context, args: Args, reply: Reply): void {
  ctx.server.admin.debugging.reserve(positiveAt(args, 2));
  reply.ok();
}

function setPackedThreshold(ctx: Context, args: Args, reply: Reply): void {
  if (!ctx.server.admin.debugging.setPackedThreshold(args.latin1(2)))
    throw new ReplyError("ERR argument must be a memory value bigger than 1 and smaller than 4gb");
  reply.ok();
}

function pauseCron(ctx: Context, args: Args, reply: Reply): void {
  ctx.server.admin.debugging.isCronPaused = (args.number(2) ?? 0) !== 0;
  reply.ok();
}

function help(reply: Reply): void {
  const lines = [
    ["AOF-FLUSH-SLEEP <microseconds>", "Sleep for this long before each write to the append-only file."],
    ["ASSERT", "Crash the server, as PANIC does."],
    ["CHANGE-REPL-ID", "Change the replication ID, so that reconnecting replicas need a full sync."],
    ["CLIENT-EVICTION", "Show the memory usage of the clients that maxmemory-clients may evict."],
    [
      "CLUSTERLINK KILL <to|from|all> <node>",
      "Close the cluster bus links to or from a node. They reconnect automatically.",
    ],
    ["CONFIG-REWRITE-FORCE-ALL", "Rewrite the configuration file with every directive, including defaults."],
    ["DIGEST", "Show a 20-byte hex digest of the whole dataset."],
    ["DIGEST-VALUE <key> [<key> ...]", "Show a 20-byte hex digest of each key's value."],
    [
      "DROP-CLUSTER-PACKET-FILTER <type>",
      "Drop the cluster bus messages with this numeric type. Use -1 to stop dropping.",
    ],
    ["ERROR <text>", "Reply with this error."],
    ["HTSTATS <database>", "Show statistics for a database's hash tables (one table per slot)."],
    ["HTSTATS-KEY <key>", "Show statistics for the hash table that stores a key's value."],
    ["LISTPACK <key>", "Show the elements of a listpack-encoded hash or sorted set, with their offsets."],
    ["LOADAOF", "Replace the dataset with the contents of the append-only file."],
    ["LOG <text>", "Write a line to the log."],
    ["OBJECT <key>", "Show the encoding and other internal details of a key's value."],
    ["PANIC", "Crash the server with an unreachable-code trap in the engine."],
    ["PAUSE-CRON <0|1>", "Pause (1) or resume (0) the periodic background tasks."],
    [
      "POPULATE <count> [<prefix>] [<size>]",
      "Create string keys <prefix>:0, <prefix>:1 and so on. Existing keys are kept, and nothing is replicated.",
    ],
    [`PROTOCOL <${SAMPLE_NAMES}>`, "Send a sample reply of this type."],
    ["QUICKLIST <key>", "Show the quicklist nodes of a list."],
    [
      "QUICKLIST-PACKED-THRESHOLD <size>",
      "Give pushed list elements of at least this size their own quicklist node. 0 restores the default.",
    ],
    [
      "RELOAD [NOSAVE] [NOFLUSH] [MERGE]",
      "Save the dataset, flush it and load it again. NOSAVE and NOFLUSH skip a step; MERGE overwrites existing keys.",
    ],
    ["REPLICATE <command> [<arg> ...]", "Propagate a command to the replicas without executing it here."],
    [
      "REPLYBUFFER PEAK-RESET-TIME <NEVER|RESET|milliseconds>",
      "Set how often each client's peak reply size (rbp) is reset.",
    ],
    ["RESERVE <bytes>", "Allocate memory without touching it, which consumes address space only."],
    ["SDSLEN <key>", "Show the lengths and memory usage of a key and its string value."],
    ["SEGFAULT", "Crash the server with an out-of-bounds memory access in the engine."],
    ["SET-ACTIVE-EXPIRE <0|1>", "Enable (1) or disable (0) the background deletion of expired keys."],
    [
      "SET-SKIP-CHECKSUM-VALIDATION <0|1>",
      "Skip (1) or perform (0) checksum validation of RDB files and RESTORE payloads.",
    ],
    ["SLEEP <seconds>", "Block the whole server for this long. Fractions are allowed."],
    ["STRINGMATCH-TEST", "Match random glob patterns against random strings."],
  ] as const;
  writeHelp("DEBUG", lines, reply);
}
