// A buffer of output for several destinations. Consecutive bytes for one destination form a run. All runs of a
// destination go out in one write, so a subscriber or a replica costs one system call, however many clients
// have produced output for it.
import { copyBytes } from "../../base/copies.ts";

/** The destination of buffered bytes, normally a connection. */
export interface Outlet {
  /** Writes the bytes in [from, to); the caller may reuse them. */
  write(bytes: Uint8Array, from: number, to: number): void;
  /** True if no output for other destinations may overtake this one's. */
  readonly hasPriority?: boolean;
  /** Scratch space of `GatheredOutput`. A map from outlets to runs would allocate in every flush. */
  firstRun?: number;
  /** Bytes that wait at the reply barrier, which maintains this count. */
  barrierBytes?: number;
  /** The newest generation of writes that its output may reveal. The reply barrier maintains it. */
  generation?: number;
  readonly isClosed?: boolean;
  close?(): void;
}

export interface OutputBuffer {
  /** Returns true if a destination's next output would wait only for the write batch. Default: true. */
  isPassing?(outlet: Outlet): boolean;
  /** Buffers bytes for a later write. Returns false if the caller must write them now. */
  take(outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean;
  /** Calls `then` once everything buffered so far has been written. */
  afterAll(then: () => void): void;
}

const CAPACITY_BYTES = 262_144;
export const NO_RUN = -1;

export class GatheredOutput {
  readonly #bytes: Uint8Array;
  /** The joined runs of one destination. Allocated on first use. */
  #joined: Uint8Array | undefined;
  /** By run: the destination. The arrays keep their size, because growing them again would allocate. */
  readonly #outlets: (Outlet | undefined)[] = [];
  /** By run: the start offset. One more entry has the end of the last run. */
  readonly #starts: number[] = [0];
  /** By run: the next run of the same destination. Valid during a write. */
  readonly #nextRuns: number[] = [];
  #runCount = 0;

  constructor(private readonly capacityBytes = CAPACITY_BYTES) {
    this.#bytes = new Uint8Array(capacityBytes);
  }

  get length(): number {
    return this.#starts[this.#runCount]!;
  }

  get isShared(): boolean {
    return this.#runCount > 1;
  }

  /** True if the buffer has the default capacity, so it is worth keeping for reuse. */
  get hasDefaultCapacity(): boolean {
    return this.capacityBytes === CAPACITY_BYTES;
  }

  /** Appends bytes for a destination. Returns false if they do not fit. */
  add(outlet: Outlet, bytes: Uint8Array, from: number, to: number): boolean {
    const { length } = this;
    if (length + to - from > this.capacityBytes) return false;
    if (this.#runCount === 0 || this.#outlets[this.#runCount - 1] !== outlet) {
      this.#nextRuns[this.#runCount] = NO_RUN;
      this.#outlets[this.#runCount++] = outlet;
    }
    this.#starts[this.#runCount] = copyBytes(bytes, from, to, this.#bytes, length);
    return true;
  }

  /**
   * Writes all output and empties the buffer. A write never causes a call back into this buffer, because a
   * socket reports its close in a separate event.
   */
  write(): void {
    const outlets = this.#outlets;
    const count = this.#runCount;
    for (let run = count - 1; run >= 0; run--) {
      const outlet = outlets[run]!;
      this.#nextRuns[run] = outlet.firstRun ?? NO_RUN;
      outlet.firstRun = run;
    }
    for (let run = 0; run < count; run++)
      if (outlets[run]!.hasPriority === true) this.#writeRuns(outlets[run]!);
    // A destination's turn comes at its last run. Publishers thus get their replies first, and send their next
    // requests while the subscribers are served.
    for (let run = 0; run < count; run++) if (this.#nextRuns[run] === NO_RUN) this.#writeRuns(outlets[run]!);
    this.#clear();
  }

  /** Writes all runs of a destination, unless they are already written. */
  #writeRuns(outlet: Outlet): void {
    const first = outlet.firstRun!;
    if (first === NO_RUN) return;
    outlet.firstRun = NO_RUN;
    const starts = this.#starts;
    if (this.#nextRuns[first] === NO_RUN)
      return outlet.write(this.#bytes, starts[first]!, starts[first + 1]!);
    const joined = (this.#joined ??= new Uint8Array(this.capacityBytes));
    let end = 0;
    for (let run = first; run !== NO_RUN; run = this.#nextRuns[run]!)
      end = copyBytes(this.#bytes, starts[run]!, starts[run + 1]!, joined, end);
    outlet.write(joined, 0, end);
  }

  /** Passes each run to another buffer, writes the runs that it declines, and empties this buffer. */
  passTo(next: OutputBuffer): void {
    for (let run = 0; run < this.#runCount; run++) {
      const outlet = this.#outlets[run]!;
      const from = this.#starts[run]!;
      const to = this.#starts[run + 1]!;
      if (!next.take(outlet, this.#bytes, from, to)) outlet.write(this.#bytes, from, to);
    }
    this.#clear();
  }

  eachRun(visit: (outlet: Outlet, from: number, to: number) => void): void {
    for (let run = 0; run < this.#runCount; run++)
      visit(this.#outlets[run]!, this.#starts[run]!, this.#starts[run + 1]!);
  }

  /** Returns a copy without the runs of closed destinations, or this buffer if it has no such run. */
  withoutClosed(): GatheredOutput {
    let length = 0;
    this.eachRun((outlet, from, to) => (length += outlet.isClosed === true ? 0 : to - from));
    if (length === this.length) return this;
    const copy = new GatheredOutput(length);
    this.eachRun((outlet, from, to) => outlet.isClosed === true || copy.add(outlet, this.#bytes, from, to));
    return copy;
  }

  /** Discards all runs and adds their destinations to `outlets`. */
  drop(outlets: Set<Outlet>): void {
    for (let run = 0; run < this.#runCount; run++) outlets.add(this.#outlets[run]!);
    this.#clear();
  }

  #clear(): void {
    while (this.#runCount > 0) this.#outlets[--this.#runCount] = undefined;
  }
}
