// Processes the INFO replies of monitored masters and replicas. The sentinel uses them to discover replicas,
// confirm promotions, and reconfigure servers that have the wrong role or replicate from the wrong master.
import { infoFields } from "../resp/info-fields.ts";
import { sendReplicaOf, confirmPromotion } from "./failover.ts";
import type { Master, Replica, Role, Server } from "./instance.ts";
import { isPromoted } from "./phase.ts";
import { discoverReplicas } from "./replica-discovery.ts";
import type { StepContext } from "./step-context.ts";

/**
 * Number of hello periods to wait before correcting a server's role. In the meantime, a hello message from
 * another sentinel may bring a newer configuration in which the role is right.
 */
const HELLO_PERIODS = 4;
/** A master's INFO reply counts as recent for this many INFO periods. */
const INFO_VALIDITY_PERIODS = 2;

/** Handles the INFO reply `text` from a master or replica. */
export function handleInfo(step: StepContext, server: Server, text: string): void {
  const { nowMs } = step;
  const fields = infoFields(text);
  server.info = text;
  server.infoAtMs = nowMs;
  updateRunId(step, server, fields.get("run_id") ?? "");
  if (server.kind === "master") discoverReplicas(step, server, fields);
  server.linkDownMs = Number(fields.get("master_link_down_since_seconds") ?? 0) * 1000;
  const role = fields.get("role") === "slave" ? "replica" : "master";
  if (role === "replica") updateReplicationState(step, server, fields);
  if (role !== server.reportedRole) updateRole(step, server, role);
  if (step.state.tiltSinceMs !== undefined) return;
  if (server.kind === "master") breakReplicationCycle(step, server);
  else if (role === "master") handleMasterRole(step, server);
  else handleReplicaRole(step, server);
}

function updateRunId(step: StepContext, server: Server, runId: string): void {
  if (runId.length !== 40 || runId === server.runId) return;
  if (server.runId !== undefined) {
    step.emitInstanceEvent("notice", "+reboot", server);
    if (server.kind === "master" && server.settings.rebootDownAfterMs !== 0)
      server.rebootSinceMs = step.nowMs;
  }
  server.runId = runId;
}

function updateReplicationState(
  step: StepContext,
  server: Server,
  fields: ReadonlyMap<string, string>,
): void {
  const host = fields.get("master_host") ?? server.masterHost;
  const port = Number(fields.get("master_port") ?? server.masterPort);
  if (host?.toLowerCase() !== server.masterHost?.toLowerCase() || port !== server.masterPort)
    server.masterChangedAtMs = step.nowMs;
  server.masterHost = host;
  server.masterPort = port;
  server.isLinkedToMaster = fields.get("master_link_status") === "up";
  server.priority = Number(fields.get("slave_priority") ?? server.priority);
  server.offset = Number(fields.get("slave_repl_offset") ?? server.offset);
  server.isAnnounced = fields.get("replica_announced") !== "0";
}

function updateRole(step: StepContext, server: Server, role: Role): void {
  server.reportedRole = role;
  server.reportedRoleAtMs = step.nowMs;
  if (role === "replica") server.masterChangedAtMs = step.nowMs;
  const name = server.kind === role ? "+role-change" : "-role-change";
  step.emitInstanceEvent(
    "verbose",
    name,
    server,
    ` new reported role is ${role === "master" ? "master" : "slave"}`,
  );
}

/**
 * Breaks a replication cycle by sending SLAVEOF NO ONE to the monitored master. A cycle exists if the master
 * replicates from one of its own replicas and none of the replicas is a master. A failover cannot fix this,
 * because no replica would qualify for promotion. In other cases, a master that reports the replica role
 * becomes SDOWN and is failed over.
 */
function breakReplicationCycle(step: StepContext, master: Master): void {
  const { nowMs, state } = step;
  const { reportedRole, reportedRoleAtMs, masterHost: host = "", masterPort: port } = master;
  const waitMs = state.timings.publishPeriod * HELLO_PERIODS;
  if (reportedRole === "master" || nowMs - reportedRoleAtMs <= waitMs) return;
  const replicas = [...master.replicas.values()];
  if (!replicas.some(({ address }) => state.isSame(address, { host, port }))) return;
  if (master.failover.phase !== "none" || replicas.some((replica) => replica.reportedRole === "master"))
    return;
  sendReplicaOf(step, master, undefined);
  step.emitInstanceEvent("notice", "+convert-to-master", master);
}

/**
 * Handles a replica that reports the master role. Confirms the promotion if this sentinel requested it.
 * Otherwise converts the server back to a replica, after a waiting period and only if the master is healthy.
 */
function handleMasterRole(step: StepContext, replica: Replica): void {
  if (isPromoted(replica)) return confirmPromotion(step, replica);
  const waitMs = step.state.timings.publishPeriod * HELLO_PERIODS;
  if (!isHealthyMaster(step, replica.master) || !hasBeenUp(step, replica, waitMs)) return;
  if (step.nowMs - replica.reportedRoleAtMs <= waitMs) return;
  sendReplicaOf(step, replica, replica.master.address);
  step.emitInstanceEvent("notice", "+convert-to-slave", replica);
}

function handleReplicaRole(step: StepContext, replica: Replica): void {
  const { state, nowMs } = step;
  const { master, masterHost: host = "", masterPort: port } = replica;
  const reportedMaster = { host, port };
  if (state.isValidHost(host) && state.ipOf(reportedMaster) === "")
    return step.addEffect({ type: "resolve", host });
  if (!state.isSame(master.address, reportedMaster)) {
    const waitMs = master.settings.failoverTimeoutMs;
    if (
      isHealthyMaster(step, master) &&
      hasBeenUp(step, replica, waitMs) &&
      nowMs - replica.masterChangedAtMs > waitMs
    ) {
      sendReplicaOf(step, replica, master.address);
      step.emitInstanceEvent("notice", "+fix-slave-config", replica);
    }
  }
  const { failover } = master;
  if (failover.phase !== "promoted") return;
  if (replica.reconfiguration === "asked" && state.isSame(failover.replica.address, reportedMaster)) {
    replica.reconfiguration = "synchronising";
    step.emitInstanceEvent("notice", "+slave-reconf-inprog", replica);
  }
  if (replica.reconfiguration === "synchronising" && replica.isLinkedToMaster) {
    replica.reconfiguration = "done";
    step.emitInstanceEvent("notice", "+slave-reconf-done", replica);
  }
}

/** Returns true if the master is up and has recently reported the master role. */
function isHealthyMaster({ nowMs, state }: StepContext, master: Master): boolean {
  return (
    master.reportedRole === "master" &&
    !master.isDown &&
    !master.isObjectivelyDown &&
    nowMs - master.infoAtMs < state.timings.infoPeriod * INFO_VALIDITY_PERIODS
  );
}

const hasBeenUp = ({ nowMs }: StepContext, { downSinceMs }: Replica, forMs: number): boolean =>
  downSinceMs === 0 || nowMs - downSinceMs > forMs;
