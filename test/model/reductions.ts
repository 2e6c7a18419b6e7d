// Keeps the number of states small. The fingerprint omits each field that no remaining step reads, and gives one value
// to states that differ only by a swap of interchangeable nodes.
import { Fingerprint } from "./explorer.ts";
import { has, membersOf, NAMES, type NodeIndex, type NodeSet } from "./node-sets.ts";
import { hasUncommittedWrite } from "./rules/commit.ts";
import type { Setup } from "./setup.ts";
import { candidacyOf, type Log, type ModelNode, rankOf, type State, usedEpochOf } from "./state.ts";

/** A bound: no node restarts after the last election, because only an election can act on a damaged disk. */
export function hasElectionLeft(setup: Setup, { nodes }: State): boolean {
  return nodes.every((node) => usedEpochOf(node) < setup.epochs) || nodes.some((node) => candidacyOf(node));
}

/** Maps the nodes of shard A to their names in the fingerprint. Each renaming is its own inverse. */
interface Renaming {
  readonly node: readonly NodeIndex[];
  readonly set: readonly NodeSet[];
}
const UNCHANGED: Renaming = { node: [0, 1, 2], set: [0, 1, 2, 3, 4, 5, 6, 7] };
const A2_FOR_A3: Renaming = { node: [0, 2, 1], set: [0, 1, 4, 5, 2, 3, 6, 7] };

/** Reads a log as a number in base 12: the epochs are 1 to 7, and the writes 8 to 11. */
function codeOfLog(log: Log): number {
  let code = 0;
  for (let at = 0; at < log.length; at++) {
    const char = log.charCodeAt(at);
    code = code * 12 + (char >= 97 ? char - 89 : char - 48);
  }
  return code;
}

/** Encodes what a voter has stored, and which nodes count its replies. */
function codeOfVoter(
  setup: Setup,
  { nodes }: State,
  voter: NodeIndex,
  { node: name, set }: Renaming,
): number {
  const node = nodes[voter]!;
  const { record } = node;
  const stored =
    usedEpochOf(node) |
    (name[record.master]! << 3) |
    (set[record.list]! << 5) |
    (set[record.proven]! << 8) |
    (rankOf(record) << 11);
  const code = stored | (setup.hasData ? record.floor << 18 : 0);
  // If a fixed quorum replies in one step, its members no longer matter.
  if (!setup.hasSingleDeliveries && setup.masters.length === 1) return code;
  let replies = 0;
  for (const at of membersOf(setup.shard)) {
    const { role } = nodes[at]!;
    if (has(candidacyOf(nodes[at]!)?.promises ?? 0, voter)) replies |= 1 << name[at]!;
    if (role.kind === "serving" && has(role.voterAcks, voter)) replies |= 8 << name[at]!;
  }
  return code | (replies << 25);
}

function codeOfRole(setup: Setup, state: State, node: ModelNode, { node: name, set }: Renaming): number {
  const { role } = node;
  if (role.kind === "recovering" && setup.hasData)
    return 1 | (set[role.answered]! << 2) | (name[role.best]! << 5) | (role.bestPosition << 7);
  if (role.kind !== "serving") return 0;
  const { listChanges, voterSteps } = state.budget;
  const joining = listChanges > 0 ? role.joining : 0;
  const logAcks = hasUncommittedWrite(state, node.log) ? role.logAcks : 0;
  const memberAcks = setup.hasVoterChanges && voterSteps + listChanges > 0 ? role.memberAcks : 0;
  const changes = set[joining]! | (set[role.leaving]! << 3);
  const acks = set[logAcks]! | (set[memberAcks]! << 3);
  const nextFloor = setup.hasData && listChanges > 0 ? role.committedPosition : 0;
  return 2 | (Number(role.isConfirmed) << 2) | (changes << 3) | (acks << 9) | (nextFloor << 15);
}

function fingerprintOf(
  setup: Setup,
  twins: readonly NodeSet[],
  state: State,
  renaming: Renaming,
): Fingerprint {
  const fingerprint = new Fingerprint();
  const { nodes, committed, budget } = state;
  const restarts = budget.restarts > 0 && hasElectionLeft(setup, state) ? budget.restarts : 0;
  for (const at of membersOf(setup.shard)) {
    const node = nodes[renaming.node[at]!]!;
    const { voters, mayRun } = node;
    const candidacy = candidacyOf(node);
    fingerprint.add(codeOfVoter(setup, state, renaming.node[at]!, renaming));
    fingerprint.add(voters.old | (voters.next << 9) | (voters.stamp << 18) | (Number(mayRun) << 25));
    fingerprint.add(candidacy ? Number(candidacy.hasQuorum) | (candidacy.epoch << 1) : 0);
    fingerprint.add(codeOfLog(node.log));
    fingerprint.add(restarts > 0 ? codeOfLog(node.replacedLog) : 0);
    fingerprint.add(codeOfRole(setup, state, node, renaming));
  }
  for (const group of twins) {
    const members = membersOf(group);
    const first = codeOfVoter(setup, state, members[0]!, renaming);
    const last = codeOfVoter(setup, state, members.at(-1)!, renaming);
    fingerprint.add(Math.min(first, last));
    fingerprint.add(Math.max(first, last));
  }
  for (const { name, epoch, list } of committed) {
    const disks = restarts > 0 ? renaming.set[list]! : 0;
    fingerprint.add(name.charCodeAt(0) | (list === 0 ? 0 : (epoch << 8) | (disks << 12)));
  }
  fingerprint.add(budget.writes | (restarts << 4) | (budget.listChanges << 8) | (budget.voterSteps << 12));
  return fingerprint;
}

export function fingerprinterOf(setup: Setup): (state: State) => Fingerprint {
  const areTwins = (a: NodeIndex, b: NodeIndex): boolean =>
    setup.masters.every((set) => has(set, a) === has(set, b));
  // The voters of the other shards, alone or in interchangeable pairs.
  const twins: NodeSet[] = [];
  const voters = [...NAMES.keys()].filter(
    (at) => !has(setup.shard, at) && setup.masters.some((set) => has(set, at)),
  );
  for (const voter of voters) {
    const single = twins.findIndex(
      (group) => membersOf(group).length === 1 && areTwins(membersOf(group)[0]!, voter),
    );
    if (single < 0) twins.push(1 << voter);
    else twins[single]! |= 1 << voter;
  }
  const swapsReplicas = has(setup.shard, 2) && areTwins(1, 2);
  return (state) => {
    const plain = fingerprintOf(setup, twins, state, UNCHANGED);
    const swapped = swapsReplicas ? fingerprintOf(setup, twins, state, A2_FOR_A3) : plain;
    return swapped.low < plain.low ? swapped : plain;
  };
}
