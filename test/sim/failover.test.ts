// Simulation tests of automatic failover: master crashes, elections, network partitions and clock jumps.
// Masters are named m0, m1, … and replicas r0, r1, …, assigned to the masters round-robin.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { FLAG_FAIL } from "../../src/cluster/bus/message.ts";
import { addFlags, hasFailed, isMaster } from "../../src/cluster/node.ts";
import type { SimNode } from "./sim-node.ts";
import { World } from "./world.ts";
import { repetitions } from "../support/repetitions.ts";

// Simulations are CPU-bound and can be slow on a busy machine.
setDefaultTimeout(120_000);

const TIMEOUT_MS = 2000;
/** Time allowed for failure detection, the FAIL quorum and the election. */
const FAILOVER_MS = TIMEOUT_MS + 250;

const seesFailed = (world: World, observer: string, seen: string, id = world.node(seen).id): boolean => {
  const node = world.node(observer).machine.state.nodes.get(id);
  return node !== undefined && hasFailed(node);
};
const isOk = (world: World, name: string): boolean => world.node(name).machine.state.ok;
const takesOver = (world: World, name: string): (() => boolean) => {
  return () => isMaster(world.node(name).machine.state.myself);
};

describe("master failure", () => {
  test("the majority marks a crashed master as FAIL and its replica takes over its slots", () => {
    for (let seed = 1; seed <= repetitions(2, 10); seed++) {
      const world = new World({ seed, masters: 3, replicas: 3 });
      const dead = world.node("m0").id;
      world.crash("m0");
      expect(world.runUntil("agreed", FAILOVER_MS)).toBeGreaterThan(TIMEOUT_MS);
      expect(world.ownerOf(0)).toBe("r0");
      expect(seesFailed(world, "m1", "m0", dead)).toBe(true);
    }
  });

  test("a replaced master restarts as a replica of the promoted replica", () => {
    const world = new World({ seed: 3, masters: 3, replicas: 3 });
    world.crash("m0");
    world.runUntil(takesOver(world, "r0"), FAILOVER_MS);
    world.run(500);
    world.restart("m0");
    world.runUntil(() => world.node("m0").following === world.node("r0").id, 1000);
    world.runUntil("agreed", 1000);
    expect(world.ownerOf(0)).toBe("r0");
    expect(isMaster(world.node("m0").machine.state.myself)).toBe(false);
  });

  test("a replaced master never serves its former slots after a restart", () => {
    for (let seed = 1; seed <= repetitions(2, 10); seed++) {
      const world = new World({ seed, masters: 3, replicas: 3, delayMs: [1, 50] });
      world.crash("m0");
      world.runUntil(takesOver(world, "r0"), FAILOVER_MS);
      world.run(500);
      world.restart("m0");
      const { serveHere } = world.node("m0").machine;
      let served = false;
      const isBack = (): boolean => {
        served ||= serveHere[0] === 1;
        return world.disagreement() === undefined;
      };
      world.runUntil(isBack, 3000);
      expect(served).toBe(false);
    }
  });

  test("a master that was replaced while paused never serves its former slots after it resumes", () => {
    for (let seed = 1; seed <= repetitions(2, 10); seed++) {
      const world = new World({ seed, masters: 3, replicas: 3, delayMs: [1, 50] });
      world.pause("m0");
      world.runUntil(takesOver(world, "r0"), FAILOVER_MS + TIMEOUT_MS);
      world.run(seed * 1000);
      const { serveHere } = world.node("m0").machine;
      expect(serveHere[0]).toBe(1);
      world.resume("m0");
      let served = false;
      const isBack = (): boolean => {
        served ||= serveHere[0] === 1;
        return world.disagreement() === undefined;
      };
      world.run(1);
      world.runUntil(isBack, 4000);
      expect(served).toBe(false);
      expect(world.ownerOf(0)).toBe("r0");
    }
  });

  test("a resumed replica ignores stale FAIL messages about a master that has recovered", () => {
    for (let seed = 1; seed <= repetitions(2, 10); seed++) {
      const world = new World({ seed, masters: 3, replicas: 3 });
      world.pause("r0");
      world.partition(["m0"]);
      world.runUntil(() => seesFailed(world, "m1", "m0"), 2 * TIMEOUT_MS);
      world.heal();
      world.run(3 * TIMEOUT_MS);
      expect(isOk(world, "m0")).toBe(true);
      world.resume("r0");
      world.run(2 * TIMEOUT_MS);
      expect(world.node("r0").log.filter((text) => text.includes("election"))).toEqual([]);
    }
  });

  test("two masters that crash together are replaced in quick succession", () => {
    for (let seed = 1; seed <= repetitions(2, 50); seed++) {
      const world = new World({ seed, masters: 5, replicas: 5, delayMs: [1, 60], compact: true });
      world.run(1000);
      world.crash("m0");
      world.crash("m3");
      world.runUntil("agreed", FAILOVER_MS + 750);
    }
  });

  test("a paused replica replaces its crashed master after it resumes", () => {
    const world = new World({ seed: 8, masters: 3, replicas: 3 });
    world.pause("r0");
    world.crash("m0");
    world.run(3 * TIMEOUT_MS);
    world.resume("r0");
    world.runUntil(takesOver(world, "r0"), TIMEOUT_MS + 1500);
  });

  test("a paused master that was not replaced serves its slots again after it resumes", () => {
    const world = new World({ seed: 2, masters: 3 });
    world.pause("m0");
    world.run(10_000);
    world.resume("m0");
    world.runUntil(() => isOk(world, "m0"), 4000);
    world.runUntil("agreed", 10_000);
    expect(world.ownerOf(0)).toBe("m0");
  });

  test("a node clears a late FAIL flag for a healthy master after two node timeouts", () => {
    for (let seed = 1; seed <= repetitions(2, 40); seed++) {
      const world = new World({ seed, masters: 9, delayMs: [1, 60], compact: true });
      const late = world.node("m1");
      const seen = late.machine.state.nodes.get(world.node("m0").id)!;
      addFlags(seen, FLAG_FAIL);
      seen.failedAtMs = world.clockOf(late);
      world.runUntil(() => !hasFailed(seen), 2.5 * TIMEOUT_MS + 200);
    }
  });

  test("a restarted master that reaches no peer waits two seconds before it serves", () => {
    const world = new World({ seed: 4, masters: 1, replicas: 1 });
    world.crash("r0");
    world.crash("m0");
    world.restart("m0");
    world.run(1900);
    expect(isOk(world, "m0")).toBe(false);
    world.runUntil(() => isOk(world, "m0"), 300);
  });

  test("the replica with the highest offset is promoted", () => {
    for (let seed = 1; seed <= repetitions(2, 10); seed++) {
      const world = new World({ seed, masters: 3, replicas: 6, options: { fastFail: "no" } });
      world.node("m0").offset = 5000;
      world.run(2500);
      world.crash("m0");
      world.node("r0").offset = 4000;
      world.run(150);
      world.runUntil("agreed", FAILOVER_MS);
      expect(world.ownerOf(0)).toBe("r3");
      expect(world.node("r0").following).toBe(world.node("r3").id);
    }
  });

  test("losing a master without replicas takes the cluster down only with cluster-require-full-coverage", () => {
    for (const requireFullCoverage of [true, false]) {
      const world = new World({ seed: 5, masters: 3, options: { requireFullCoverage } });
      world.crash("m2");
      world.run(10_000);
      expect(isOk(world, "m0")).toBe(!requireFullCoverage);
      world.restart("m2");
      world.runUntil("agreed", 10_000);
      expect(["m0", "m1", "m2"].every((name) => isOk(world, name))).toBe(true);
    }
  });

  test("a replica with cluster-replica-no-failover is not promoted", () => {
    const world = new World({ seed: 6, masters: 3, replicas: 3, options: { noFailover: true } });
    world.crash("m0");
    world.run(20_000);
    expect(isMaster(world.node("r0").machine.state.myself)).toBe(false);
  });

  test.each([true, false])(
    "the age of a replica's data counts only with async-replication: %p",
    (isAsync) => {
      const old = { validityFactor: 1, replicationPingPeriodSec: 1, isAsync };
      const world = new World({ seed: 7, masters: 3, replicas: 3, options: old });
      world.node("r0").staleMs = 10_000;
      world.crash("m0");
      world.run(20_000);
      expect(isMaster(world.node("r0").machine.state.myself)).toBe(!isAsync);
    },
  );

  test("a replica that never connected to the master is not promoted, whatever its previous role", () => {
    for (const name of ["s0", "r0"]) {
      const world = new World({ seed: 7, masters: 3, replicas: 1, spares: 1 });
      world.cut(name, "m1");
      expect(world.ask(name, { type: "replicate", node: world.node("m1").id })).toEqual({ status: "OK" });
      world.crash("m1");
      world.run(20_000);
      expect(isMaster(world.node(name).machine.state.myself)).toBe(false);
    }
  });

  // With one redis-server among three masters, m0 and r0 would be two of the shard's three voters.
  test.each([true, false])(
    "the second replica is promoted if the promoted replica crashes before they have synchronized, compact: %p",
    (compact) => {
      const world = new World({ seed: 7, masters: 3, replicas: 6, compact });
      world.node("r3").stuck = true;
      world.node("r0").offset = 5000;
      world.crash("m0");
      world.runUntil(takesOver(world, "r0"), FAILOVER_MS);
      world.runUntil(() => world.node("r3").following === world.node("r0").id, 1000);
      world.crash("r0");
      world.runUntil(takesOver(world, "r3"), FAILOVER_MS);
    },
  );

  test("a replica that switched masters can be promoted only after its full sync", () => {
    const world = new World({ seed: 7, masters: 3, replicas: 1 });
    const master = world.node("m1");
    world.cut("r0", "m1");
    expect(world.ask("r0", { type: "replicate", node: master.id })).toEqual({ status: "OK" });
    world.crash("m1");
    world.run(20_000);
    expect(isMaster(world.node("r0").machine.state.myself)).toBe(false);
    world.heal();
    world.restart("m1");
    world.runUntil(() => world.node("r0").link === "up", 5000);
    world.run(1000);
    world.crash("m1");
    world.runUntil(takesOver(world, "r0"), FAILOVER_MS);
  });

  test("a replica with the previous master's data replaces a promoted sibling that it never reached", () => {
    for (let seed = 1; seed <= repetitions(2, 5); seed++) {
      // With one redis-server among three masters, the two crashed nodes could be two of the shard's three voters.
      const world = new World({ seed, masters: 3, replicas: 6, compact: seed % 2 === 1 });
      world.crash("m0");
      const siblings = [world.node("r0"), world.node("r3")];
      world.runUntil(() => siblings.some((node) => takesOver(world, node.name)()), FAILOVER_MS + 1000);
      const [promoted, other] = takesOver(world, "r0")() ? siblings : siblings.toReversed();
      world.cut(other!.name, promoted!.name); // prevent the sync
      world.runUntil(() => other!.following === promoted!.id, 1000);
      world.crash(promoted!.name);
      world.runUntil(takesOver(world, other!.name), 3 * FAILOVER_MS);
    }
  });

  test("a master that crashes during a total network outage is replaced soon after the outage ends", () => {
    for (let seed = 1; seed <= repetitions(2, 12); seed++) {
      const world = new World({ seed, masters: 3, replicas: 3, delayMs: [1, 20] });
      world.run(2000);
      for (const a of world.nodes) for (const b of world.nodes) if (a !== b) world.cut(a.name, b.name);
      world.run(100);
      world.crash("m0");
      world.run(TIMEOUT_MS * 1.5 + seed * 50);
      world.heal();
      world.runUntil(takesOver(world, "r0"), 2500);
    }
  });

  test("a master that only its replica still sees as failed is not replaced", () => {
    const world = new World({ seed: 1, masters: 3, replicas: 1 });
    world.run(2000);
    world.partition(["m0"]);
    world.fillDisk("m2"); // blocks one of the two votes that the replica needs
    world.runUntil(
      () => ["m1", "m2", "r0"].every((observer) => seesFailed(world, observer, "m0")),
      3 * TIMEOUT_MS,
    );
    world.run(500);
    world.heal();
    world.cut("r0", "m0");
    world.cut("m0", "r0");
    world.runUntil(() => !seesFailed(world, "m1", "m0") && !seesFailed(world, "m2", "m0"), 5 * TIMEOUT_MS);
    world.freeDisk("m2");
    world.run(10 * TIMEOUT_MS);
    expect(takesOver(world, "r0")()).toBe(false);
  });

  test("masters that crash one after another are each replaced", () => {
    const world = new World({ seed: 8, masters: 5, replicas: 5 });
    for (const i of [0, 1]) {
      world.crash(`m${i}`);
      world.runUntil("agreed", FAILOVER_MS);
    }
    expect(world.ownerOf(0)).toBe("r0");
    expect(world.ownerOf(4000)).toBe("r1");
  });
});

