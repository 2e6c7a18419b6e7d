// Simulation tests of cluster membership: CLUSTER MEET, CLUSTER FORGET, restarts and address changes. They
// check that all nodes converge on members, roles, slot owners and epochs within a time limit.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { formatNodesConf } from "../../src/cluster/nodes-conf.ts";
import { hasFailed } from "../../src/cluster/node.ts";
import { World } from "./world.ts";
import { repetitions } from "../support/repetitions.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

const SLOTS = 16_384;

/** Creates nodes that have not met yet and divides the slots among the masters. */
function createUnjoined(
  masters: number,
  replicas: number,
  seed: number,
  withEpochs: boolean,
  delayMs?: [number, number],
): World {
  const world = new World({
    seed,
    masters,
    replicas,
    joined: false,
    ...(delayMs === undefined ? {} : { delayMs }),
  });
  for (const [i, node] of world.nodes.slice(0, masters).entries()) {
    const start = Math.round((i * SLOTS) / masters);
    const end = Math.round(((i + 1) * SLOTS) / masters) - 1;
    expect(world.ask(node.name, { type: "addSlots", ranges: [{ start, end }] })).toEqual({ status: "OK" });
    if (withEpochs) world.must(node.name, { type: "setConfigEpoch", epoch: i + 1 });
  }
  return world;
}

const epochs = (world: World): number[] => world.nodes.map((node) => node.machine.state.myself.configEpoch);

describe("convergence after CLUSTER MEET", () => {
  test.each([
    [6, 300],
    [12, 500],
    [30, 1000],
  ])("%d nodes converge within %d ms over 1 ms links", (count, withinMs) => {
    for (const seed of count > 12 ? [1] : [1, 2, 3, 4, 5]) {
      const world = createUnjoined(count, 0, seed, true);
      world.run(150);
      world.meetAll();
      expect(world.runUntil("agreed", withinMs)).toBeLessThanOrEqual(withinMs);
      expect(world.nodes.every((node) => node.machine.state.ok)).toBe(true);
    }
  });

  test("six nodes converge when delays of 1 to 20 ms reorder packets across links", () => {
    for (let seed = 1; seed <= repetitions(2, 20); seed++) {
      const world = createUnjoined(6, 0, seed, true, [1, 20]);
      world.run(150);
      world.meetAll();
      world.runUntil("agreed", 1500);
    }
  });

  test("six nodes converge while links keep breaking", () => {
    for (let seed = 1; seed <= repetitions(2, 20); seed++) {
      const world = createUnjoined(6, 0, seed, true, [1, 20]);
      world.run(150);
      world.meetAll();
      for (let n = 0; n < 60; n++) {
        world.run(10);
        world.breakLink();
      }
      world.runUntil("agreed", 10_000);
    }
  });

  test("nodes converge when each meets only the previous node", () => {
    for (let seed = 1; seed <= repetitions(2, 10); seed++) {
      const world = createUnjoined(6, 0, seed, true);
      world.run(150);
      for (const [i, node] of world.nodes.slice(1).entries()) {
        const { ip, port } = world.nodes[i]!;
        world.must(node.name, { type: "meet", ip, port, busPort: port + 10_000 });
      }
      world.runUntil("agreed", 500);
    }
  });

  test("three masters and three nodes that become their replicas converge", () => {
    const world = createUnjoined(3, 3, 5, true);
    world.run(150);
    world.meetAll();
    world.runUntil("agreed", 300);
    for (let i = 0; i < 3; i++) {
      const node = world.node(`m${i}`).id;
      expect(world.ask(`r${i}`, { type: "replicate", node })).toEqual({ status: "OK" });
      expect(world.node(`r${i}`).following).toBe(node);
    }
    world.runUntil("agreed", 100);
  });
});

test("masters that start with the same epoch end up with distinct epochs", () => {
  for (const count of [2, 6, 12]) {
    for (let seed = 1; seed <= repetitions(2, 5); seed++) {
      const world = createUnjoined(count, 0, seed, false, [1, 15]);
      world.run(150);
      world.meetAll();
      const settled = (): boolean =>
        world.disagreement() === undefined && new Set(epochs(world)).size === count;
      world.runUntil(settled, 5000);
    }
  }
});

test("the same seed reproduces a simulation exactly", () => {
  const run = (seed: number): string => {
    const world = createUnjoined(6, 3, seed, false, [1, 30]);
    world.meetAll();
    world.run(3000);
    const views = world.nodes.map((node) => formatNodesConf(node.machine.state));
    return `${world.sentMessages} ${world.sentBytes} ${views.join("")}`;
  };
  expect(run(1)).toBe(run(1));
  expect(run(1)).not.toBe(run(2));
});

