// Estimates when the master ran a command, from samples of its clock and its replication offset.

interface Sample {
  readonly offset: number;
  /** All commands after `offset` ran at this time of the master's clock, or later. */
  readonly timeMs: number;
}

export class OffsetTimes {
  #samples: Sample[];

  /** @param timeMs the master's time before the snapshot */
  constructor(timeMs: number) {
    this.#samples = [{ offset: 0, timeMs }];
  }

  add(sample: Sample): void {
    if (this.#samples.length > 1 && this.#samples.at(-1)!.offset === sample.offset) this.#samples.pop();
    this.#samples.push(sample);
  }

  /** Returns the earliest time at which a command after `offset` can have run. Offsets must not decrease. */
  earliestAfter(offset: number): number {
    while ((this.#samples[1]?.offset ?? Infinity) <= offset) this.#samples.shift();
    return this.#samples[0]!.timeMs;
  }

  /** Called after a failover, because the samples beyond the current offset describe another history. */
  forgetLater(): void {
    this.#samples = this.#samples.slice(0, 1);
  }
}
