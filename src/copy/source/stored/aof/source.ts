// Reads the AOFs of a server or of a cluster's shards as one source. Each cut is replayed once, into a temporary RDB
// file that is removed when the process exits. The source yields each key once.
import type { OperatorUi } from "../../../../admin/operator-ui.ts";
import { addCount, count, sizeText, sum } from "../../../../base/numbers.ts";
import { printableLine } from "../../../../base/printable.ts";
import { intersectionOf, isEmptyBitmap, emptyBitmap } from "../../../../base/slot-bitmap.ts";
import { OperatorError } from "../../../../client/errors.ts";
import { pinnedSlotOf } from "../../../../engine/pinned-slots.ts";
import { makeTemporaryDirectory, realPath, sizeOf } from "../../../../io/disk.ts";
import { Sha256 } from "../../../../io/hash.ts";
import type { StoredIndex } from "../../../../rdb/indexes/stored-index.ts";
import { type KeySink, qualifiedName, type SourceKey, type StoredSource } from "../../../model.ts";
import { overrideSink } from "../../../sinks.ts";
import { libraryNameIn } from "../../../target/libraries.ts";
import { asStranded } from "../../indexes.ts";
import type { ValueDecoder } from "../../values.ts";
import { readRdbFile } from "../rdb-file.ts";
import { chooseCuts, type Cuts, cutText, type StopPoint } from "./cut.ts";
import { type Findings, flushText, timeText } from "./flushes.ts";
import { AofHistory } from "./history.ts";
import { withLatestDataFirst } from "./latest-data.ts";
import { checkOpenSlots } from "./moves.ts";
import { DiskAof, type OpenAof } from "./open-aof.ts";
import { replay, type ReplayedShard } from "./replay.ts";
import { type AofCluster, groupByShard } from "./shards.ts";
import { Suppliers } from "./suppliers.ts";

/** Rejects with an OperatorError or a DiskError. `paths` are from `findAofs`. */
export async function openAofs(
  paths: readonly string[],
  stop: StopPoint | undefined,
  decoder: ValueDecoder,
  ui: OperatorUi,
): Promise<StoredSource> {
  const aofs = [...new Map(paths.map((path) => [realPath(path), path])).values()].map(
    (path) => new DiskAof(path),
  );
  const scan = async (aof: OpenAof): Promise<AofHistory> => {
    const history = new AofHistory(aof, stop && "untilSecond" in stop ? stop.untilSecond : undefined);
    await history.scan(decoder, progressOf(ui, "scanning", aof));
    return history;
  };
  try {
    for (const aof of aofs) aof.open();
    const cluster = groupByShard(aofs);
    const findings: Findings = { warnings: [], gaps: [] };
    checkOpenSlots(cluster, findings.gaps);
    const ordered = await Promise.all(cluster.shards.map(withLatestDataFirst));
    const cuts = await chooseCuts(ordered, stop, scan, findings);
    return await replayCuts(cuts, cluster, { decoder, stop, ...findings }, ui);
  } finally {
    for (const aof of aofs) aof.close();
  }
}

/** Returns a function that receives the size of each chunk. */
export function progressOf(
  ui: OperatorUi,
  activity: string,
  { path, files }: Pick<OpenAof, "path" | "files">,
): (bytes: number) => void {
  const totalBytes = sum(files.map(({ sizeBytes }) => sizeBytes));
  const text = `${activity} ${printableLine(path)} (${sizeText(totalBytes)})`;
  let readBytes = 0;
  return (bytes) => {
    if (readBytes >> 22 !== (readBytes += bytes) >> 22)
      ui.showProgress({ fraction: readBytes / totalBytes, text });
  };
}

export async function replayCuts(
  { cuts, notes, doubt }: Cuts,
  cluster: AofCluster,
  known: Pick<AofFacts, "decoder" | "stop" | "warnings" | "gaps" | "title">,
  ui: OperatorUi,
): Promise<StoredSource> {
  const hash = new Sha256();
  const shards: ReplayedShard[] = [];
  const hasFlush = cuts.some(({ flush }) => flush !== undefined);
  for (const cut of cuts) {
    const { path, files } = cut.history.aof;
    const advance = progressOf(ui, "replaying", { path, files: cut.files ?? files });
    const onRead = (chunk: Uint8Array): void => {
      // The other AOFs grow while a flush is undone in place, which must not prevent a second run.
      if (!hasFlush || cut.flush !== undefined) hash.add(chunk);
      advance(chunk.length);
    };
    shards.push(await replay(cut, makeTemporaryDirectory("slotmesh-aof-"), onRead));
  }
  const earliest = shards.filter(({ cut }, i) => cut.shard !== shards[i - 1]?.cut.shard);
  refuseUnknownOverlaps(earliest);
  const shardGaps = shardGapsOf(earliest, cluster);
  const facts = { ...known, owners: cluster.owners, digest: hash.finish(), shardGaps, notes, doubt };
  const whole = new StoredAofs(earliest, facts, false);
  if (hasFlush) whole.flushed = new StoredAofs(shards, facts, true);
  return whole;
}

