// Commit: the master replies when every node that it waits for has the write.
import { hasAll, NAMES, namesOf, type NodeIndex, type NodeSet, only } from "../node-sets.ts";
import type { Setup } from "../setup.ts";
import {
  type EmitStep,
  type Log,
  type ModelNode,
  positionOf,
  type Serving,
  spend,
  type State,
  withNode,
} from "../state.ts";

/** Write "a" is committed in the initial state, and `hasUnsentWrites` uses "c" and "d". */
const WRITE_NAMES = ["a", "b", "c", "d"];

const isUncommitted = (state: State, log: Log, name: string): boolean =>
  log.includes(name) && !state.committed.some((known) => known.name === name);

export const hasUncommittedWrite = (state: State, log: Log): boolean =>
  WRITE_NAMES.some((name) => isUncommitted(state, log, name));

export function write(setup: Setup, state: State, index: NodeIndex, role: Serving, emit: EmitStep): void {
  if (state.budget.writes === 0) return;
  const master = state.nodes[index]!;
  const name = WRITE_NAMES[1 + setup.writes - state.budget.writes]!;
  emit(
    spend(
      withNode(state, index, { ...master, log: master.log + name, role: { ...role, logAcks: 0 } }),
      "writes",
    ),
    () => `${NAMES[index]} executes write ${name}`,
  );
}

/** Returns the replicas without which the master cannot commit. */
export function requiredReplicas({ record }: ModelNode, role: Serving): NodeSet {
  return (record.list | role.leaving) & ~only(record.master);
}

/** Commits the whole log. The master stops adding each replica that it does not wait for. */
export function commit(setup: Setup, state: State, index: NodeIndex, role: Serving, emit: EmitStep): void {
  const master = state.nodes[index]!;
  const { epoch, list } = master.record;
  if (!role.isConfirmed && setup.without !== "quorum before the first commit of an epoch") return;
  if (!hasAll(role.logAcks, requiredReplicas(master, role)) && setup.without !== "commit waits for the list")
    return;
  const names = WRITE_NAMES.filter((name) => isUncommitted(state, master.log, name));
  if (names.length === 0) return;
  const joining = setup.without === "wait before listing" ? role.joining : role.joining & role.logAcks;
  const committed = [...state.committed, ...names.map((name) => ({ name, epoch, list }))];
  emit(
    {
      ...withNode(state, index, {
        ...master,
        role: { ...role, joining, committedPosition: positionOf(master.log) },
      }),
      committed,
    },
    () => `${NAMES[index]} commits write ${names.join(" and ")} with list ${namesOf(list)}`,
  );
}
