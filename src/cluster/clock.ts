// The clock of the cluster state machine. Three kinds of time meet here:
// - Steady time is the server's monotonic time, which it passes to each step.
// - Running time is steady time without the stalls of the process. All times in the state are running times. If
//   they counted a stall, peers would time out only because this node was not reading their replies.
// - Wall-clock time appears in gossip, in nodes.conf and in replies.

/**
 * `advance` is normally called at least every 100 ms. A gap is skipped if it exceeds a threshold. The
 * threshold is half the node timeout, clamped to these bounds.
 */
const [SHORT_GAP_MS, LONG_GAP_MS] = [200, 2000];
/** How far the clock advances for a skipped gap. */
const GAP_COUNTS_MS = 100;
/** `toWall` returns too early a time for an event before this many gaps. An early PONG time hides no failure. */
const REMEMBERED_GAPS = 64;
/** A smaller change of the wall clock's offset is a measurement error. */
const MIN_STEP_MS = 20;

export class RunningClock {
  #steadyMs: number;
  #skippedMs = 0;
  /** The running time at the end of each gap, and `#skippedMs` from then on. */
  readonly #gaps: { readonly atMs: number; readonly skippedMs: number }[] = [];
  #wallOffsetMs: number;
  #forwardStepsMs = 0;
  #stalledMs = 0;

  /** @param readWallOffsetMs returns how far the wall clock is ahead of steady time */
  constructor(
    steadyMs: number,
    private readonly readWallOffsetMs = (): number => 0,
  ) {
    this.#steadyMs = steadyMs;
    this.#wallOffsetMs = readWallOffsetMs();
  }

  /** Advances the clock to the given steady time and returns the running time. */
  advance(steadyMs: number, nodeTimeoutMs: number): number {
    const maxGapMs = Math.min(LONG_GAP_MS, Math.max(SHORT_GAP_MS, nodeTimeoutMs / 2));
    const gapMs = steadyMs - this.#steadyMs;
    this.#steadyMs = steadyMs;
    if (gapMs < 0) this.#skip(gapMs);
    else if (gapMs > maxGapMs) this.#skip(gapMs - GAP_COUNTS_MS);
    // A monotonic clock stops while the machine is suspended. Only a forward step of the wall clock reveals that.
    const forwardStepMs = Math.max(0, this.#followWallClock());
    this.#forwardStepsMs += forwardStepMs;
    this.#stalledMs = gapMs + forwardStepMs > maxGapMs ? gapMs + forwardStepMs : 0;
    return this.fromSteady(steadyMs);
  }

  #skip(ms: number): void {
    this.#skippedMs += ms;
    this.#gaps.push({ atMs: this.fromSteady(this.#steadyMs), skippedMs: this.#skippedMs });
    if (this.#gaps.length > REMEMBERED_GAPS) this.#gaps.shift();
  }

  /** Returns the step of the wall clock since the last call. */
  #followWallClock(): number {
    const stepMs = this.readWallOffsetMs() - this.#wallOffsetMs;
    if (Math.abs(stepMs) < MIN_STEP_MS) return 0;
    this.#wallOffsetMs += stepMs;
    return stepMs;
  }

  /** How long the process may have been stalled or suspended before the last `advance`; 0 = it was running. */
  get stalledMs(): number {
    return this.#stalledMs;
  }

  /** The current time for leases. It includes every stall and every possible suspension. */
  get leaseMs(): number {
    return this.#steadyMs + this.#forwardStepsMs;
  }

  fromSteady(steadyMs: number): number {
    return steadyMs - this.#skippedMs;
  }

  /** 0 means "never" in both kinds of time. */
  fromWall(wallMs: number): number {
    return wallMs === 0 ? 0 : this.fromSteady(wallMs - this.#wallOffsetMs);
  }

  /** Converts the time of a past event. 0 means "never" in both kinds of time. */
  toWall(atMs: number): number {
    if (atMs === 0) return 0;
    const skippedMs = this.#gaps.findLast((gap) => gap.atMs <= atMs)?.skippedMs ?? 0;
    return Math.max(1, atMs + skippedMs + this.#wallOffsetMs); // the wall clock may have been reset to 1970
  }
}
