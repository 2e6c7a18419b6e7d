// Timestamps of a slot migration job.
import { nowMs } from "../../../io/clock.ts";

export class JobTimes {
  readonly createdAtMs = nowMs();
  readonly startedAtMs = this.createdAtMs;
  /** The last phase change. */
  updatedAtMs = this.createdAtMs;
  /** The last data from the peer. */
  ackedAtMs = this.createdAtMs;
}
