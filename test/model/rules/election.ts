// Elections. A candidate may start at any time: a replica of a healthy master, and a serving master too.
import {
  has,
  isQuorum,
  membersOf,
  NAMES,
  namesOf,
  type NodeIndex,
  type NodeSet,
  only,
} from "../node-sets.ts";
import type { Setup } from "../setup.ts";
import { candidacyOf, dataEpochOf, positionOf, rankOf, textOf, usedEpochOf, withNode } from "../state.ts";
import type { Candidacy, EmitStep, ModelNode, Serving, ShardRecord, State } from "../state.ts";
import { receiversOf, storeRecord } from "./records.ts";

function isEligible(setup: Setup, index: NodeIndex, node: ModelNode): boolean {
  if (node.mayRun) return true;
  if (!has(node.record.list, index)) return setup.without === "only a listed node runs";
  return has(node.record.proven, index) || setup.without === "only a proven node runs";
}

function promises(setup: Setup, voter: ModelNode, epoch: number, record: ShardRecord): boolean {
  const isUnused =
    setup.without === "one promise per epoch" ? epoch >= voter.promisedEpoch : epoch > voter.promisedEpoch;
  const isCurrent =
    rankOf(record) >= rankOf(voter.record) || setup.without === "promise refuses older records";
  return isUnused && isCurrent && epoch > voter.record.epoch;
}

function askPromises(
  setup: Setup,
  state: State,
  index: NodeIndex,
  candidacy: Candidacy,
  emit: EmitStep,
): void {
  const candidate = state.nodes[index]!;
  const { record, voters } = candidate;
  const { epoch } = candidacy;
  for (const group of receiversOf(setup, voters, candidacy.promises)) {
    const others = group & ~only(index);
    if (!membersOf(others).every((voter) => promises(setup, state.nodes[voter]!, epoch, record))) continue;
    const hasQuorum = isQuorum(candidacy.promises | group, voters);
    const replied = withNode(state, index, {
      ...candidate,
      promisedEpoch: Math.max(epoch, candidate.promisedEpoch),
      candidacy: { epoch, hasQuorum, promises: candidacy.promises | group },
    });
    const nodes = replied.nodes.map((node, at) =>
      has(others, at) ? { ...storeRecord(setup, at, node, record), promisedEpoch: epoch } : node,
    );
    const describe = (): string => `${namesOf(group)} promise epoch ${epoch} to ${NAMES[index]}`;
    emit({ ...replied, nodes }, describe);
    if (setup.without === "promise on disk before the reply" && (others & setup.shard) === 0)
      emit(replied, () => `${describe()}, and the other shards' voters restart without the promise`);
  }
}

/** Returns the nodes that count as having the winner's log without a further acknowledgement. */
function inheritedAcks(index: NodeIndex, { record, log }: ModelNode): NodeSet {
  // The previous master has sent all of this log.
  return record.master !== index && dataEpochOf(log) === record.epoch ? only(record.master) : 0;
}

function win(setup: Setup, state: State, index: NodeIndex, epoch: number, emit: EmitStep): void {
  const node = state.nodes[index]!;
  // A replica can have a re-elected master's data before its record. Its position must never decrease.
  if (epoch <= dataEpochOf(node.log) && setup.without !== "winner's epoch is above its data epoch") return;
  const { list, proven } = node.record;
  // The winner does not know which of its writes are committed, nor whether a later record has listed another node.
  const floor = Math.max(
    node.record.floor,
    setup.without === "election raises the floor" ? 0 : positionOf(node.log),
  );
  const record = {
    epoch,
    version: 0,
    master: index,
    list: list | only(index),
    proven: proven | only(index),
    floor,
  };
  const role: Serving = {
    kind: "serving",
    isConfirmed: false,
    committedPosition: 0,
    joining: 0,
    leaving: 0,
    logAcks: inheritedAcks(index, node),
    memberAcks: 0,
    voterAcks: 0,
  };
  const voters = setup.hasVoterChanges ? { ...node.voters, stamp: rankOf(record) } : node.voters;
  const log = setup.hasData ? `${node.log}${epoch}` : node.log;
  emit(
    withNode(state, index, { ...node, record, voters, log, role, mayRun: false, candidacy: undefined }),
    () => `${NAMES[index]} wins with log "${node.log}" and writes ${textOf(record)}`,
  );
}

export function runForElection(setup: Setup, state: State, index: NodeIndex, emit: EmitStep): void {
  const node = state.nodes[index]!;
  if (!isEligible(setup, index, node)) return;
  const candidacy = candidacyOf(node);
  if (candidacy !== undefined) {
    const usesSavedVoters = setup.without === "promises count against the current voter sets";
    if (usesSavedVoters ? candidacy.hasQuorum : isQuorum(candidacy.promises, node.voters))
      win(setup, state, index, candidacy.epoch, emit);
    else if (setup.hasSingleDeliveries) askPromises(setup, state, index, candidacy, emit);
  }
  for (let epoch = usedEpochOf(node) + 1; epoch <= setup.epochs; epoch++)
    askPromises(setup, state, index, { epoch, promises: 0, hasQuorum: false }, emit);
}
