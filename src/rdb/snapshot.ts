// Writes a point-in-time RDB snapshot without `fork`, in small steps while the server continues to serve
// requests. A key that is about to change is written first. The RDB therefore contains the state at the start
// of the snapshot. The mutation log (the stream of write commands to replicas and the AOF) contains every
// later change.
//
// Slots are written in order. If a command modifies a slot that has not been reached, only the affected keys
// are written early. Writing the whole slot would take too long, because one pipeline can touch hundreds of
// slots before another client is served. A large value is written in several steps, and a command that
// modifies the value waits until all steps have finished. The chunks of one value must be contiguous in the
// file.
//
// Keys that expire or are evicted during the snapshot may be missing from the RDB. The mutation log contains
// a DEL for each of these keys. A file has no such log, so it gives up its replication ID (`finalReplId`).
//
// Atomic slot migration (server/migration/) moves slots between the live databases and the staging databases, which
// are hidden from clients. The snapshot reads a moved slot from its new database, and writes the slot under
// the database number that it had at the start.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { byteText } from "../base/byte-text.ts";
import { inStage, liveDatabase, type Stage } from "../engine/keyspace/staging.ts";
import { pinnedDatabaseOf } from "../engine/pinned-slots.ts";
import type { Bytes } from "../engine/scratch.ts";
import { GrowingBytes } from "../resp/growing-bytes.ts";
import type { RdbOrigin, RdbWriter } from "./writer.ts";

/**
 * Keys that are written early are buffered, and flushed to the file once the buffer reaches this many bytes.
 */
const EARLY_BYTES = 65_536;

/**
 * Serializes the keys of one slot in steps. Returned bytes are valid until the next call. Methods throw when
 * out of memory.
 */
export interface SlotSource {
  /** True once all keys have been written. */
  readonly isComplete: boolean;
  /** True if the last step ended in the middle of a value. */
  readonly isInsideValue: boolean;
  /** Number of keys in the slot when serialization started. */
  readonly keyCount: number;
  step(): Uint8Array;
  /**
   * Appends the RDB entry of a key that is about to change to `out`, unless the key has already been written.
   * Returns false, and appends nothing, if the value is too large for one step.
   */
  writeKey(key: Bytes, out: GrowingBytes): boolean;
  copy(key: Bytes): Uint8Array;
  /** Starts writing a large value out of order and returns its first chunk. */
  beginLargeValue(key: Uint8Array): Uint8Array;
  /** Updates the database number after the slot's keys have moved, for example by SWAPDB. */
  setDatabase(database: number): void;
  /** Skips all unwritten keys. A partly written value is still completed. */
  end(): void;
  close(): void;
}

/** The keyspace operations that a snapshot needs. */
export interface SnapshotSource {
  /** Returns the non-empty databases. */
  databases(): readonly number[];
  /** Returns the number of keys in a database, and the number of keys with an expiry. */
  sizes(database: number): { readonly keys: number; readonly expires: number };
  /** Starts serializing a slot. Returns undefined if the slot is empty. */
  begin(database: number, slot: number, rdbVersion: number): SlotSource | undefined;
}

interface DatabaseProgress {
  /** Database number at the start of the snapshot, which is also its number in the file. */
  readonly database: number;
  /** Current database number, which SWAPDB may have changed. */
  current: number;
  readonly sizes: { readonly keys: number; readonly expires: number };
  /** Per slot: 1 if writing has started. A started slot is complete unless it is in `open`. */
  readonly begun: Uint8Array;
  /** Per slot: the database that currently contains its keys. */
  readonly currentDatabases: Uint8Array;
  readonly open: Map<number, SlotSource>;
  /**
   * Buffered RDB entries of keys that were written early. One shared buffer avoids an allocation for each of
   * these small entries.
   */
  readonly early: GrowingBytes;
  /** All slots below this number are complete. */
  next: number;
}

/** A large value that a command is waiting to modify. */
interface AwaitedValue {
  readonly remaining: DatabaseProgress;
  readonly slot: number;
  readonly key: Uint8Array;
}

export class Snapshot {
  /** Called when a value that a command was waiting for has been written. */
  onValueWritten: () => void = () => {};
  /** Number of keys in the completed slots. */
  keysDone = 0;
  readonly #remaining: DatabaseProgress[];
  /** The slot whose last step ended in the middle of a value. */
  #partialValue: readonly [DatabaseProgress, number, SlotSource] | undefined;
  /** Large values to write next, by database and key. */
  readonly #awaited = new Map<string, AwaitedValue>();
  #isWaitedFor = false;
  #isDone = false;

