// Records: how a node stores one, when it acknowledges one, and how a master gets a quorum for one.
import { has, hasAll, isQuorum, membersOf, minimalQuorums, NAMES, namesOf, only } from "../node-sets.ts";
import type { NodeIndex, NodeSet, Voters } from "../node-sets.ts";
import type { Setup } from "../setup.ts";
import { rankOf, recoveringRole, textOf, withNode } from "../state.ts";
import type { EmitStep, ModelNode, Serving, ShardRecord, State } from "../state.ts";

/** Stores the record if it is newer. A master then recovers, and a recovery starts again. */
export function storeRecord(setup: Setup, index: NodeIndex, node: ModelNode, record: ShardRecord): ModelNode {
  if (rankOf(record) <= rankOf(node.record)) return node;
  if (setup.without === "recovery holds for one record" && node.role.kind !== "serving")
    return { ...node, record };
  const role = node.role.kind === "replica" ? node.role : recoveringRole(index, node.log);
  return { ...node, record, role, mayRun: false };
}

export function storeVoters(node: ModelNode, voters: Voters): ModelNode {
  return voters.stamp > node.voters.stamp ? { ...node, voters } : node;
}

/** The master's own step to the next version of its record. */
export function withNextRecord(
  master: ModelNode,
  role: Serving,
  changes: Partial<ShardRecord> = {},
): ModelNode {
  const record = { ...master.record, ...changes, version: master.record.version + 1 };
  return { ...master, record, role: { ...role, memberAcks: 0, voterAcks: 0 } };
}

/** Returns each group of the voters and `others` that can handle a message in one step. */
export function receiversOf(
  setup: Setup,
  voters: Voters,
  replied: NodeSet,
  others: NodeSet = 0,
): readonly NodeSet[] {
  if (setup.hasSingleDeliveries) return membersOf((voters.old | voters.next | others) & ~replied).map(only);
  return others === 0 ? minimalQuorums(voters) : [...minimalQuorums(voters), others];
}

function acknowledges(setup: Setup, node: ModelNode, record: ShardRecord): boolean {
  if (rankOf(record) < rankOf(node.record)) return false;
  return record.epoch >= node.promisedEpoch || setup.without === "record refused below a promise";
}

/** Returns the nodes whose consent replaces a quorum, because no other node can run. Empty if none does. */
function consentersOf(setup: Setup, { record }: ModelNode, role: Serving): NodeSet {
  if (!role.isConfirmed && setup.without !== "consent needs a confirmed epoch") return 0;
  return record.list | (setup.without === "consent includes the nodes being removed" ? 0 : role.leaving);
}

/** A master that has itself begun a change knows that every candidate has the old set, and needs no other. */
function decidersOf(setup: Setup, { record, voters }: ModelNode): Voters {
  const isOwnStep = voters.stamp > rankOf({ ...record, version: 0 });
  const isOldEnough = isOwnStep || setup.without === "inherited joint sets need both quorums";
  return isOldEnough ? { ...voters, next: voters.old } : voters;
}

/** The master sends its record to the voters and the listed nodes. A refusal changes nothing that `learnRecord` cannot. */
export function askQuorum(setup: Setup, state: State, index: NodeIndex, role: Serving, emit: EmitStep): void {
  if (role.isConfirmed && role.leaving === 0) return;
  const master = state.nodes[index]!;
  const { record } = master;
  const voters = decidersOf(setup, master);
  const consenters = consentersOf(setup, master, role);
  for (const group of receiversOf(setup, voters, role.voterAcks, consenters)) {
    if (!membersOf(group).every((voter) => acknowledges(setup, state.nodes[voter]!, record))) continue;
    const voterAcks = role.voterAcks | group;
    const isDecided = isQuorum(voterAcks, voters) || (consenters !== 0 && hasAll(voterAcks, consenters));
    const next = isDecided
      ? { ...role, isConfirmed: true, leaving: 0, voterAcks: 0 }
      : { ...role, voterAcks };
    const replied = withNode(state, index, { ...master, role: next });
    const nodes = replied.nodes.map((node, at) =>
      has(group, at) ? storeRecord(setup, at, node, record) : node,
    );
    const describe = (): string => `${namesOf(group)} acknowledge ${textOf(record)}`;
    emit({ ...replied, nodes }, describe);
    if (setup.without === "record on disk before the reply" && (group & setup.shard & ~only(index)) === 0)
      emit(replied, () => `${describe()}, and the other shards' voters restart without it`);
  }
}

/** The master sends its record with the voter sets to a node of its shard. */
export function informMember(
  setup: Setup,
  state: State,
  index: NodeIndex,
  role: Serving,
  emit: EmitStep,
): void {
  const master = state.nodes[index]!;
  const { record, voters } = master;
  for (const at of membersOf(setup.shard & ~only(index) & ~role.memberAcks)) {
    const member = storeVoters(storeRecord(setup, at, state.nodes[at]!, record), voters);
    if (acknowledges(setup, member, record)) {
      const informed = { ...master, role: { ...role, memberAcks: role.memberAcks | only(at) } };
      emit(
        withNode(withNode(state, at, member), index, informed),
        () => `${NAMES[at]} acknowledges ${textOf(record)} and the voter sets`,
      );
    } else if (member.voters !== state.nodes[at]!.voters)
      emit(withNode(state, at, member), () => `${NAMES[at]} stores ${textOf(record)} and the voter sets`);
  }
}

/** A node of the shard learns any other node's record, from a refusal or from gossip, without the voter sets. */
export function learnRecord(setup: Setup, state: State, index: NodeIndex, emit: EmitStep): void {
  const node = state.nodes[index]!;
  for (let at = 0; at < state.nodes.length; at++) {
    const { record } = state.nodes[at]!;
    if (rankOf(record) <= rankOf(node.record)) continue;
    if (state.nodes.findIndex((other) => rankOf(other.record) === rankOf(record)) < at) continue;
    emit(
      withNode(state, index, storeRecord(setup, index, node, record)),
      () => `${NAMES[index]} learns ${textOf(record)} from ${NAMES[at]}`,
    );
  }
}
