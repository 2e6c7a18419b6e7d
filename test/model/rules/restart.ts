// A restart. nodes.conf survives, and the data files may be intact, truncated, lost or old.
import { has, NAMES, type NodeIndex } from "../node-sets.ts";
import type { Setup } from "../setup.ts";
import {
  type EmitStep,
  endSession,
  type Log,
  type ModelNode,
  recoveringRole,
  REPLICA,
  spend,
  type State,
  withNode,
} from "../state.ts";

/** Returns the log and its truncations, except "1", which is no better than a lost disk. */
function prefixesOf(log: Log): Log[] {
  return log.length < 2 ? [""] : [log, ...prefixesOf(log.slice(0, -1))];
}

/** Returns the nodes.conf with which every node starts. */
export function firstConfigOf({
  firstList,
  masters,
}: Setup): Pick<ModelNode, "record" | "promisedEpoch" | "voters"> {
  const record = { epoch: 1, version: 0, master: 0, list: firstList, proven: firstList, floor: 0 };
  return { record, promisedEpoch: 1, voters: { old: masters[0]!, next: masters[0]!, stamp: 0 } };
}

/** A restart from a backup of the whole directory, taken in the initial state. */
export function restoreBackup(setup: Setup, state: State, index: NodeIndex, emit: EmitStep): void {
  const log = has(setup.firstList, index) ? "1a" : "";
  const role = index === 0 ? recoveringRole(index, log) : REPLICA;
  const restored = {
    ...state.nodes[index]!,
    ...firstConfigOf(setup),
    log,
    role,
    mayRun: false,
    candidacy: undefined,
  };
  emit(
    endSession(spend(withNode(state, index, restored), "restarts"), index),
    () => `${NAMES[index]} restarts with its first nodes.conf and log "${log}"`,
  );
}

export function restart(setup: Setup, state: State, index: NodeIndex, emit: EmitStep): void {
  const node = state.nodes[index]!;
  const keepsRole = node.role.kind === "replica" || setup.without === "restarted master recovers";
  const ended = endSession(spend(state, "restarts"), index);
  for (const log of new Set([...prefixesOf(node.log), ...prefixesOf(node.replacedLog)])) {
    const role = keepsRole ? node.role : recoveringRole(index, log);
    // Even a node that trusts its disk notices an empty one.
    const next =
      setup.alternative === "restarted node trusts its disk" && log !== "" ? spend(state, "restarts") : ended;
    const restarted = { ...next.nodes[index]!, log, role, mayRun: false, candidacy: undefined };
    emit(
      withNode(next, index, restarted),
      () =>
        `${NAMES[index]} restarts with ${log === node.log ? "an intact disk" : `log "${log}" in place of "${node.log}"`}`,
    );
  }
}