test("the number of messages during and after a join is bounded", () => {
  const world = createUnjoined(12, 0, 3, true);
  world.run(150);
  world.meetAll();
  world.runUntil("agreed", 500);
  world.run(500);
  // Each of the 12 nodes has 11 peers. It sends each peer at most one message about each of the 10 remaining
  // nodes, plus up to 4 PINGs.
  expect(world.sentMessages).toBeLessThan(12 * 11 * (10 + 4));
  const before = world.sentMessages;
  world.run(10_000);
  // An idle node exchanges one PING and one PONG with each peer every half node timeout. It also pings one
  // random peer per second.
  expect(world.sentMessages - before).toBeLessThan(12 * 11 * 2 * 11 + 12 * 10 * 2);
});

describe("CLUSTER FORGET", () => {
  const knows = (world: World, name: string, id: string): boolean =>
    world.node(name).machine.state.nodes.has(id);

  test("propagates from one node to all nodes in either bus format and is permanent", () => {
    for (const seed of [1, 2, 3, 4]) {
      const world = new World({ seed, masters: 3, replicas: 3, spares: 2 });
      const gone = world.node("s1").id;
      expect(world.ask("m0", { type: "forget", node: gone })).toEqual({ status: "OK" });
      const others = ["m0", "m1", "m2", "r0", "r1", "r2", "s0"];
      world.runUntil(() => !others.some((name) => knows(world, name, gone)), 100);
      expect(world.ask("m1", { type: "forget", node: gone })).toEqual({ status: "OK" }); // redis-cli sends FORGET to every node
      world.run(90_000);
      expect(others.filter((name) => knows(world, name, gone))).toEqual([]);
    }
  });

  test("is not undone by a reconnect, whichever node sent the original MEET", () => {
    for (const seed of [1, 2, 3, 4, 5, 6]) {
      const world = createUnjoined(3, 0, seed, true);
      world.run(150);
      world.meetAll();
      world.runUntil("agreed", 1000);
      world.run(3000);
      for (const asked of world.nodes)
        for (const other of world.nodes) {
          if (asked === other) continue;
          world.must(asked.name, { type: "forget", node: other.id });
          world.run(5000);
          expect([seed, asked.name, other.name, knows(world, asked.name, other.id)]).toEqual([
            seed,
            asked.name,
            other.name,
            false,
          ]);
        }
    }
  });

  test("is not undone by a peer that has just sent a second MEET", () => {
    for (const seed of [1, 2, 3, 4, 5, 6]) {
      const world = new World({ seed, masters: 3 });
      const [asked, other] = seed % 2 === 0 ? (["m0", "m1"] as const) : (["m1", "m0"] as const);
      const idOf = (name: string): string => world.node(name).id;
      world.must(other, { type: "forget", node: idOf(asked) });
      world.run(1000);
      world.meet(other, asked);
      world.runUntil(() => knows(world, other, idOf(asked)), 1000);
      world.run(100);
      world.must(asked, { type: "forget", node: idOf(other) });
      world.run(5000);
      expect([seed, knows(world, asked, idOf(other))]).toEqual([seed, false]);
    }
  });

  test("reaches a node that was down", () => {
    const world = new World({ seed: 5, masters: 3, spares: 2 });
    const gone = world.node("s1").id;
    world.crash("s1");
    world.crash("m2");
    world.run(100);
    world.must("m0", { type: "forget", node: gone });
    world.run(10_000);
    world.restart("m2");
    world.runUntil(() => !knows(world, "m2", gone), 2000);
    world.run(90_000);
    for (const name of ["m0", "m1", "m2", "s0"]) expect(knows(world, name, gone)).toBe(false);
  });

  test.each([1000, 5000])("does not undo a MEET sent %d ms later", (laterMs) => {
    const world = new World({ seed: 6, masters: 3, spares: 2 });
    const { id } = world.node("s1");
    world.must("m0", { type: "forget", node: id });
    world.run(laterMs);
    world.meet("m1", "s1");
    world.run(50_000);
    expect(knows(world, "m1", id)).toBe(true);
    world.runUntil("agreed", 30_000);
  });

  test("does not make a replica forget its own master", () => {
    const world = new World({ seed: 7, masters: 3, replicas: 3 });
    const gone = world.node("m1").id;
    world.crash("m1");
    world.runUntil(() => hasFailed(world.node("m2").machine.state.nodes.get(gone)!), 10_000);
    world.must("m0", { type: "forget", node: gone });
    world.run(100);
    expect([knows(world, "m2", gone), knows(world, "r1", gone)]).toEqual([false, true]);
  });

  test("of a healthy master with slots applies only to the receiving node and expires after a minute", () => {
    const world = new World({ seed: 8, masters: 6 });
    const gone = world.node("m5").id;
    world.must("m0", { type: "forget", node: gone });
    world.run(50_000);
    expect(["m0", "m1", "m2", "m3", "m4"].filter((name) => !knows(world, name, gone))).toEqual(["m0"]);
    world.runUntil("agreed", 30_000);
  });

  test("on all nodes removes a crashed node from the cluster", () => {
    const world = new World({ seed: 12, masters: 4 });
    const gone = world.node("m3").id;
    world.crash("m3");
    world.run(10_000);
    for (const name of ["m0", "m1", "m2"]) world.must(name, { type: "forget", node: gone });
    world.run(90_000);
    for (const name of ["m0", "m1", "m2"]) {
      expect(world.node(name).machine.state.nodes.has(gone)).toBe(false);
      expect(world.node(name).machine.state.slots.owner(SLOTS - 1)).toBeUndefined();
    }
  });
});