  /** Starts the snapshot at the current state and writes the RDB header. */
  constructor(
    private readonly source: SnapshotSource,
    private readonly writer: RdbWriter,
    origin: RdbOrigin,
  ) {
    this.#remaining = source.databases().map((database) => ({
      database,
      current: database,
      sizes: source.sizes(database),
      begun: new Uint8Array(SLOT_COUNT),
      currentDatabases: new Uint8Array(SLOT_COUNT).fill(database),
      open: new Map(),
      early: new GrowingBytes(),
      next: 0,
    }));
    writer.head(origin);
  }

  /** True once everything has been written, including the RDB trailer. */
  get isDone(): boolean {
    return this.#isDone;
  }

  /** True if a command is waiting for a value that has not been written completely. */
  get isWaitedFor(): boolean {
    return this.#isWaitedFor;
  }

  /**
   * Writes until the snapshot is complete or `shouldContinue` returns false.
   * @param shouldContinue called after each chunk, and periodically while skipping empty slots
   */
  step(shouldContinue: () => boolean): void {
    while (!this.#isDone) {
      const isPiece = this.#writePiece();
      if (isPiece && !shouldContinue()) return;
    }
  }

  /** Writes the rest of the snapshot synchronously. */
  complete(): void {
    this.step(() => true);
  }

  /**
   * Writes the rest of one database before the other databases, or writes the rest of the whole snapshot.
   * @param database current database number; undefined for all databases
   * @returns false if `shouldContinue` stopped the work before it was complete
   */
  writeDatabase(database: number | undefined, shouldContinue: () => boolean): boolean {
    const isLeft = (): boolean =>
      database === undefined ? !this.#isDone : this.#remaining.some(({ current }) => current === database);
    this.#remaining.sort((a, b) => Number(b.current === database) - Number(a.current === database));
    if (isLeft()) this.step(() => isLeft() && shouldContinue());
    return !isLeft();
  }

  /** Called after SWAPDB. */
  onSwapped(a: number, b: number): void {
    const placeOf = (database: number): number => (database === a ? b : database === b ? a : database);
    for (const remaining of this.#remaining) {
      const { currentDatabases, open } = remaining;
      remaining.current = placeOf(remaining.current);
      for (let slot = 0; slot < SLOT_COUNT; slot++) currentDatabases[slot] = placeOf(currentDatabases[slot]!);
      for (const [slot, source] of open) source.setDatabase(currentDatabases[slot]!);
    }
  }

  /** Called before a slot, and its database `pinned`, move to a stage that has none of their keys. */
  onSlotMoving(slot: number, from: Stage, to: Stage, pinned?: number): void {
    if (pinned !== undefined) {
      for (const remaining of this.#remaining)
        if (remaining.current === inStage(to, pinned)) this.#endAll(remaining);
      this.onSwapped(inStage(from, pinned), inStage(to, pinned));
    }
    for (const remaining of this.#remaining) {
      const { currentDatabases, open } = remaining;
      if (currentDatabases[slot] === from) {
        currentDatabases[slot] = to;
        open.get(slot)?.setDatabase(to);
      } else if (currentDatabases[slot] === to) this.#end(remaining, slot); // the destination slot is empty now, so stop writing it: the keys that move in were not in this database at the start
    }
  }

  /**
   * Called after a slot has been emptied in every stage and the deletions are in the mutation log. Stops
   * writing the slot. Otherwise the snapshot could include keys that a later slot migration imports into the
   * slot, because an import adds keys without calling `prepare`.
   */
  onSlotEmptied(slot: number): void {
    for (const remaining of this.#remaining) {
      const database = liveDatabase(remaining.current);
      if (database === 0) this.#end(remaining, slot);
      else if (database === pinnedDatabaseOf(slot)) this.#endAll(remaining);
    }
  }

  /** Returns true if the slot has been written completely in every database. */
  isComplete(slot: number): boolean {
    for (const { begun, open } of this.#remaining) if (begun[slot] !== 1 || open.has(slot)) return false;
    return true;
  }

  /**
   * Writes a key, in every database, before a command modifies the key.
   * @returns true if the key may be modified now. If the result is false, the caller must wait for
   * `onValueWritten` and then call `prepare` again.
   */
  prepare(slot: number, key: Bytes): boolean {
    let mayChange = true;
    for (const remaining of this.#remaining) {
      if (remaining.begun[slot] !== 1) this.#begin(remaining, slot);
      const source = remaining.open.get(slot);
      if (source !== undefined && !this.#writeKey(remaining, slot, source, key)) mayChange = false;
    }
    if (!mayChange) this.#isWaitedFor = true;
    return mayChange;
  }

  /** Like `prepare`, but writes large values synchronously, for callers that cannot wait. */
  prepareSync(slot: number, key: Bytes): void {
    while (!this.prepare(slot, key)) this.step(() => this.#isWaitedFor);
  }

  /** Writes one chunk towards the completion of a slot, ahead of the other slots. */
  advanceSlot(slot: number): void {
    if (this.#partialValue !== undefined) {
      this.#writePiece();
      return;
    }
    for (const remaining of this.#remaining) {
      const source = remaining.begun[slot] === 1 ? remaining.open.get(slot) : this.#begin(remaining, slot);
      if (source !== undefined) return this.#put(remaining, slot, source, source.step());
    }
  }

  /** Aborts the snapshot and releases its resources. */
  close(): void {
    for (const { open } of this.#remaining) {
      for (const source of open.values()) source.close();
      open.clear();
    }
    this.#remaining.length = 0;
    this.#isDone = true;
  }

  /**
   * Writes the next chunk. Returns false if only a trivial amount of work was done, such as skipping an empty
   * slot. The caller can then call again without checking `shouldContinue`.
   */
  #writePiece(): boolean {
    if (this.#partialValue !== undefined) {
      const [remaining, slot, source] = this.#partialValue;
      this.#put(remaining, slot, source, source.step());
      return true;
    }
    // Check the size of the map first. This code runs for every slot, including empty slots, and creating an
    // iterator each time would be expensive.
    if (this.#awaited.size > 0) {
      const [name, awaited] = this.#awaited.entries().next().value!;
      this.#awaited.delete(name);
      return this.#writeAwaited(awaited);
    }
    const current = this.#remaining[0];
    if (current === undefined) {
      this.#isDone = true;
      this.writer.end();
      return true;
    }
    return this.#writeNext(current);
  }

  #writeAwaited({ remaining, slot, key }: AwaitedValue): boolean {
    const source = remaining.open.get(slot);
    if (source !== undefined) this.#put(remaining, slot, source, source.beginLargeValue(key));
    this.#notifyWaiters();
    return true;
  }

  /** Continues with the next slot in order. */
  #writeNext(current: DatabaseProgress): boolean {
    const slot = current.next;
    if (slot === SLOT_COUNT) {
      this.#writeEarly(current);
      this.#remaining.shift();
      return false;
    }
    const source = current.begun[slot] === 1 ? current.open.get(slot) : this.#begin(current, slot);
    if (source !== undefined) {
      this.#put(current, slot, source, source.step());
      return true;
    }
    current.next++;
    return current.next % 1024 === 0;
  }

  /** Starts writing a slot. Returns undefined if the slot is empty. */
  #begin(remaining: DatabaseProgress, slot: number): SlotSource | undefined {
    remaining.begun[slot] = 1;
    const source = this.source.begin(remaining.currentDatabases[slot]!, slot, this.writer.version);
    if (source !== undefined) remaining.open.set(slot, source);
    return source;
  }

  /** Skips the rest of a slot, except for a partly written value. */
  #end(remaining: DatabaseProgress, slot: number): void {
    remaining.begun[slot] = 1;
    const source = remaining.open.get(slot);
    source?.end();
    if (source?.isComplete === true) this.#completeSlot(remaining, slot, source);
  }

  #endAll(remaining: DatabaseProgress): void {
    for (let slot = 0; slot < SLOT_COUNT; slot++) this.#end(remaining, slot);
  }

  #completeSlot(remaining: DatabaseProgress, slot: number, source: SlotSource): void {
    this.keysDone += source.keyCount;
    remaining.open.delete(slot);
    source.close();
  }

  /** Writes a key early, or queues it if its value is large. Returns true if the key may be modified now. */
  #writeKey(remaining: DatabaseProgress, slot: number, source: SlotSource, key: Bytes): boolean {
    const { database, early } = remaining;
    if (!source.writeKey(key, early)) {
      const kept = source.copy(key);
      this.#awaited.set(`${database} ${byteText(kept)}`, { remaining, slot, key: kept });
      return false;
    }
    if (early.end >= EARLY_BYTES && this.#partialValue === undefined) this.#writeEarly(remaining);
    return true;
  }

  #writeEarly(remaining: DatabaseProgress): void {
    const { early } = remaining;
    const { end } = early;
    early.end = 0;
    this.#write(remaining, early.bytes.subarray(0, end));
  }

  /** Writes a chunk of a slot and updates the slot's progress. */
  #put(remaining: DatabaseProgress, slot: number, source: SlotSource, bytes: Uint8Array): void {
    this.#write(remaining, bytes);
    if (source.isInsideValue) {
      this.#partialValue = [remaining, slot, source];
      return;
    }
    if (source.isComplete) this.#completeSlot(remaining, slot, source);
    if (this.#partialValue === undefined) return;
    this.#partialValue = undefined;
    this.#notifyWaiters();
  }

  #write({ database, sizes }: DatabaseProgress, bytes: Uint8Array): void {
    this.writer.entries(database, sizes, bytes);
  }

  /** Notifies waiting commands that a large value may have been written, so that they retry. */
  #notifyWaiters(): void {
    if (!this.#isWaitedFor || this.#partialValue !== undefined) return;
    this.#isWaitedFor = this.#awaited.size > 0;
    this.onValueWritten();
  }
}
