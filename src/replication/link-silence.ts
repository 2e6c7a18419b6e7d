// Detects a replication link that carries nothing although the peer is alive. After a partition, TCP's
// retransmission backoff can keep a connection silent for many seconds while new connections work. Silence alone
// proves nothing, because the peer may be idle or stalled, so the evidence is a heartbeat on the cluster bus.
// A replica watches the stream, and a master watches the acknowledgements.

/** The peer's last packet on the cluster bus. */
export interface PeerHeartbeat {
  /** Only changes of this value matter, because the bus has its own clock. */
  readonly atMs: number;
  readonly offset: number;
}

export interface LinkProgress {
  readonly isOnline: boolean;
  readonly offset: number;
  readonly receivedAtMs: number;
}

/** A heartbeat counts only after this much silence. An earlier one may have preceded a stall of the peer. */
const ONLINE_SILENCE_MS = 1000;
/** The same during a handshake. It doubles with each failed attempt, so that a very slow network still works. */
const HANDSHAKE_SILENCE_MS = 4000;
/** Ticks for which the link may trail the heartbeat. A stall of this process adds time, but no ticks. */
const GRACE_TICKS = 10;

export class LinkSilence {
  #heartbeatAtMs: number | undefined;
  #suspicion: { readonly receivedAtMs: number; ticks: number } | undefined;
  #handshakeSilenceMs = HANDSHAKE_SILENCE_MS;

  /** Returns true if the link should be closed. An undefined heartbeat ends any suspicion. */
  tick(link: LinkProgress, heartbeat: PeerHeartbeat | undefined, nowMs: number): boolean {
    const { isOnline, offset, receivedAtMs } = link;
    const isNew = heartbeat !== undefined && heartbeat.atMs !== this.#heartbeatAtMs;
    this.#heartbeatAtMs = heartbeat?.atMs ?? this.#heartbeatAtMs;
    if (isOnline) this.#handshakeSilenceMs = HANDSHAKE_SILENCE_MS;
    if (heartbeat === undefined || this.#suspicion?.receivedAtMs !== receivedAtMs)
      this.#suspicion = undefined;
    const silenceMs = isOnline ? ONLINE_SILENCE_MS : this.#handshakeSilenceMs;
    if (isNew && nowMs - receivedAtMs >= silenceMs && (!isOnline || heartbeat.offset > offset))
      this.#suspicion ??= { receivedAtMs, ticks: 0 };
    if (this.#suspicion === undefined || ++this.#suspicion.ticks <= GRACE_TICKS) return false;
    this.#suspicion = undefined;
    if (!isOnline) this.#handshakeSilenceMs *= 2;
    return true;
  }
}
