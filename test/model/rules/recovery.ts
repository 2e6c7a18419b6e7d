// Recovery: a master that is not proven asks the shard's nodes for their positions. A proven listed node can run at
// any time (election.ts), so the request to take over needs no step.
import { has, hasAll, membersOf, NAMES, type NodeIndex, only } from "../node-sets.ts";
import type { Setup } from "../setup.ts";
import { offsetOf, positionOf, rankOf, recoveringRole, withNode } from "../state.ts";
import type { EmitStep, ModelNode, Recovering, State } from "../state.ts";
import { storeRecord, storeVoters } from "./records.ts";

function isAhead(setup: Setup, position: number, other: number): boolean {
  return setup.without === "epoch before offset in positions"
    ? offsetOf(position) > offsetOf(other)
    : position > other;
}

/** Handles a message of the recovery, which carries the sender's record and voter sets. */
function receive(setup: Setup, index: NodeIndex, node: ModelNode, sender: ModelNode): ModelNode {
  const stored = storeRecord(setup, index, node, sender.record);
  return setup.without === "recovery exchanges the voter sets" ? stored : storeVoters(stored, sender.voters);
}

export function askPosition(
  setup: Setup,
  state: State,
  index: NodeIndex,
  role: Recovering,
  emit: EmitStep,
): void {
  const master = state.nodes[index]!;
  for (const at of membersOf(setup.shard & ~only(index) & ~role.answered)) {
    // A later record ends this round of the recovery, as in `learnRecord`.
    if (rankOf(state.nodes[at]!.record) > rankOf(master.record)) continue;
    const node =
      setup.without === "question carries the record"
        ? state.nodes[at]!
        : receive(setup, at, state.nodes[at]!, master);
    const position = positionOf(node.log);
    const { list, proven } = master.record;
    const isProven = has(setup.without === "recovery compares only with a proven node" ? list : proven, at);
    let next = receive(setup, index, master, node);
    if (isProven) {
      // A successor may commit its inherited writes without this node (see `inheritedAcks`).
      const isOwn = master.record.master === index || setup.without === "only the record's master resumes";
      if (isOwn && has(list, index) && !isAhead(setup, position, positionOf(master.log)))
        next = { ...next, mayRun: true, role: recoveringRole(index, master.log) };
    } else {
      const best = isAhead(setup, position, role.bestPosition) ? { best: at, bestPosition: position } : {};
      next = { ...next, role: { ...role, ...best, answered: role.answered | only(at) } };
    }
    emit(
      withNode(withNode(state, at, node), index, next),
      () =>
        `${NAMES[at]} reports log "${node.log}", ${has(proven, at) ? "proven" : "not proven"}, to recovering ${NAMES[index]}`,
    );
  }
}

/** Without a proven listed node, the greatest position may run. */
export function chooseCandidate(
  setup: Setup,
  state: State,
  index: NodeIndex,
  role: Recovering,
  emit: EmitStep,
): void {
  const master = state.nodes[index]!;
  const { best, bestPosition, answered } = role;
  const required = positionOf(master.log) < master.record.floor ? setup.shard : master.record.list;
  if (!hasAll(answered | only(index), required) && setup.without !== "recovery waits for all listed nodes")
    return;
  const node = receive(setup, best, state.nodes[best]!, master);
  if (node.mayRun || rankOf(node.record) !== rankOf(master.record)) return;
  if (
    isAhead(setup, bestPosition, positionOf(node.log)) &&
    setup.without !== "chosen node still has its position"
  )
    return;
  emit(
    withNode(state, best, { ...node, mayRun: true }),
    () => `${NAMES[index]} finds that ${NAMES[best]} has the greatest position and may run`,
  );
}
