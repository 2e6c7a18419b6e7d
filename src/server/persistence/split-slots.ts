// Tracks the slots whose keys a key-by-key migration has split between two shards. A replica redirects the reads of
// the keys that it lacks in such a slot (cluster/route.ts), and opens the slot when it is promoted (cluster/open-slots.ts).
//
// The marks are part of the dataset: the log has their changes in order with the keys, and each snapshot has them all.
// A source keeps the mark of a slot that has left, because its replicas may learn of the new owner much later.
// A target keeps a mark until the source's shard has released the slot (cluster/unconfirmed-imports.ts).
import type { OpenSlot } from "../../cluster/options.ts";
import { UNFILLED } from "../../cluster/slot-table.ts";
import type { ClusterState } from "../../cluster/state.ts";
import { formatClaim } from "../../migration/control-records.ts";
import {
  formatSplitRecord,
  parseSplitRecord,
  type SplitMark,
  type SplitRecord,
} from "../../migration/split-records.ts";
import { CONTROL_RECORD_FIELD } from "../../rdb/writer.ts";
import type { Changes } from "../writes/changes.ts";
import type { ExecutionFrame } from "../writes/frame.ts";

/** The AUX field in which Valkey lists its open slots, such as `5>id,7<id,`. */
const VALKEY_FIELD = "cluster-slot-states";

const IMPORTED = "imported ";

export class SplitSlots {
  readonly #marks = new Map<number, SplitMark>();

  constructor(
    private readonly changes: Changes,
    private readonly frame: ExecutionFrame,
  ) {}

  /** Returns true if some keys of the slot may be on another shard. */
  has(slot: number): boolean {
    return this.#marks.get(slot)?.startsWith(IMPORTED) === false;
  }

  /** The slots that the marks show as open, each with the node at the other end. */
  get openSlots(): OpenSlot[] {
    return [...this.#marks].flatMap(([slot, mark]) => {
      const [state, source, target] = mark.split(" ");
      const peer = state === "importing" ? source : target;
      return peer === undefined ? [] : [{ slot, state: state as OpenSlot["state"], peer }];
    });
  }

  /** The slots whose import is closed but unconfirmed, each with the ID of the source's shard. */
  get unconfirmedImports(): Map<number, string> {
    const marks = this.#marks.entries().filter(([, mark]) => mark.startsWith(IMPORTED));
    return new Map(marks.map(([slot, mark]) => [slot, mark.slice(IMPORTED.length)]));
  }

  /** The records that a snapshot must include. */
  get controlRecords(): string[] {
    const groups = Map.groupBy(this.#marks.keys(), (slot) => this.#marks.get(slot)!);
    return Array.from(groups, ([mark, slots]) => formatSplitRecord({ mark, slots }));
  }

  /** Master: makes the marks follow the open slots. */
  update({ myself, slots }: Readonly<ClusterState>): void {
    for (const [slot, target] of slots.migrating)
      if (target !== UNFILLED) this.set(slot, `migrating ${myself.id} ${target}`);
    for (const [slot, source] of slots.importing)
      if (!slots.migrating.has(slot)) this.set(slot, `importing ${source}`);
    for (const [slot, mark] of this.#marks) {
      if (slots.migrating.has(slot) || slots.importing.has(slot)) continue;
      const [isOwned, wasImporting] = [slots.owner(slot) === myself, mark.startsWith("importing")];
      if (isOwned && wasImporting) this.#log(formatClaim(myself, [slot]), slot);
      const unconfirmed = slots.unconfirmed.get(slot);
      if (unconfirmed !== undefined) this.set(slot, `${IMPORTED}${unconfirmed.shardId}`);
      else if (isOwned || !mark.startsWith("migrating")) this.set(slot, "settled");
    }
  }

  /** Changes a slot's mark, and logs the change. */
  set(slot: number, mark: SplitRecord["mark"]): void {
    if ((this.#marks.get(slot) ?? "settled") === mark) return;
    this.#store(slot, mark);
    this.#log(formatSplitRecord({ mark, slots: [slot] }), slot);
  }

  #log(record: string, slot: number): void {
    this.frame.run(() => this.changes.logControlRecord(record, slot));
  }

  #store(slot: number, mark: SplitRecord["mark"]): void {
    if (mark === "settled") this.#marks.delete(slot);
    else this.#marks.set(slot, mark);
  }

  /** Applies a control record from the master or the AOF. */
  onControlRecord(text: string): void {
    const record = parseSplitRecord(text);
    for (const slot of record?.slots ?? []) this.set(slot, record!.mark);
  }

  /** Applies an AUX field of a snapshot that is being loaded. */
  onAuxField(name: string, value: string): void {
    const record = name === CONTROL_RECORD_FIELD ? parseSplitRecord(value) : undefined;
    for (const slot of record?.slots ?? []) this.#store(slot, record!.mark);
    if (name !== VALKEY_FIELD) return;
    for (const [, slot, direction] of value.matchAll(/\b(\d{1,5})([<>])/g))
      this.#store(Number(slot), direction === ">" ? "migrating" : "importing");
  }

  /** Call before a full sync replaces the dataset. */
  reset(): void {
    this.#marks.clear();
  }
}
