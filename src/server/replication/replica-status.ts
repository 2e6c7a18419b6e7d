// What a master reports about each of its replicas, in INFO and in metrics.
import type { ReplicaLink } from "./replica-link.ts";

/** Redis's name for each phase of a link. */
const STATES = {
  handshake: "wait_bgsave",
  waiting: "wait_bgsave",
  transferring: "send_bulk",
  awaitingAck: "send_bulk",
  online: "online",
} as const;

/** The attributes of a `slave0` field of INFO, in their order. */
export type ReplicaStatus = {
  readonly ip: string;
  readonly port: number;
  readonly state: string;
  /** The last acknowledged replication offset. */
  readonly offset: number;
  /** Seconds since the last acknowledgement. */
  readonly lag: number;
};

export const replicaStatus = (
  { ip, port, phase, ackOffset, ackAtMs }: ReplicaLink,
  nowMs: number,
): ReplicaStatus => ({
  ip,
  port,
  state: STATES[phase],
  offset: ackOffset,
  lag: phase === "online" ? Math.floor((nowMs - ackAtMs) / 1000) : 0,
});