describe("elections", () => {
  test("the first election succeeds, whichever node detects the failure first", () => {
    for (let seed = 1; seed <= repetitions(2, 20); seed++) {
      const world = new World({ seed, masters: 5, replicas: 5, delayMs: [1, 300] });
      // Each node detects the failure with its own PING, so the detection times differ by up to half a node
      // timeout. When the first nodes reach the FAIL quorum, many voters have not detected the failure yet.
      world.pause("m0");
      // A lost election would add eight seconds and exceed this limit.
      world.runUntil(takesOver(world, "r0"), FAILOVER_MS + TIMEOUT_MS);
    }
  });

  test("concurrent elections in several shards all succeed", () => {
    for (let seed = 1; seed <= repetitions(1, 8); seed++) {
      const world = new World({ seed, masters: 8, replicas: 16, delayMs: [1, 5] });
      for (const name of ["m0", "m1", "m2"]) world.crash(name);
      const isServed = (slot: number): boolean => world.ownerOf(slot)?.startsWith("r") === true;
      world.runUntil(() => [0, 2048, 4096].every(isServed), FAILOVER_MS);
    }
  });
});

describe("with cluster-fast-fail", () => {
  const FAST = { nodeTimeoutMs: 15_000, options: { fastFail: "yes" as const } };

  test("a master whose port refuses connections is replaced at once by the replica with the highest offset", () => {
    const waitsMs: number[] = [];
    for (let seed = 1; seed <= repetitions(10, 40); seed++) {
      const world = new World({ seed, masters: 3, replicas: 6, delayMs: [1, 50], ...FAST });
      world.node("m0").offset = 1000;
      world.run(2500); // let the links become stable
      world.node("r0").stuck = true;
      world.node("m0").offset = 5000;
      world.run(200);
      world.crash("m0");
      waitsMs.push(world.runUntil(takesOver(world, "r3"), 1000));
    }
    // Reconnecting and reaching the quorum take several network delays of up to 50 ms each. In about one run
    // in 30, a voter has not yet detected the failure itself, denies the vote and is asked again 500 ms
    // later.
    waitsMs.sort((a, b) => a - b);
    expect(waitsMs[Math.round(0.9 * waitsMs.length) - 1]!).toBeLessThan(400);
  });

  test("a master whose replica has not synchronized yet can restart and resume service", () => {
    const world = new World({ seed: 1, masters: 3, spares: 1, ...FAST });
    world.node("s0").stuck = true;
    world.must("s0", { type: "replicate", node: world.node("m1").id });
    world.run(5000);
    world.crash("m1");
    world.run(300);
    world.restart("m1");
    world.runUntil(() => ["m0", "m1", "m2"].every((name) => isOk(world, name)), 3000);
  });

  test("a master and its replica that crash alternately replace each other each time", () => {
    const world = new World({ seed: 1, masters: 3, replicas: 3, ...FAST });
    world.node("m0").offset = 1000;
    for (const [dying, promoted] of ["m0 r0", "r0 m0", "m0 r0"].map((names) => names.split(" "))) {
      world.run(1500);
      world.crash(dying!);
      world.runUntil(takesOver(world, promoted!), 200);
      world.restart(dying!);
      world.runUntil("agreed", 3000);
    }
  });

  test("a master that starts later than the other nodes keeps its slots", () => {
    const world = new World({ seed: 1, masters: 3, replicas: 3, ...FAST });
    for (const { name } of world.nodes) world.crash(name);
    for (const { name } of world.nodes.slice(1)) world.restart(name);
    world.run(5000);
    world.restart("m0");
    world.runUntil("agreed", 5000);
    expect(world.ownerOf(0)).toBe("m0");
  });
});

