// Nodes and sets of nodes. The letter of a name is the shard. The model follows the record of shard A, and the nodes
// of the other shards take part as its voters.

export const NAMES = ["A1", "A2", "A3", "B1", "B2", "C1", "C2", "D1", "E1"] as const;

/** An index into `NAMES`. */
export type NodeIndex = number;
/** One bit per node. */
export type NodeSet = number;

export const only = (node: NodeIndex): NodeSet => 1 << node;
export const has = (set: NodeSet, node: NodeIndex): boolean => (set & only(node)) !== 0;
export const hasAll = (set: NodeSet, subset: NodeSet): boolean => (subset & ~set) === 0;

const MEMBERS = Array.from({ length: 1 << NAMES.length }, (_, set) =>
  [...NAMES.keys()].filter((node) => has(set, node)),
);

export const membersOf = (set: NodeSet): readonly NodeIndex[] => MEMBERS[set]!;

/** Parses names that are separated by spaces. */
export function setOf(names: string): NodeSet {
  return names.split(" ").reduce((set, name) => {
    const node = NAMES.findIndex((known) => known === name);
    if (node < 0) throw new Error(`unknown node '${name}'`);
    return set | only(node);
  }, 0);
}

export function namesOf(set: NodeSet): string {
  const names = membersOf(set).map((node) => NAMES[node]);
  return `{${names.join(" ")}}`;
}

/** The voter sets K. Outside a change, `old` and `next` are equal. */
export interface Voters {
  readonly old: NodeSet;
  readonly next: NodeSet;
  /** The rank of the record that introduced these sets in its epoch. */
  readonly stamp: number;
}

const isMajority = (set: NodeSet, of: NodeSet): boolean =>
  2 * membersOf(set & of).length > membersOf(of).length;

export const isQuorum = (set: NodeSet, { old, next }: Voters): boolean =>
  isMajority(set, old) && isMajority(set, next);

const quorums = new Map<number, readonly NodeSet[]>();

/** Returns the quorums that need each of their members. */
export function minimalQuorums(voters: Voters): readonly NodeSet[] {
  const isMinimal = (set: NodeSet): boolean =>
    isQuorum(set, voters) && !membersOf(set).some((node) => isQuorum(set & ~only(node), voters));
  return quorums.getOrInsertComputed((voters.old << NAMES.length) | voters.next, () =>
    [...MEMBERS.keys()].filter(isMinimal),
  );
}
