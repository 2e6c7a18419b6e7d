// Test cases for `redis-cli --cluster fix` (`fix` below): the states in which an interrupted key-by-key slot
// migration can leave a cluster. Node A initially owns the slot, B is the usual target, and C and D are other
// masters. A slot is "open" on a node that is importing or migrating it.
import { nodesOf } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { ownerIn, SlotFixture } from "./slot-fixture.ts";

export interface FixCase {
  readonly name: string;
  make(fixture: SlotFixture): Promise<void>;
  /** Runs after the fix. Reverts the changes of `make` that are not part of the slot's state. */
  undo?(fixture: SlotFixture): Promise<void>;
  /** Extra options for `redis-cli --cluster fix`. */
  readonly options?: readonly string[];
  /** Whether redis-cli is expected to repair the slot. */
  readonly outcome: "fixed" | "refused";
  /**
   * True if slotmesh keeps keys that redis-server deletes. The affected keys are listed in `lost`. If the
   * outcome is "refused", all keys of the slot are affected.
   */
  readonly keepsKeys?: true;
  /**
   * True if a slotmesh source clears its migrating state by itself. redis-server 7.0 leaves the slot open.
   */
  readonly closesAlone?: boolean;
  /** The keys that redis-server loses, identified by the part of the name after the hash tag. */
  readonly lost?: readonly string[];
  /** True if redis-cli assigns the slot to a random node. */
  readonly anyOwner?: boolean;
  /** True if the default test run also runs this case in mixed Redis and slotmesh clusters. */
  readonly mixed?: boolean;
  /**
   * True if only the `long` test group runs this case, because the case takes seconds and resembles another
   * case.
   */
  readonly long?: boolean;
}

/**
 * The keys that a partial migration moves. They are more than half of the slot's keys, because redis-cli may
 * choose the node with the most keys as the owner.
 */
const PART = SlotFixture.SAMPLES.slice(0, 5);
const REST = SlotFixture.SAMPLES.slice(5);

