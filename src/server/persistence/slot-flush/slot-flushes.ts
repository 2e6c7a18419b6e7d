// CLUSTER FLUSHSLOT. The engine unlinks a slot at once and frees it incrementally, but others need its keys:
// - Running snapshots must write them first, and the log needs a DEL for them, which every replica understands. Both
//   happen in the request's preparation, while clients still use the slot.
// - Keys that a client watches, caches or is blocked on are deleted one by one, which notifies that client.
// - Search indexes learn that the slot has changed (keyspace/unreported.ts), and purge it incrementally.
import { DATABASE_COUNT, EVENT_DEL, NO_SLOT } from "../../../../assembly/abi.ts";
import { bytesOf } from "../../../base/byte-text.ts";
import { parseSlot } from "../../../cluster/requests/request.ts";
import type { LogRecord } from "../../../log/mutation-log.ts";
import type { Parts } from "../../execution/parts.ts";
import type { Preparation, Preparer } from "../../execution/preparation/preparer.ts";
import type { NodeTransactions } from "../../execution/transactions.ts";
import type { Snapshots } from "../snapshots.ts";
import { DeletionRecords } from "./deletion-records.ts";

interface SlotFlushesParts extends Parts<
  "args" | "blocking" | "changes" | "keys" | "memory" | "notifications" | "tracking"
> {
  readonly snapshots: Snapshots;
  readonly transactions: NodeTransactions;
}

export class SlotFlushes implements Preparer {
  /** The records of the current preparation. The engine collects the keys that their scan may miss. */
  #prepared: DeletionRecords | undefined;

  constructor(private readonly parts: SlotFlushesParts) {}

  isNeeded(): boolean {
    const { args, changes, keys, snapshots } = this.parts;
    const slot = parseSlot(args.latin1(2));
    if (slot === undefined) return false;
    const count = keys.slots.countInSlot(slot, this.#fullestDatabase(slot));
    // Even one value can take long to write.
    return (count > 0 && snapshots.needSlot(slot)) || (count > keys.slots.stepKeys && changes.isLogged);
  }

  begin(): Preparation {
    const { args, changes, keys, snapshots } = this.parts;
    const slot = parseSlot(args.latin1(2))!;
    const records = (this.#prepared = new DeletionRecords(this.parts, this.#fullestDatabase(slot), slot));
    keys.slots.collectNewKeys(records.database, slot);
    return {
      step: () => {
        if (this.#prepared !== records || !records.addNewKeys()) return false;
        if (!snapshots.needSlot(slot)) return changes.isLogged && records.step();
        snapshots.advanceSlot(slot);
        return true;
      },
      close: () => this.#dropPrepared(),
    };
  }

  #dropPrepared(): void {
    this.#prepared = undefined;
    this.parts.keys.slots.collectNewKeys(0, NO_SLOT);
  }

  /** The number of databases in which a key's name decides its slot. */
  get #databaseCount(): number {
    return this.parts.keys.pinned.isOn ? 1 : DATABASE_COUNT;
  }

  /** Only a solo node has several such databases. The others are not prepared. */
  #fullestDatabase(slot: number): number {
    const counts = Array.from({ length: this.#databaseCount }, (_, i) =>
      this.parts.keys.slots.countInSlot(slot, i),
    );
    return counts.indexOf(Math.max(...counts));
  }

  /** Deletes the keys of a slot in every database that is not pinned. Throws OUT_OF_MEMORY. */
  flush(slot: number): void {
    for (let database = 0; database < this.#databaseCount; database++) this.#flushIn(database, slot);
  }

  #flushIn(database: number, slot: number): void {
    const { changes, keys, memory, snapshots } = this.parts;
    const count = keys.slots.countInSlot(slot, database);
    if (count === 0) return;
    if (count > keys.slots.stepKeys) while (snapshots.needSlot(slot)) snapshots.advanceSlot(slot);
    const records = changes.isLogged ? this.#recordsOf(database, slot) : [];
    memory.database = database;
    memory.slot = slot;
    const names = this.#needsAllNames(slot, count) ? this.#allKeys(slot, count) : this.#observedKeys(slot);
    for (const key of names) snapshots.prepare(key, true);
    keys.asStored(() => {
      for (const key of names) if (keys.delete(key)) changes.notify(database, EVENT_DEL, key);
    });
    keys.slots.flushSlot(slot);
    changes.propagateEncoded(database, records);
    changes.changed(count - 1);
  }

  #recordsOf(database: number, slot: number): readonly LogRecord[] {
    const prepared = this.#prepared;
    if (prepared?.database === database && prepared.slot === slot) {
      const isValid = prepared.addNewKeys();
      this.#dropPrepared();
      if (isValid) return prepared.finish();
    }
    return new DeletionRecords(this.parts, database, slot).finish();
  }

  #needsAllNames(slot: number, count: number): boolean {
    const { blocking, changes, keys, memory, notifications, snapshots, tracking, transactions } = this.parts;
    if (notifications.mayPublish(EVENT_DEL) || tracking.prefixCount > 0 || snapshots.needSlot(slot))
      return true;
    if (count <= keys.slots.stepKeys && (changes.isLogged || memory.isEventEnabled(EVENT_DEL))) return true;
    // Choose the shorter list.
    return count <= tracking.keyCount + transactions.watchedKeyCount + blocking.keyCount;
  }

  #allKeys(slot: number, count: number): Uint8Array[] {
    const { keys, memory } = this.parts;
    const names: Uint8Array[] = [];
    keys.slots.keysInSlot(slot, count, (key) => names.push(memory.copy(key)));
    return names;
  }

  /** The result may contain keys that do not exist. */
  #observedKeys(slot: number): Uint8Array[] {
    const { blocking, keys, tracking, transactions } = this.parts;
    const cached = Array.from(tracking.cachedKeys(), bytesOf);
    return [...cached, ...transactions.watchedKeys(), ...blocking.blockingKeys()].filter(
      (key) => keys.slotOf(key) === slot,
    );
  }
}
