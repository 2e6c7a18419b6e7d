// The parameters of one exploration: the bounds, and the rules that differ from the protocol.
import type { NodeSet } from "./node-sets.ts";
import type { Budget } from "./state.ts";

/** The safety checks that a variant can remove. */
export type Check =
  // rules/commit.ts
  | "commit waits for the list"
  | "quorum before the first commit of an epoch"
  // rules/sync.ts
  | "sync refusal"
  | "acknowledgements only to the record's master"
  // rules/list.ts
  | "wait before listing"
  | "new member has the voter sets first"
  | "wait until the removal has a quorum"
  | "removal raises the floor"
  // rules/records.ts
  | "record refused below a promise"
  | "record on disk before the reply"
  | "consent needs a confirmed epoch"
  | "consent includes the nodes being removed"
  // rules/voters.ts
  | "joint voter sets"
  | "inherited joint sets need both quorums"
  | "unanimity for a voter change"
  | "unanimity includes the nodes being removed"
  | "confirmed epoch for a voter change"
  // rules/election.ts
  | "only a listed node runs"
  | "only a proven node runs"
  | "promise refuses older records"
  | "one promise per epoch"
  | "promise on disk before the reply"
  | "promises count against the current voter sets"
  | "winner's epoch is above its data epoch"
  | "election raises the floor"
  // rules/recovery.ts
  | "recovery waits for all listed nodes"
  | "question carries the record"
  | "recovery compares only with a proven node"
  | "only the record's master resumes"
  | "recovery exchanges the voter sets"
  | "recovery holds for one record"
  | "chosen node still has its position"
  | "epoch before offset in positions"
  // rules/restart.ts
  | "restarted master recovers";

/** Other rules or assumptions, which are not the protocol less one check. */
export type Alternative =
  /** As in Redis, each node counts the masters that it currently knows. */
  | "voters are the current view"
  /** A node with `appendfsync always` stays proven across a restart. */
  | "restarted node trusts its disk"
  /** A restart can also bring back the node's first nodes.conf. */
  | "nodes.conf is rolled back";

export interface Bounds extends Partial<Budget> {
  /** The number of nodes in shard A. A1 starts as its master. */
  readonly shardSize: number;
  /** The first list. Default: all nodes of the shard. */
  readonly list?: string;
  /** The sets of masters that the cluster has at some time. The first is the first voter set. */
  readonly masters: readonly string[];
  /** The greatest epoch. The first is 1. */
  readonly epochs: number;
  /** A1 starts with two writes that no replica has. */
  readonly hasUnsentWrites?: boolean;
  /** Each voter handles a message in a step of its own. Default: a quorum handles it in one step. */
  readonly hasSingleDeliveries?: boolean;
}

export interface Setup {
  readonly shard: NodeSet;
  readonly firstList: NodeSet;
  readonly masters: readonly NodeSet[];
  /** If false, every node has the right voter sets from the start, and the steps that spread them are left out. */
  readonly hasVoterChanges: boolean;
  readonly epochs: number;
  readonly writes: number;
  /** Without writes and restarts, all logs stay equal, and no node needs a recovery. */
  readonly hasData: boolean;
  readonly hasSingleDeliveries: boolean;
  readonly without: Check | undefined;
  readonly alternative: Alternative | undefined;
}
