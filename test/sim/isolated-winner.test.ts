// Simulation tests of `cluster-write-acks` with a replica that wins an election and is partitioned before any
// node learns of the result. The winner takes the slots whenever it returns. Until then the old master must
// not acknowledge writes through its other replicas, because those writes would be lost.
//
// The protocol prevents this by fencing. Before an election, the candidate asks its siblings (the other
// replicas of its master) for their offsets. A sibling that has replied is fenced: it stops acknowledging the
// old master's writes until it knows the outcome of the election.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { competingCandidatesOf } from "../../src/cluster/failover/write-acks/fencing.ts";
import { isMaster } from "../../src/cluster/node.ts";
import { startShards, startInSync, type Shards, untilWriteAcked } from "./acked-chaos.ts";
import type { World } from "./world.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

/** Longer than any election, and than the write pause of a manual failover. */
const LONG_MS = 20_000;

const stateOf = (world: World, name: string) => world.node(name).machine.state;

/**
 * Runs a failover of m0 until the votes for its replica r0 are in flight. r3 is another replica of m0. The
 * process of m0 stays alive: in the "failed" case it is only paused.
 */
function voted(how: "failed" | "manual", replicas = 6): Shards {
  const shards = startInSync(1, replicas);
  const { world } = shards;
  if (how === "failed") world.pause("m0");
  else world.ask("r0", { type: "failover", how: "normal" });
  world.runUntil(() => ["m1", "m2"].every((name) => stateOf(world, name).lastVoteEpoch > 0), 6000);
  expect(stateOf(world, "r0").election.phase).toBe("voting");
  return shards;
}

function expectMaster(shards: Shards, name: string): void {
  const { world, streams } = shards;
  world.runUntil("agreed", LONG_MS);
  untilWriteAcked(shards, 0, LONG_MS);
  expect([world.ownerOf(0), streams.checkAckedWrites(world.node(name), 0)]).toEqual([name, undefined]);
}

describe.each(["failed", "manual"] as const)("the isolated winner of a failover (%s)", (how) => {
  test.each([false, true])(
    "has every acknowledged write when it returns (sibling restarted: %p)",
    (isRestarted) => {
      const shards = voted(how);
      const { world } = shards;
      world.partition(["r0"]);
      world.resume("m0");
      world.run(1000);
      expect(isMaster(stateOf(world, "r0").myself)).toBe(true);
      if (isRestarted) world.crash("r3", true);
      world.restart("r3");
      world.run(LONG_MS);
      world.heal();
      expectMaster(shards, "r0");
    },
  );

  test("is not replaced by a sibling that the old master sees as its only replica", () => {
    const shards = voted(how, 9);
    const { world } = shards;
    world.partition(["r0", "r6"]);
    world.resume("m0");
    world.run(LONG_MS);
    world.crash("m0");
    world.run(LONG_MS);
    const { log } = world.node("r3");
    log.length = 0;
    expect(isMaster(stateOf(world, "r3").myself)).toBe(false);
    // r3 must also not start an election after it switches to the winner, which is still marked as failed.
    world.heal();
    world.restart("m0");
    world.runUntil(() => world.node("r3").following === world.node("r0").id, LONG_MS);
    expect(log.filter((line) => line.startsWith("Starting a failover election"))).toEqual([]);
    world.runUntil("agreed", LONG_MS);
    untilWriteAcked(shards, 0, LONG_MS);
    expect(shards.streams.checkAckedWrites(world.ledger.ownerOf(0)!, 0)).toBeUndefined();
  });
});

describe("a candidate that crashes before it wins", () => {
  function died(): Shards {
    const shards = voted("manual");
    shards.world.crash("r0");
    shards.world.run(LONG_MS);
    expect(() => untilWriteAcked(shards, 0, 1000)).toThrow("not within");
    expect(shards.world.node("r3").log.filter((line) => line.includes("may have taken over"))).toHaveLength(
      1,
    );
    return shards;
  }

  test("reports the lost election after its restart, and writes resume", () => {
    const shards = died();
    shards.world.restart("r0");
    expectMaster(shards, "m0");
  });

  test("no longer fences its sibling once cluster-write-acks is 0", () => {
    const { world } = died();
    const sibling = world.node("r3");
    world.feed(sibling, { type: "configured", options: { ...sibling.machine.state.options, writeAcks: 0 } });
    world.runUntil(() => sibling.machine.state.replication.acked?.isFenced === false, 1000);
  });

  test("no longer fences its sibling after CLUSTER FORGET", () => {
    const shards = died();
    const { world } = shards;
    const { id } = world.node("r0");
    for (const { name, running } of world.nodes) if (running) world.ask(name, { type: "forget", node: id });
    expectMaster(shards, "m0");
  });
});

