// Simulation tests of FAIL propagation: every node that needs to know of a failure learns of it, even after a
// partition, and the number of FAIL messages stays bounded. For each failure, the healthy nodes are ranked by
// node ID, starting after the failed node. Only the first `IMMEDIATE_RANKS` nodes broadcast a FAIL
// immediately.
import { expect, setDefaultTimeout, test } from "bun:test";
import { IMMEDIATE_RANKS } from "../../src/cluster/gossip/fail-broadcast.ts";
import { hasFailed, isMaster } from "../../src/cluster/node.ts";
import { repetitions } from "../support/repetitions.ts";
import type { SimNode } from "./sim-node.ts";
import { World } from "./world.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

const TIMEOUT_MS = 2000;

test("only a few nodes broadcast each failure", () => {
  const world = new World({ seed: 1, masters: 20, replicas: 20, nodeTimeoutMs: TIMEOUT_MS, compact: true });
  const dead = world.nodes.slice(0, 6).map(({ name, id }) => ({ name, id }));
  for (const { name } of dead) world.crash(name);
  const living = world.nodes.filter(({ running }) => running);
  const knows = ({ machine: { state } }: SimNode): boolean =>
    dead.every(({ id }) => hasFailed(state.nodes.get(id)!));
  world.runUntil(() => living.every(knows), TIMEOUT_MS + 250);
  world.runUntil("agreed", 1000);
  world.run(1000); // let all delayed broadcasts fire
  const sent = (type: "fail" | "authRequest"): number =>
    living.reduce((sum, { machine }) => sum + (machine.state.sent.get(type) ?? 0), 0);
  // A failover candidate sends a FAIL before each vote request. Subtract those FAIL messages.
  const forEachFailure = (sent("fail") - sent("authRequest")) / dead.length;
  const others = living.length - 1;
  // The first `IMMEDIATE_RANKS` nodes broadcast to all nodes. The remaining nodes send FAIL only to the
  // failed master's replica.
  expect(forEachFailure).toBeWithin(others, IMMEDIATE_RANKS * others + living.length);
});

test("a replica takes over although it still reaches its master and misses the immediate FAIL broadcasts", () => {
  for (let seed = 1; seed <= repetitions(1, 4); seed++) {
    const world = new World({ seed, masters: 10, replicas: 10, nodeTimeoutMs: TIMEOUT_MS, compact: true });
    const separate = (a: string, b: string): void => {
      world.cut(a, b);
      world.cut(b, a);
    };
    world.run(2000);
    for (const { name } of world.nodes) if (name !== "m9" && name !== "r9") separate("m9", name);
    // These nodes' IDs come right after m9's, so they have the first ranks and broadcast the FAIL.
    for (let i = 0; i < IMMEDIATE_RANKS; i++) separate("r9", `r${i}`);
    world.runUntil(() => isMaster(world.node("r9").machine.state.myself), 2 * TIMEOUT_MS);
  }
});

test("a replica that was partitioned when its master failed takes over after the partition heals", () => {
  for (let seed = 1; seed <= repetitions(1, 2); seed++) {
    const world = new World({ seed, masters: 15, replicas: 15, nodeTimeoutMs: TIMEOUT_MS, compact: true });
    world.partition(["r0"]);
    world.crash("m0");
    world.run(4 * TIMEOUT_MS);
    world.heal();
    world.runUntil(() => isMaster(world.node("r0").machine.state.myself), TIMEOUT_MS);
  }
});

test("the replica with the highest offset wins although it is briefly paused when the failure is detected", () => {
  for (let seed = 1; seed <= repetitions(1, 4); seed++) {
    const world = new World({ seed, masters: 3, replicas: 6, nodeTimeoutMs: TIMEOUT_MS, compact: true });
    world.node("m0").offset = 1000;
    world.run(2500);
    world.node("r0").stuck = true;
    world.node("m0").offset = 5000;
    world.run(TIMEOUT_MS);
    world.crash("m0", false);
    world.run(TIMEOUT_MS - 20);
    world.pause("r3");
    world.run(300);
    world.resume("r3");
    world.runUntil("agreed", TIMEOUT_MS);
    expect(world.ownerOf(0)).toBe("r3");
  }
});
