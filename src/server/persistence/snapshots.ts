// The snapshots under way, for BGSAVE and for replicas. Before a write changes a key that a snapshot has yet to write, the
// snapshot writes it. While there is a snapshot, writes pass a gate that sees to this; a write to a value too long to be
// written in one step waits there.
import { ALL_DATABASES } from "../../../assembly/abi.ts";
import type { Keys } from "../../engine/keys.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Rdb } from "../../engine/rdb.ts";
import { monotonicUs, soon } from "../../io/clock.ts";
import type { Snapshot, SnapshotSource } from "../../rdb/snapshot.ts";
import { SNAPSHOT_ABORTED } from "../../resp/errors.ts";
import type { Slice } from "../../resp/reply.ts";
import type { ClientConnection } from "../connections/client.ts";
import { NEEDS_SNAPSHOT, type Gates } from "../base/gates.ts";
import { PostponedClients } from "../connections/postponed-clients.ts";
import type { ExecutionFrame } from "../writes/frame.ts";
import type { BlockedKeys } from "../pubsub/blocked-keys.ts";
import type { Router } from "../execution/router.ts";

const FLUSH_BUDGET_US = 10_000;

export interface SnapshotsParts {
  readonly memory: Memory;
  readonly keys: Keys;
  readonly rdb: Rdb;
  readonly gates: Gates;
  readonly router: Router;
  readonly frame: ExecutionFrame;
  readonly blocking: BlockedKeys;
}

/** Whoever takes a snapshot. */
export interface SnapshotOwner {
  /** It could not be brought up to date: it is not looked after any more, and of no use. */
  onFailed(error: unknown): void;
  /** Somebody waits for it to go on. */
  isWaitedFor(): void;
}

export class Snapshots {
  /**
   * How long FLUSHALL and FLUSHDB may take to have snapshots write what they delete, microseconds. It doubles with each
   * snapshot given up, until one is completed: a database flushed over and over must not keep all of them from their end.
   */
  flushBudgetUs = FLUSH_BUDGET_US;
  /** The keyspace, as snapshots read it. */
  readonly source: SnapshotSource;
  readonly #active = new Map<Snapshot, SnapshotOwner>();
  readonly #postponed = new PostponedClients();

  constructor(private readonly parts: SnapshotsParts) {
    const { keys, rdb } = parts;
    this.source = {
      databases: () =>
        Array.from({ length: ALL_DATABASES }, (_, i) => i).filter((database) => keys.size(database) > 0),
      sizes: (database) => ({ keys: keys.size(database), expires: keys.expiring(database) }),
      begin: (database, slot) =>
        keys.countInSlot(slot, database) === 0 ? undefined : rdb.beginSlot(database, slot),
    };
  }

  /** None is being taken. */
  get isEmpty(): boolean {
    return this.#active.size === 0;
  }

  add(snapshot: Snapshot, owner: SnapshotOwner): void {
    this.#active.set(snapshot, owner);
    snapshot.onValueWritten = () => this.#release();
    this.#updateGate();
  }

  /** It is done, or given up. */
  remove(snapshot: Snapshot): void {
    const { isDone } = snapshot;
    snapshot.close();
    if (!this.#active.delete(snapshot)) return;
    if (isDone) this.flushBudgetUs = FLUSH_BUDGET_US;
    this.#updateGate();
    this.#release();
  }

  /**
   * Whether the request at hand, or the transaction that EXEC is to run, has to wait before it writes; its client is held
   * then.
   */
  postpones(id: number, client: ClientConnection): boolean {
    let mayRun = true;
    this.parts.router.eachWrittenKey(id, client.transaction, (key) => {
      if (key !== undefined && !this.prepare(key)) mayRun = false;
    });
    if (!mayRun) this.#postponed.add(client);
    return !mayRun;
  }

  /** As `postpones` for a request that cannot wait: one of our master's stream. */
  beforeWrite(id: number): void {
    this.parts.router.eachWrittenKey(id, undefined, (key) => {
      if (key !== undefined) this.prepare(key, true);
    });
  }

  /** A database is about to lose its keys, or each is: what takes too long to be written before fails. */
  beforeFlush(database?: number): void {
    const endUs = monotonicUs() + this.flushBudgetUs;
    this.#each((snapshot) => {
      if (snapshot.writeDatabase(database, () => monotonicUs() < endUs)) return;
      this.flushBudgetUs *= 2;
      throw SNAPSHOT_ABORTED;
    });
  }

  /** Two databases have changed places. */
  swapped(a: number, b: number): void {
    this.#each((snapshot) => snapshot.onSwapped(a, b));
  }

  /** Nothing is left of slots that are to be filled anew: see Snapshot. */
  emptied(slots: readonly number[]): void {
    for (const snapshot of this.#active.keys()) for (const slot of slots) snapshot.onSlotEmptied(slot);
  }

  /** The keys of slots are about to pass from one database into another, which has none of them. */
  moving(slots: readonly number[], from: number, to: number): void {
    for (const snapshot of this.#active.keys())
      for (const slot of slots) snapshot.onSlotMoving(slot, from, to);
  }

  /** What they have yet to write is worth nothing any more. */
  abandon(): void {
    this.#each(() => {
      throw SNAPSHOT_ABORTED;
    });
  }

  /** A key is about to change; false = it must not yet, and blocked clients are served when that may have changed. */
  prepare(key: Slice | Uint8Array, isBlocking = false): boolean {
    if (this.isEmpty) return true;
    const slot = this.parts.keys.slotOf(key);
    let mayChange = true;
    // Each write passes here: it makes nothing that is garbage afterwards.
    for (const [snapshot, owner] of this.#active) {
      if (snapshot.isComplete(slot)) continue;
      try {
        if (isBlocking) snapshot.prepareSync(slot, key);
        else if (!snapshot.prepare(slot, key)) {
          mayChange = false;
          owner.isWaitedFor();
        }
      } catch (error) {
        this.#fail(snapshot, owner, error);
      }
    }
    return mayChange;
  }

  #each(visit: (snapshot: Snapshot) => void): void {
    for (const [snapshot, owner] of this.#active) {
      try {
        visit(snapshot);
      } catch (error) {
        this.#fail(snapshot, owner, error);
      }
    }
  }

  #fail(snapshot: Snapshot, owner: SnapshotOwner, error: unknown): void {
    this.remove(snapshot);
    owner.onFailed(error);
  }

  #release(): void {
    this.#postponed.retryAll();
    // Not within the step of the snapshot that called: who is served now writes keys.
    soon(() => this.parts.frame.run(() => this.parts.blocking.retryPostponed()));
  }

  #updateGate(): void {
    this.parts.gates.set(NEEDS_SNAPSHOT, !this.isEmpty);
  }
}
