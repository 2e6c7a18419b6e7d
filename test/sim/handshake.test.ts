// Simulation tests of the CLUSTER MEET handshake with slow peers, lost links and expired handshakes. In the
// end either both nodes know each other or neither does. The sender (m0) is the node that runs CLUSTER MEET,
// and the receiver (m1) is the node that it contacts.
import { describe, expect, test } from "bun:test";
import { dropFlags } from "../../src/cluster/node.ts";
import { FLAG_MEET } from "../../src/cluster/bus/message.ts";
import { Random, seeded } from "../support/random.ts";
import { repetitions } from "../support/repetitions.ts";
import { World } from "./world.ts";

const TIMEOUT_MS = 3000;

function twoNodes(seed: number, compact: boolean): World {
  const world = new World({ seed, masters: 2, joined: false, nodeTimeoutMs: TIMEOUT_MS, compact });
  world.run(150);
  return world;
}

const knows = (world: World, name: string, other: string): boolean =>
  world.node(name).machine.state.nodes.has(world.node(other).id);

const timeouts = (world: World, name: string): string[] =>
  world.node(name).log.filter((line) => line.includes("handshake timeout"));

/** Stops the node from repeating a MEET, to imitate redis-server 7.0. */
function neverRepeatMeet(world: World, name: string): void {
  for (const peer of world.node(name).machine.state.peers()) {
    dropFlags(peer, FLAG_MEET);
    peer.isJoinPending = false;
  }
}

describe.each([
  ["compact frames", true],
  ["Redis's bus format", false],
])("with %s", (_, compact) => {
  test.each([600, 900, 1400, 2900])("a peer whose reply takes %d ms joins at the first attempt", (lagMs) => {
    const world = twoNodes(1, compact);
    world.pause("m1");
    world.meet("m0", "m1");
    world.run(10);
    world.cut("m0", "m1"); // only the first MEET arrives in time
    world.run(lagMs);
    world.resume("m1");
    world.runUntil(() => knows(world, "m0", "m1"), 10);
    world.heal();
    world.runUntil("agreed", 1500);
    expect(timeouts(world, "m0")).toEqual([]);
    world.run(5000);
    expect(world.node("m0").connections.size).toBe(compact ? 1 : 2);
  });

  test("a peer that reads the MEET after the sender's handshake expired completes the join", () => {
    const world = twoNodes(2, compact);
    world.pause("m1");
    world.meet("m0", "m1");
    world.run(TIMEOUT_MS + 500);
    expect(world.node("m0").machine.state.nodes.size).toBe(1);
    expect(world.node("m0").connections.size).toBe(0);
    expect(timeouts(world, "m0")).toEqual([expect.stringContaining("10.0.0.2:7002")]);
    world.resume("m1");
    world.runUntil("agreed", TIMEOUT_MS + 500);
  });

  test("the join completes after the reply to the receiver's handshake PING is lost", () => {
    const world = twoNodes(3, compact);
    world.meet("m0", "m1");
    world.runUntil(() => knows(world, "m0", "m1"), 100);
    world.cut("m0", "m1");
    world.run(2 * TIMEOUT_MS);
    expect([knows(world, "m1", "m0"), timeouts(world, "m1").length]).toEqual([false, 1]);
    world.heal();
    world.runUntil("agreed", 2 * TIMEOUT_MS);
  });

  test("the receiver resumes an expired handshake with a sender that never repeats its MEET", () => {
    const world = twoNodes(4, compact);
    world.meet("m0", "m1");
    world.runUntil(() => knows(world, "m0", "m1"), 100);
    neverRepeatMeet(world, "m0");
    world.cut("m0", "m1");
    world.run(2 * TIMEOUT_MS);
    expect(knows(world, "m1", "m0")).toBe(false);
    world.heal();
    world.runUntil("agreed", 2 * TIMEOUT_MS);
  });

  test("the sender resumes an expired handshake with a slow receiver that never sends MEET", () => {
    const world = twoNodes(7, compact);
    world.pause("m1");
    world.meet("m0", "m1");
    world.run(TIMEOUT_MS + 500);
    world.resume("m1");
    world.runUntil(() => knows(world, "m1", "m0"), 100);
    neverRepeatMeet(world, "m1");
    world.runUntil("agreed", 100);
    world.run(100);
    world.must("m0", { type: "forget", node: world.node("m1").id });
    world.run(5 * TIMEOUT_MS);
    expect(knows(world, "m0", "m1")).toBe(false);
  });

  test.each([
    ["m0", "m1"],
    ["m1", "m0"],
  ])("%s remembers %s when it is killed right after the handshake", (name, other) => {
    const world = twoNodes(5, compact);
    world.meet("m0", "m1");
    world.runUntil("agreed", 100);
    world.crash(name, false);
    world.restart(name);
    expect(knows(world, name, other)).toBe(true);
  });

  test.each([
    ["m0", "m1", "forget"],
    ["m1", "m0", "forget"],
    ["m0", "m1", "reset"],
    ["m1", "m0", "reset"],
  ] as const)("%s does not relearn %s after a %s right after the join", (name, other, type) => {
    const world = twoNodes(6, compact);
    world.meet("m0", "m1");
    world.runUntil("agreed", 100);
    world.run(5);
    world.must(name, type === "forget" ? { type, node: world.node(other).id } : { type, hard: false });
    world.run(5 * TIMEOUT_MS);
    expect(knows(world, name, other)).toBe(false);
  });

  test("random pauses, partitions and lost links never leave a join one-sided", () =>
    seeded((seeds) => {
      for (let run = 0; run < repetitions(25, 100); run++) joinDuringFaults(seeds.below(2 ** 31), compact);
    }));
});

function joinDuringFaults(seed: number, compact: boolean): void {
  const random = new Random(seed);
  const world = twoNodes(seed, compact);
  world.meet("m0", "m1");
  for (let n = 0; n < 12; n++) {
    const [name, other] = random.chance(0.5) ? (["m0", "m1"] as const) : (["m1", "m0"] as const);
    world.run(random.chance(0.7) ? random.between(0, 3) : random.between(100, 2 * TIMEOUT_MS));
    random.pick([
      () => world.pause(name),
      () => world.resume(name),
      () => world.cut(name, other),
      () => world.heal(),
      () => world.breakLink(),
      () => world.freezeLink(),
    ])();
  }
  world.heal();
  for (const { name } of world.nodes) world.resume(name);
  world.run(6 * TIMEOUT_MS);
  if (knows(world, "m0", "m1") !== knows(world, "m1", "m0")) world.fail("the join is one-sided");
  if (!knows(world, "m0", "m1") && timeouts(world, "m0").length === 0) world.fail("no timeout was logged");
}
