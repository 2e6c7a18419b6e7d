// Reads the mutation log and buffers the commands for the exported slots until they are sent to the target.
import { NO_SLOT } from "../../../../assembly/abi.ts";
import { type LogRecord, type RecordReader, UNRELATED_SLOT } from "../../../log/mutation-log.ts";
import { SharedBytes } from "../../../log/shared-bytes.ts";
import { EXEC, MULTI, writeRecord, CONTROL_RECORD_PREFIX } from "../../../log/record-stream.ts";
import { liveDatabase } from "../../../engine/keyspace/staging.ts";
import { pinnedSlotOf } from "../../../engine/pinned-slots.ts";
import { encodeRequest } from "../../../resp/encode.ts";

/** Followed by a database number. SELECT itself would take the target's client out of the staging databases. */
export const SELECT_RECORD = `${CONTROL_RECORD_PREFIX}select `;

/**
 * Follows the highest pinned database in the reply to BEGIN if the target and its replicas can store search indexes.
 */
export const STORES_INDEXES = ".1";

export interface SlotLogListener {
  onWritten(): void;
  /** Called before a record of a pinned database. Returns false to omit the record, and must then abort the export. */
  admitsDatabase(database: number): boolean;
  /** A command such as FLUSHALL changed all slots, which a stream for some slots cannot express. */
  onFlushed(): void;
}

export class SlotLog extends SharedBytes implements RecordReader {
  readonly wantsRecords = true;
  readonly bySlot = true;
  /** "begun" once the current transaction has written to an exported slot. */
  #unit: "none" | "expected" | "begun" = "none";
  #selected = 0;

  /** @param isMigrating indexed by slot; 1 for exported slots */
  constructor(
    private readonly isMigrating: Uint8Array,
    private readonly listener: SlotLogListener,
  ) {
    super();
  }

  wantsSlot(slot: number): boolean {
    return this.isMigrating[slot] === 1;
  }

  beginUnit(): void {
    this.#unit = "expected";
  }

  append(stored: number, slot: number, record: LogRecord): void {
    if (slot === NO_SLOT) return this.listener.onFlushed();
    const database = liveDatabase(stored);
    if (slot === UNRELATED_SLOT || !this.wantsSlot(pinnedSlotOf(database) ?? slot)) return;
    if (database !== 0 && !this.listener.admitsDatabase(database)) return;
    if (this.#unit === "expected") {
      this.#unit = "begun";
      this.write(MULTI);
    }
    if (database !== this.#selected) this.write(encodeRequest(["ECHO", SELECT_RECORD + database]));
    this.#selected = database;
    writeRecord(this, record);
    this.listener.onWritten();
  }

  endUnit(): void {
    if (this.#unit === "begun") this.write(EXEC);
    this.#unit = "none";
  }
}
