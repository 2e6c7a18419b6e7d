// Keeps a new solo node from serving the clients of a cluster member that had its address before.
//
// The members of a cluster keep connecting to a dead peer. A node that starts without nodes.conf therefore watches
// for such a connection, in these phases:
//
//   waiting    Requests for keys are postponed for a short time.
//   watching   The first request for keys runs and ends the check, as does the node timeout. After that, no packet
//              makes the node refuse requests.
//   conflict   A member has connected in one of the other phases. Requests for keys are refused.
//
// A node in conflict does not answer the PINGs. A reply would make the peers drop the address. They would then not
// contact the next empty node there, and Redis peers would never fail the dead member over.
import { slotRanges } from "../base/slot-bitmap.ts";
import { FLAG_LIGHT_HEADER, type Header } from "./bus/message.ts";
import { FOREIGN_BUS } from "./bus/transport.ts";
import { senderAddress } from "./links.ts";
import type { Link } from "./state/link.ts";
import type { StepContext } from "./step-context.ts";

/** Starts the check of a new node, or reports a conflict that nodes.conf has recorded. */
export function startAddressCheck(step: StepContext, isNew: boolean, waitMs: number): void {
  const { state, nowMs } = step;
  if (state.addressCheck?.phase === "conflict") return logConflict(step, "found before this restart");
  if (!isNew || !state.solo || waitMs === 0) return;
  state.addressCheck = { phase: "waiting", untilMs: nowMs + waitMs };
  step.markTopologyChanged();
}

/** Called at each tick. */
export function advanceAddressCheck(step: StepContext): void {
  const { state, nowMs } = step;
  const check = state.addressCheck;
  if (check === undefined || check.phase === "conflict" || nowMs < check.untilMs) return;
  if (check.phase === "waiting") step.saveNow(); // a restart must not repeat the check once keys are served
  const untilMs = nowMs + state.options.nodeTimeoutMs;
  state.addressCheck = check.phase === "waiting" ? { phase: "watching", untilMs } : undefined;
  step.markTopologyChanged();
}

/** Handles a PING from a node that has sent no MEET. Returns true if the PING may be answered. */
export function admitUnknownPing(step: StepContext, link: Link, header: Header): boolean {
  const { state } = step;
  if (!state.solo) return true;
  const isMember = header.currentEpoch > 0 || slotRanges(header.slots).length > 0;
  if (!isMember) return true;
  const { ip, port } = senderAddress(link, header);
  const evidence = `its member ${ip}:${port} expects another node here`;
  if (state.addressCheck !== undefined) {
    enterConflict(step, evidence);
    return false;
  }
  if (!state.hasReportedForeignCluster)
    step.log(
      "warning",
      `This solo node serves all keys, but its address belongs to a cluster (${evidence}). ` +
        "Clients of that cluster may have written here. Move this node to another address, and check its keys.",
    );
  state.hasReportedForeignCluster = true;
  return true;
}

/**
 * True if a MEET may be meant for the dead member. Valkey sends one to a peer that stays silent. If this node joined
 * then, the member's Valkey replicas could sync with it before the failover, and lose their data.
 */
export const isMeetForPredecessor = ({ state }: StepContext, { flags }: Header): boolean =>
  state.addressCheck?.phase === "conflict" && (flags & FLAG_LIGHT_HEADER) !== 0;

/** Handles a rejected link. A node that has lost its files may also have lost the secret of the bus. */
export function noteRejectedLink(step: StepContext, link: Link, reason: string): void {
  if (link.inbound && Object.values(FOREIGN_BUS).includes(reason))
    enterConflict(step, `${link.remoteIp} has connected to the bus: ${reason}`);
}

function enterConflict(step: StepContext, evidence: string): void {
  const { state } = step;
  if (state.addressCheck === undefined || state.addressCheck.phase === "conflict") return;
  state.addressCheck = { phase: "conflict" };
  step.saveWithoutFsync();
  step.markTopologyChanged();
  logConflict(step, evidence);
}

function logConflict(step: StepContext, evidence: string): void {
  step.log(
    "warning",
    `This node started without a cluster configuration file, but its address belongs to a cluster (${evidence}). ` +
      "It replies CLUSTERDOWN. Restart it with the files of the previous node. If they are lost, wait for the " +
      "failover, and run 'slotmesh drain PREVIOUS_NODE_ID' and 'slotmesh add-node THIS_ADDRESS --replica-of fewest' " +
      "with the --host and --port of a member. If no replica can take over, see 'slotmesh recover'. " +
      "To use this node as a separate server, give it another port, or send it CLUSTER RESET.",
  );
}
