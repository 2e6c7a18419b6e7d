// What a whole node adds to cuckoo filters beyond the common contract: configured defaults and CF.COMPACT.
import "../../support/debug-engine.ts";
import { expect } from "bun:test";
import { readFileSync } from "node:fs";
import { ROOT } from "../../support/servers.ts";
import {
  attachReplica,
  killAndRestart,
  scenario,
  startStandalone,
  untilCaughtUp,
  untilInfo,
} from "../whole/steps.ts";

const ITEMS = Array.from({ length: 40 }, (_, i) => i);

scenario(
  "a replica and a restart build the master's cuckoo filters, whatever their own settings",
  async (sim) => {
    const master = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "always" });
    const replica = await startStandalone(sim, 2, { "cf-bucket-size": 100, "cf-max-expansions": 1 });
    await attachReplica(sim, replica, master);
    await master.must("CONFIG", "SET", "cf-bucket-size", 1, "cf-max-iterations", 3, "cf-max-expansions", 99);
    await master.must("CF.INSERT", "inserted", "CAPACITY", 2, "ITEMS", ...ITEMS, ...ITEMS);
    await master.must("CF.ADD", "inserted", "beyond the default of cf-max-expansions");
    await master.must("CF.RESERVE", "reserved", 4);
    await master.must("CF.INSERTNX", "reserved", "ITEMS", ...ITEMS);
    await master.must("CF.DEL", "reserved", 0);
    await untilCaughtUp(sim, replica, master);
    expect(await replica.call("CF.COMPACT", "reserved")).toStartWith("-READONLY");
    expect(await replica.must("CF.DEBUG", "reserved")).toContain("deletes:1");
    await master.must("CF.COMPACT", "reserved");
    expect(await master.must("CF.DEBUG", "reserved")).toContain("deletes:0");
    const digest = await master.must("DEBUG", "DIGEST");
    await untilCaughtUp(sim, replica, master);
    expect(await replica.must("DEBUG", "DIGEST")).toBe(digest);
    await killAndRestart(sim, master);
    expect(await master.must("DEBUG", "DIGEST")).toBe(digest);
  },
);

scenario("a cuckoo filter's creation and its first items are logged in one transaction", async (sim) => {
  const server = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "always" });
  await server.must("CF.ADD", "k", "a");
  const log = String(server.volume.read("appendonlydir/appendonly.aof.1.incr.aof"));
  expect<unknown>(log.match(/MULTI|EXEC|CF\.[A-Z]+/g)).toEqual(["MULTI", "CF.LOADCHUNK", "CF.ADD", "EXEC"]);
});

scenario("a snapshot contains a filter as it was before a later CF.COMPACT", async (sim) => {
  const server = await startStandalone(sim, 1, { "rdb-key-save-delay": 1e9 });
  for (const key of ["plain", "scripted"]) {
    await server.must("CF.INSERT", key, "ITEMS", "a", "b");
    await server.must("CF.DEL", key, "a");
  }
  // The snapshot pauses after its first step, which saves some of these keys.
  await server.must("DEBUG", "POPULATE", 4000);
  const digest = await server.must("DEBUG", "DIGEST");
  await server.must("BGSAVE");
  await server.must("CF.COMPACT", "plain");
  await server.must("EVAL", "return redis.call('CF.COMPACT', 'scripted')", 0);
  await server.must("CONFIG", "SET", "rdb-key-save-delay", 0);
  await untilInfo(sim, server, "persistence", "rdb_bgsave_in_progress", "0");
  await killAndRestart(sim, server);
  expect(await server.must("DEBUG", "DIGEST")).toBe(digest);
});

scenario("the first example of the sketches' page runs as printed", async (sim) => {
  const server = await startStandalone(sim, 1);
  const example = readFileSync(`${ROOT}docs/developers/sketches.md`, "utf8").split("```")[1]!;
  for (const line of example.trim().split("\n")) {
    const [request, reply] = line.split(/ {2,}/);
    const [name, ...args] = request!.split(" ");
    expect([await server.must(name!, ...args)].flat().join(", ")).toBe(reply!);
  }
});