/** Shards of one cluster share a slot only while it migrates. Any other overlap may be a master and its replica. */
function refuseUnknownOverlaps(shards: readonly ReplayedShard[]): void {
  for (const a of shards.filter(({ cut }) => cut.shard.masterId === undefined)) {
    const b = shards.find((other) => other !== a && hasOverlap(a, other));
    if (b !== undefined)
      throw new OperatorError(
        `${a.cut.history.aof.path} and ${b.cut.history.aof.path} have keys in the same slots, and no nodes.conf shows how their nodes are related. Name only one AOF of each shard, or copy each node's nodes.conf beside its appendonlydir.`,
      );
  }
}

const hasOverlap = (a: ReplayedShard, b: ReplayedShard): boolean =>
  [...a.hashSlots].some(
    ([database, slots]) => !isEmptyBitmap(intersectionOf(slots, b.hashSlots.get(database) ?? emptyBitmap())),
  );

interface ShardGap {
  readonly text: string;
  /** Undefined if any slot may be affected. */
  readonly slots?: readonly number[];
}

function shardGapsOf(shards: readonly ReplayedShard[], { owners }: AofCluster): ShardGap[] {
  const slotsOf = (accepts: (id: string) => boolean): number[] =>
    owners.flatMap((id, slot) => (id !== undefined && accepts(id) ? slot : []));
  const gaps: ShardGap[] = [];
  for (const { cut, failedCommands } of shards) {
    const { shard, history, end } = cut;
    if (!shard.hasMaster && history.aof === shard.aofs[0] && end === history.end)
      gaps.push({
        text: `${history.aof.path} is not from its shard's current master, and may lack the latest writes.`,
        slots: slotsOf((id) => id === shard.masterId),
      });
    if (failedCommands > 0)
      gaps.push({ text: `${count(failedCommands, "command")} of ${history.aof.path} failed.` });
  }
  const masterIds = new Set(shards.map(({ cut }) => cut.shard.masterId));
  const slots = masterIds.has(undefined) ? [] : slotsOf((id) => !masterIds.has(id));
  if (slots.length > 0)
    gaps.push({
      text: `The source lacks the AOFs for ${count(slots.length, "slot")} of the cluster.`,
      slots,
    });
  return gaps;
}

const versionText = ({ name, version }: StoredIndex): string =>
  `${version.counter} ${version.origin} ${name}`;

interface AofFacts {
  readonly owners: AofCluster["owners"];
  readonly decoder: ValueDecoder;
  readonly digest: string;
  readonly warnings: readonly string[];
  readonly gaps: readonly string[];
  readonly shardGaps: readonly ShardGap[];
  readonly stop: StopPoint | undefined;
  readonly notes: readonly string[];
  readonly doubt: string | undefined;
  /** Describes a bucket, whose log is scanned only as far as needed. Default: the description lists every AOF. */
  readonly title?: string;
}

/** Returns the flushed databases that a later SWAPDB has exchanged with an intact one. */
function swappedDatabasesOf({ cut: { history, end, flush, flushedDatabases } }: ReplayedShard): number[] {
  /** The number that each database had at the time of the flush. */
  const origins = new Map<number, number>();
  const originOf = (database: number): number => origins.get(database) ?? database;
  for (const { databases } of history.swaps.filter(({ writes }) => writes > end.writes)) {
    const [first, second] = databases.map(originOf);
    origins.set(databases[0]!, second!).set(databases[1]!, first!);
  }
  return flushedDatabases.filter((database) => !flush?.databases.includes(originOf(database)));
}

class StoredAofs implements StoredSource {
  flushed: StoredSource | undefined;
  readonly swappedDatabases: readonly number[];
  readonly fingerprint: string;
  readonly description: string;
  readonly sizeBytes: number;
  #readBytes = 0;
  /**
   * The index versions that existed before a flush. The flush of one master drops them on every shard, so the other
   * AOFs have their tombstones, at any distance from their own flush.
   */
  readonly #flushedIndexes: ReadonlySet<string>;
  readonly #suppliers: Suppliers;

