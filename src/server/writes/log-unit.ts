// What one request, or one transaction, tells the mutation log. A record by itself is logged as it is; several stand
// between a beginning and an end, so that whoever reads the log sees them take effect at once. So the first one waits here
// until it is known whether another follows.
import type { LogRecord, MutationLog } from "../../log/mutation-log.ts";

export class LogUnit {
  /** closed = every record is a unit by itself. */
  #state: "closed" | "empty" | "held" | "open" = "closed";
  #heldDatabase = 0;
  #heldSlot = 0;
  #held: LogRecord = new Uint8Array(0);
  #isHeldMessage = false;

  constructor(private readonly log: MutationLog) {}

  begin(): void {
    if (this.#state === "closed") this.#state = "empty";
  }

  /** Something has been logged that waits for its end. */
  get isBegun(): boolean {
    return this.#state === "held" || this.#state === "open";
  }

  /** Nothing has been logged in it. */
  get isEmpty(): boolean {
    return this.#state === "empty";
  }

  /**
   * @param isSeveral whether `record` is more than one record; matters only while the unit is empty
   * @param isMessage it changes nothing
   */
  append(database: number, slot: number, record: LogRecord, isSeveral: boolean, isMessage = false): void {
    if (this.#state === "empty" && !isSeveral) {
      this.#state = "held";
      this.#heldDatabase = database;
      this.#heldSlot = slot;
      this.#held = kept(record);
      this.#isHeldMessage = isMessage;
      return;
    }
    if (this.#state === "empty") this.#open();
    else if (this.#state === "held") {
      this.#open();
      this.#release();
    }
    this.log.append(database, slot, record, isMessage);
  }

  /** What waits is logged now, by itself: others are told of what follows. */
  settle(): void {
    if (this.#state !== "held") return;
    this.#state = "empty";
    this.#release();
  }

  end(): void {
    if (this.#state === "held") this.#release();
    else if (this.#state === "open") this.log.endUnit();
    this.#state = "closed";
  }

  #open(): void {
    this.#state = "open";
    this.log.beginUnit();
  }

  #release(): void {
    this.log.append(this.#heldDatabase, this.#heldSlot, this.#held, this.#isHeldMessage);
    this.#held = new Uint8Array(0);
  }
}

/** The record with bytes that stay as they are; those of a long one do. */
function kept(record: LogRecord): LogRecord {
  return record instanceof Uint8Array ? record.slice() : record;
}