describe("failure of a majority of masters", () => {
  test("the cluster goes down and no replica is promoted until a majority is back", () => {
    const world = new World({ seed: 9, masters: 3, replicas: 3 });
    world.crash("m0");
    world.crash("m1");
    world.run(20_000);
    expect(isOk(world, "m2")).toBe(false);
    expect(isMaster(world.node("r0").machine.state.myself)).toBe(false);
    world.restart("m0");
    world.runUntil(() => isMaster(world.node("r1").machine.state.myself), 20_000);
  });
});

describe("network partitions", () => {
  // With one redis-server among three masters, m0 and r1 would be two of the three voters of m1's shard.
  test.each([true, false])(
    "the minority side stops serving and the majority side replaces its masters, compact: %p",
    (compact) => {
      for (let seed = 1; seed <= repetitions(2, 5); seed++) {
        const world = new World({ seed, masters: 3, replicas: 3, compact });
        world.partition(["m0", "r1"]);
        world.runUntil(takesOver(world, "r0"), FAILOVER_MS + TIMEOUT_MS);
        world.runUntil(() => !isOk(world, "m0") && !isOk(world, "r1"), TIMEOUT_MS);
        world.run(10_000);
        expect(isOk(world, "m1")).toBe(true);
        world.heal();
        world.runUntil("agreed", 15_000);
        expect(world.ownerOf(0)).toBe("r0");
        expect(world.node("m0").following).toBe(world.node("r0").id);
      }
    },
  );

  test("a partition shorter than the node timeout has no effect", () => {
    const world = new World({ seed: 10, masters: 3, replicas: 3 });
    world.partition(["m0"]);
    world.run(900);
    world.heal();
    world.run(10_000);
    expect(world.disagreement()).toBeUndefined();
    expect(world.ownerOf(0)).toBe("m0");
  });

  test("a master that can receive but not send is replaced", () => {
    const world = new World({ seed: 12, masters: 3, replicas: 3 });
    for (const node of world.nodes) if (node.name !== "m0") world.cut("m0", node.name);
    world.runUntil(takesOver(world, "r0"), FAILOVER_MS + TIMEOUT_MS);
    world.heal();
    world.runUntil("agreed", 15_000);
    expect(world.ownerOf(0)).toBe("r0");
  });

  test("a broken link between two masters causes no FAIL", () => {
    const world = new World({ seed: 13, masters: 5 });
    world.cut("m0", "m1");
    world.cut("m1", "m0");
    world.run(20_000);
    expect(world.nodes.some((node) => seesFailed(world, node.name, "m0"))).toBe(false);
    expect(world.nodes.every((node) => node.machine.state.ok)).toBe(true);
    world.heal();
    world.runUntil("agreed", 5000);
  });

  test("an isolated master without replicas keeps its slots after the partition heals", () => {
    const world = new World({ seed: 14, masters: 4 });
    world.partition(["m0"]);
    world.run(10_000);
    expect(seesFailed(world, "m1", "m0")).toBe(true);
    world.heal();
    world.runUntil("agreed", 15_000);
    expect(world.ownerOf(0)).toBe("m0");
  });
});