  /** @param isOnlyFlushed true to yield only what the flushes have removed */
  constructor(
    private readonly shards: readonly ReplayedShard[],
    private readonly facts: AofFacts,
    private readonly isOnlyFlushed: boolean,
  ) {
    this.#suppliers = new Suppliers(shards, facts.owners, isOnlyFlushed);
    const used = [...this.#suppliers.passes[0]!];
    const listed = used.filter(({ cut }) => facts.title === undefined || cut.flush !== undefined);
    const lines = [
      ...listed.map(({ cut }) => `  ${printableLine(cutText(cut, isOnlyFlushed))}`),
      ...facts.notes,
    ];
    const title = facts.title ?? count(new Set(used.map(({ cut }) => cut.shard)).size, "AOF");
    this.description = [title, ...lines].join("\n");
    this.fingerprint = isOnlyFlushed ? `${facts.digest} flushed` : facts.digest;
    this.sizeBytes = sum(used.map(({ rdbPath }) => sizeOf(rdbPath)));
    this.swappedDatabases = isOnlyFlushed ? used.flatMap(swappedDatabasesOf) : [];
    const beforeFlush = shards.flatMap(({ cut, indexes }) => (cut.flush === undefined ? [] : indexes));
    this.#flushedIndexes = new Set(beforeFlush.filter(({ options }) => options.length > 0).map(versionText));
  }

  get unflushedPaths(): string[] {
    if (this.flushed === undefined) return [];
    const unflushed = this.shards.filter(
      ({ cut, hashSlots }) => cut.flush === undefined && hashSlots.size > 0,
    );
    return unflushed.map(({ cut }) => cut.history.aof.path);
  }

  get flushDoubt(): string | undefined {
    return this.facts.doubt;
  }

  get fraction(): number {
    return Math.min(1, this.#readBytes / this.sizeBytes);
  }

  pointOf(database: number): string {
    const { stop } = this.facts;
    if (stop !== undefined && "untilSecond" in stop) return `as of ${timeText(stop.untilSecond)}`;
    const points = new Map<string, number>();
    for (const shard of this.shards) {
      const { flush } = shard.cut;
      if (shard.hashSlots.has(database) && this.#supplies(shard, database))
        addCount(points, flush ? `as before the ${flushText(flush)}` : "as at the end of the AOF");
    }
    return Array.from(points, ([point, shards]) => `${point} (${count(shards, "shard")})`).join(", and ");
  }

  #supplies({ cut }: ReplayedShard, database: number): boolean {
    return !this.isOnlyFlushed || cut.flushedDatabases.includes(database);
  }

  async read(sink: KeySink): Promise<void> {
    this.#readBytes = 0;
    for (const warning of this.facts.warnings) sink.warning?.(printableLine(warning));
    for (const gap of this.facts.gaps) sink.gap?.(printableLine(gap));
    for (const { text, slots } of this.facts.shardGaps) sink.gap?.(printableLine(text), slots);
    /** Only of the slots that have several suppliers. */
    const names = new Set<string>();
    /** The libraries of the shards that were not flushed. A flushed shard may have older versions of them. */
    const currentLibraries = new Set<string | undefined>();
    // Pass N reads the keys of each slot's Nth supplier. Without a slot in migration, there is only one pass.
    for (const [pass, shards] of this.#suppliers.passes.entries())
      for (const shard of shards) {
        const wants = (key: SourceKey): boolean => {
          if (!this.#supplies(shard, key.database)) return false;
          const list = this.#suppliers.of(key);
          if (Math.max(0, list.indexOf(shard)) !== pass) return false;
          const isHidden =
            list[pass] !== shard || (list.length > 1 && names.size === names.add(qualifiedName(key)).size);
          if (isHidden) sink.skipped?.("hiddenKeys");
          return !isHidden && sink.wants(key);
        };
        const repeated = pass === 0 ? {} : { library: () => {}, skipped: () => {} };
        // No flush removes a library, and a flush removes only the indexes of its databases.
        const library = (code: Uint8Array): void => {
          if (shard.cut.flush === undefined) currentLibraries.add(libraryNameIn(code));
          else if (this.isOnlyFlushed || currentLibraries.has(libraryNameIn(code))) return;
          sink.library(code);
        };
        const index = (entry: StoredIndex): void => {
          const isTombstoneOfFlush =
            entry.options.length === 0 && this.#flushedIndexes.has(versionText(entry));
          if (isTombstoneOfFlush || !this.#supplies(shard, entry.database)) return;
          const slot = pinnedSlotOf(entry.database);
          const isOwned = slot === undefined || this.facts.owners[slot] === shard.cut.shard.masterId;
          sink.index?.(isOwned ? entry : asStranded(entry));
        };
        const filtered = overrideSink(sink, { wants, library, index, ...repeated });
        await readRdbFile(shard.rdbPath, this.facts.decoder, filtered, (bytes) => (this.#readBytes += bytes));
      }
  }
}
