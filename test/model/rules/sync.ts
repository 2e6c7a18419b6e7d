// Sync: a node copies a master's log and acknowledges it. A sync that discards data ends the node's session.
import { has, membersOf, NAMES, type NodeIndex, only } from "../node-sets.ts";
import type { Setup } from "../setup.ts";
import {
  dataEpochOf,
  type EmitStep,
  endSession,
  type ModelNode,
  REPLICA,
  type Serving,
  type State,
  withNode,
} from "../state.ts";

export function isLater(node: ModelNode, master: ModelNode): boolean {
  return Math.max(node.record.epoch, dataEpochOf(node.log)) > master.record.epoch;
}

/** True if the node can still have the link of an earlier sync. */
function mayBeConnected(at: NodeIndex, node: ModelNode, master: ModelNode): boolean {
  return (
    node.role.kind === "replica" &&
    has(master.record.proven, at) &&
    dataEpochOf(node.log) === master.record.epoch &&
    master.log.startsWith(node.log)
  );
}

export function sync(setup: Setup, state: State, index: NodeIndex, role: Serving, emit: EmitStep): void {
  const master = state.nodes[index]!;
  const { log } = master;
  for (const at of membersOf(setup.shard & ~only(index))) {
    const node = state.nodes[at]!;
    const isNamed = node.record.master === index;
    const isAccepted = (isNamed && !isLater(node, master)) || setup.without === "sync refusal";
    if (!isAccepted && !mayBeConnected(at, node, master)) continue;
    if (node.role.kind === "serving") continue;

    const isPartial = log.startsWith(node.log);
    const replacedLog = isPartial ? node.replacedLog : node.log;
    const copied = withNode(state, at, { ...node, log, replacedLog, role: REPLICA });
    const synced = isPartial ? copied : endSession(copied, at);
    const source = synced.nodes[index]!;
    const joining = role.joining | (only(at) & ~source.record.proven);
    const acked = { ...role, logAcks: role.logAcks | only(at), joining };
    const acknowledges = isNamed || setup.without === "acknowledgements only to the record's master";
    emit(
      acknowledges ? withNode(synced, index, { ...source, role: acked }) : synced,
      () => `${NAMES[at]} syncs log "${log}" from ${NAMES[index]}`,
    );
  }
}
