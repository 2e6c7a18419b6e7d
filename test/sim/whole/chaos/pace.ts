// The clock of a run's period of faults. It stops during a quiet phase, in which one long fault lasts and no other
// fault or action begins. The clients slow down meanwhile, so a quiet phase costs little CPU time.
import type { Simulation } from "../../io/simulation.ts";

/** Virtual time during which faults begin, without the quiet phase. */
export const CHAOS_MS = 8000;
/** The longest additional pause of a client in a quiet phase. */
const QUIET_PAUSE_MS = 5000;
const POLL_INTERVAL_MS = 250;

export class Pace {
  isQuiet = false;
  #endAtMs = Infinity;

  constructor(private readonly sim: Simulation) {}

  start(): void {
    this.#endAtMs = this.sim.nowMs + CHAOS_MS;
  }

  get isOver(): boolean {
    return !this.isQuiet && this.sim.nowMs >= this.#endAtMs;
  }

  /** True if a fault or an operator's action may begin now. */
  get isActive(): boolean {
    return !this.isQuiet && !this.isOver;
  }

  /** Stops the clock until `phase` resolves. */
  async keepQuiet(phase: () => Promise<unknown>): Promise<void> {
    const fromMs = this.sim.nowMs;
    this.sim.note("* a quiet phase begins");
    this.isQuiet = true;
    await phase();
    this.isQuiet = false;
    this.#endAtMs += this.sim.nowMs - fromMs;
    this.sim.note("* the quiet phase has ended");
  }

  /** Sleeps for `ms`, and then until a quiet phase has ended. */
  async sleep(ms: number): Promise<void> {
    await this.sim.sleep(ms);
    await this.sim.poll(() => !this.isQuiet, Infinity, POLL_INTERVAL_MS);
  }

  /** Delays a client's next request during a quiet phase. */
  async throttle(): Promise<void> {
    if (!this.isQuiet) return;
    await this.sim.poll(() => !this.isQuiet, this.sim.random.below(QUIET_PAUSE_MS), POLL_INTERVAL_MS);
  }
}