describe("wall clocks", () => {
  test("clock jumps of an hour in either direction cause no failure report", () => {
    const world = new World({ seed: 15, masters: 3, replicas: 3 });
    for (const byMs of [3_600_000, -7_200_000, 3_600_000, -50]) {
      world.jumpClock("m1", byMs);
      world.run(5000);
      expect(world.nodes.some((node) => node.log.some((text) => text.includes("failing")))).toBe(false);
    }
  });

  test("clock skew does not prevent a failover", () => {
    const world = new World({ seed: 16, masters: 3, replicas: 3 });
    world.jumpClock("m1", 86_400_000);
    world.jumpClock("r0", -86_400_000);
    world.run(5000);
    world.crash("m0");
    world.runUntil("agreed", FAILOVER_MS);
    expect(world.ownerOf(0)).toBe("r0");
  });
});

/** Returns the two replicas of a master, in a cluster of 5 masters and 10 replicas. */
const replicasOf = (world: World, master: string): readonly SimNode[] =>
  [0, 5].map((n) => world.node(`r${Number(master.slice(1)) + n}`));
const isMasterNow = ({ machine }: SimNode): boolean => isMaster(machine.state.myself);

test("sibling replicas do not split the vote after waiting for another shard's election", () => {
  const waitsMs: number[] = [];
  for (let seed = 1; seed <= repetitions(3, 30); seed++) {
    const world = new World({ seed, masters: 5, replicas: 10, delayMs: [1, 60], compact: true });
    world.crash("m0", false);
    world.crash("m1", false);
    const isReplaced = (): boolean => ["m0", "m1"].every((name) => replicasOf(world, name).some(isMasterNow));
    waitsMs.push(world.runUntil(isReplaced, 20_000));
  }
  expect(Math.max(...waitsMs)).toBeLessThan(4000);
});

