// Simulation tests of Sentinel failover, each with a specific fault. Sentinels are named w0, w1, …. The
// initial master is s0 and its replicas are s1, s2, ….
import { expect, test } from "bun:test";
import type { Master } from "../../../src/sentinel/instance.ts";
import { currentAddress } from "../../../src/sentinel/phase.ts";
import { withoutUnsavedVote, failOver, reset, viewOfMaster } from "../../../src/sentinel/requests.ts";
import { MASTER, SentinelWorld } from "./world.ts";

const DOWN_AFTER_MS = 1000;

function settled(world: SentinelWorld, withinMs: number): void {
  world.runUntil(() => world.disagreement() === undefined, withinMs);
}

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  "a crashed master is replaced soon after down-after-milliseconds, seed %d",
  (seed) => {
    const world = new SentinelWorld({ seed, sentinels: 3, replicas: 1, downAfterMs: DOWN_AFTER_MS });
    world.run(seed * 137);
    world.crash("s0");
    const tookMs = world.runUntil(() => world.master?.name === "s1", 5000);
    expect(tookMs).toBeGreaterThan(DOWN_AFTER_MS);
    expect(tookMs).toBeLessThan(DOWN_AFTER_MS + 300);
    world.restart("s0");
    settled(world, 30_000);
    expect(world.master?.name).toBe("s1");
  },
);

test("the replica with the highest offset is promoted", () => {
  const world = new SentinelWorld({ seed: 1, sentinels: 3, replicas: 3 });
  world.cut("s0", "s1");
  world.cut("s0", "s3");
  world.run(2000);
  world.crash("s0");
  world.runUntil(() => world.master !== undefined && world.master.name !== "s0", 5000);
  expect(world.master?.name).toBe("s2");
});

test("at equal offsets, a replica that has synchronized is preferred to a replica that has never synchronized", () => {
  const world = new SentinelWorld({ seed: 1, sentinels: 3, replicas: 2 });
  world.crash("s0");
  const [, empty, synchronized] = world.servers;
  Object.assign(empty!, { isLinked: false, linkDownSinceMs: undefined, offset: synchronized!.offset });
  world.runUntil(() => world.master !== undefined && world.master.name !== "s0", 5000);
  expect(world.master?.name).toBe("s2");
});

test("a minority of the sentinels cannot fail over", () => {
  const world = new SentinelWorld({ seed: 1, sentinels: 3, replicas: 1, quorum: 1 });
  world.crash("w1");
  world.crash("w2");
  world.crash("s0");
  const epochOf = ([first]: typeof world.sentinels): number => first!.machine.state.currentEpoch;
  const before = epochOf(world.sentinels);
  world.run(60_000);
  expect(world.master?.name).toBe("s0");
  expect(epochOf(world.sentinels) - before).toBeLessThan(6); // retries are rate-limited
  world.restart("w1");
  world.runUntil(() => world.master?.name === "s1", 5000);
});

test("a sentinel that was down during a failover learns the new master", () => {
  const world = new SentinelWorld({ seed: 1, sentinels: 3, replicas: 2 });
  world.crash("w2");
  world.crash("s0");
  world.runUntil(() => world.master !== undefined && world.master.name !== "s0", 5000);
  world.restart("w2");
  world.restart("s0");
  settled(world, 30_000);
});

test("the other sentinels finish the failover if the leader crashes after promoting a replica", () => {
  const world = new SentinelWorld({ seed: 3, sentinels: 3, replicas: 2 });
  world.crash("s0");
  const phaseOf = ({ machine }: (typeof world.sentinels)[number]): string =>
    machine.state.masters.get(MASTER)!.failover.phase;
  world.runUntil(() => world.sentinels.some((sentinel) => phaseOf(sentinel) === "promoting"), 5000);
  const leader = world.sentinels.find((sentinel) => phaseOf(sentinel) === "promoting")!;
  world.runUntil(() => world.servers.filter(({ follows }) => follows === undefined).length === 2, 100);
  world.crash(leader.name);
  world.runUntil(() => world.master !== undefined && world.master.name !== "s0", 30_000);
});

test.each([1, 2, 3, 4, 5])(
  "another sentinel fails over if the leader crashes right after its election, seed %d",
  (seed) => {
    const world = new SentinelWorld({ seed, sentinels: 3, replicas: 1, downAfterMs: DOWN_AFTER_MS });
    for (const { machine } of world.sentinels) machine.state.crashes.add("crash-after-election");
    world.crash("s0");
    world.runUntil(() => world.sentinels.some(({ isRunning }) => !isRunning), 5000);
    for (const { machine } of world.sentinels) machine.state.crashes.clear();
    world.runUntil(() => world.master?.name === "s1", 2 * DOWN_AFTER_MS + 1000);
  },
);

