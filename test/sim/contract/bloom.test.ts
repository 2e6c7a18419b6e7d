// What a whole node adds to Bloom filters beyond the common contract: configured defaults, eviction and WATCH.
import "../../support/debug-engine.ts";
import { expect } from "bun:test";
import {
  attachReplica,
  connect,
  killAndRestart,
  scenario,
  startStandalone,
  untilCaughtUp,
} from "../whole/steps.ts";

scenario("a replica and a restart build the master's filters, whatever their own defaults", async (sim) => {
  const master = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "always" });
  const replica = await startStandalone(sim, 2, { "bf-expansion-factor": 0, "bf-error-rate": 0.2 });
  await attachReplica(sim, replica, master);
  await master.must("CONFIG", "SET", "bf-initial-size", 1, "bf-expansion-factor", 7, "bf-error-rate", 0.002);
  await master.must("BF.MADD", "added", "a", "b");
  await master.must("BF.RESERVE", "reserved", 0.1, 1);
  await master.must("BF.INSERT", "reserved", "ITEMS", "a", "b");
  expect(await master.must("BF.DEBUG", "added")).toEqual([
    "size:2",
    expect.stringMatching(/capacity:1 size:1 ratio:0.001$/),
    expect.stringMatching(/capacity:7 size:1 ratio:0.0005$/),
  ]);
  const digest = await master.must("DEBUG", "DIGEST");
  await untilCaughtUp(sim, replica, master);
  expect(await replica.must("DEBUG", "DIGEST")).toBe(digest);
  await killAndRestart(sim, master);
  expect(await master.must("CONFIG", "GET", "bf-initial-size")).toEqual(["bf-initial-size", "100"]);
  expect(await master.must("DEBUG", "DIGEST")).toBe(digest);
});

scenario("a creation and its first items are logged in one transaction", async (sim) => {
  const server = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "always" });
  await server.must("BF.ADD", "plain", "a");
  await server.must("EVAL", "return redis.call('BF.ADD', KEYS[1], 'a')", 1, "scripted");
  await server.must("BF.RESERVE", "empty", 0.1, 1);
  const log = String(server.volume.read("appendonlydir/appendonly.aof.1.incr.aof"));
  const unit = ["MULTI", "BF.LOADCHUNK", "BF.ADD", "EXEC"];
  expect<unknown>(log.match(/MULTI|EXEC|BF\.[A-Z]+/g)).toEqual([...unit, ...unit, "BF.LOADCHUNK"]);
});

scenario("a filter that could never fit evicts nothing", async (sim) => {
  const server = await startStandalone(sim, 1, {
    "memory-ceiling": "64mb",
    "maxmemory-policy": "allkeys-lru",
  });
  await server.must("DEBUG", "POPULATE", 100);
  expect(await server.call("BF.RESERVE", "k", 0.01, 25_000_000)).toStartWith("-OOM");
  await server.must("CONFIG", "SET", "maxmemory", "10mb");
  expect(await server.call("BF.RESERVE", "k", 0.01, 10_000_000)).toStartWith("-OOM");
  await server.must("BF.RESERVE", "k", 0.01, 1_000_000);
  expect(await server.must("DBSIZE")).toBe(101);
});

scenario("every successful add aborts a transaction that watches the filter", async (sim) => {
  const server = await startStandalone(sim, 1);
  const watcher = await connect(server);
  const isAbortedBy = async (...request: [string, ...string[]]): Promise<boolean> => {
    await watcher.must("WATCH", "k");
    void (await server.call(...request));
    await watcher.must("MULTI");
    return (await watcher.must("EXEC")) === null;
  };
  expect(await isAbortedBy("BF.ADD", "k", "a")).toBe(true);
  expect(await isAbortedBy("BF.ADD", "k", "a")).toBe(true);
  expect(await isAbortedBy("BF.MADD", "k", "a")).toBe(true);
  expect(await isAbortedBy("BF.LOADCHUNK", "k", "2", "x")).toBe(true);
  expect(await isAbortedBy("BF.EXISTS", "k", "a")).toBe(false);
  expect(await isAbortedBy("BF.RESERVE", "k", "0.1", "1")).toBe(false);
});
