// Changes of the list. No timeout decides safety, so the master may start one at any time.
import { has, membersOf, NAMES, type NodeIndex, only } from "../node-sets.ts";
import type { Setup } from "../setup.ts";
import { type EmitStep, type Serving, spend, type State, textOf, withNode } from "../state.ts";
import { withNextRecord } from "./records.ts";

/** The product also waits until no quorum is pending. Safety does not depend on that, so the model does not wait. */
export function listReplica(
  setup: Setup,
  state: State,
  index: NodeIndex,
  role: Serving,
  emit: EmitStep,
): void {
  if (state.budget.listChanges === 0) return;
  const master = state.nodes[index]!;
  const { list, proven } = master.record;
  for (const at of membersOf(role.joining)) {
    if (
      setup.hasVoterChanges &&
      !has(role.memberAcks, at) &&
      setup.without !== "new member has the voter sets first"
    )
      continue;
    const next = withNextRecord(
      master,
      { ...role, joining: role.joining & ~only(at) },
      { list: list | only(at), proven: proven | only(at) },
    );
    emit(
      spend(withNode(state, index, next), "listChanges"),
      () => `${NAMES[index]} lists ${NAMES[at]} in ${textOf(next.record)}`,
    );
  }
}

export function unlistReplica(
  setup: Setup,
  state: State,
  index: NodeIndex,
  role: Serving,
  emit: EmitStep,
): void {
  if (state.budget.listChanges === 0) return;
  const master = state.nodes[index]!;
  const { list, proven } = master.record;
  const floor = Math.max(
    master.record.floor,
    setup.without === "removal raises the floor" ? 0 : role.committedPosition,
  );
  for (const at of membersOf(list & ~only(index))) {
    const leaving = setup.without === "wait until the removal has a quorum" ? 0 : role.leaving | only(at);
    const next = withNextRecord(
      master,
      { ...role, leaving },
      { list: list & ~only(at), proven: proven & ~only(at), floor },
    );
    emit(
      spend(withNode(state, index, next), "listChanges"),
      () => `${NAMES[index]} unlists ${NAMES[at]} in ${textOf(next.record)}`,
    );
  }
}
