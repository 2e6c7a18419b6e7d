// Reads the snapshot of one master through a full resync.
//
// The snapshots of a cluster have each key once if every master owned its slots at the moment of its snapshot.
// The slots are therefore checked right before and after that moment. Later migrations do not matter.
import { sum } from "../../base/numbers.ts";
import { OperatorError } from "../../client/errors.ts";
import type { StreamPosition } from "../../log/aof-position.ts";
import type { StoredIndex } from "../../rdb/indexes/stored-index.ts";
import { readKeyCount } from "../connected-masters.ts";
import { type CopiedShard, ownershipOf } from "../deployment.ts";
import { ownsDatabase } from "../key-slots.ts";
import type { KeySink, SourceKey } from "../model.ts";
import { overrideSink } from "../sinks.ts";
import { RdbKeys } from "./rdb-keys.ts";
import { type LinkOptions, ReplicaLink } from "./replica-link.ts";
import { MasterChanged, SourceMaster, migrationError } from "./source-master.ts";
import type { ValueDecoder } from "./values.ts";

const MAX_ATTEMPTS = 3;

/** The completed part of several snapshots, from 0 to 1. */
export function fractionOf(snapshots: readonly ShardSnapshot[]): number {
  const weightOf = ({ expectedKeys }: ShardSnapshot): number => Math.max(1, expectedKeys);
  const total = sum(snapshots.map(weightOf));
  return sum(snapshots.map((each) => (each.fraction * weightOf(each)) / total));
}

export class ShardSnapshot {
  /** The master's key count before the snapshot. 0 if INFO is denied. */
  expectedKeys = 0;
  readonly #master: SourceMaster;
  #link: ReplicaLink | undefined;
  #keys = 0;
  #state: "open" | "complete" | "closed" = "open";

  constructor(
    private readonly shard: CopiedShard,
    private readonly decoder: ValueDecoder,
    private readonly options: LinkOptions = {},
  ) {
    this.#master = new SourceMaster(shard);
  }

  get fraction(): number {
    if (this.#state === "complete") return 1;
    const { received, total } = this.#link?.progress ?? { received: 0 };
    return total ? received / total : Math.min(1, this.#keys / (this.expectedKeys || Infinity));
  }

  /** Passes the keys of the shard's slots to the sink. The caller must then close the returned link. */
  async read(sink: KeySink): Promise<{ readonly link: ReplicaLink; readonly position: StreamPosition }> {
    const owns = ownershipOf(this.shard);
    const wants = (key: SourceKey): boolean => {
      this.#keys++;
      if (owns(key.database, key.key)) return sink.wants(key);
      sink.skipped?.("hiddenKeys");
      return false;
    };
    const index = (entry: StoredIndex): void => {
      if (ownsDatabase(this.shard, entry.database) !== false) sink.index?.(entry);
    };
    const name = `the snapshot of ${this.shard.address}`;
    const keys = new RdbKeys(this.decoder, overrideSink(sink, { wants, index }), name);
    try {
      const started = await this.#start();
      this.#master.close();
      await started.link.readRdb(async (bytes) => {
        this.#requireOpen();
        keys.feed(bytes);
        await sink.ready();
      });
      this.#requireOpen();
      keys.finish();
      this.#state = "complete";
      return started;
    } catch (error) {
      keys.abandon();
      this.close();
      throw error instanceof MasterChanged
        ? new OperatorError(`${error.message}. Run the command again.`)
        : error;
    }
  }

  /** Stops a `read` that is in progress. */
  close(): void {
    if (this.#state === "complete") return;
    this.#state = "closed";
    this.#master.close();
    this.#link?.close();
  }

  /** A new configEpoch may mean that a slot has left and returned, so the snapshot is requested again. */
  async #start(): Promise<{ readonly link: ReplicaLink; readonly position: StreamPosition }> {
    this.expectedKeys = (await readKeyCount(this.#master)) ?? 0;
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const configEpoch = await this.#master.checkSlots();
      const link = (this.#link = await ReplicaLink.open(this.shard.target, this.options));
      this.#requireOpen();
      const position = await link.psyncWhenReady();
      if ((await this.#master.checkSlots()) === configEpoch) return { link, position };
      link.close();
    }
    throw migrationError(`the configEpoch of ${this.shard.address} keeps changing`);
  }

  #requireOpen(): void {
    if (this.#state === "closed")
      throw new OperatorError(`the snapshot of ${this.shard.address} was stopped`);
  }
}