describe("a candidate that the master has removed from its in-sync replicas", () => {
  /**
   * Returns a cluster in which r0 fenced r3 and then crashed. m0 then announced r3 as its only in-sync
   * replica and crashed too.
   */
  function leftOut(): Shards {
    const shards = voted("manual");
    const { world } = shards;
    world.crash("r0");
    world.run(11_000); // m0 resumes writes
    world.crash("m0");
    world.run(4000);
    expect(stateOf(world, "r3").replication.acked?.inSyncReplicas).toEqual([world.node("r3").id]);
    expect(stateOf(world, "r3").election.phase).toBe("delayed");
    return shards;
  }

  test("lets its sibling take over after it restarts", () => {
    const { world } = leftOut();
    world.restart("r0");
    world.runUntil(() => isMaster(stateOf(world, "r3").myself), 2000);
  });

  test("does not prevent its sibling from winning when it starts an election with less data", () => {
    const shards = startInSync(1, 6);
    const { world } = shards;
    world.cut("m0", "r0");
    world.run(500);
    world.crash("m0");
    world.ask("r0", { type: "failover", how: "force" }); // so that r0 starts its election first
    world.runUntil(() => isMaster(stateOf(world, "r3").myself), 4000);
  });
});

test("a replica that is not yet in sync cannot complete a manual failover without its sibling's reply", () => {
  const shards = startShards(1, { seed: 1, replicas: 6, delayMs: [10, 10] });
  const { world } = shards;
  untilWriteAcked(shards, 0, 5000);
  shards.streams.save(world.node("r0")); // a replica without any data refuses the failover
  world.crash("r0");
  world.run(1000);
  world.restart("r0");
  world.cut("m0", "r0"); // prevent the sync until the master has paused writes
  world.run(500);
  world.ask("r0", { type: "failover", how: "normal" });
  world.runUntil(() => world.node("m0").writesPaused, 3000);
  world.heal();
  world.cut("r0", "r3");
  world.runUntil(() => stateOf(world, "r0").manual.phase === "ready", 4000);
  world.run(1000);
  expect(isMaster(stateOf(world, "r0").myself)).toBe(false);
});

test("a sibling that replied to two isolated winners acknowledges no write of the earlier winner", () => {
  const shards = startInSync(2, 9);
  const { world } = shards;
  world.crash("m0");
  const isVotedFor = (name: string): boolean => {
    const { election, myself } = stateOf(world, name);
    if (election.phase !== "voting") return false;
    const granted = `Failover auth granted to ${myself.id} for epoch ${election.epoch}`;
    return ["m1", "m2"].every((voter) => world.node(voter).log.includes(granted));
  };
  const winInIsolation = (): string => {
    const find = (): string | undefined => ["r0", "r3", "r6"].find(isVotedFor);
    world.runUntil(() => find() !== undefined, LONG_MS);
    const name = find()!;
    world.partition([name]);
    world.runUntil(() => isMaster(stateOf(world, name).myself), 100);
    return name;
  };
  const [earlier, later] = [winInIsolation(), winInIsolation()];
  world.crash(later, true); // a power failure also loses its unsent messages
  world.heal();
  world.restart("m0");
  world.run(LONG_MS);
  expect(world.node("m0").following).toBe(world.node(earlier).id);
  expect(() => untilWriteAcked(shards, 0, 1000)).toThrow("not within");
});

test("a sibling that wins a later election has every write that the isolated first winner acknowledged", () => {
  const shards = voted("failed");
  const { world } = shards;
  world.partition(["r0", "m0"]);
  world.resume("m0");
  world.run(1000);
  expect(world.node("m0").following).toBe(world.node("r0").id);
  world.ask("m1", { type: "bumpEpoch" }); // a newer epoch makes r3 restart its election, so r3 is still a candidate when the masters may vote again
  world.runUntil(() => isMaster(stateOf(world, "r3").myself), LONG_MS);
  world.heal();
  expectMaster(shards, "r3");
});

test("a candidate that cannot save its promotion acknowledges its master's writes again", () => {
  const shards = voted("manual", 3);
  shards.world.fillDisk("r0");
  shards.world.run(LONG_MS);
  shards.world.freeDisk("r0");
  expectMaster(shards, "m0");
});

test("a sibling that cannot save its fence does not reply to the candidate", () => {
  const shards = startInSync(1, 6);
  const { world } = shards;
  world.fillDisk("r3");
  world.ask("r0", { type: "failover", how: "force" });
  world.run(6000);
  expectMaster(shards, "m0");
});

test("the candidate chosen by a restarted master fences the remaining in-sync replicas", () => {
  const shards = startInSync(2, 9);
  const { world } = shards;
  const replicas = ["r0", "r3", "r6"];
  world.crash("m0");
  world.run(200);
  world.restart("m0");
  world.runUntil(() => replicas.some((name) => stateOf(world, name).election.phase === "voting"), 3000);
  expect(replicas.filter((name) => stateOf(world, name).fence === undefined)).toEqual([]);
});

test("a fence survives an automatic change of master but not CLUSTER REPLICATE", () => {
  const shards = voted("manual");
  const { world } = shards;
  const { state } = world.node("r3").machine;
  world.crash("r0");
  world.run(11_000);
  // Move all slots of m0 to a master from another shard.
  const { id, machine } = world.node("m1");
  for (let slot = 0; world.node("m1").machine.state.slots.owner(slot)?.id !== id; slot++)
    world.ask("m1", { type: "setSlot", slot, to: "node", node: id });
  world.ask("m1", { type: "bumpEpoch" });
  world.runUntil(() => state.myself.masterId === machine.state.myself.id, 5000);
  expect(competingCandidatesOf(state)).toEqual([world.node("r0").id]);
  world.ask("r3", { type: "replicate", node: world.node("m2").id });
  expect(competingCandidatesOf(state)).toEqual([]);
});
