// Reads the AOFs of a server or of a cluster's shards as one source. Each shard is replayed once, into a temporary RDB
// file that is removed when the process exits. The source yields each key once.
import type { OperatorUi } from "../../../../admin/operator-ui.ts";
import { count, sizeText, sum } from "../../../../admin/text/numbers.ts";
import { OperatorError } from "../../../../client/errors.ts";
import { intersectionOf, isEmptyBitmap, emptyBitmap } from "../../../../cluster/bus/slot-bitmap.ts";
import { makeTemporaryDirectory, realPath, sizeOf } from "../../../../io/disk.ts";
import { Sha256 } from "../../../../io/hash.ts";
import type { StoredIndex } from "../../../../rdb/indexes/stored-index.ts";
import { printableLine } from "../../../../resp/printable.ts";
import { type KeySink, qualifiedName, type SourceKey, type StoredSource } from "../../../model.ts";
import { overrideSink } from "../../../sinks.ts";
import type { ValueDecoder } from "../../values.ts";
import { readRdbFile } from "../rdb-file.ts";
import { chooseCuts, cutText, type StopPoint } from "./cut.ts";
import { AofHistory } from "./history.ts";
import { OpenAof } from "./open-aof.ts";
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
    (path) => new OpenAof(path),
  );
  /** Returns a function that receives the size of each chunk. */
  const progressOf = (activity: string, { path, files }: OpenAof) => {
    const totalBytes = sum(files.map(({ sizeBytes }) => sizeBytes));
    const text = `${activity} ${printableLine(path)} (${sizeText(totalBytes)})`;
    let readBytes = 0;
    return (bytes: number): void => {
      if (readBytes >> 22 !== (readBytes += bytes) >> 22)
        ui.showProgress({ fraction: readBytes / totalBytes, text });
    };
  };
  const scan = async (aof: OpenAof): Promise<AofHistory> => {
    const history = new AofHistory(aof, stop && "untilSecond" in stop ? stop.untilSecond : undefined);
    await history.scan(decoder, progressOf("scanning", aof));
    return history;
  };
  try {
    for (const aof of aofs) aof.open();
    const cluster = groupByShard(aofs);
    const warnings: string[] = [];
    const hash = new Sha256();
    const shards: ReplayedShard[] = [];
    for (const cut of await chooseCuts(cluster.shards, stop, scan, warnings)) {
      const advance = progressOf("replaying", cut.history.aof);
      const onRead = (chunk: Uint8Array): void => {
        hash.add(chunk);
        advance(chunk.length);
      };
      shards.push(await replay(cut, makeTemporaryDirectory("slotmesh-aof-"), onRead));
    }
    refuseUnknownOverlaps(shards);
    return new StoredAofs(shards, cluster.owners, decoder, hash.finish(), [
      ...warnings,
      ...gapsOf(shards, cluster),
    ]);
  } finally {
    for (const aof of aofs) aof.close();
  }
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

function gapsOf(shards: readonly ReplayedShard[], { owners }: AofCluster): string[] {
  const masterIds = new Set(shards.map(({ cut }) => cut.shard.masterId));
  const missing = masterIds.has(undefined)
    ? 0
    : owners.filter((id) => id !== undefined && !masterIds.has(id)).length;
  const failures = shards
    .filter(({ failedCommands }) => failedCommands > 0)
    .map(
      ({ cut, failedCommands }) => `${count(failedCommands, "command")} of ${cut.history.aof.path} failed.`,
    );
  return missing === 0
    ? failures
    : [`The source lacks the AOFs for ${count(missing, "slot")} of the cluster.`, ...failures];
}

const versionText = ({ name, version }: StoredIndex): string =>
  `${version.counter} ${version.origin} ${name}`;

class StoredAofs implements StoredSource {
  readonly description: string;
  readonly sizeBytes: number;
  #readBytes = 0;
  /**
   * The index versions that existed before a flush. The flush of one master drops them on every shard, so the other
   * AOFs have their tombstones, at any distance from their own flush.
   */
  readonly #flushedIndexes: ReadonlySet<string>;
  readonly #suppliers: Suppliers;

  constructor(
    shards: readonly ReplayedShard[],
    owners: AofCluster["owners"],
    private readonly decoder: ValueDecoder,
    readonly fingerprint: string,
    private readonly warnings: readonly string[],
  ) {
    const lines = shards.map(({ cut }) => `  ${printableLine(cutText(cut))}`);
    this.description = [count(shards.length, "AOF"), ...lines].join("\n");
    this.sizeBytes = sum(shards.map(({ rdbPath }) => sizeOf(rdbPath)));
    const beforeFlush = shards.flatMap(({ cut, indexes }) => (cut.flush === undefined ? [] : indexes));
    this.#flushedIndexes = new Set(beforeFlush.filter(({ options }) => options.length > 0).map(versionText));
    this.#suppliers = new Suppliers(shards, owners);
  }

  get fraction(): number {
    return Math.min(1, this.#readBytes / this.sizeBytes);
  }

  async read(sink: KeySink): Promise<void> {
    this.#readBytes = 0;
    for (const warning of this.warnings) sink.warning?.(printableLine(warning));
    /** Only of the slots that have several suppliers. */
    const names = new Set<string>();
    const index = (entry: StoredIndex): void => {
      if (entry.options.length > 0 || !this.#flushedIndexes.has(versionText(entry))) sink.index?.(entry);
    };
    // Pass N reads the keys of each slot's Nth supplier. Without a slot in migration, there is only one pass.
    for (const [pass, shards] of this.#suppliers.passes.entries())
      for (const shard of shards) {
        const wants = (key: SourceKey): boolean => {
          const list = this.#suppliers.of(key);
          if (Math.max(0, list.indexOf(shard)) !== pass) return false;
          const isHidden =
            list[pass] !== shard || (list.length > 1 && names.size === names.add(qualifiedName(key)).size);
          if (isHidden) sink.skipped?.("hiddenKeys");
          return !isHidden && sink.wants(key);
        };
        const repeated = pass === 0 ? {} : { library: () => {}, skipped: () => {} };
        const filtered = overrideSink(sink, { wants, index, ...repeated });
        await readRdbFile(shard.rdbPath, this.decoder, filtered, (bytes) => (this.#readBytes += bytes));
      }
  }
}