test("a new master that crashes before its replicas are reconfigured is replaced too", () => {
  const world = new SentinelWorld({ seed: 1, sentinels: 3, replicas: 2 });
  world.crash("s0");
  world.runUntil(() => world.servers.filter(({ follows }) => follows === undefined).length === 2, 5000);
  world.crash(world.servers.find(({ follows, isRunning }) => isRunning && follows === undefined)!.name);
  world.runUntil(() => world.master?.isRunning === true, 30_000);
});

test.each([1, 2, 3, 4, 5, 6])(
  "two masters that crash together are replaced concurrently, seed %d",
  (seed) => {
    const world = new SentinelWorld({
      seed,
      sentinels: 3,
      replicas: 1,
      masters: 2,
      downAfterMs: DOWN_AFTER_MS,
    });
    world.crash("s0");
    world.run(seed * 15);
    world.crash("t0");
    world.runUntil(
      () => world.masterOf("mymaster")?.name === "s1" && world.masterOf("other")?.name === "t1",
      3000,
    );
  },
);

test("a restarted sentinel does not vote twice in one epoch", () => {
  const world = new SentinelWorld({ seed: 1, sentinels: 3, replicas: 1 });
  const ask = (candidate: string) => {
    const view = world.ask(world.sentinels[0]!, (step) =>
      viewOfMaster(step, "127.0.0.1", 6379, 5, candidate),
    );
    return withoutUnsavedVote(world.sentinels[0]!.machine.state, view).leader;
  };
  const [one, two] = world.sentinels.slice(1).map(({ machine }) => machine.state.id);
  expect(ask(one!)).toBe(one!);
  world.crash("w0");
  world.restart("w0");
  expect(ask(two!)).not.toBe(two!);
});

test("SENTINEL FAILOVER promotes a replica without an election", () => {
  const world = new SentinelWorld({ seed: 1, sentinels: 3, replicas: 1 });
  const [first] = world.sentinels;
  world.ask(first!, (step) => failOver(step, step.state.masters.get(MASTER)!));
  world.runUntil(() => world.master?.name === "s1", 2000);
  settled(world, 30_000);
});

test.each([0, 1, 2])(
  "the promoted replica remains master when sentinel %d is reset during its own failover",
  (leader) => {
    const world = new SentinelWorld({ seed: 1, sentinels: 3, replicas: 2 });
    const sentinel = world.sentinels[leader]!;
    world.run(2000);
    const masterSeen = (): Master => sentinel.machine.state.masters.get(MASTER)!;
    world.ask(sentinel, (step) => failOver(step, masterSeen()));
    world.runUntil(() => masterSeen().failover.phase === "promoted", 5000);
    const promoted = currentAddress(masterSeen());
    world.ask(sentinel, (step) => reset(step, [masterSeen()]));
    settled(world, 60_000);
    expect(masterSeen().address).toEqual(promoted);
  },
);

test("the sentinels converge on one master after two concurrent SENTINEL FAILOVER commands", () => {
  const world = new SentinelWorld({ seed: 1, sentinels: 3, replicas: 2 });
  world.cut("w0", "s1"); // make the two sentinels choose different replicas
  world.cut("w1", "s2");
  world.run(2000);
  for (const sentinel of world.sentinels.slice(0, 2))
    world.ask(sentinel, (step) => failOver(step, step.state.masters.get(MASTER)!));
  world.heal();
  settled(world, 60_000);
});

test.each(["w0", "w1", "w2"])("%s gets no votes from the other sentinels while its disk is full", (name) => {
  const world = new SentinelWorld({ seed: 1, sentinels: 3, replicas: 1 });
  world.fillDisk(name);
  world.crash("s0");
  world.runUntil(() => world.servers[1]!.follows === undefined, 3000);
  const { id } = world.sentinels.find((sentinel) => sentinel.name === name)!.machine.state;
  const votes = world.sentinels.filter((sentinel) => sentinel.name !== name).flatMap(({ log }) => log);
  expect(votes.filter((line) => line.includes(`+vote-for-leader ${id}`))).toEqual([]);
});

test("a sentinel does not vote if it cannot save the vote", () => {
  const world = new SentinelWorld({ seed: 1, sentinels: 3, replicas: 1 });
  for (const name of ["w0", "w1"]) world.fillDisk(name);
  world.crash("s0");
  world.run(30_000);
  expect(world.master?.name).toBe("s0");
  world.freeDisk("w0");
  world.runUntil(() => world.master?.name === "s1", 60_000);
});
