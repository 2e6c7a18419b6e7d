// The state of the model. All objects are immutable, so a successor shares what a step does not change.
import type { Emit } from "./explorer.ts";
import { namesOf, NAMES, type NodeIndex, type NodeSet, only, type Voters } from "./node-sets.ts";

export interface ShardRecord {
  readonly epoch: number;
  readonly version: number;
  readonly master: NodeIndex;
  readonly list: NodeSet;
  /** The listed nodes that still run the session which the record names. */
  readonly proven: NodeSet;
  /** A position. A node that is behind it may lack writes that only an unlisted node still has. */
  readonly floor: number;
}

/** A digit is the control record that starts an epoch, and a letter is a write: "1a2b". */
export type Log = string;

export interface Serving {
  readonly kind: "serving";
  /** A quorum has acknowledged a record of this epoch. */
  readonly isConfirmed: boolean;
  /** The position of the last commit in this epoch, or 0. */
  readonly committedPosition: number;
  /** The replicas that the master waits for, and whose sessions the record does not name yet. */
  readonly joining: NodeSet;
  /** The nodes being removed. */
  readonly leaving: NodeSet;
  /** The replicas that have acknowledged the whole log. A replica may have restarted since. */
  readonly logAcks: NodeSet;
  /** The shard's nodes that have acknowledged the current record with its voter sets. */
  readonly memberAcks: NodeSet;
  /** The nodes that have acknowledged the current record, until they have decided it. */
  readonly voterAcks: NodeSet;
}

export interface Recovering {
  readonly kind: "recovering";
  /** The other nodes that have reported a position. */
  readonly answered: NodeSet;
  /** The node with the greatest position so far. */
  readonly best: NodeIndex;
  readonly bestPosition: number;
}

export type Role = { readonly kind: "replica" } | Recovering | Serving;

export interface Candidacy {
  readonly epoch: number;
  readonly promises: NodeSet;
  /** The promises were a quorum when the last one arrived. The voter sets may have changed since. */
  readonly hasQuorum: boolean;
}

/** A node outside the shard uses only `record` and `promisedEpoch`. */
export interface ModelNode {
  // In nodes.conf.
  readonly record: ShardRecord;
  readonly promisedEpoch: number;
  readonly voters: Voters;
  // In the data files.
  readonly log: Log;
  /** The last history that a full sync replaced. An old disk can bring it back. */
  readonly replacedLog: Log;
  // In memory. Only the difference between master and replica survives a restart.
  readonly role: Role;
  /** A recovery has allowed this node to run under its current record. */
  readonly mayRun: boolean;
  readonly candidacy: Candidacy | undefined;
}

/** A write whose reply was sent. Only the invariants read this. */
export interface CommittedWrite {
  readonly name: string;
  readonly epoch: number;
  /** The list that committed the write. Empty once none of its disks is intact. */
  readonly list: NodeSet;
}

/** The remaining number of each bounded event. */
export interface Budget {
  readonly writes: number;
  readonly restarts: number;
  readonly listChanges: number;
  /** A change of the voters takes two steps. */
  readonly voterSteps: number;
}

export interface State {
  readonly nodes: readonly ModelNode[];
  readonly committed: readonly CommittedWrite[];
  readonly budget: Budget;
}

export type EmitStep = Emit<State>;

export const REPLICA: Role = { kind: "replica" };

export function recoveringRole(node: NodeIndex, log: Log): Recovering {
  return { kind: "recovering", answered: 0, best: node, bestPosition: positionOf(log) };
}

/** Exceeds every version and offset. With at most 7 epochs, a rank or a position has 7 bits. */
const PER_EPOCH = 16;

/** Orders records by epoch, then by version. */
export const rankOf = ({ epoch, version }: ShardRecord): number => epoch * PER_EPOCH + version;

export const textOf = ({ epoch, version, master, list }: ShardRecord): string =>
  `record (${epoch},${version}) of master ${NAMES[master]} with list ${namesOf(list)}`;

export function dataEpochOf(log: Log): number {
  for (let at = log.length - 1; at >= 0; at--) if (log[at]! <= "9") return Number(log[at]);
  return 0;
}

/** Orders logs by data epoch, then by offset. */
export const positionOf = (log: Log): number => dataEpochOf(log) * PER_EPOCH + log.length;

export const offsetOf = (position: number): number => position % PER_EPOCH;

export function withNode(state: State, index: NodeIndex, node: ModelNode): State {
  return { ...state, nodes: state.nodes.with(index, node) };
}

/** A session never returns, so the model removes it from every record at once. */
export function endSession(state: State, index: NodeIndex): State {
  const others = ~only(index);
  const nodes = state.nodes.map((node) => {
    const record = { ...node.record, proven: node.record.proven & others };
    const role =
      node.role.kind === "serving" ? { ...node.role, joining: node.role.joining & others } : node.role;
    return { ...node, record, role };
  });
  return { ...state, nodes };
}

export function spend(state: State, event: keyof Budget): State {
  return { ...state, budget: { ...state.budget, [event]: state.budget[event] - 1 } };
}

/** The greatest epoch in which the node can no longer start an election. */
export const usedEpochOf = (node: ModelNode): number => Math.max(node.promisedEpoch, node.record.epoch);

/** A candidacy ends when the node stores a record of its epoch or a later one. */
export function candidacyOf({ candidacy, record }: ModelNode): Candidacy | undefined {
  return candidacy !== undefined && candidacy.epoch > record.epoch ? candidacy : undefined;
}
