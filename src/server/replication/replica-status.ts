// The replication section of INFO, and the status of each replica for INFO and metrics.
import { MARKING_FIELD } from "../../acl/replica-check.ts";
import { fromUnicode } from "../../base/byte-text.ts";
import type { Config } from "../../config/config.ts";
import { steadyMs } from "../../io/clock.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { ReplicaMachine } from "../../replication/replica.ts";
import type { Field } from "../../resp/info-fields.ts";
import { inSyncFields } from "./in-sync-fields.ts";
import type { ReplicationMaster } from "./master.ts";
import type { ReplicaLink } from "./replica-link.ts";
import type { ReplicationState } from "./state.ts";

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

const seconds = (sinceMs: number): number => Math.floor((steadyMs() - sinceMs) / 1000);

export const replicaStatus = ({ ip, port, phase, ackOffset, ackAtMs }: ReplicaLink): ReplicaStatus => ({
  ip,
  port,
  state: STATES[phase],
  offset: ackOffset,
  lag: phase === "online" ? seconds(ackAtMs) : 0,
});

export function replicationFields(
  { cluster, epoch, failover, hasHistory, history, mayDifferFromStream }: ReplicationState,
  { listedReplicas: replicas, goodCount, types }: ReplicationMaster,
  machine: ReplicaMachine,
  backlog: Backlog,
  config: Config,
  verified: ReadonlySet<ReplicaLink> | undefined,
): readonly Field[] {
  const isReplica = machine.master !== undefined;
  const hasDiverged = mayDifferFromStream && !hasHistory;
  const isActive = backlog.window > 0;
  const hasMinimum = config.number("min-replicas-to-write") > 0 && config.number("min-replicas-max-lag") > 0;
  return [
    ["role", isReplica ? "slave" : "master"],
    ...(isReplica ? masterLinkFields(machine, backlog.end, config, hasDiverged) : []),
    ...(verified && replicas.length > 0 ? [[MARKING_FIELD, 1] satisfies Field] : []),
    ["connected_slaves", replicas.length],
    ...(hasMinimum ? [["min_slaves_good_slaves", goodCount] satisfies Field] : []),
    ...replicas.map((link, i): Field => [
      `slave${i}`,
      { ...replicaStatus(link), ...(verified?.has(link) === false && { unverified: 1 }) },
    ]),
    ...types.fields(),
    ["master_failover_state", failover],
    ["master_replid", history.replId],
    ["master_replid2", history.replId2],
    ["master_repl_offset", backlog.end],
    ["second_repl_offset", history.secondOffset],
    ["repl_backlog_active", isActive ? 1 : 0],
    ["repl_backlog_size", config.number("repl-backlog-size")],
    ["repl_backlog_first_byte_offset", isActive ? backlog.start + 1 : 0],
    ["repl_backlog_histlen", isActive ? backlog.end - backlog.start : 0],
    ...(cluster === undefined ? [] : inSyncFields(cluster.state, epoch)),
  ];
}

function masterLinkFields(
  machine: ReplicaMachine,
  offset: number,
  config: Config,
  hasDiverged: boolean,
): Field[] {
  const fields: Field[] = [
    ["master_host", fromUnicode(machine.master?.host ?? "")],
    ["master_port", machine.master?.port ?? 0],
    ["master_link_status", machine.isOnline ? "up" : "down"],
    ["master_last_io_seconds_ago", machine.isOnline ? seconds(machine.receivedAtMs) : -1],
    ["master_sync_in_progress", machine.state === "sync" ? 1 : 0],
    ["slave_read_repl_offset", offset],
    ["slave_repl_offset", offset],
  ];
  const progress = machine.transferProgress;
  if (progress !== undefined) {
    const { received, total } = progress;
    fields.push(
      ["master_sync_total_bytes", total ?? 0],
      ["master_sync_read_bytes", received],
      ["master_sync_left_bytes", total === undefined ? 0 : total - received],
      ["master_sync_perc", total === undefined ? "0.00" : ((received / Math.max(total, 1)) * 100).toFixed(2)],
      ["master_sync_last_io_seconds_ago", seconds(machine.receivedAtMs)],
    );
  }
  if (!machine.isOnline) {
    const downAtMs = machine.wentDownAtMs;
    fields.push(["master_link_down_since_seconds", downAtMs === 0 ? -1 : seconds(downAtMs)]);
  }
  const { backoff } = machine;
  if (backoff !== undefined) {
    fields.push(
      ["master_sync_error", fromUnicode(backoff.reason)],
      ["master_sync_retry_in_seconds", Math.max(0, Math.ceil((backoff.retryAtMs - steadyMs()) / 1000))],
    );
  }
  fields.push(
    ["slave_priority", hasDiverged ? 0 : config.number("replica-priority")], // no sentinel promotes priority 0
    ["slave_read_only", config.flag("replica-read-only") ? 1 : 0],
    ["replica_announced", config.flag("replica-announced") ? 1 : 0],
  );
  return fields;
}
