// Each safety check is necessary: without it, the explorer finds a violation. So does each rejected design.
import { expect, test } from "bun:test";
import {
  CONFIGURATIONS,
  DISJOINT_VOTERS,
  ONE_VOTER,
  THREE_MASTERS,
  VOTER_FAILOVER,
} from "./configurations.ts";
import { explore, traceOf } from "./explorer.ts";
import { modelOf, type Variant } from "./protocol.ts";
import type { Bounds, Check } from "./setup.ts";

const ELECTIONS: Bounds = { shardSize: 2, masters: THREE_MASTERS, epochs: 3, writes: 1, listChanges: 2 };
const RESTARTS: Bounds = {
  shardSize: 2,
  masters: ONE_VOTER,
  epochs: 3,
  writes: 1,
  restarts: 2,
  listChanges: 1,
};
const NEW_REPLICA: Bounds = { ...RESTARTS, list: "A1", epochs: 2, restarts: 1 };
const LATE_WINNER: Bounds = { shardSize: 2, masters: ONE_VOTER, epochs: 4, writes: 1, restarts: 1 };
const THREE_NODES: Bounds = { shardSize: 3, masters: ONE_VOTER, epochs: 3, writes: 1, restarts: 2 };
const ONE_RESTART: Bounds = { ...THREE_NODES, restarts: 1 };
const NEW_VOTERS: Bounds = {
  shardSize: 2,
  masters: DISJOINT_VOTERS,
  epochs: 3,
  listChanges: 2,
  voterSteps: 2,
};

/** Bounds that have no violation until the check is removed. */
const BOUNDS: Readonly<Record<Check, Bounds>> = {
  "commit waits for the list": ELECTIONS,
  "quorum before the first commit of an epoch": ELECTIONS,
  "sync refusal": RESTARTS,
  "acknowledgements only to the record's master": ONE_RESTART,
  "wait before listing": NEW_REPLICA,
  "new member has the voter sets first": NEW_VOTERS,
  "wait until the removal has a quorum": ELECTIONS,
  "removal raises the floor": RESTARTS,
  "record refused below a promise": ELECTIONS,
  "record on disk before the reply": ELECTIONS,
  "consent needs a confirmed epoch": ELECTIONS,
  "consent includes the nodes being removed": ELECTIONS,
  "joint voter sets": NEW_VOTERS,
  "inherited joint sets need both quorums": NEW_VOTERS,
  "unanimity for a voter change": NEW_VOTERS,
  "unanimity includes the nodes being removed": NEW_VOTERS,
  "confirmed epoch for a voter change": NEW_VOTERS,
  "only a listed node runs": ELECTIONS,
  "only a proven node runs": RESTARTS,
  "promise refuses older records": ELECTIONS,
  "one promise per epoch": ELECTIONS,
  "promise on disk before the reply": ELECTIONS,
  "promises count against the current voter sets": NEW_VOTERS,
  "winner's epoch is above its data epoch": LATE_WINNER,
  "election raises the floor": RESTARTS,
  "recovery waits for all listed nodes": RESTARTS,
  "question carries the record": ONE_RESTART,
  "recovery compares only with a proven node": THREE_NODES,
  "only the record's master resumes": ONE_RESTART,
  "recovery exchanges the voter sets": CONFIGURATIONS["recovery with new voters"],
  "recovery holds for one record": RESTARTS,
  "chosen node still has its position": RESTARTS,
  "epoch before offset in positions": CONFIGURATIONS["two nodes, diverging logs"],
  "restarted master recovers": RESTARTS,
};

const traceWith = (bounds: Bounds, variant: Variant): string => traceOf(explore(modelOf(bounds, variant)));

test.each(Object.keys(BOUNDS) as Check[])("a violation without the check: %s", (without) => {
  expect(traceWith(BOUNDS[without], { without })).toContain("Violation: ");
});

// protocol.test.ts covers the other bounds.
test.each([ELECTIONS, NEW_REPLICA, NEW_VOTERS])("no violation with every check: %j", (bounds) => {
  expect(traceWith(bounds, {})).toBe("");
});

test("two majorities form if each node counts the masters that it knows, as in Redis", () => {
  const bounds = { shardSize: 2, masters: VOTER_FAILOVER, epochs: 2, listChanges: 1 };
  expect(traceWith(bounds, { alternative: "voters are the current view" }).split("\n")).toEqual([
    "1. A1 unlists A2 in record (1,1) of master A1 with list {A1}.",
    "2. {A1 B1} acknowledge record (1,1) of master A1 with list {A1}.",
    "3. A2 learns that the masters are now {A1 B2 C1}.",
    "4. {B2 C1} promise epoch 2 to A2.",
    '5. A2 wins with log "1a" and writes record (2,0) of master A2 with list {A1 A2}.',
    "6. {B2 C1} acknowledge record (2,0) of master A2 with list {A1 A2}.",
    "Violation: A1 and A2 can both commit.",
  ]);
});

test("a restarted node that trusts its disk loses a write to truncation", () => {
  const trace = traceWith(RESTARTS, { alternative: "restarted node trusts its disk" });
  expect(trace).toContain('restarts with log "1a" in place of "1ab"');
  expect(trace).toEndWith("serves without committed write b.");
});

test("a write is lost if a master's nodes.conf is rolled back before a voter knows of its new replica", () => {
  const trace = traceWith(NEW_REPLICA, { alternative: "nodes.conf is rolled back" });
  expect(trace).toContain("A1 restarts with its first nodes.conf");
  expect(trace).toEndWith("A1 serves without committed write b.");
});
