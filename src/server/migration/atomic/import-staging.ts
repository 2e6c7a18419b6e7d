// Slots that another node hands over as a whole, at the end that takes them. Their keys wait in a database of their own, which
// no client gets into and nothing expires or is evicted from, and pass into database 0 once the slots are this node's.
//
//   empty -> open: the copy of the keys as they were -> run: what has changed since -> adopt, or discard
//
// All that is logged, so that replicas and the append-only file have the keys before this node takes the slots. A long collection
// comes to be as it would by requests, some elements at a time: no step grows with the value, here or at a replica.
import {
  IMPORTING_DATABASE,
  EXPORTED_DATABASE,
  EXPIRED_ALIVE,
  SLOT_COUNT,
} from "../../../../assembly/abi.ts";
import type { SlotBitmap } from "../../../cluster/bus/message.ts";
import { bitmapOf } from "../../../cluster/bus/slot-bitmap.ts";
import type { Client } from "../../../commands/context.ts";
import { monotonicUs } from "../../../io/clock.ts";
import { formatControlRecord, parseControlRecord } from "../../../migration/control-records.ts";
import { RequestSink } from "../../../rdb/as-requests.ts";
import { codecOf, KeyspaceSink } from "../../../rdb/keyspace-sink.ts";
import { RdbReader, type RdbKey, type RdbPiece, type RdbSink } from "../../../rdb/reader.ts";
import type { LongRequest } from "../../../resp/encode.ts";
import { OUT_OF_MEMORY } from "../../../resp/errors.ts";
import { SlotDeletions, type SlotDeletionsParts } from "./slot-deletions.ts";
import { isDataError } from "../../persistence/load-errors.ts";
import type { Snapshots } from "../../persistence/snapshots.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { Dispatcher } from "../../execution/dispatch.ts";
import type { ExecutionFrame } from "../../writes/frame.ts";
import type { ImportInvalidations } from "./import-invalidations.ts";
import type { BlockedKeys } from "../../pubsub/blocked-keys.ts";
import type { ClusterAccess } from "./cluster-access.ts";
import type { Cron } from "../../base/cron.ts";
import type { ExportTracker } from "./export-tracker.ts";
import type { Eviction } from "../../writes/eviction.ts";

/** Everybody else waits for so long while a part of what is left is deleted. */
const CLEAR_BUDGET_US = 2000;

interface ImportStagingParts extends SlotDeletionsParts {
  readonly importInvalidations: ImportInvalidations;
  readonly blocking: BlockedKeys;
  readonly cron: Cron;
  readonly exportTracker: ExportTracker;
  readonly dispatcher: Pick<Dispatcher, "receive">;
  readonly eviction: Eviction;
  readonly frame: ExecutionFrame;
  readonly snapshots: Snapshots;
}

/** The keys of slots as they were at one moment, on their way here: an RDB in pieces of any size. */
export interface ImportSnapshotLoader {
  /** Throws RdbError, or OUT_OF_MEMORY: it is to be abandoned then, and what came discarded. */
  feed(bytes: Uint8Array): void;
  /** All of it is here. */
  readonly done: boolean;
  /**
   * The bytes that come next belong to a long value that a snapshot has yet to write as it is now. To be asked again in each turn
   * until then; what is fed all the same has it written at once, however long that takes.
   */
  readonly mustWait: boolean;
  abandon(): void;
}

export class ImportStaging {
  cluster: ClusterAccess | undefined;
  readonly #deletions: SlotDeletions;

  constructor(private readonly parts: ImportStagingParts) {
    this.#deletions = new SlotDeletions(parts, IMPORTING_DATABASE);
  }

  /**
   * Deletes a part of what is left here of these slots, which are another node's: millions of keys may have left a moment ago, or have
   * come for a move that failed.
   * @returns whether nothing is left
   */
  clearStep(slots: readonly number[]): boolean {
    const { exportTracker, frame, keyspace, pauses } = this.parts;
    exportTracker.onSlotsLost(slots);
    const nonEmpty = slots.filter((slot) =>
      [IMPORTING_DATABASE, EXPORTED_DATABASE].some(
        (database) => keyspace.keys.countInSlot(slot, database) > 0,
      ),
    );
    if (nonEmpty.length === 0) return true;
    if (!pauses.allowsLocalDeletions) return false;
    const [slotBitmap, endUs] = [bitmapOf(nonEmpty), monotonicUs() + CLEAR_BUDGET_US];
    this.#deletions.add(nonEmpty);
    return frame.run(
      () => exportTracker.deletions.finish(slotBitmap, endUs) && this.#deletions.finish(slotBitmap, endUs),
    );
  }

