// Statistics of a replica's link to its master. They reveal interruptions that are too short for a poll to see.
export class LinkStatistics {
  /** Connection attempts since the link was last lost, and since the master was set. */
  currentAttempts = 0;
  totalAttempts = 0;
  /** Undefined while the link is down. */
  upSinceMs: number | undefined;
  /** The most bytes of the stream that were buffered while an RDB loaded. */
  peakBufferedBytes = 0;
  /** Undefined unless the link to the current master was up and has been lost. */
  #lostAtMs: number | undefined;
  #pastDowntimeMs = 0;

  downtimeMs(nowMs: number): number {
    return this.#pastDowntimeMs + nowMs - (this.#lostAtMs ?? nowMs);
  }

  onConnecting(): void {
    this.currentAttempts++;
    this.totalAttempts++;
  }

  /** Called after each step of the replica's state machine. */
  observe(link: { readonly isOnline: boolean; readonly bufferedBytes: number }, nowMs: number): void {
    this.peakBufferedBytes = Math.max(this.peakBufferedBytes, link.bufferedBytes);
    if (link.isOnline === (this.upSinceMs !== undefined)) return;
    this.#pastDowntimeMs = this.downtimeMs(nowMs);
    this.upSinceMs = link.isOnline ? nowMs : undefined;
    this.#lostAtMs = link.isOnline ? undefined : nowMs;
    if (!link.isOnline) this.currentAttempts = 0;
  }
}
