// The replication offsets that a replica passed some time ago. A heartbeat of its master with a lower offset is
// either very late, or comes from a master that has restarted and lost data (see ../stale-keys.ts).

export class PassedOffsets {
  #atLastTick = 0;
  #atEarlierTick = 0;
  #byWaitingSlot = new Map<number, number>();

  /**
   * Returns the offset that the replica had one to two ticks ago. The value stops rising while the slot waits for
   * a heartbeat. Otherwise, a busy master with a slow bus link would never reach it.
   */
  of(slot: number): number {
    return this.#byWaitingSlot.get(slot) ?? this.#atEarlierTick;
  }

  /** Records the replica's offset, which a full sync may have lowered. */
  tick(offset: number, waitingSlots: readonly number[]): void {
    this.#atEarlierTick = this.#atLastTick;
    this.#atLastTick = offset;
    this.#byWaitingSlot = new Map(waitingSlots.map((slot) => [slot, Math.min(this.of(slot), offset)]));
  }
}