  /**
   * Whatever is left here of these slots, which are another node's, is gone at once. Slots without keys are dealt with as well, unlike in
   * `clearStep`: a deletion that is still due for one would take the keys that arrive next.
   */
  clearNow(slots: readonly number[]): void {
    const { exportTracker, frame, snapshots } = this.parts;
    const slotBitmap = bitmapOf(slots);
    frame.run(() => {
      exportTracker.onSlotsLost(slots);
      exportTracker.deletions.finish(slotBitmap);
      this.#deletions.add(slots);
      this.#deletions.finish(slotBitmap);
      snapshots.emptied(slots);
    });
  }

  /**
   * Begins to take the keys of slots that are empty here.
   * @param stream runs requests in IMPORTING_DATABASE
   * @param onRest gets what follows the copy, whose memory may be used again; without it nothing may
   */
  open(stream: ClientConnection, onRest?: (bytes: Uint8Array) => void): ImportSnapshotLoader {
    const run = (request: Uint8Array): void => {
      this.apply(stream, request);
      if (stream.isFinishing) throw OUT_OF_MEMORY;
    };
    return new SnapshotLoader(this.parts, run, onRest);
  }

  /** Runs requests of the source's stream, in IMPORTING_DATABASE: what has expired there is deleted when the source says so. */
  run<T>(work: () => T): T {
    return this.parts.keyspace.memory.withExpired(EXPIRED_ALIVE, work);
  }

  apply(stream: ClientConnection, requests: Uint8Array): void {
    this.run(() => this.parts.dispatcher.receive(stream, requests));
  }

  /**
   * The slots are this node's, which it has on disk by now: clients are served their keys from here on. Throws OUT_OF_MEMORY,
   * see Keys.moveSlot.
   */
  commit(slots: readonly number[]): void {
    if (slots.length === 0) return;
    const { importInvalidations, blocking, changes, cron, frame, keyspace, snapshots } = this.parts;
    frame.run(() => {
      snapshots.moving(slots, IMPORTING_DATABASE, 0);
      for (const slot of slots) keyspace.keys.moveSlot(slot, IMPORTING_DATABASE, 0);
      importInvalidations.add(slots);
      blocking.onSlotsImported(bitmapOf(slots));
      cron.wake();
      changes.logControlRecord(formatControlRecord({ type: "arrived", slots }), slots[0]!);
    });
  }

  /** What our master's stream, or an append-only file, says besides its changes. */
  onControlRecord(client: Client, text: string): void {
    const record = parseControlRecord(text);
    switch (record?.type) {
      case undefined:
        return;
      case "database":
        client.database = record.database;
        return;
      case "arrived":
        for (const slot of record.slots) this.cluster?.noteImport(slot);
        return this.commit(record.slots);
      case "leaving":
        return this.parts.exportTracker.markLeaving(record.slots, record.target);
      case "left":
        return this.parts.exportTracker.onLeftRecord(record.slots);
      case "staying":
        return this.parts.exportTracker.clearLeaving(record.slots);
      default:
        record satisfies never;
    }
  }

  /** The slots stay where they are: what has come of them is deleted, a few keys at a time. */
  discard(slots: readonly number[]): void {
    this.#deletions.add(slots);
    this.parts.cron.wake();
  }

  /** Deletes a few keys that are not wanted any more; whether there are more. */
  step(): boolean {
    return this.#deletions.step();
  }

  /** Deletes at once what is left of some slots that did not arrive. */
  finishDeletions(slotBitmap: SlotBitmap): void {
    this.#deletions.finish(slotBitmap);
  }

