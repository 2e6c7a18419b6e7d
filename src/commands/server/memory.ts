// Handlers for the MEMORY subcommands, which report the memory usage of keys and of the server.
import type { Args } from "../../engine/args.ts";
import { NOT_PURGED, SYNTAX } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { MemoryStats } from "../administration.ts";
import { integerAt } from "../arguments.ts";
import type { Context } from "../context.ts";
import { writeHelp } from "../help.ts";

/**
 * The number of memory blocks that MEMORY PURGE frees per call into the engine (the WebAssembly module that
 * stores the keyspace).
 */
const PURGE_BLOCKS = 100_000;
/** Default number of elements that MEMORY USAGE samples in a large value. */
const DEFAULT_SAMPLES = 5;

export function usage(ctx: Context, args: Args, reply: Reply): void {
  let samples = DEFAULT_SAMPLES;
  for (let i = 3; i < args.count; i += 2) {
    if (!args.is(i, "SAMPLES") || i + 1 >= args.count) throw SYNTAX;
    const given = integerAt(args, i + 1);
    if (given < 0n) throw SYNTAX;
    samples = Number(given);
  }
  const bytes = ctx.keys.inspection.memoryUsage(args.at(2), samples);
  if (bytes === undefined) reply.null();
  else reply.integer(bytes);
}

export function stats(ctx: Context, _args: Args, reply: Reply): void {
  const memory = ctx.server.admin.memoryStats();
  const databases = databasesInUse(ctx);
  const keys = databases.reduce((sum, { size }) => sum + size, 0);
  const [first, last] = [buffersIn(memory), totalsOf(memory, keys)];
  reply.map(first.length + databases.length + last.length);
  for (const field of first) writeField(reply, field);
  for (const { index } of databases) {
    // Hash tables and expiry times are stored together with the keys and values, so their overhead is not
    // reported per database.
    reply.bulk(`db.${index}`);
    reply.map(3);
    for (const name of [
      "overhead.hashtable.main",
      "overhead.hashtable.expires",
      "overhead.hashtable.slot-to-keys",
    ]) {
      writeField(reply, [name, 0]);
    }
  }
  for (const field of last) writeField(reply, field);
}

/** One field of MEMORY STATS. The value is an integer, unless `kind` marks it as a ratio or percentage. */
type StatField = readonly [name: string, value: number, kind?: "ratio"];

function writeField(reply: Reply, [name, value, kind]: StatField): void {
  reply.bulk(name);
  if (kind === "ratio") reply.double(String(value));
  else reply.integer(value);
}

function databasesInUse(ctx: Context): { index: number; size: number }[] {
  const all = Array.from({ length: ctx.server.databaseScope.count }, (_, index) => index);
  return all.map((index) => ({ index, size: ctx.keys.databases.size(index) })).filter(({ size }) => size > 0);
}

function buffersIn(memory: MemoryStats): readonly StatField[] {
  return [
    ["peak.allocated", Math.max(memory.peak, memory.used)],
    ["total.allocated", memory.used],
    ["startup.allocated", memory.startup],
    ["replication.backlog", memory.backlog],
    ["replica.fullsync.buffer", memory.fullSyncBuffer],
    ["clients.slaves", memory.replicaBuffers],
    ["clients.normal", memory.clientBuffers],
    // These two count values that replies refer to, but slotmesh's replies are copies.
    ["clients.normal.shared", 0],
    ["clients.normal.unshared", 0],
    ["cluster.links", memory.clusterLinks],
    ["aof.buffer", memory.aofBuffer],
    ["lua.caches", 0],
    ["functions.caches", 0],
    ["script.VMs", memory.interpreters],
  ];
}

function totalsOf(memory: MemoryStats, keys: number): readonly StatField[] {
  const { used, startup, overhead, engineActive, engineResident, engineUsed, resident } = memory;
  const divide = (part: number, whole: number): number => (whole === 0 ? 0 : part / whole);
  const dataset = Math.max(0, used - overhead);
  return [
    // Hash tables count as data. They grow in place, without a second table.
    ["overhead.db.hashtable.lut", 0],
    ["overhead.db.hashtable.rehashing", 0],
    ["overhead.total", overhead],
    ["db.dict.rehashing.count", 0],
    ["keys.count", keys],
    ["keys.bytes-per-key", keys === 0 ? 0 : Math.floor(Math.max(0, used - startup) / keys)],
    ...(memory.searchIndexes > 0 ? [["search.indexes", memory.searchIndexes] as const] : []),
    ["dataset.bytes", dataset],
    ["dataset.percentage", divide(dataset, used - startup) * 100, "ratio"],
    ["peak.percentage", divide(used, Math.max(memory.peak, used)) * 100, "ratio"],
    ["allocator.allocated", engineUsed],
    ["allocator.active", engineActive],
    ["allocator.resident", engineResident],
    ["allocator.muzzy", 0], // a page state that only jemalloc has
    ["allocator-fragmentation.ratio", divide(engineActive, engineUsed), "ratio"],
    ["allocator-fragmentation.bytes", engineActive - engineUsed],
    ["allocator-rss.ratio", divide(engineResident, engineActive), "ratio"],
    ["allocator-rss.bytes", engineResident - engineActive],
    ["rss-overhead.ratio", divide(resident, engineResident), "ratio"],
    ["rss-overhead.bytes", resident - engineResident],
    ["fragmentation", divide(resident, used), "ratio"],
    ["fragmentation.bytes", resident - used],
  ];
}