export const FIX_CASES: readonly FixCase[] = [
  // --- One side open ------------------------------------------------------------------------------------------
  {
    name: "importing on the target only, no keys",
    make: (fixture) => fixture.set("B", "IMPORTING", "A"),
    outcome: "fixed",
  },
  {
    name: "importing on the target only, keys on the source",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.set("B", "IMPORTING", "A");
    },
    outcome: "fixed",
  },
  {
    name: "importing on the target only, some keys moved",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.moveKeys("A", "B", PART);
      await fixture.stable("A");
    },
    mixed: true,
    outcome: "fixed",
  },
  {
    name: "migrating on the source only, no keys",
    make: (fixture) => fixture.set("A", "MIGRATING", "B"),
    outcome: "fixed",
  },
  {
    name: "migrating on the source only, keys on the source",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.set("A", "MIGRATING", "B");
    },
    outcome: "fixed",
  },
  {
    name: "migrating on the source only, some keys moved",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.moveKeys("A", "B", PART);
      await fixture.stable("B");
    },
    outcome: "fixed",
  },
  {
    name: "migrating on the source only, all keys moved",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.moveKeys("A", "B");
      await fixture.stable("B");
    },
    outcome: "fixed",
  },
  // --- Both sides open ----------------------------------------------------------------------------------------
  {
    name: "open on both nodes, no keys",
    make: (fixture) => fixture.open("A", "B"),
    outcome: "fixed",
  },
  {
    name: "open on both nodes, no keys moved",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
    },
    outcome: "fixed",
  },
  {
    name: "open on both nodes, some keys moved",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.moveKeys("A", "B", PART);
    },
    mixed: true,
    outcome: "fixed",
  },
  {
    name: "open on both nodes, all keys moved",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.moveKeys("A", "B");
    },
    outcome: "fixed",
  },
  {
    name: "open on both nodes, large keys of all types",
    make: async (fixture) => {
      await fillBig(fixture);
      await fixture.open("A", "B");
      await fixture.moveKeys("A", "B", ["list", "hash"]);
    },
    mixed: true,
    outcome: "fixed",
  },
  // --- Closed on one side -------------------------------------------------------------------------------------
  {
    name: "SETSLOT NODE on the target only, all keys moved",
    make: async (fixture) => {
      await settleEpochs(fixture);
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.moveKeys("A", "B");
      await fixture.set("B", "NODE", "B");
      await fixture.untilOwner("B");
    },
    closesAlone: true,
    mixed: true,
    outcome: "fixed",
  },
  {
    name: "SETSLOT NODE on the target only, some keys moved",
    make: async (fixture) => {
      await settleEpochs(fixture);
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.moveKeys("A", "B", PART);
      await fixture.set("B", "NODE", "B");
      // All nodes accept the new owner. A redis-server source then deletes its keys of the slot, while
      // slotmesh leaves the slot open.
      await fixture.untilOwner("B");
      if (fixture.cluster.node("A").role.kind === "redis") await fixture.untilEmpty("A");
    },
    keepsKeys: true,
    outcome: "fixed",
    lost: REST,
  },
  {
    name: "SETSLOT NODE on the source only, no keys",
    make: async (fixture) => {
      await fixture.open("A", "B");
      await fixture.set("A", "NODE", "B");
    },
    anyOwner: true,
    outcome: "fixed",
  },
  {
    name: "SETSLOT NODE on the source only, all keys moved",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.moveKeys("A", "B");
      await fixture.set("A", "NODE", "B");
    },
    outcome: "fixed",
  },
  // --- Gossip raced with a fix --------------------------------------------------------------------------------
  {
    name: "an earlier fix made the target the owner and was interrupted, some keys moved",
    make: async (fixture) => {
      await fillAndMovePart(fixture);
      await makeOwner(fixture, "B");
    },
    keepsKeys: true,
    mixed: true,
    outcome: "fixed",
    lost: REST,
  },
  {
    name: "an earlier fix made the target the owner, gossip reached the source before the fix did, some keys moved",
    make: async (fixture) => {
      await fillAndMovePart(fixture);
      await makeOwner(fixture, "B");
      await fixture.run("A", ["CLUSTER", "DELSLOTS", fixture.slot]);
      await fixture.set("A", "NODE", "B");
      await fixture.set("A", "IMPORTING", "B");
    },
    keepsKeys: true,
    mixed: true,
    outcome: "fixed",
    lost: REST,
  },
  // --- More than two nodes ------------------------------------------------------------------------------------
  {
    name: "migrating on the source, importing on two nodes, no keys",
    make: async (fixture) => {
      await fixture.open("A", "B");
      await fixture.set("C", "IMPORTING", "A");
    },
    outcome: "fixed",
  },
  {
    name: "migrating on the source, importing on two nodes, keys on the source",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.set("C", "IMPORTING", "A");
    },
    outcome: "fixed",
  },
  {
    name: "migrating on the source, importing on two nodes, keys on the source and the target",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.set("C", "IMPORTING", "A");
      await fixture.moveKeys("A", "B", PART);
    },
    outcome: "fixed",
  },
  {
    name: "migrating on the source, importing on two nodes, keys on all three",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.set("C", "IMPORTING", "A");
      await fixture.moveKeys("A", "B", PART.slice(0, 2));
      await fixture.moveKeys("A", "C", PART.slice(2, 3));
    },
    outcome: "fixed",
  },
  {
    name: "migrating to one node, importing on another, keys on the source and the importing node",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.set("A", "MIGRATING", "B");
      await fixture.set("C", "IMPORTING", "A");
      await fixture.moveKeys("A", "C", PART);
    },
    outcome: "fixed",
  },
  {
    name: "migrating to one node, importing on two others",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.set("A", "MIGRATING", "B");
      await fixture.set("C", "IMPORTING", "A");
      await fixture.set("D", "IMPORTING", "A");
    },
    outcome: "fixed",
  },
  {
    name: "importing on two nodes, keys on both and on the owner",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.set("B", "IMPORTING", "A");
      await fixture.set("C", "IMPORTING", "A");
      await fixture.moveKeys("A", "B", PART.slice(0, 2));
      await fixture.moveKeys("A", "C", PART.slice(2, 3));
    },
    outcome: "fixed",
  },
  // --- Keys in two places -------------------------------------------------------------------------------------
  {
    name: "keys on both nodes with equal values",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.copy("A", "B", PART);
    },
    mixed: true,
    outcome: "fixed",
  },
  {
    name: "a key on both nodes with different values",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.runAsking("B", ["SET", fixture.key("string"), "written at the target"]);
    },
    outcome: "refused",
  },
  {
    name: "a key on both nodes with different values, with --cluster-replace",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.runAsking("B", ["SET", fixture.key("string"), "written at the target"]);
    },
    options: ["--cluster-replace"],
    outcome: "fixed",
  },
  {
    name: "keys on both nodes with different types, with --cluster-replace",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.runAsking(
        "B",
        ["RPUSH", fixture.key("string"), "an element"],
        ["SET", fixture.key("hash"), "a string"],
      );
    },
    options: ["--cluster-replace"],
    outcome: "fixed",
  },
  {
    name: "importing on the target only, equal values on the target and the owner",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.set("B", "IMPORTING", "A");
      await fixture.copy("A", "B", PART);
    },
    outcome: "fixed",
  },
  // --- No owner -----------------------------------------------------------------------------------------------
  {
    name: "unassigned slot, no keys",
    make: unassign,
    anyOwner: true,
    outcome: "fixed",
  },
  {
    name: "unassigned slot, keys on one node",
    make: async (fixture) => {
      await fixture.fill("A");
      await unassign(fixture);
    },
    outcome: "fixed",
  },
  {
    name: "unassigned slot, keys on a node other than its last owner",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.set("B", "IMPORTING", "A");
      await fixture.moveKeys("A", "B");
      await fixture.stable("B");
      await unassign(fixture);
    },
    outcome: "fixed",
  },
  {
    name: "unassigned slot, keys on two nodes",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.set("B", "IMPORTING", "A");
      await fixture.moveKeys("A", "B", PART.slice(0, 3));
      await fixture.stable("B");
      await unassign(fixture);
    },
    mixed: true,
    outcome: "fixed",
  },
  {
    name: "unassigned slot, equal keys on two nodes",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.copyToNonOwner("A", "B", PART.slice(0, 3));
      await unassign(fixture);
    },
    outcome: "fixed",
  },
  {
    name: "unassigned slot, still importing on the target, some keys moved",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.moveKeys("A", "B", PART);
      await unassign(fixture);
    },
    outcome: "fixed",
  },
  {
    name: "unassigned slot, still importing on the target, no keys",
    make: async (fixture) => {
      await fixture.open("A", "B");
      await unassign(fixture);
    },
    anyOwner: true,
    outcome: "fixed",
  },
  // --- Keys on an uninvolved node -----------------------------------------------------------------------------
  {
    name: "keys on a node that neither owns nor imports the slot, migrating on the source",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.copyToNonOwner("A", "C", PART);
      await fixture.set("A", "MIGRATING", "B");
      await fixture.set("B", "IMPORTING", "A");
    },
    outcome: "fixed",
  },
  // --- Several owners -----------------------------------------------------------------------------------------
  {
    name: "two nodes own the slot, keys on the first",
    make: async (fixture) => {
      await fixture.fill("A");
      await split(fixture);
    },
    undo: unite,
    options: ["--cluster-search-multiple-owners"],
    outcome: "fixed",
  },
  {
    name: "two nodes own the slot, keys on the first, without --cluster-search-multiple-owners",
    make: async (fixture) => {
      await fixture.fill("A");
      await split(fixture);
    },
    undo: unite,
    keepsKeys: true,
    long: true,
    outcome: "refused",
  },
  // --- A node that was forgotten ------------------------------------------------------------------------------
  {
    name: "the source forgot the target, keys on the source",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "D");
      await fixture.forget("A", "D");
    },
    undo: (fixture) => fixture.meet("A", "D"),
    long: true,
    outcome: "fixed",
  },
  {
    name: "the source forgot the target, some keys moved",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "D");
      await fixture.moveKeys("A", "D", REST);
      await fixture.forget("A", "D");
    },
    undo: (fixture) => fixture.meet("A", "D"),
    outcome: "fixed",
  },
  {
    name: "the target forgot the source, some keys moved",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "D");
      await fixture.moveKeys("A", "D", PART);
      await fixture.forget("D", "A");
    },
    undo: (fixture) => fixture.meet("D", "A"),
    outcome: "fixed",
  },
  // --- After a restart ----------------------------------------------------------------------------------------
  {
    name: "open on both nodes, some keys moved, the source restarted",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.moveKeys("A", "B", PART);
      await fixture.restart("A");
    },
    long: true,
    outcome: "fixed",
  },
  {
    name: "open on both nodes, some keys moved, the target restarted",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.moveKeys("A", "B", PART);
      await fixture.restart("B");
    },
    outcome: "fixed",
  },
  {
    name: "keys on a restarted node that neither owns nor imports the slot",
    make: async (fixture) => {
      await fixture.fill("A");
      await fixture.open("A", "B");
      await fixture.moveKeys("A", "B", REST);
      await fixture.stable("A");
      await fixture.stable("B");
      await fixture.restart("B");
    },
    outcome: "fixed",
  },
  {
    name: "unassigned slot, keys on a restarted node",
    make: async (fixture) => {
      await fixture.fill("A");
      await unassign(fixture);
      await fixture.restart("A");
    },
    outcome: "fixed",
  },
];