  /** This node decides about its keys from here on, after a start or a failover: no slot is on its way any more. */
  recover(): void {
    const { keys } = this.parts.keyspace;
    this.parts.exportTracker.deletions.resume();
    if (keys.size(IMPORTING_DATABASE) === 0) return;
    const owned: number[] = [];
    const unowned: number[] = [];
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      if (keys.countInSlot(slot, IMPORTING_DATABASE) === 0) continue;
      (this.cluster?.ownershipOf(slot) === "self" ? owned : unowned).push(slot);
    }
    this.commit(owned);
    this.discard(unowned);
  }

  /** This node is to be a replica: its master decides what becomes of the keys. */
  cancelDeletions(): void {
    this.#deletions.cancel();
  }
}

/**
 * While nobody reads the log, nearly all keys are loaded by the engine alone. Otherwise each is told; a value that comes in
 * several pieces is gathered in any case, for somebody may begin to read meanwhile, unless it is a long collection.
 */
class SnapshotLoader implements ImportSnapshotLoader {
  readonly #keyspace: KeyspaceSink;
  readonly #reader: RdbReader;
  /** What followed the copy in the piece at hand. */
  #rest: Uint8Array | undefined;
  /** The key that elements were added to last. */
  #lastAddedKey: Uint8Array | undefined;

  constructor(
    private readonly parts: ImportStagingParts,
    run: (request: Uint8Array) => void,
    private readonly onRest: ((bytes: Uint8Array) => void) | undefined,
  ) {
    const { changes } = parts;
    const { keys, rdb } = parts.keyspace;
    this.#keyspace = new KeyspaceSink(parts.keyspace, { aux: () => {}, database: IMPORTING_DATABASE });
    const propagate = ({ key }: RdbKey, request: Uint8Array | LongRequest): void => {
      if (changes.isLogged) changes.log.append(IMPORTING_DATABASE, keys.slotOf(key), request);
    };
    const add = (keyInfo: RdbKey, request: Uint8Array): void => {
      this.#lastAddedKey = keyInfo.key;
      const clock = keys.clockFor(keyInfo);
      if (clock === undefined) run(request);
      else keys.withAccessClock(clock, () => run(request));
    };
    const requests = new RequestSink(this.#keyspace, rdb, propagate, add, () => changes.isLogged);
    const saveRest = onRest && ((bytes: Uint8Array) => void (this.#rest = bytes));
    this.#reader = new RdbReader(this.#sink(requests), codecOf(rdb), true, saveRest);
  }

  get done(): boolean {
    return this.#reader.done;
  }

  get mustWait(): boolean {
    return (
      this.#reader.isInsideValue &&
      this.#lastAddedKey !== undefined &&
      !this.parts.snapshots.prepare(this.#lastAddedKey)
    );
  }

  feed(bytes: Uint8Array): void {
    const { changes, eviction, frame } = this.parts;
    const { keys } = this.parts.keyspace;
    let failure: Error | undefined;
    frame.run(() => {
      const before = this.#keyspace.keys;
      changes.flush();
      try {
        // What arrives cannot be evicted: a move that does not fit would have this node's own keys evicted to the last.
        const isStagingLarger = keys.size(IMPORTING_DATABASE) > keys.size(0);
        if ((isStagingLarger && eviction.isOverLimit) || !eviction.freeMemory()) throw OUT_OF_MEMORY;
        this.#reader.feed(bytes);
      } catch (error) {
        if (!isDataError(error)) throw error;
        failure = error;
      }
      changes.sinceSave += this.#keyspace.keys - before;
    });
    if (failure !== undefined) throw failure;
    const rest = this.#rest;
    this.#rest = undefined;
    if (rest !== undefined) this.onRest?.(rest);
  }

  abandon(): void {
    this.#reader.abandon();
  }

  #sink(requests: RequestSink): RdbSink {
    const { changes } = this.parts;
    const piece = (bytes: Uint8Array): RdbPiece | undefined =>
      changes.isLogged ? undefined : this.#keyspace.piece(bytes);
    return {
      aux: (name, value) => requests.aux(name, value),
      string: (keyInfo, value) => requests.string(keyInfo, value),
      text: (keyInfo, length) => requests.text(keyInfo, length),
      collection: (keyInfo, type) => requests.collection(keyInfo, type),
      piece,
    };
  }
}
