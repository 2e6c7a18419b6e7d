// The clock of the embedded nodes.

/** The methods that replace the time source of the clock. */
export interface FakeTime {
  /**
   * Stops the time that keys, streams and `TIME` see, so that TTLs are exact. `advance` still moves that time.
   * Heartbeats and timeouts keep running. Takes effect at once, or after any `advance` in progress.
   */
  freeze(): Promise<void>;
  /**
   * Like `freeze`, but reads the time from `now` and adds later advances, so that fake timers expire keys. A command
   * that is blocked on keys also times out when that time reaches its timeout. Rejects unless `now` is a function.
   *
   * `now` returns Unix milliseconds. Default: the global `Date.now()`, looked up at each call. While `now` throws or
   * returns no time between the years 1970 and 4199, the last valid time applies.
   */
  follow(now?: () => number): Promise<void>;
}

/**
 * The clock that all embedded nodes in this process share, whichever function started them. It does not
 * affect the process's own `Date` and timers, and a test runner's fake timers affect it only after `follow`.
 */
export interface EmbeddedClock extends FakeTime {
  /**
   * Advances the clock by `ms` milliseconds: keys expire, timeouts fire, and unresponsive nodes are detected
   * and failed over. The last 60 seconds are simulated in small steps, which takes about one real second. If
   * `ms` is longer, the clock first jumps by the excess, as if the machine had been suspended. Resolves when
   * the clock has reached the new time. Rejects with an Error unless `ms` is a finite number of 0 or more.
   *
   * A handle's `reset` and `restart` do not set the clock back; `clock.reset` does. The clock also returns to real
   * time when `startServer`, `startCluster` or `startSentinels` is called while no node is running. In that case,
   * time does not go back for a directory that this process has used: unless the directory was emptied, a start in
   * it advances the shared clock again.
   */
  advance(ms: number): Promise<void>;
  /**
   * Returns the clock to real time, after any `advance` in progress, and ends `freeze` and `follow`. The nodes keep
   * running, and their timeouts are not affected. Stored expiry times and stream IDs do not change, so a key that
   * was written while the clock was ahead lives that much longer.
   */
  reset(): Promise<void>;
  /** Returns the nodes' time in Unix milliseconds: `vi.setSystemTime(server.clock.now())`. */
  now(): number;
}