/**
 * Runs DELSLOTS on every node until the slot stays unassigned. One round may not be enough, because a
 * heartbeat in flight from the owner can reassign the slot.
 */
async function unassign({ cluster, slot }: SlotFixture): Promise<void> {
  const isUnassigned = async (): Promise<boolean> => {
    // A node on which the slot is already unassigned replies with an error.
    for (const { client } of cluster.nodes) void (await client.ask("CLUSTER", "DELSLOTS", slot));
    await cluster.untilHeartbeats(1);
    const views = await Promise.all(cluster.nodes.map(({ port }) => nodesOf(port)));
    return views.every((lines) => ownerIn(lines, slot) === undefined);
  };
  await eventually(isUnassigned, `slot ${slot} is unassigned on every node`);
}

/**
 * The cases run one after another on the same cluster, and a case may raise a node's configEpoch. Waits until
 * all nodes know the current epochs. Otherwise two nodes could pick the same configEpoch, and the winner of
 * that collision would take the slot.
 */
async function settleEpochs({ cluster }: SlotFixture): Promise<void> {
  await cluster.untilHeartbeats();
}

async function fillAndMovePart(fixture: SlotFixture): Promise<void> {
  await settleEpochs(fixture);
  await fixture.fill("A");
  await fixture.open("A", "B");
  await fixture.moveKeys("A", "B", PART);
}