const MEGABYTE = 2 ** 20;
/** Average buffer sizes in bytes, per client and per replica, above which MEMORY DOCTOR reports a problem. */
const HIGH_CLIENT_BUFFER_BYTES = 200 * 1024;
const HIGH_REPLICA_BUFFER_BYTES = 10 * MEGABYTE;

const megabytes = (bytes: number): string => `${(bytes / MEGABYTE).toFixed(1)} MB`;

/** MEMORY DOCTOR: reports memory problems and suggests remedies. */
export function doctor(ctx: Context, _args: Args, reply: Reply): void {
  const findings = [...engineFindings(ctx.server.admin.memoryStats()), ...clientFindings(ctx)];
  const text = findings.map((finding) => `* ${finding}\n`).join("");
  reply.verbatim("txt", text === "" ? "No memory problem was found.\n" : text);
}

function* engineFindings(memory: MemoryStats): Iterable<string> {
  const { engineUsed, engineResident, headroom, systemMemory, peak, resident, used } = memory;
  if (engineResident > 64 * MEGABYTE && engineResident > engineUsed * 1.5) {
    yield `${megabytes(engineResident - engineUsed)} of the engine's memory is unused because keys were deleted. New keys will reuse ` +
      "it. MEMORY PURGE returns it to the operating system, and activedefrag does so incrementally.";
  }
  if (used > 5 * MEGABYTE && peak > used * 1.5) {
    yield `At its peak the server used ${megabytes(peak)}, now ${megabytes(used)}. Plan for usage to reach the peak again.`;
  }
  if (resident > systemMemory * 0.9)
    yield `The process uses ${megabytes(resident)}, more than 90% of the machine's memory.`;
  if (headroom < engineUsed / 8)
    yield `Only ${megabytes(headroom)} more data fits below memory-ceiling. Add a master, or set an eviction policy.`;
}

function* clientFindings({ server: { admin } }: Context): Iterable<string> {
  const { clientBuffers, replicaBuffers } = admin.memoryStats();
  const replicas = [...admin.clients.all()].filter(({ kind }) => kind === "replica").length;
  const perClient = clientBuffers / Math.max(1, admin.clients.count - replicas);
  const perReplica = replicaBuffers / Math.max(1, replicas);
  if (perClient > HIGH_CLIENT_BUFFER_BYTES) {
    yield `Clients take ${megabytes(clientBuffers)}, because of large requests or unread replies. Check qbuf and omem in CLIENT LIST. ` +
      "Use client-output-buffer-limit and maxmemory-clients to limit this memory.";
  }
  if (replicas > 0 && perReplica > HIGH_REPLICA_BUFFER_BYTES) {
    yield `${megabytes(replicaBuffers)} of data is buffered for replicas, so a replica or its network link is slow. INFO replication shows the ` +
      "offset of each replica.";
  }
}

export function mallocStats(ctx: Context, _args: Args, reply: Reply): void {
  const { engineUsed, engineReserved } = ctx.server.admin.memoryStats();
  const { large, free, classes } = ctx.server.admin.heapShape();
  const lines = [
    `engine: ${engineUsed} bytes in use of ${engineReserved} bytes of linear memory, in pages of 64 KiB`,
    `large blocks with dedicated pages: ${large.blocks} in ${large.pages} pages`,
    `free pages: ${free.pages} in ${free.runs} runs`,
    "",
    "block size     pages      blocks  in use",
    ...classes.map(({ bytes, pages, blocks, capacity }) => {
      const share = `${Math.round((blocks / capacity) * 100)} %`;
      return `${column(bytes, 10)}${column(pages, 10)}${column(blocks, 12)}${column(share, 8)}`;
    }),
  ];
  reply.verbatim("txt", `${lines.join("\n")}\n`);
}

const column = (value: number | string, width: number): string => String(value).padStart(width);

/**
 * MEMORY PURGE: frees all deleted objects that are still pending, then returns unused pages to the operating
 * system.
 */
export function purge(ctx: Context, _args: Args, reply: Reply): void {
  while (ctx.keys.reclaim.release(PURGE_BLOCKS)) continue;
  if (!ctx.server.admin.purgeMemory()) throw NOT_PURGED;
  reply.ok();
}

export function help(_ctx: Context, _args: Args, reply: Reply): void {
  const lines = [
    ["DOCTOR", "Report memory problems and suggest remedies."],
    ["MALLOC-STATS", "Show the engine allocator's statistics by size class."],
    ["PURGE", "Return unused memory to the operating system."],
    ["STATS", "Show a breakdown of the server's memory usage."],
    [
      "USAGE <key> [SAMPLES <count>]",
      "Estimate the bytes used by a key and its value. SAMPLES defaults to 5.",
    ],
  ] as const;
  writeHelp("MEMORY", lines, reply);
}
