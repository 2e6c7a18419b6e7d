// A master that shuts down invites a replica to start a manual failover. The invitation is an MFSTART message in
// the opposite direction, which Redis and Valkey ignore. It uses the bus, so the nodes' ACL user
// needs no permission for CLUSTER FAILOVER.
import type { Header, NodeId } from "../bus/message.ts";
import type { ClusterNode } from "../node.ts";
import type { StepContext } from "../step-context.ts";
import { startManual } from "./manual-failover.ts";
import { hasNeverSynced } from "./validity.ts";

export function inviteReplica(step: StepContext, id: NodeId): void {
  const link = step.state.nodes.get(id)?.link;
  if (link !== undefined) step.send(link, { type: "mfStart" });
}

/** Handles MFSTART on a replica. The header distinguishes a late request that its master sent as a replica. */
export function handleInvitation(step: StepContext, sender: ClusterNode, header: Header): void {
  const { state } = step;
  if (header.master !== null || state.masterOf(state.myself) !== sender) return;
  if (state.manual.phase !== "idle" || hasNeverSynced(state) || state.saveError !== undefined) return;
  step.log("notice", `Manual failover requested by master ${sender.id}.`);
  startManual(step);
}
