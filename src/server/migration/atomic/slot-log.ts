// Reads the mutation log and buffers the commands for the exported slots until they are sent to the target.
import { NO_SLOT } from "../../../../assembly/abi.ts";
import type { LogRecord, RecordReader } from "../../../log/mutation-log.ts";
import { SharedBytes } from "../../../log/shared-bytes.ts";
import { EXEC, MULTI, writeRecord } from "../../../log/record-stream.ts";

export interface SlotLogListener {
  onWritten(): void;
  /** A command such as FLUSHALL changed all slots, which a stream for some slots cannot express. */
  onFlushed(): void;
}

export class SlotLog extends SharedBytes implements RecordReader {
  readonly wantsRecords = true;
  readonly bySlot = true;
  /** "begun" once the current transaction has written to an exported slot. */
  #unit: "none" | "expected" | "begun" = "none";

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

  append(_database: number, slot: number, record: LogRecord): void {
    if (slot === NO_SLOT) return this.listener.onFlushed();
    if (!this.wantsSlot(slot)) return;
    if (this.#unit === "expected") {
      this.#unit = "begun";
      this.write(MULTI);
    }
    writeRecord(this, record);
    this.listener.onWritten();
  }

  endUnit(): void {
    if (this.#unit === "begun") this.write(EXEC);
    this.#unit = "none";
  }
}
