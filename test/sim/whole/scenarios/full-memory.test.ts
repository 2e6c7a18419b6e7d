// A node at its memory ceiling refuses only the writes that add data.
import { describe, expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import { variants } from "../../../support/repetitions.ts";
import type { Argument } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { isError, PORT } from "../connection.ts";
import { migrateKeyByKey } from "../migrations.ts";
import type { Server } from "../server.ts";
import {
  attachReplica,
  killAndRestart,
  migrateSlot,
  scenario,
  shutDown,
  start,
  startCluster,
  startStandalone,
  untilCaughtUp,
  untilInfo,
  untilLogged,
} from "../steps.ts";

const SMALL = { "memory-ceiling": "17mb" };
const text = (length: number) => "v".repeat(length);

type Shape = (key: string, index: number) => Argument[];
const SHAPES: [string, Shape][] = [
  ["small strings", (key) => ["SET", key, text(900)]],
  ["large strings", (key) => ["SET", key, text(300_000)]],
  ["one hash", (key) => ["HSET", "{b}hash", key, text(3000)]],
  ["lists", (key, index) => ["RPUSH", key, text(index % 2 === 0 ? 70_000 : 700)]],
  ["sorted sets", (key, index) => ["ZADD", `{b}z${index % 5}`, index, key + text(2000)]],
  ["a stream", () => ["XADD", "{b}stream", "*", "field", text(5000)]],
];

/** Writes until -OOM, and then fills the rest with smaller values. All keys are in the lower half of the slots. */
async function fill(sim: Simulation, server: Server, shape: Shape = SHAPES[1]![1]) {
  const connection = server.connect();
  let index = 0;
  const writeUntilRefused = async (requestOf: Shape) => {
    let error;
    while (error === undefined) {
      const requests = Array.from({ length: 16 }, () => requestOf(`{${"bc"[++index % 2]}}${index}`, index));
      error = (await connection.pipeline(requests, 10_000)).find(isError);
    }
    expect(error).toStartWith("-OOM");
  };
  await writeUntilRefused(shape);
  // A pipeline that arrives in parts needs an input buffer, which leaves headroom once it is freed.
  await sim.until("the node has no headroom", async () => {
    await writeUntilRefused(SHAPES[0]![1]);
    return Number((await server.info("memory"))["memory_headroom"]) < 1000;
  });
}

const digestOf = (server: Server) => server.must("DEBUG", "DIGEST");

async function expectRestartKeepsData(sim: Simulation, server: Server) {
  const digest = await digestOf(server);
  await shutDown(sim, server);
  expect(await digestOf(await start(sim, server))).toBe(digest);
}

describe.each(variants(SHAPES, 0, 1))("a node that is full of %s", (_, shape) => {
  scenario("reads, scans, expires, deletes, saves and restarts", async (sim) => {
    const server = await startStandalone(sim, 1, { ...SMALL, save: "3600 1" });
    await server.must("MSET", "a", text(100_000), "b", text(100_000), "c", 1);
    await server.must("RPUSH", "list", text(9000), "x", "y");
    await fill(sim, server, shape);
    await server.must("BGSAVE");
    await untilInfo(sim, server, "persistence", "rdb_changes_since_last_save", "0");
    await expectRestartKeepsData(sim, server);

    expect(await server.call("MGET", "a", "b")).toEqual([text(100_000), text(100_000)]);
    expect(await server.call("SCAN", 0, "MATCH", "a", "COUNT", 1e6)).toEqual(["0", ["a"]]);
    const replies = await server.connect().pipeline([["MULTI"], ["GET", "c"], ["DEL", "c"], ["EXEC"]], 1000);
    expect(replies.at(-1)).toEqual(["1", 1]);
    expect(await server.call("LREM", "list", 0, "x")).toBe(1);
    expect(await server.call("PEXPIRE", "a", 10)).toBe(1);
    await untilInfo(sim, server, "stats", "expired_keys", "1");
    expect(await server.call("DEL", "b")).toBe(1);
    expect(await server.call("SET", "new", text(100_000))).toBe("OK");
  });

  scenario("loads its AOF before and after a rewrite", async (sim) => {
    const server = await startStandalone(sim, 1, { ...SMALL, appendonly: "yes" });
    await fill(sim, server, shape);
    await expectRestartKeepsData(sim, server);
    for (const hasPreamble of ["yes", "no"]) {
      await server.must("CONFIG", "SET", "aof-use-rdb-preamble", hasPreamble);
      await server.must("BGREWRITEAOF");
      await untilInfo(sim, server, "persistence", "aof_rewrite_in_progress", "0");
      expect((await server.info("persistence"))["aof_last_bgrewrite_status"]).toBe("ok");
      await expectRestartKeepsData(sim, server);
    }
  });

  scenario("feeds a replica by its stream and by a full sync", async (sim) => {
    const master = await startStandalone(sim, 1, SMALL);
    const replica = await attachReplica(sim, await startStandalone(sim, 2, SMALL), master);
    await fill(sim, master, shape);
    await untilCaughtUp(sim, replica, master);
    expect((await master.info("stats"))["sync_full"]).toBe("1");
    await replica.must("REPLICAOF", "NO", "ONE");
    await attachReplica(sim, replica, master);
    expect(await digestOf(replica)).toBe(await digestOf(master));
  });

  scenario("gives slots away", async (sim) => {
    const cluster = await startCluster(sim, { masters: 2, directives: SMALL });
    const [source, target] = cluster.servers as [Server, Server];
    target.directives = { ...target.directives, "memory-ceiling": "64mb" };
    await killAndRestart(sim, target);
    await cluster.untilHealthy();
    await source.must("SET", "{f}", text(500_000));
    await fill(sim, source, shape);
    const digest = await digestOf(source);
    await migrateKeyByKey(cluster, source, target, slotOf("f"));
    await source.must("SET", "{b}refill", text(450_000));
    for (const tag of "bc") await migrateSlot(sim, source, target, slotOf(tag));
    await target.must("DEL", "{b}refill");
    expect(await digestOf(target)).toBe(digest);
  });
});

/** Items of a JSON array: the text is six times the block, half of it, or about as large. */
const JSON_ITEMS: [string, string][] = [
  ["escapes", JSON.stringify("\u0001".repeat(2000))],
  ["digits", "0"],
  ["small arrays", "[0]"],
  ["records", '{"id":1234,"name":"some text","score":0.123456789}'],
];

describe.each(variants(JSON_ITEMS, 0))("a full node with a large JSON document of %s", (_, item) => {
  scenario("reads, saves, syncs, restarts and shrinks it", async (sim) => {
    const directives = { "memory-ceiling": "36mb", save: "3600 1" };
    const master = await startStandalone(sim, 1, directives);
    const part = `[${`${item},`.repeat(400_000 / item.length)}0]`;
    // A snapshot reaches the slot of this key after those of the other keys.
    await master.must("JSON.SET", "a", "$", "[]");
    await master.must("MSET", "{b}1", text(300_000), "{b}2", text(300_000));
    let parts = 0;
    while (!isError(await master.call("JSON.ARRAPPEND", "a", "$", part))) parts++;
    for (let index = 0; !isError(await master.call("SET", `{c}${index}`, text(60_000))); index++);
    expect(Number((await master.info("memory"))["memory_reserve"])).toBeGreaterThan(24 * 2 ** 20);

    expect(((await master.must("JSON.GET", "a")) as string).length).toBe(parts * (part.length + 1) + 1);
    const replica = await attachReplica(sim, await startStandalone(sim, 2, directives), master);
    expect(await replica.must("JSON.ARRLEN", "a")).toBe(parts);
    await shutDown(sim, master);
    await start(sim, master);
    expect(await master.must("JSON.ARRLEN", "a")).toBe(parts);
    const before = (await master.must("MEMORY", "USAGE", "a")) as number;
    await master.must("JSON.DEL", "a", "$[1:]");
    expect(await master.must("MEMORY", "USAGE", "a")).toBeLessThan(before / 2);
    expect(await master.call("SET", "new", text(4_000_000))).toBe("OK");
  });
});

scenario("a replica keeps its data and backs off if its master has more than fits", async (sim) => {
  const master = await startStandalone(sim, 1);
  await master.must("DEBUG", "POPULATE", 200, "key", 100_000);
  const [empty, used] = [await startStandalone(sim, 2, SMALL), await startStandalone(sim, 3, SMALL)];
  await used.must("SET", "old", "value");
  await used.must("CONFIG", "SET", "replica-serve-stale-data", "yes");
  for (const replica of [empty, used]) {
    await replica.must("REPLICAOF", master.host, PORT);
    await untilLogged(sim, replica, "the limit is memory-ceiling");
  }
  await sim.sleep(30_000);
  expect((await master.info("stats"))["sync_full"]).toBe("2");
  expect(await used.call("GET", "old")).toBe("value");
  await master.must("FLUSHALL");
  await sim.sleep(30_000);
  for (const replica of [empty, used]) await untilCaughtUp(sim, replica, master);
});

scenario("a node packs sparse pages in the background once they use its reserve", async (sim) => {
  const server = await startStandalone(sim, 1, { "memory-ceiling": "24mb" });
  const unusedBytes = async () => Number((await server.info("memory"))["allocator_frag_bytes"]);
  const whenEmpty = await unusedBytes(); // includes the engine's static memory
  await server.must("DEBUG", "POPULATE", 3600, "key", 2000);
  await server.must("DEL", ...Array.from({ length: 1800 }, (_, index) => `key:${2 * index}`));
  const movedBlocks = async () => Number((await server.info("stats"))["active_defrag_hits"]);
  await sim.sleep(3000);
  expect(await movedBlocks()).toBe(0);
  await fill(sim, server);
  await sim.until("blocks have moved", async () => (await movedBlocks()) > 0);
  expect((await unusedBytes()) - whenEmpty).toBeLessThan(300_000);
});
