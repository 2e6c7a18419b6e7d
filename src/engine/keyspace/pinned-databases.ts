// Maps the slots of the cluster to the engine's storage. The engine stores a pinned database like any other, in
// the tables of its keys' hash slots. For ownership, routing and migration, all of it belongs to its pinned slot.
import { ALL_DATABASES, DATABASE_COUNT } from "../../../assembly/abi.ts";
import type { ReplyError } from "../../resp/errors.ts";
import { pinnedDatabaseOf, pinnedSlotOf } from "../pinned-slots.ts";
import type { Databases } from "./databases.ts";
import type { Slots } from "./slots.ts";
import { inStage, liveDatabase, type Stage } from "./staging.ts";

/** The search indexes of the databases. They belong to a pinned database's slot, like its keys. */
interface DatabaseIndexes {
  count(database: number): number;
  /** Replaces the indexes of `to`, without a log record. */
  move(from: number, to: number): void;
  /** Drops the indexes, and logs that. */
  drop(database: number): void;
}

export class PinnedDatabases {
  /** The highest pinned database. 0 without `cluster-pinned-databases`, and on a solo node. */
  highest = 0;
  /** Set while the pinned databases must stay empty, because a replica could not store their keys. */
  obstacle: ReplyError | undefined;
  /** Returns true on a replica that receives no pinned databases, so that any keys outside database 0 are its own. */
  areLocal = (): boolean => false;
  /** Upward link. */
  indexes: DatabaseIndexes | undefined;
  /** Upward link. Returns true while the documents of a dropped search index are being deleted in steps. */
  isDeletingDocuments = (_database: number): boolean => false;

  constructor(
    private readonly slots: Slots,
    private readonly databases: Databases,
  ) {}

  get isOn(): boolean {
    return this.highest > 0;
  }

  /** Returns the slot of a pinned database or of its staging databases; otherwise undefined. */
  slotOf(database: number): number | undefined {
    return database === 0 || !this.isOn ? undefined : pinnedSlotOf(liveDatabase(database));
  }

  /** Returns the databases that are pinned to any of these slots. */
  in(slots: readonly number[]): number[] {
    return this.isOn ? slots.map(pinnedDatabaseOf).filter((database) => database !== undefined) : [];
  }

  hasIndexes(database: number): boolean {
    return (this.indexes?.count(database) ?? 0) > 0;
  }

  /** True if the database has keys or search indexes. */
  hasContent(database: number): boolean {
    return this.databases.size(database) > 0 || this.hasIndexes(database);
  }

  /** Returns the pinned databases that have content on this node, in any stage. */
  inUse(): number[] {
    const used = new Set<number>();
    for (let database = 0; database < ALL_DATABASES; database++)
      if (this.slotOf(database) !== undefined && this.hasContent(database)) used.add(liveDatabase(database));
    return [...used];
  }

  /** Counts the keys of all databases in a stage. */
  countInStage(stage: Stage): number {
    let count = 0;
    for (let database = 0; database < DATABASE_COUNT; database++)
      count += this.databases.size(inStage(stage, database));
    return count;
  }

  /** True if no database has keys or search indexes in a stage. */
  isStageEmpty(stage: Stage): boolean {
    for (let database = 0; database < DATABASE_COUNT; database++)
      if (this.hasContent(inStage(stage, database))) return false;
    return true;
  }

  /** Counts the live keys that belong to a slot. */
  countKeysInSlot(slot: number): number {
    return this.isOn ? this.#countKeys(slot, 0) : this.slots.countInSlot(slot, 0);
  }

  /** Like `countKeysInSlot`, but each search index of the slot's pinned database counts as a key. */
  countInSlot(slot: number): number {
    return this.isOn ? this.countMigrating(slot, 0) : this.slots.countInSlot(slot, 0);
  }

  /** Returns the database that migrates with a slot. It ignores `isOn`, because any server may replay a cluster's log. */
  migratingWith(slot: number): number | undefined {
    const database = pinnedDatabaseOf(slot);
    return database === undefined || this.areLocal() ? undefined : database;
  }

  /** Counts the keys and search indexes that migrate with a slot. */
  countMigrating(slot: number, stage: Stage): number {
    const pinned = this.migratingWith(slot);
    const indexes = pinned === undefined ? undefined : this.indexes?.count(inStage(stage, pinned));
    return this.#countKeys(slot, stage) + (indexes ?? 0);
  }

  #countKeys(slot: number, stage: Stage): number {
    const pinned = this.migratingWith(slot);
    const count = this.slots.countInSlot(slot, stage);
    return pinned === undefined ? count : count + this.databases.size(inStage(stage, pinned));
  }

  /** Like `Slots.moveSlot`, but also moves the slot's pinned database. */
  moveSlot(slot: number, from: Stage, to: Stage): void {
    this.slots.moveSlot(slot, from, to);
    const pinned = this.migratingWith(slot);
    if (pinned === undefined) return;
    this.databases.flush(inStage(to, pinned));
    if (this.databases.size(inStage(from, pinned)) > 0)
      this.databases.swap(inStage(from, pinned), inStage(to, pinned));
    this.indexes?.move(inStage(from, pinned), inStage(to, pinned));
  }
}