test("a replica that is assigned to an already failed master is not promoted", () => {
  for (let seed = 1; seed <= repetitions(2, 10); seed++) {
    const world = new World({ seed, masters: 3, replicas: 2, delayMs: [1, 20], compact: true });
    const { id } = world.node("m2");
    world.run(1000);
    world.crash("m2");
    world.run(5000);
    expect(world.ask("r1", { type: "replicate", node: id })).toEqual({ status: "OK" });
    world.run(5000);
    expect(world.node("r1").machine.state.slots.owner(16_383)!.id).toBe(id);
  }
});

test.each([
  ["compact", 20, 4500, { masters: 4, replicas: 12, compact: true }],
  ["Redis's format", 40, 15_000, { masters: 5, replicas: 10, compact: false }],
] as const)(
  "voters that prefer different sibling replicas converge on one: %s",
  (_, seeds, withinMs, shape) => {
    for (let seed = 1; seed <= repetitions(1, seeds); seed++) {
      const world = new World({ seed, ...shape, delayMs: [1, 60] });
      world.run(1000);
      const { id } = world.node("m0");
      const replicas = world.nodes.filter(({ following }) => following === id);
      for (const [i, { machine }] of world.nodes.slice(1, shape.masters).entries()) {
        const { nodes, myself } = machine.state;
        nodes.get(id)!.votedFor = {
          id: replicas[i % replicas.length]!.id,
          sinceMs: myself.createdAtMs + 3000,
        };
      }
      world.crash("m0");
      expect(world.runUntil(() => replicas.some(isMasterNow), 20_000)).toBeLessThan(withinMs);
    }
  },
);
