// When what happened to a move, as operators are told.
import { nowMs } from "../../../io/clock.ts";

export class JobTimes {
  readonly createdAtMs = nowMs();
  readonly startedAtMs = this.createdAtMs;
  /** Of its phase. */
  updatedAtMs = this.createdAtMs;
  /** When the other end was last heard of. */
  ackedAtMs = this.createdAtMs;
}
