// What happens to keys of some slots from one moment on, as one stream of requests: a reader of the mutation log, kept until
// the node that is to have these slots has taken it.
import { NO_SLOT } from "../../../../assembly/abi.ts";
import type { LogRecord, RecordReader } from "../../../log/mutation-log.ts";
import { SharedBytes } from "../../../log/shared-bytes.ts";
import { encodeRequest } from "../../../resp/encode.ts";

const MULTI = encodeRequest(["MULTI"]);
const EXEC = encodeRequest(["EXEC"]);

export interface SlotLogListener {
  onWritten(): void;
  /** All keys have changed at once, as by FLUSHALL: no stream of a few slots can say that. */
  onFlushed(): void;
}

export class SlotLog extends SharedBytes implements RecordReader {
  readonly wantsRecords = true;
  readonly bySlot = true;
  /** Of a transaction: whether anything of it is for these slots. */
  #unit: "none" | "expected" | "begun" = "none";

  /** @param isMigrating by slot: 1 = it is one of them */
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
    if (record instanceof Uint8Array) this.write(record);
    else {
      this.write(record.head);
      this.adopt(record.blocks);
      this.write(record.tail);
    }
    this.listener.onWritten();
  }

  endUnit(): void {
    if (this.#unit === "begun") this.write(EXEC);
    this.#unit = "none";
  }
}
