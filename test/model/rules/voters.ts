// Changes of the voter sets: old, then joint, then new or old again. A master's view of the cluster can be stale, so
// it may steer towards any set of masters that the cluster has at some time.
import { hasAll, NAMES, namesOf, type NodeIndex, type NodeSet, only, type Voters } from "../node-sets.ts";
import type { Setup } from "../setup.ts";
import { type EmitStep, rankOf, type Serving, spend, type State, withNode } from "../state.ts";
import { withNextRecord } from "./records.ts";

function stepsFrom(setup: Setup, { old, next }: Voters): (readonly [NodeSet, NodeSet])[] {
  if (old !== next) return [old, next].map((set) => [set, set]);
  const others = setup.masters.filter((set) => set !== old);
  return others.map((set) => [setup.without === "joint voter sets" ? set : old, set]);
}

export function changeVoters(
  setup: Setup,
  state: State,
  index: NodeIndex,
  role: Serving,
  emit: EmitStep,
): void {
  if (state.budget.voterSteps === 0) return;
  if (!role.isConfirmed && setup.without !== "confirmed epoch for a voter change") return;
  const master = state.nodes[index]!;
  const leaving = setup.without === "unanimity includes the nodes being removed" ? 0 : role.leaving;
  const isUnanimous = hasAll(role.memberAcks | only(index), master.record.list | leaving);
  if (!isUnanimous && setup.without !== "unanimity for a voter change") return;
  const changed = withNextRecord(master, role);
  for (const [old, next] of stepsFrom(setup, master.voters))
    emit(
      spend(
        withNode(state, index, { ...changed, voters: { old, next, stamp: rankOf(changed.record) } }),
        "voterSteps",
      ),
      () =>
        `${NAMES[index]} changes the voters to ${namesOf(old)}${old === next ? "" : ` and ${namesOf(next)}`}`,
    );
}

/** Replaces `changeVoters` under Redis's rule: each node learns of the next set of masters at its own time. */
export function updateView(setup: Setup, state: State, index: NodeIndex, emit: EmitStep): void {
  const node = state.nodes[index]!;
  const next = setup.masters[setup.masters.indexOf(node.voters.old) + 1];
  if (next === undefined) return;
  emit(
    withNode(state, index, { ...node, voters: { old: next, next, stamp: 0 } }),
    () => `${NAMES[index]} learns that the masters are now ${namesOf(next)}`,
  );
}
