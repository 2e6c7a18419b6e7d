// Simulation tests of `cluster-write-acks`, the number of replicas that must acknowledge a write before the
// client gets its reply. After any crash or partition, a shard either has a master with every acknowledged
// write or has no master.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { isMaster } from "../../src/cluster/node.ts";
import { pickSeed } from "../support/random.ts";
import { startShards, runWithFaults, untilWriteAcked } from "./acked-chaos.ts";
import type { SimNode } from "./sim-node.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

const RUNS = Number(process.env["SLOTMESH_RUNS"] ?? 12);
const FAILOVER_MS = 2250;

const isServingMaster = ({ machine: { state } }: SimNode): boolean => isMaster(state.myself) && state.ok;

describe("a master with cluster-write-acks 1", () => {
  test("is replaced promptly after a crash by a replica that has every acknowledged write", () => {
    for (let seed = 1; seed <= 10; seed++) {
      const shards = startShards(1, { seed, replicas: 6, delayMs: [1, 20] });
      untilWriteAcked(shards, 0, 5000);
      shards.world.run(1000);
      shards.world.crash("m0");
      const isReplaced = (): boolean => ["r0", "r3"].some((name) => isServingMaster(shards.world.node(name)));
      shards.world.runUntil(isReplaced, FAILOVER_MS);
      untilWriteAcked(shards, 0, 500); // the other replica has connected to the new master
    }
  });

  test.each([3, 6])(
    "is replaced when it is paused with its links open (%d replicas in the cluster)",
    (replicas) => {
      const shards = startShards(1, { seed: 1, replicas });
      const { world } = shards;
      untilWriteAcked(shards, 0, 5000);
      world.run(1000);
      world.pause("m0");
      const isPromoted = (node: SimNode): boolean => node.name.startsWith("r") && isServingMaster(node);
      world.runUntil(() => world.nodes.some(isPromoted), FAILOVER_MS + 1000); // detection starts at the next PING
      world.resume("m0");
      world.runUntil("agreed", 5000);
      untilWriteAcked(shards, 0, 5000);
    },
  );

  test("is replaced after an immediate restart, because it has lost its in-memory data", () => {
    for (let seed = 1; seed <= 10; seed++) {
      const shards = startShards(1, { seed, replicas: 3, delayMs: [1, 20] });
      untilWriteAcked(shards, 0, 5000);
      shards.world.run(1000);
      shards.world.crash("m0");
      shards.world.restart("m0");
      shards.world.runUntil(() => isServingMaster(shards.world.node("r0")), 3000);
      untilWriteAcked(shards, 0, 5000);
    }
  });

  test("is replaced only by TAKEOVER if the candidate cannot reach its sibling, which may have more data", () => {
    const shards = startShards(1, { seed: 1, replicas: 6 });
    const { world } = shards;
    untilWriteAcked(shards, 0, 5000);
    for (const name of ["m0", "r3"]) world.crash(name);
    world.run(20_000);
    expect(isMaster(world.node("r0").machine.state.myself)).toBe(false);
    expect(world.ask("r0", { type: "failover", how: "force" })).toEqual({ status: "OK" });
    world.run(6000);
    expect(isMaster(world.node("r0").machine.state.myself)).toBe(false);
    expect(world.ask("r0", { type: "failover", how: "takeover" })).toEqual({ status: "OK" });
    expect(isMaster(world.node("r0").machine.state.myself)).toBe(true);
  });

  test("remains master when its whole shard restarts", () => {
    const shards = startShards(1, { seed: 1, replicas: 3 });
    const { world } = shards;
    untilWriteAcked(shards, 0, 5000);
    for (const name of ["r0", "m0"]) world.crash(name);
    for (const name of ["m0", "r0"]) world.restart(name);
    untilWriteAcked(shards, 0, 10_000);
    expect(isServingMaster(world.node("m0"))).toBe(true);
  });
});

const first = pickSeed();

test.each(Array.from({ length: RUNS }, (_, i) => first + i))(
  "no acknowledged write is lost under random faults, seed %d",
  runWithFaults,
);
