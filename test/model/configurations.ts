// The bounds within which the protocol is explored. Each configuration spends its states on one part of the protocol.
import type { Bounds } from "./setup.ts";

export const THREE_MASTERS = ["A1 B1 C1"];
export const VOTER_FAILOVER = ["A1 B1 C1", "A1 B2 C1"];
const OWN_FAILOVER = ["A1 B1 C1", "A2 B1 C1"];
const GROWTH = ["A1 B1 C1", "A1 B1 C1 D1 E1"];
/** One voter stands for the majority: any two quorums of a fixed set share a node. */
export const ONE_VOTER = ["B1"];
/** The worst change of voters: no quorum of the old set meets one of the new set. */
export const DISJOINT_VOTERS = ["B1", "B2"];

/** The tests explore these. */
export const CONFIGURATIONS = {
  "one node": { shardSize: 1, masters: VOTER_FAILOVER, epochs: 3, writes: 1, restarts: 2, voterSteps: 2 },
  "single deliveries": {
    shardSize: 2,
    masters: THREE_MASTERS,
    epochs: 2,
    writes: 1,
    restarts: 1,
    listChanges: 2,
    hasSingleDeliveries: true,
  },
  "two nodes, two restarts": {
    shardSize: 2,
    masters: ONE_VOTER,
    epochs: 3,
    writes: 1,
    restarts: 2,
    listChanges: 2,
  },
  "two nodes, three elections": { shardSize: 2, masters: ONE_VOTER, epochs: 4, writes: 1, restarts: 2 },
  "two nodes, diverging logs": {
    shardSize: 2,
    masters: ONE_VOTER,
    epochs: 3,
    writes: 1,
    restarts: 1,
    listChanges: 1,
    hasUnsentWrites: true,
  },
  "three nodes, two restarts": { shardSize: 3, masters: ONE_VOTER, epochs: 3, writes: 1, restarts: 2 },
  "three nodes, a new replica": {
    shardSize: 3,
    list: "A1 A2",
    masters: ONE_VOTER,
    epochs: 2,
    writes: 1,
    restarts: 2,
    listChanges: 1,
  },
  "three nodes, list changes": { shardSize: 3, masters: THREE_MASTERS, epochs: 3, listChanges: 2 },
  "a voter fails over": { shardSize: 2, masters: VOTER_FAILOVER, epochs: 3, listChanges: 1, voterSteps: 2 },
  "the shard's own voter fails over": {
    shardSize: 2,
    masters: OWN_FAILOVER,
    epochs: 3,
    listChanges: 1,
    voterSteps: 2,
  },
  "three masters to five and back": {
    shardSize: 2,
    masters: GROWTH,
    epochs: 2,
    listChanges: 1,
    voterSteps: 4,
  },
  "three nodes, new voters": {
    shardSize: 3,
    masters: DISJOINT_VOTERS,
    epochs: 2,
    listChanges: 2,
    voterSteps: 2,
  },
  "recovery with new voters": {
    shardSize: 2,
    masters: DISJOINT_VOTERS,
    epochs: 3,
    restarts: 1,
    listChanges: 1,
    voterSteps: 2,
  },
} as const satisfies Record<string, Bounds>;

/** Only explore-all.ts explores these. */
export const LARGE_CONFIGURATIONS: Readonly<Record<string, Bounds>> = {
  "two nodes, large": {
    shardSize: 2,
    masters: ONE_VOTER,
    epochs: 4,
    writes: 1,
    restarts: 2,
    listChanges: 1,
  },
  "three nodes, large": {
    shardSize: 3,
    masters: ONE_VOTER,
    epochs: 3,
    writes: 1,
    restarts: 1,
    listChanges: 1,
  },
  "three nodes, new voters, large": {
    shardSize: 3,
    masters: DISJOINT_VOTERS,
    epochs: 3,
    listChanges: 1,
    voterSteps: 2,
  },
};
