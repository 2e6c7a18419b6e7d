// Sentinel failure detection. An instance (a master, a replica or another sentinel) is SDOWN (subjectively
// down) when this sentinel considers it down. A master is ODOWN (objectively down) when a quorum of sentinels
// considers it down, which triggers a failover.
import { closeCommandConnection, closeHelloConnection, requestInfo } from "./connections.ts";
import { type Instance, type Master, masterOf } from "./instance.ts";
import type { StepContext } from "./step-context.ts";

/**
 * A master that reports the replica role becomes SDOWN after `down-after-milliseconds` plus this many INFO
 * periods.
 */
const INFO_PERIODS = 2;
/**
 * The Pub/Sub connection is considered dead after this many hello periods without a message. A working
 * connection receives at least this sentinel's own hello message in each period.
 */
const HELLO_PERIODS = 3;

export function checkDown(step: StepContext, instance: Instance): void {
  closeStaleConnections(step, instance);
  const { nowMs } = step;
  const isDown = isSubjectivelyDown(step, instance);
  if (isDown === instance.isDown) return;
  instance.isDown = isDown;
  step.emitInstanceEvent("warning", isDown ? "+sdown" : "-sdown", instance);
  if (isDown) instance.downSinceMs = nowMs;
  else if (instance.kind !== "sentinel") instance.isScriptKilled = false;
  // The master is down, so its replicas' offsets no longer change. Request INFO now, because a failover may
  // soon need the offsets to select a replica.
  if (isDown && instance.kind === "master")
    for (const replica of instance.replicas.values()) requestInfo(step, replica);
}

function isSubjectivelyDown({ nowMs, state }: StepContext, instance: Instance): boolean {
  const { pingPendingSinceMs } = instance.link;
  const { downAfterMs } = masterOf(instance).settings;
  if (pingPendingSinceMs !== 0 && nowMs - pingPendingSinceMs > downAfterMs) return true;
  if (instance.kind !== "master") return false;
  const { reportedRole, reportedRoleAtMs, rebootSinceMs, settings } = instance;
  if (rebootSinceMs !== undefined && nowMs - rebootSinceMs > settings.rebootDownAfterMs) return true;
  const timeoutMs = downAfterMs + state.timings.infoPeriod * INFO_PERIODS;
  return reportedRole === "replica" && nowMs - reportedRoleAtMs > timeoutMs;
}

/** Closes connections that are open but unresponsive, so that they are re-established. */
function closeStaleConnections(step: StepContext, instance: Instance): void {
  const { nowMs, state } = step;
  const { link } = instance;
  const { minLinkReconnectPeriod, publishPeriod } = state.timings;
  const halfMs = masterOf(instance).settings.downAfterMs / 2;
  const isOld = (sinceMs: number): boolean => nowMs - sinceMs > minLinkReconnectPeriod;
  const isUnresponsive =
    link.pingPendingSinceMs !== 0 &&
    nowMs - link.pingPendingSinceMs > halfMs &&
    nowMs - link.lastPingReplyAtMs > halfMs;
  if (isUnresponsive && isOld(link.commandsSinceMs)) closeCommandConnection(step, link);
  if (isOld(link.hellosSinceMs) && nowMs - link.lastHelloAtMs > publishPeriod * HELLO_PERIODS)
    closeHelloConnection(step, link);
}

export function checkObjectivelyDown(step: StepContext, master: Master): void {
  const { quorum } = master.settings;
  const agreed =
    1 + [...master.sentinels.values()].filter(({ reportsMasterDown }) => reportsMasterDown).length;
  const isDown = master.isDown && agreed >= quorum;
  if (isDown === master.isObjectivelyDown) return;
  master.isObjectivelyDown = isDown;
  if (!isDown) return step.emitInstanceEvent("warning", "-odown", master);
  master.objectivelyDownSinceMs = step.nowMs;
  step.emitInstanceEvent("warning", "+odown", master, ` #quorum ${agreed}/${quorum}`);
}