test("a restarted node keeps its ID, slots and peers", () => {
  const world = new World({ seed: 21, masters: 6 });
  const { id } = world.node("m2");
  const slots = Buffer.from(world.node("m2").machine.state.myself.slots);
  world.crash("m2");
  world.run(300);
  world.restart("m2");
  world.runUntil("agreed", 2000);
  expect(world.node("m2").id).toBe(id);
  expect(Buffer.from(world.node("m2").machine.state.myself.slots).equals(slots)).toBe(true);
});

test("the cluster converges after all nodes restart at once", () => {
  const world = new World({ seed: 22, masters: 3, replicas: 3 });
  for (const node of world.nodes) world.crash(node.name);
  world.run(1000);
  for (const node of world.nodes) world.restart(node.name);
  world.runUntil("agreed", 3000);
  for (const i of [0, 1, 2]) expect(world.node(`r${i}`).following).toBe(world.node(`m${i}`).id);
});

test("a MEET between nodes of two clusters merges the clusters", () => {
  const world = createUnjoined(6, 0, 31, true);
  world.run(150);
  const meet = (from: string, to: string): void => {
    const { ip, port } = world.node(to);
    world.must(from, { type: "meet", ip, port, busPort: port + 10_000 });
  };
  for (const [from, to] of [
    ["m1", "m0"],
    ["m2", "m0"],
    ["m4", "m3"],
    ["m5", "m3"],
  ] as const)
    meet(from, to);
  world.run(1000);
  expect(world.node("m0").machine.state.nodes.size).toBe(3);
  meet("m5", "m2");
  world.runUntil("agreed", 1000);
});

test("an unanswered MEET is repeated within a second, even with a long node timeout", () => {
  const world = new World({ seed: 42, masters: 2, joined: false, nodeTimeoutMs: 15_000 });
  world.meetAll();
  world.runUntil(() => world.sentMessages > 0, 100);
  world.freezeLink();
  expect(world.runUntil("agreed", 1000)).toBeGreaterThan(400);
});

test("a MEET to an unreachable address times out", () => {
  const world = new World({ seed: 41, masters: 3 });
  world.must("m0", { type: "meet", ip: "10.9.9.9", port: 7000, busPort: 17_000 });
  expect(world.node("m0").machine.state.nodes.size).toBe(4);
  world.run(5000);
  expect(world.node("m0").machine.state.nodes.size).toBe(3);
});

test("peers learn the new address of a restarted node", () => {
  const world = new World({ seed: 51, masters: 4 });
  world.crash("m1");
  world.run(300);
  world.move("m1", "10.7.7.7", 7777);
  world.restart("m1");
  world.runUntil("agreed", 10_000);
  const seen = world.node("m3").machine.state.nodes.get(world.node("m1").id);
  expect(seen).toMatchObject({ ip: "10.7.7.7", port: 7777, busPort: 17_777 });
});

test.each([
  ["immediately", 0],
  ["after its partitioned replica reconnects", 10_000],
])("a master whose address is reused by a new node is replaced %s", (_, awayMs) => {
  const world = new World({ seed: 61, masters: 4, replicas: 4, compact: true });
  world.run(2000);
  world.crash("m1");
  world.node("m1").disk = "";
  world.restart("m1");
  world.run(500);
  world.partition(["r1"]);
  world.run(awayMs);
  world.heal();
  world.runUntil(() => world.node("r1").machine.state.myself.slotCount > 0, 5000);
});

test("a new node at a known address is not mistaken for the old node", () => {
  const world = new World({ seed: 61, masters: 4 });
  const old = world.node("m1").id;
  world.crash("m1");
  world.node("m1").disk = "";
  world.restart("m1");
  world.run(10_000);
  const seen = world.node("m0").machine.state.nodes.get(old);
  expect(seen).toMatchObject({ ip: "", port: 0 });
  expect(world.node("m0").machine.state.nodes.has(world.node("m1").id)).toBe(false);
});
