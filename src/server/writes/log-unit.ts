// The records of one request, transaction or script. Several records are logged between `beginUnit` and
// `endUnit`, so that readers apply all or none. A single record is logged without them. The first record is
// therefore buffered until a second one follows or the unit ends.
import type { LogRecord, MutationLog } from "../../log/mutation-log.ts";
import { PendingRecords } from "./pending-records.ts";

export class LogUnit {
  /**
   * - closed: every record is logged at once, as a unit of its own.
   * - starting: at most one record is buffered.
   * - deferred: all records are buffered until the end.
   * - open: the log has received `beginUnit`.
   */
  #state: "closed" | "starting" | "deferred" | "open" = "closed";
  readonly #pending: PendingRecords;

  constructor(private readonly log: MutationLog) {
    this.#pending = new PendingRecords(log);
  }

  begin(): void {
    if (this.#state === "closed") this.#state = "starting";
  }

  /** Keeps all records of the current unit out of the log until `end`. */
  defer(): void {
    if (this.#state === "starting") this.#state = "deferred";
  }

  get isClosed(): boolean {
    return this.#state === "closed";
  }

  /** The unit has a record and has not ended. */
  get hasRecords(): boolean {
    return this.#state === "open" || this.#pending.count > 0;
  }

  /** The unit has started and has no record. */
  get isEmpty(): boolean {
    return this.#state !== "closed" && !this.hasRecords;
  }

  /**
   * @param isSeveral whether `record` is more than one record; matters only while the unit is empty
   * @param isMessage true for a Pub/Sub message
   */
  append(database: number, slot: number, record: LogRecord, isSeveral: boolean, isMessage = false): void {
    if (this.#state === "deferred" || (this.isEmpty && !isSeveral))
      return this.#pending.add(database, slot, record, isMessage, isSeveral);
    if (this.#state === "starting") this.#open();
    this.log.append(database, slot, record, isMessage);
  }

  end(): void {
    if (this.#pending.count > 1) this.#open();
    else this.#pending.drain();
    if (this.#state === "open") this.log.endUnit();
    this.#state = "closed";
  }

  #open(): void {
    this.#state = "open";
    this.log.beginUnit();
    this.#pending.drain();
  }
}
