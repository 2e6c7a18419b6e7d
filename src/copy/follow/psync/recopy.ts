// Replaces keys on the target with their current values on the source, in a bounded amount of memory.
import type { KeySink } from "../../model.ts";
import type { Selection } from "../../selection.ts";
import { KeyReader } from "../../source/key-reader.ts";
import { isSplittable } from "../../source/live/large-value.ts";
import { omitsRules, reportOmittedRules } from "../../source/series-rules.ts";
import type { SourceMaster } from "../../source/source-master.ts";
import { overrideSink } from "../../sinks.ts";
import type { ValueDecoder } from "../../source/values.ts";
import type { TargetWriter } from "../../target/writer.ts";
import type { KeyName } from "./changes.ts";
import type { Databases } from "../databases.ts";
import type { DivergedKeys } from "./diverged-keys.ts";
import type { ExpiryFilter } from "./expiry-filter.ts";
import { recordExpiries } from "./expiry-times.ts";
import { type KeyState, readKey, readOffset, readSizeBytes } from "./master-queries.ts";
import type { OverwrittenKeys } from "./overwritten-keys.ts";

const BATCH_KEYS = 256;
/** The estimated size of the values that one pipeline reads. */
const BATCH_BYTES = 2_097_152;
/** Only a DUMP has an exact offset, so a busy key should be read in one piece if memory allows it. */
const MAX_DUMP_BYTES = 33_554_432;

export interface RecopyParts {
  readonly decoder: ValueDecoder;
  /** See `FollowOptions`. */
  readonly sink: KeySink;
  readonly selection: Selection;
  readonly writer: TargetWriter;
  readonly databases: Databases;
  readonly expiries: ExpiryFilter;
  readonly overwritten: OverwrittenKeys;
  /** A value with a larger estimated size is read in pieces. Default: 32 MiB. */
  readonly largeValueBytes?: number | undefined;
}

export class Recopier {
  readonly #sink: KeySink;

  constructor(
    private readonly parts: RecopyParts,
    private readonly diverged: DivergedKeys,
  ) {
    const { sink, expiries, overwritten } = parts;
    this.#sink = overwritten.recordLarge(recordExpiries(sink, expiries));
  }

  /** Resolves when the target has the stale keys. After a failure, the remaining keys are still stale. */
  async recopy(master: SourceMaster, replId: string): Promise<void> {
    const { stale } = this.diverged;
    for (let first = 0; first < stale.length; first += BATCH_KEYS)
      await this.#recopyPage(master, replId, stale.slice(first, first + BATCH_KEYS));
    await this.parts.writer.flushed();
  }

  async #recopyPage(master: SourceMaster, replId: string, names: readonly KeyName[]): Promise<void> {
    const { largeValueBytes = MAX_DUMP_BYTES } = this.parts;
    const sizes = await Promise.all(names.map((name) => readSizeBytes(master, name)));
    let [batch, batchBytes]: [KeyName[], number] = [[], 0];
    for (const [i, name] of names.entries()) {
      const sizeBytes = sizes[i] ?? BATCH_BYTES;
      if (sizeBytes > largeValueBytes && (await this.#readInPieces(master, replId, name))) continue;
      batch.push(name);
      batchBytes += sizeBytes;
      if (batchBytes < BATCH_BYTES) continue;
      await this.#dump(master, replId, batch);
      [batch, batchBytes] = [[], 0];
    }
    if (batch.length > 0) await this.#dump(master, replId, batch);
  }

  async #dump(master: SourceMaster, replId: string, names: readonly KeyName[]): Promise<void> {
    // The stream has no commands for the buckets that a rule writes, so the skipped writes of a series would be
    // missing from its destinations. A destination has no rules of its own.
    const destinations = await this.#dumpKeys(master, replId, names);
    if (destinations.length > 0) await this.#dumpKeys(master, replId, destinations);
  }

  /** Returns the destinations of the keys' compaction rules. */
  async #dumpKeys(master: SourceMaster, replId: string, names: readonly KeyName[]): Promise<KeyName[]> {
    const destinations: KeyName[] = [];
    const sink = overrideSink(this.#sink, {
      rule: (source, key) => {
        this.#sink.rule?.(source, key);
        const { database } = source;
        if (this.parts.selection.includes(database, key)) destinations.push({ database, key });
      },
    });
    const states = await Promise.all(names.map((name) => readKey(master, replId, name)));
    for (const { database, key } of names.filter((_, i) => omitsRules(states[i]!.payload, master.shard))) {
      const [info] = await master.query((link) => link.pipeline([["TS.INFO", key]], database));
      reportOmittedRules(key, info!, sink);
    }
    for (const [i, state] of states.entries()) {
      this.#write(names[i]!, state, sink);
      this.#markCopied(names[i]!, state.offset);
    }
    await sink.ready();
    return destinations;
  }

  /**
   * Returns false if the value's type cannot be split. A write during the read may tear the value, but that write is
   * then in the stream, and makes the key stale again.
   */
  async #readInPieces(master: SourceMaster, replId: string, name: KeyName): Promise<boolean> {
    const { databases, decoder, writer, largeValueBytes } = this.parts;
    const { database, key } = name;
    if (!isSplittable(await master.askIn(database, "TYPE", key))) return false;
    const fromOffset = await readOffset(master, replId);
    writer.delete(databases.targetOf(database), key);
    const server = { entry: master.shard.target, isCluster: false, shards: [master.shard] };
    const reader = new KeyReader(server, decoder, { largeValueBytes, toleratesChanges: true });
    const ready = (): Promise<void> => this.#sink.ready().then(() => master.requireOpen());
    await reader.read(database, [key], overrideSink(this.#sink, { ready })).finally(() => reader.close());
    this.#markCopied(name, fromOffset, await readOffset(master, replId));
    return true;
  }

  #markCopied(name: KeyName, fromOffset: number, toOffset?: number): void {
    this.diverged.markCopied(name, fromOffset, toOffset);
    this.parts.overwritten.add(name.database, name.key);
  }

  #write({ database, key }: KeyName, { payload, expireAtMs }: KeyState, sink: KeySink): void {
    const { databases, decoder, writer } = this.parts;
    const targetDatabase = databases.targetOf(database);
    const sourceKey = { database, key, expireAtMs };
    let isWritten = false;
    if (payload !== undefined && sink.wants(sourceKey)) {
      const keysBefore = writer.keys;
      decoder.dump(sourceKey, payload, sink);
      isWritten = writer.keys > keysBefore;
    }
    // The old value must also go if the new one is empty or has a skipped type.
    if (!isWritten) writer.delete(targetDatabase, key);
  }
}
