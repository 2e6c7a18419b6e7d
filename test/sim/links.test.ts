// Simulation tests of cluster bus connections. Two slotmesh nodes share one connection, while a slotmesh node
// and a redis-server use two, one per direction. The nodes must return to these numbers after connections
// break.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { bytesOf } from "../../src/base/byte-text.ts";
import { repetitions } from "../support/repetitions.ts";
import { World } from "./world.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

/** Returns the number of connections between two nodes. */
function between(world: World, a: string, b: string): number {
  return [...world.node(a).connections].filter(({ peer }) => peer.node.name === b).length;
}

const connectionCount = (world: World): number =>
  world.nodes.reduce((sum, { connections }) => sum + connections.size, 0) / 2;

const isLinked = (world: World): boolean =>
  world.nodes.every(({ machine }) => [...machine.state.peers()].every(({ linkUp }) => linkUp));

describe("two slotmesh nodes share one connection", () => {
  test("after a join, with few extra connections during the join", () => {
    const world = new World({ seed: 1, masters: 12, joined: false, compact: true });
    world.run(150);
    world.meetAll();
    let maxConnections = 0;
    world.runUntil(() => {
      maxConnections = Math.max(maxConnections, connectionCount(world));
      return world.disagreement() === undefined && isLinked(world);
    }, 1000);
    world.run(1000);
    expect(connectionCount(world)).toBe((12 * 11) / 2);
    expect(maxConnections).toBeLessThan(((12 * 11) / 2) * 1.1);
  });

  test("after simultaneous connects and after many broken connections", () => {
    for (let seed = 1; seed <= repetitions(2, 20); seed++) {
      const world = new World({ seed, masters: 6, delayMs: [1, 20], compact: true });
      world.run(1000);
      expect(connectionCount(world)).toBe(15);
      for (let n = 0; n < 40; n++) {
        if (n % 4 === 0) world.freezeLink();
        else world.breakLink();
        world.run(30);
      }
      world.runUntil("agreed", 10_000);
      world.run(12_000); // a connection that never received data times out after ten seconds
      expect(connectionCount(world)).toBe(15);
      expect(isLinked(world)).toBe(true);
    }
  });

  test("which each node uses as both its inbound and its outbound link", () => {
    const world = new World({ seed: 2, masters: 2, compact: true });
    world.run(3000);
    for (const { machine } of world.nodes) {
      const [peer] = machine.state.peers();
      expect(peer!.link).toBeDefined();
      expect(peer!.inbound).toBe(peer!.link!);
    }
  });
});

test("no Pub/Sub message is lost while two connections are merged into one", () => {
  for (let seed = 1; seed <= repetitions(20, 200); seed++) {
    const world = new World({ seed, masters: 2, delayMs: [1, 30], compact: true });
    world.crash("m1");
    world.run(100);
    world.restart("m1");
    const wanted = new Map<string, string[]>([
      ["m0", []],
      ["m1", []],
    ]);
    for (const { subscribers } of world.nodes) subscribers.add("news");
    for (let n = 0; n < 200; n++) {
      for (const { name, machine } of world.nodes) {
        if (!isLinked(world)) continue;
        const other = name === "m0" ? "m1" : "m0";
        const payload = `${name} ${n}`;
        wanted.get(other)!.push(payload);
        expect([...machine.state.peers()][0]!.linkUp).toBe(true);
        world.must(name, {
          type: "publish",
          shard: false,
          channel: bytesOf("news"),
          payload: bytesOf(payload),
        });
      }
      world.run(1);
    }
    world.run(100);
    expect(wanted.get("m0")!.length).toBeGreaterThan(50);
    for (const { name, subscribers } of world.nodes)
      expect(wanted.get(name)!.filter((payload) => !subscribers.received.has(payload))).toEqual([]);
  }
});

test("a node that supports only Redis's format has two connections per peer, whatever it supported before a restart", () => {
  for (let seed = 1; seed <= repetitions(2, 10); seed++) {
    const world = new World({ seed, masters: 3, delayMs: [1, 20], compact: true });
    world.run(1000);
    for (const speaksCompact of [false, true]) {
      world.node("m1").supportsCompact = speaksCompact;
      world.crash("m1");
      world.run(200);
      world.restart("m1");
      world.runUntil("agreed", 5000);
      world.run(3000);
      for (const other of ["m0", "m2"]) expect(between(world, "m1", other)).toBe(speaksCompact ? 1 : 2);
      expect(between(world, "m0", "m2")).toBe(1);
      expect(isLinked(world)).toBe(true);
    }
  }
});

test("both ends detect a silently dropped connection and reconnect", () => {
  for (let seed = 1; seed <= repetitions(2, 20); seed++) {
    const world = new World({ seed, masters: 3, nodeTimeoutMs: 2000, compact: true });
    world.run(1000);
    const [connection] = world.node("m0").connections;
    const other = connection!.peer.node;
    world.network.freeze(connection!);
    world.runUntil(() => connection!.isClosed && connection!.peer.isClosed && isLinked(world), 4000);
    world.run(1000);
    expect(between(world, "m0", other.name)).toBe(1);
    for (const { machine } of world.nodes) expect(machine.state.ok).toBe(true);
  }
});
