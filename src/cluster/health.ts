// Computes cluster_state (ok or fail), which decides whether this node serves requests.
import { driveRecovery } from "./failover/in-sync/recovery.ts";
import { hasFailed, isInHandshake, isMaster, isSuspectedOrFailed } from "./node.ts";
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { quorum } from "./failure.ts";
import type { StepContext } from "./step-context.ts";
import { openLink } from "./links.ts";

/**
 * Maximum time that a restarted master waits before serving, so that it can learn whether another node has
 * taken its slots.
 */
export const RESTART_DELAY_MS = 2000;
const REJOIN_MIN_MS = 500;
const REJOIN_MAX_MS = 5000;

export class Health {
  #minorityAtMs = -REJOIN_MAX_MS;
  #isWaitingForPeers: boolean;

  /**
   * @param restarted true if this node restarted as a master with slots, so its saved state may be outdated
   */
  constructor(
    private startedAtMs: number,
    restarted: boolean,
  ) {
    this.#isWaitingForPeers = restarted;
  }

  /**
   * Called after a long load of the data set, or after the process did not run for longer than the node
   * timeout (it was stopped, or its machine was suspended). A master may have been replaced meanwhile, so it
   * waits for its peers as after a restart. The master also reopens all its cluster bus connections, because
   * replies that are buffered in them are outdated.
   */
  onResume(step: StepContext): void {
    const { state } = step;
    if (!isMaster(state.myself) || state.myself.slotCount === 0 || state.nodes.size === 1) return;
    this.startedAtMs = step.nowMs;
    this.#isWaitingForPeers = true;
    state.isCurrent = false;
    step.pending.health = true;
    for (const node of state.peers()) {
      step.dropLink(node);
      openLink(step, node);
    }
  }

  /**
   * Recomputes cluster_state.
   * @returns true if it must be recomputed at the next tick
   */
  update(step: StepContext): boolean {
    const { state, nowMs } = step;
    const reachable = countMasters(step);
    const isWaiting = this.#waitForPeers(step);
    if (!isWaiting) driveRecovery(step);
    const { kind } = state.status;
    if (isWaiting || kind === "recovering" || kind === "blocked") {
      state.isCurrent = false;
      if (state.ok) {
        state.ok = false;
        step.pending.routes = true;
        step.log(
          "notice",
          "Cluster state changed: fail (waiting for other nodes to confirm the cluster configuration)",
        );
      }
      return true;
    }
    const hasQuorum = reachable >= quorum(step);
    // If no master owns a slot, this node cannot be in a minority partition.
    if (!hasQuorum && state.size > 0) this.#minorityAtMs = nowMs;
    const ok = hasQuorum && (!state.options.requireFullCoverage || isCovered(step));
    const rejoinMs = Math.min(REJOIN_MAX_MS, Math.max(REJOIN_MIN_MS, state.options.nodeTimeoutMs));
    const isBack = nowMs - this.#minorityAtMs >= rejoinMs;
    state.isCurrent = hasQuorum && isBack;
    // A replica serves again before the rejoin delay has passed, and no event marks the end of that delay.
    const isPending = !ok || !isBack;
    if (ok === state.ok) return isPending;
    if (ok && isMaster(state.myself) && !isBack) return true;
    state.ok = ok;
    step.pending.routes = true;
    step.log("notice", `Cluster state changed: ${ok ? "ok" : "fail"}`);
    return isPending;
  }

  /**
   * Returns true while a restarted master must not serve, because another node may own its slots by now. The
   * wait ends when every known node that has not failed has replied, because a new owner would list the slots
   * in its reply. The wait also ends after RESTART_DELAY_MS.
   */
  #waitForPeers(step: StepContext): boolean {
    if (!this.#isWaitingForPeers) return false;
    const { state, nowMs } = step;
    let allReplied = true;
    for (const node of state.peers()) {
      if (node.pongReceivedAtMs < this.startedAtMs && !hasFailed(node)) allReplied = false;
    }
    this.#isWaitingForPeers =
      isMaster(state.myself) && !allReplied && nowMs - this.startedAtMs < RESTART_DELAY_MS;
    return this.#isWaitingForPeers;
  }
}

/**
 * Sets `state.size` to the number of masters that own slots.
 * @returns how many of them are reachable
 */
function countMasters(step: StepContext): number {
  const { state } = step;
  let size = 0;
  let reachable = 0;
  for (const node of state.nodes.values()) {
    if (isInHandshake(node) || !isMaster(node) || node.slotCount === 0) continue;
    size++;
    if (!isSuspectedOrFailed(node)) reachable++;
  }
  state.size = size;
  return reachable;
}

/** Returns true if every slot has an owner that is not marked FAIL. PFAIL does not count as a failure. */
function isCovered(step: StepContext): boolean {
  const { state } = step;
  if (state.slots.assigned < SLOT_COUNT) return false;
  for (const node of state.nodes.values()) if (node.slotCount > 0 && hasFailed(node)) return false;
  return true;
}
