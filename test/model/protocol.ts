// Assembles the model of the in-sync protocol. See docs/contributors/model.md.
import type { Model } from "./explorer.ts";
import { updateGuarantee, violationOf } from "./invariants.ts";
import { has, membersOf, NAMES, type NodeIndex, setOf } from "./node-sets.ts";
import { fingerprinterOf, hasElectionLeft } from "./reductions.ts";
import { commit, write } from "./rules/commit.ts";
import { runForElection } from "./rules/election.ts";
import { listReplica, unlistReplica } from "./rules/list.ts";
import { askQuorum, informMember, learnRecord } from "./rules/records.ts";
import { askPosition, chooseCandidate } from "./rules/recovery.ts";
import { firstConfigOf, restart, restoreBackup } from "./rules/restart.ts";
import { sync } from "./rules/sync.ts";
import { changeVoters, updateView } from "./rules/voters.ts";
import type { Alternative, Bounds, Check, Setup } from "./setup.ts";
import {
  type EmitStep,
  type Log,
  type ModelNode,
  positionOf,
  REPLICA,
  type Serving,
  type State,
} from "./state.ts";

export interface Variant {
  readonly without?: Check;
  readonly alternative?: Alternative;
}

/** A1 serves in epoch 1, and has committed write "a". An unlisted node is empty. */
function initialState(setup: Setup, bounds: Bounds): State {
  const { writes = 0, restarts = 0, listChanges = 0, voterSteps = 0 } = bounds;
  const list = setup.firstList;
  const { record, promisedEpoch, voters } = firstConfigOf(setup);
  const replicas = list & ~1;
  const serving: Serving = {
    kind: "serving",
    isConfirmed: true,
    committedPosition: positionOf("1a"),
    joining: 0,
    leaving: 0,
    logAcks: 0,
    memberAcks: replicas,
    voterAcks: 0,
  };
  const logOf = (at: NodeIndex): Log => {
    if (at === 0 && bounds.hasUnsentWrites) return "1acd";
    return has(list, at) || !setup.hasData ? "1a" : "";
  };
  const nodes = NAMES.map((_, at): ModelNode => ({
    record,
    promisedEpoch,
    voters,
    log: logOf(at),
    replacedLog: "",
    role: at === 0 ? serving : REPLICA,
    mayRun: false,
    candidacy: undefined,
  }));
  return {
    nodes,
    committed: [{ name: "a", epoch: 1, list }],
    budget: { writes, restarts, listChanges, voterSteps },
  };
}

function steps(setup: Setup, state: State, emit: EmitStep): void {
  const emitRestart: EmitStep = (next, describe) => emit(updateGuarantee(next), describe);
  const mayRestart = state.budget.restarts > 0 && hasElectionLeft(setup, state);
  for (const index of membersOf(setup.shard)) {
    const { role } = state.nodes[index]!;
    if (role.kind === "serving") {
      write(setup, state, index, role, emit);
      commit(setup, state, index, role, emit);
      sync(setup, state, index, role, emit);
      askQuorum(setup, state, index, role, emit);
      if (setup.hasVoterChanges) informMember(setup, state, index, role, emit);
      listReplica(setup, state, index, role, emit);
      unlistReplica(setup, state, index, role, emit);
      changeVoters(setup, state, index, role, emit);
    } else if (role.kind === "recovering" && setup.hasData) {
      askPosition(setup, state, index, role, emit);
      chooseCandidate(setup, state, index, role, emit);
    }
    if (setup.alternative === "voters are the current view") updateView(setup, state, index, emit);
    learnRecord(setup, state, index, emit);
    runForElection(setup, state, index, emit);
    if (mayRestart) restart(setup, state, index, emitRestart);
    if (mayRestart && setup.alternative === "nodes.conf is rolled back")
      restoreBackup(setup, state, index, emitRestart);
  }
}

export function modelOf(bounds: Bounds, { without, alternative }: Variant = {}): Model<State> {
  const shard = (1 << bounds.shardSize) - 1;
  const setup: Setup = {
    shard,
    firstList: bounds.list === undefined ? shard : setOf(bounds.list),
    hasVoterChanges: bounds.voterSteps !== undefined,
    masters: bounds.masters.map(setOf),
    epochs: bounds.epochs,
    writes: bounds.writes ?? 0,
    hasData: bounds.writes !== undefined || bounds.restarts !== undefined,
    hasSingleDeliveries: bounds.hasSingleDeliveries ?? false,
    without,
    alternative,
  };
  return {
    initial: initialState(setup, bounds),
    steps: (state, emit) => steps(setup, state, emit),
    violation: (state) => violationOf(setup, state),
    fingerprint: fingerprinterOf(setup),
  };
}
