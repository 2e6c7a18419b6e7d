// Builds the field-value pairs that SENTINEL MASTER, REPLICAS and SENTINELS return for an instance (a master,
// a replica or another sentinel). Also builds the Sentinel section of INFO. Field names match Redis. An
// instance's timestamps are reported as elapsed milliseconds.
import type { Field } from "../../resp/info-fields.ts";
import { type Instance, formatHostPort, type Master, type Peer, type Server } from "../instance.ts";
import { isConnected } from "../link.ts";
import { failoverState, isPromoted } from "../phase.ts";
import { CRASHES, type SentinelState } from "../state.ts";

export type Fields = readonly (readonly [name: string, value: string | number])[];

export function fieldsOf(state: SentinelState, instance: Instance, nowMs: number): Fields {
  const { name, address, runId, link, isDown, downSinceMs } = instance;
  const master = instance.kind === "master" ? instance : instance.master;
  const sinceMs = (atMs: number): number => (atMs === 0 ? 0 : nowMs - atMs);
  return [
    ["name", name],
    ["ip", state.announcedHost(address)],
    ["port", address.port],
    ["runid", runId ?? ""],
    ["flags", flagsOf(instance).join()],
    ["link-pending-commands", link.pendingReplies.length],
    ["link-refcount", link.owners.size],
    ...(instance.kind === "master" && instance.failover.phase !== "none"
      ? [["failover-state", failoverState(instance.failover)] as const]
      : []),
    ["last-ping-sent", sinceMs(link.pingPendingSinceMs)],
    ["last-ok-ping-reply", sinceMs(link.availableAtMs)],
    ["last-ping-reply", sinceMs(link.lastPingReplyAtMs)],
    ...(isDown ? [["s-down-time", sinceMs(downSinceMs)] as const] : []),
    ...(instance.kind === "master" && instance.isObjectivelyDown
      ? [["o-down-time", sinceMs(instance.objectivelyDownSinceMs)] as const]
      : []),
    ["down-after-milliseconds", master.settings.downAfterMs],
    ...(instance.kind === "sentinel"
      ? peerFields(instance, sinceMs)
      : [
          ["info-refresh", sinceMs(instance.infoAtMs)] as const,
          ["role-reported", instance.reportedRole === "master" ? "master" : "slave"] as const,
          ["role-reported-time", sinceMs(instance.reportedRoleAtMs)] as const,
          ...(instance.kind === "master" ? masterFields(instance) : replicaFields(instance)),
        ]),
  ];
}

function masterFields({ configEpoch, replicas, sentinels, settings }: Master): Fields {
  const { quorum, failoverTimeoutMs, parallelSyncs, notificationScript, reconfigScript } = settings;
  return [
    ["config-epoch", configEpoch],
    ["num-slaves", replicas.size],
    ["num-other-sentinels", sentinels.size],
    ["quorum", quorum],
    ["failover-timeout", failoverTimeoutMs],
    ["parallel-syncs", parallelSyncs],
    ...(notificationScript === "" ? [] : [["notification-script", notificationScript] as const]),
    ...(reconfigScript === "" ? [] : [["client-reconfig-script", reconfigScript] as const]),
  ];
}

function replicaFields(replica: Server): Fields {
  return [
    ["master-link-down-time", replica.linkDownMs],
    ["master-link-status", replica.isLinkedToMaster ? "ok" : "err"],
    ["master-host", replica.masterHost ?? "?"],
    ["master-port", replica.masterPort],
    ["slave-priority", replica.priority],
    ["slave-repl-offset", replica.offset],
    ["replica-announced", replica.isAnnounced ? 1 : 0],
  ];
}

function peerFields({ lastHelloAtMs, votedFor, voteEpoch }: Peer, sinceMs: (atMs: number) => number): Fields {
  return [
    ["last-hello-message", sinceMs(lastHelloAtMs)],
    ["voted-leader", votedFor ?? "?"],
    ["voted-leader-epoch", voteEpoch],
  ];
}

function flagsOf(instance: Instance): readonly string[] {
  const { kind, isDown } = instance;
  const flags: readonly (readonly [string, boolean])[] = [
    ["s_down", isDown],
    ["o_down", kind === "master" && instance.isObjectivelyDown],
    [kind === "replica" ? "slave" : kind, true],
    ["disconnected", !isConnected(instance)],
    ["master_down", kind === "sentinel" && instance.reportsMasterDown],
    ["failover_in_progress", kind === "master" && instance.failover.phase !== "none"],
    ["promoted", kind === "replica" && isPromoted(instance)],
    ["reconf_sent", kind === "replica" && instance.reconfiguration === "asked"],
    ["reconf_inprog", kind === "replica" && instance.reconfiguration === "synchronising"],
    ["reconf_done", kind === "replica" && instance.reconfiguration === "done"],
    ["force_failover", kind === "master" && instance.failover.phase !== "none" && instance.failover.isForced],
    ["script_kill_sent", kind !== "sentinel" && instance.isScriptKilled],
  ];
  return flags.filter(([, isSet]) => isSet).map(([flag]) => flag);
}

/** Returns the fields of the Sentinel section of INFO. */
export function sentinelFields(state: SentinelState, nowMs: number): readonly Field[] {
  const { masters, tiltSinceMs, scripts, crashes } = state;
  const statusOf = ({ isDown, isObjectivelyDown }: Master): string =>
    isObjectivelyDown ? "odown" : isDown ? "sdown" : "ok";
  return [
    ["sentinel_masters", masters.size],
    ["sentinel_tilt", tiltSinceMs === undefined ? 0 : 1],
    [
      "sentinel_tilt_since_seconds",
      tiltSinceMs === undefined ? -1 : Math.floor((nowMs - tiltSinceMs) / 1000),
    ],
    ["sentinel_total_tilt", state.tiltCount],
    ["sentinel_running_scripts", scripts.runningCount],
    ["sentinel_scripts_queue_length", scripts.jobs.length],
    [
      "sentinel_simulate_failure_flags",
      CRASHES.reduce((bits, crash, i) => bits | (crashes.has(crash) ? 1 << i : 0), 0),
    ],
    ...Array.from(masters.values(), (master, i) => {
      const { name, address, replicas, sentinels } = master;
      const hostPort = formatHostPort(state.announcedHost(address), address.port);
      const counts = { slaves: replicas.size, sentinels: sentinels.size + 1 };
      return [`master${i}`, { name, status: statusOf(master), address: hostPort, ...counts }] as const;
    }),
  ];
}
