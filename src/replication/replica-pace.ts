// Decides whether a replica keeps up well enough for writes to wait for it. The times here only start a change of the
// in-sync list. No safety depends on them (cluster/failover/in-sync/records.ts).
//
//   connected -> joining -> inSync
//        '-> lagging <-'-------'        and from lagging back to joining

/** A replica that leaves a write unacknowledged for this long is lagging. */
const LAG_MS = 1000;
/** A lagging replica must be this much faster to join again, so that it does not pause writes over and over. */
const REJOIN_MS = LAG_MS / 2;
/** An idle replica sends an ACK every second. */
const SILENCE_MS = 2000;

export class ReplicaPace {
  /** Writes wait for a replica that is `joining` or `inSync`. Only the latter is known to have all earlier writes. */
  phase: "connected" | "joining" | "inSync" | "lagging" = "connected";
  /** The offset that the replica must acknowledge next, and since when. */
  #probe: { readonly offset: number; readonly atMs: number } | undefined;

  get isAwaited(): boolean {
    return this.phase === "joining" || this.phase === "inSync";
  }

  /** @param lastWrite the offset at which the stream's last write ends */
  update(link: { ackOffset: number; ackAtMs: number }, lastWrite: number, nowMs: number): void {
    const probe = (this.#probe ??= { offset: lastWrite, atMs: nowMs });
    const waitedMs = nowMs - probe.atMs;
    if (nowMs - link.ackAtMs > SILENCE_MS) this.phase = "lagging";
    else if (link.ackOffset < probe.offset) this.phase = waitedMs > LAG_MS ? "lagging" : this.phase;
    else {
      if (this.isAwaited) this.phase = "inSync";
      else if (this.phase === "connected" || waitedMs <= REJOIN_MS)
        this.phase = link.ackOffset >= lastWrite ? "inSync" : "joining";
      this.#probe = { offset: lastWrite, atMs: nowMs };
    }
  }

  /** Restarts the current wait, because the master itself has stalled. */
  excuse(nowMs: number): void {
    this.#probe &&= { offset: this.#probe.offset, atMs: nowMs };
  }

  /** Ends the waiting of writes, for a replica that may not be listed. */
  exclude(): void {
    this.phase = "lagging";
    this.#probe = undefined;
  }
}