/**
 * Makes a node the slot's owner with the commands that `fix` sends first, and waits until all nodes agree. If
 * A is a redis-server, also waits until A has deleted its keys of the slot.
 */
async function makeOwner(fixture: SlotFixture, name: string): Promise<void> {
  const { cluster, slot } = fixture;
  await fixture.stable(name);
  await fixture.run(
    name,
    ["MULTI"],
    ["CLUSTER", "DELSLOTS", slot],
    ["CLUSTER", "ADDSLOTS", slot],
    ["CLUSTER", "BUMPEPOCH"],
    ["EXEC"],
  );
  await fixture.untilOwner(name);
  if (cluster.node("A").role.kind === "redis") await fixture.untilEmpty("A");
}

/** Makes D a second owner of the slot. A forgets D first, so that A does not learn of the conflict. */
async function split(fixture: SlotFixture): Promise<void> {
  await settleEpochs(fixture);
  // With the highest configEpoch, D keeps its claim.
  await fixture.run("D", ["CLUSTER", "BUMPEPOCH"]);
  await fixture.forget("A", "D");
  await fixture.run(
    "D",
    ["MULTI"],
    ["CLUSTER", "DELSLOTS", fixture.slot],
    ["CLUSTER", "ADDSLOTS", fixture.slot],
    ["EXEC"],
  );
}

async function unite(fixture: SlotFixture): Promise<void> {
  await fixture.meet("A", "D");
}

/** Writes values far larger than the limits of Redis's compact encodings. */
async function fillBig(fixture: SlotFixture): Promise<void> {
  const many = Array.from({ length: 5000 }, (_, i) => `element number ${i}`);
  // A digest covers the text of each score, and Redis 7.0 writes an inexact fraction with more digits.
  const scored = many.flatMap((member, i) => [i / 4, member]);
  await fixture.run(
    "A",
    ["SET", fixture.key("string"), "x".repeat(1 << 20)],
    ["RPUSH", fixture.key("list"), ...many],
    ["SET", fixture.key("number"), Number.MAX_SAFE_INTEGER],
    ["SADD", fixture.key("set"), ...many],
    ["SADD", fixture.key("ints"), ...many.keys()],
    ["HSET", fixture.key("hash"), ...many.flatMap((field, i) => [field, i])],
    ["ZADD", fixture.key("zset"), ...scored],
    ["SET", fixture.key("expiring"), "y".repeat(100_000), "EX", 3600],
  );
}
