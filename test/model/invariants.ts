// The guarantee, stated on one state: a committed write survives while one disk of the list that committed it does.
import { membersOf, NAMES, type NodeIndex } from "./node-sets.ts";
import { requiredReplicas } from "./rules/commit.ts";
import { isLater } from "./rules/sync.ts";
import type { Setup } from "./setup.ts";
import { type CommittedWrite, dataEpochOf, type Log, type State } from "./state.ts";

/** An intact log has the write, and the control record of the epoch that committed it or of a later one. */
const isIntact = (log: Log, { name, epoch }: CommittedWrite): boolean =>
  log.includes(name) && dataEpochOf(log) >= epoch;

/** Ends the guarantee for each write whose list has no intact disk left. Only a restart may have that effect. */
export function updateGuarantee(state: State): State {
  const committed = state.committed.map((write) =>
    membersOf(write.list).some((at) => isIntact(state.nodes[at]!.log, write)) ? write : { ...write, list: 0 },
  );
  return { ...state, committed };
}

/** True if the master could commit a new write with no further quorum. */
function canCommit({ nodes }: State, index: NodeIndex): boolean {
  const master = nodes[index]!;
  if (master.role.kind !== "serving" || !master.role.isConfirmed) return false;
  return membersOf(requiredReplicas(master, master.role)).every((at) => !isLater(nodes[at]!, master));
}

export function violationOf(setup: Setup, state: State): string | undefined {
  const shard = membersOf(setup.shard);
  for (const { name, epoch, list } of state.committed) {
    if (list === 0) continue;
    if (!shard.some((at) => state.nodes[at]!.log.includes(name)))
      return `the last copy of committed write ${name} was discarded`;
    for (const at of shard) {
      const { role, record, log } = state.nodes[at]!;
      // A replaced master lacks its successor's writes. It cannot commit, and only a timeout ends its reads.
      if (role.kind === "serving" && record.epoch >= epoch && !log.includes(name))
        return `${NAMES[at]} serves without committed write ${name}`;
    }
  }
  const masters = shard.filter((at) => canCommit(state, at));
  return masters.length > 1 ? `${masters.map((at) => NAMES[at]).join(" and ")} can both commit` : undefined;
}
