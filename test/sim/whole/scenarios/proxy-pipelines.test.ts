// What the clients of a pinned database see of the links that they share: messages in a pipeline, and slow scripts.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { luaSpin, luaWhile, migrateSlot, scenario, untilMigrationEnds, untilPromoted } from "../steps.ts";
import { run } from "./support/pinned.ts";
import { SLOT, startBoth } from "./support/proxied.ts";

const pairs = (count: number, verb = "PUBLISH") =>
  Array.from({ length: count }, (_, n) => [
    ["INCR", "n"],
    [verb, "c", n + 1],
  ]).flat();

for (const verb of ["PUBLISH", "SPUBLISH"])
  for (const hasState of [false, true])
    scenario(`writes and ${verb} are pipelined on ${hasState ? "an own" : "a shared"} link`, async (sim) => {
      const { proxy, owner } = await startBoth(sim);
      const client = await proxy.connect(2);
      await client.must(hasState ? "WATCH" : "GET", "k");
      sim.network.route(proxy.host, owner.host).extraDelayMs = 10;
      expect((await client.pipeline(pairs(500, verb), 500)).slice(-2)).toEqual([500, 0]);
    });

type Bed = Awaited<ReturnType<typeof startBoth>>;

/** Each returns the function that ends the outage. */
const OUTAGES: Record<string, (sim: Simulation, bed: Bed) => Promise<() => unknown>> = {
  "the cluster is down": async (sim, { other, owner }) => {
    await owner.must("CONFIG", "SET", "cluster-require-full-coverage", "yes");
    other.process!.isPaused = true;
    await sim.until("the cluster is down", async () =>
      /state:fail/.test(String(await owner.must("CLUSTER", "INFO"))),
    );
    return () => (other.process!.isPaused = false);
  },
  "a new owner lacks replicas": async (sim, { other, owner }) => {
    await migrateSlot(sim, owner, other, SLOT);
    await other.must("CONFIG", "SET", "min-replicas-to-write", 1);
    return () => other.must("CONFIG", "SET", "min-replicas-to-write", 0);
  },
};

for (const [cause, begin] of Object.entries(OUTAGES))
  scenario(`a message does not overtake a write that is rejected because ${cause}`, async (sim) => {
    const bed = await startBoth(sim);
    const [client, subscriber] = [await bed.proxy.connect(2), await bed.proxy.connect(2)];
    await subscriber.must("SUBSCRIBE", "c");
    const end = await begin(sim, bed);
    expect(await client.call("PUBLISH", "c", "alone")).toBe(1);
    const replies = client.pipeline([...pairs(2), ["PUBLISH", "c", "last"]]);
    await sim.sleep(1000);
    expect(subscriber.messages).toEqual(["alone"]);
    await end();
    expect(await replies).toEqual([1, 1, 2, 1, 1]);
    await sim.sleep(100);
    expect(subscriber.messages).toEqual(["alone", "1", "2", "last"]);
  });

scenario("a message follows a write that fails for good", async (sim) => {
  const { proxy } = await startBoth(sim, {}, 0, { "min-replicas-to-write": "1" });
  await sim.sleep(11_000);
  const failed = expect.stringContaining("-NOREPLICAS");
  expect(await (await proxy.connect(2)).pipeline(pairs(2), 500)).toEqual([failed, 0, failed, 0]);
});

const BUSY = expect.stringMatching(/^-BUSY Redis is busy running a script/);
const LIBRARY = `#!lua name=l\nredis.register_function('spin', function() ${luaWhile("true")} end)`;

for (const [kind, request] of [
  ["SCRIPT", ["EVAL", luaWhile("true"), 0]],
  ["FUNCTION", ["FCALL", "spin", 0]],
] as const)
  scenario(`an endless ${kind} gives other clients BUSY until ${kind} KILL`, async (sim) => {
    const { proxy } = await startBoth(sim, {}, 0, { "busy-reply-threshold": "50" });
    const [caller, queued, operator] = [
      await proxy.connect(2),
      await proxy.connect(2),
      await proxy.connect(2),
    ];
    await run(queued, "SET n 0");
    await caller.must("FUNCTION", "LOAD", LIBRARY);
    expect(await operator.call(kind, "KILL")).toStartWith("-NOTBUSY");
    const called = caller.pipeline([["INCR", "n"], request, ["INCR", "n"], ["GET", "n"]]);
    await sim.sleep(5);
    const replies = await run(queued, "INCR n, MULTI, INCR n, EXEC, GET n");
    expect(replies).toEqual([BUSY, "OK", "QUEUED", expect.stringMatching(/^-EXECABORT .*BUSY/), BUSY]);
    expect(await run(await proxy.connect(2, 3), "GET n, BLPOP l 0")).toEqual([BUSY, BUSY]);
    if (kind === "FUNCTION") expect(String(await operator.must("FUNCTION", "STATS"))).toContain("spin");
    expect(await operator.call(kind, "KILL")).toBe("OK");
    expect(await called).toEqual([1, expect.stringContaining("Script killed by user"), 2, "2"]);
    expect(await queued.call("INCR", "n")).toBe(3);
  });

const SLOW_INCREMENT = ["EVAL", `local n = redis.call('INCR', 'n') ${luaSpin(400)} return n`, 0];

/** Each begins an event, and returns a function that awaits its end. A busy owner would refuse to begin one. */
const DURING_SCRIPT: Record<string, (sim: Simulation, bed: Bed) => Promise<() => Promise<unknown>>> = {
  "a move": async (sim, { other, owner }) => {
    await owner.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", SLOT, SLOT, "NODE", other.id);
    return async () => {
      const { state, message } = await untilMigrationEnds(sim, owner);
      if (state === "success") return;
      // A slow script pauses writes, which cancels a migration.
      expect(message).toContain("writes are paused");
      await migrateSlot(sim, owner, other, SLOT);
    };
  },
  "a planned failover": async (sim, { replica }) => {
    await replica.must("CLUSTER", "FAILOVER");
    return () => untilPromoted(sim, replica);
  },
  "a reload": async (_sim, { proxy }) => {
    const reloaded = proxy.configure({ server_connections: 2, timeout: 5000 });
    return () => reloaded;
  },
  "a stall of the replica": async (sim, { replica }) => {
    replica.process!.isPaused = true;
    const resumed = sim.sleep(200).then(() => (replica.process!.isPaused = false));
    return () => resumed;
  },
};

for (const [event, begin] of Object.entries(DURING_SCRIPT))
  scenario(`acknowledged writes around a slow script run once during ${event}`, async (sim) => {
    const bed = await startBoth(sim, {}, 2, { "busy-reply-threshold": "50", "cluster-write-acks": "1" });
    const [caller, queued] = [await bed.proxy.connect(2), await bed.proxy.connect(2)];
    await sim.until("a replica acknowledges", async () => (await queued.call("SET", "n", 0)) === "OK");
    const untilEnded = await begin(sim, bed);
    const called = caller.pipeline([["INCR", "n"], SLOW_INCREMENT, ["INCR", "n"]]);
    await sim.sleep(20);
    const reply = await queued.call("INCR", "m");
    expect(await called).toEqual([1, 2, 3]);
    await untilEnded();
    expect(await run(queued, "GET n, GET m")).toEqual(["3", reply === 1 ? "1" : null]);
  });
