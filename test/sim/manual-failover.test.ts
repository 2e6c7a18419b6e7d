// Simulation tests of CLUSTER FAILOVER.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { isMaster, isReplica } from "../../src/cluster/node.ts";
import { repetitions } from "../support/repetitions.ts";
import { World } from "./world.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

const takesOver = (world: World, name: string) => (): boolean => isMaster(world.node(name).state.myself);

describe("CLUSTER FAILOVER", () => {
  test("the replica and its master swap roles, with writes paused until the swap is complete", () => {
    for (let seed = 1; seed <= repetitions(2, 5); seed++) {
      const world = new World({ seed, masters: 3, replicas: 3 });
      world.node("m0").offset = 1234;
      expect(world.ask("r0", { type: "failover", how: "normal" })).toEqual({ status: "OK" });
      world.runUntil(() => world.node("m0").writesPaused, 100);
      world.runUntil(takesOver(world, "r0"), 1000);
      world.runUntil("agreed", 1000);
      expect(world.ownerOf(0)).toBe("r0");
      expect(world.node("r0").offset).toBe(1234);
      expect(world.node("m0").following).toBe(world.node("r0").id);
      expect(world.node("m0").writesPaused).toBe(false);
    }
  });

  test("an immediate failback succeeds although the new master does not know its new replica yet", () => {
    for (let seed = 1; seed <= repetitions(2, 20); seed++) {
      const world = new World({ seed, masters: 3, replicas: 3, delayMs: [1, 20] });
      world.node("m0").offset = 14; // the size of one replication PING, which a real master would have sent
      world.must("r0", { type: "failover", how: "normal" });
      world.runUntil(takesOver(world, "r0"), 1000);
      world.runUntil(() => isReplica(world.node("m0").machine.state.myself), 1000);
      expect(world.ask("m0", { type: "failover", how: "normal" })).toEqual({ status: "OK" });
      world.runUntil(takesOver(world, "m0"), 1500);
    }
  });

  test("the failover times out and writes resume if the replica cannot catch up", () => {
    const world = new World({ seed: 17, masters: 3, replicas: 3 });
    world.node("m0").offset = 1000;
    world.node("r0").stuck = true;
    world.must("r0", { type: "failover", how: "normal" });
    world.run(1000);
    expect(world.node("m0").writesPaused).toBe(true);
    world.run(5000);
    expect(world.node("m0").writesPaused).toBe(false);
    expect(world.ownerOf(0)).toBe("m0");
  });

  test("the request of a second replica renews the master's write pause", () => {
    const world = new World({ seed: 17, masters: 3, replicas: 4 });
    world.node("m0").offset = 1000;
    const siblings = ["r0", "r3"];
    for (const name of siblings) world.node(name).stuck = true;
    for (const name of siblings) {
      expect(world.ask(name, { type: "failover", how: "normal" })).toEqual({ status: "OK" });
      world.run(3000);
    }
    expect(world.node("m0").writesPaused).toBe(true); // r0 has timed out, but r3 relies on the final offset
    world.run(3000);
    expect(world.node("m0").writesPaused).toBe(false);
  });

  /** Repeats CLUSTER FAILOVER on each replica whose attempt has timed out, until all replicas are masters. */
  function retryUntilPromoted(world: World, replicas: readonly string[], how: "normal" | "force"): void {
    const isDone = (name: string): boolean => takesOver(world, name)();
    world.runUntil(() => {
      for (const name of replicas) {
        const { manual } = world.node(name).machine.state;
        if (!isDone(name) && manual.phase === "idle") world.must(name, { type: "failover", how });
      }
      return replicas.every(isDone);
    }, 30_000);
  }

  test("concurrent failovers in all shards get distinct epochs", () => {
    for (let seed = 1; seed <= repetitions(2, 20); seed++) {
      const world = new World({ seed, masters: 3, replicas: 3, delayMs: [1, 60] });
      const replicas = ["r0", "r1", "r2"];
      for (const name of replicas)
        world.later(world.random() * 100, () => world.must(name, { type: "failover", how: "normal" }));
      world.run(2000);
      retryUntilPromoted(world, replicas, "normal");
      const epochs = replicas.map((name) => world.node(name).machine.state.myself.configEpoch);
      expect(new Set(epochs).size).toBe(3);
      world.runUntil("agreed", 10_000);
      expect([0, 8000, 16_383].map((slot) => world.ownerOf(slot))).toEqual(replicas);
    }
  });

  test("retried failovers in all shards succeed although each master first voted for its own replica", () => {
    const world = new World({ seed: 1, masters: 3, replicas: 3 });
    const replicas = ["r0", "r1", "r2"];
    for (const name of replicas) {
      for (const master of ["m0", "m1", "m2"]) if (master[1] !== name[1]) world.cut(name, master);
      world.must(name, { type: "failover", how: "force" });
    }
    world.run(100);
    world.heal();
    retryUntilPromoted(world, replicas, "force");
  });

  test("FORCE works without the master, and TAKEOVER works without a majority", () => {
    const world = new World({ seed: 18, masters: 3, replicas: 3 });
    world.crash("m0");
    world.run(500);
    expect(world.ask("r0", { type: "failover", how: "normal" })).toMatchObject({ error: expect.any(String) });
    world.must("r0", { type: "failover", how: "force" });
    world.runUntil(takesOver(world, "r0"), 500);
    world.run(3000);
    world.crash("m1");
    world.crash("r0");
    world.run(500);
    world.must("r1", { type: "failover", how: "takeover" });
    expect(isMaster(world.node("r1").machine.state.myself)).toBe(true);
    world.runUntil(() => world.ownerOf(8000) === "r1", 1000);
  });
});
