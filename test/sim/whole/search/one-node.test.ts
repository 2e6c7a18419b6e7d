// Search on a standalone master and its replica, where the outcome depends on time.
import { expect, test } from "bun:test";
import { pickSeed } from "../../../support/random.ts";
import { keysOf } from "../../../support/search/bare-node.ts";
import { simulate, type Simulation } from "../../io/simulation.ts";
import { Connection } from "../connection.ts";
import { Server } from "../server.ts";

const STANDALONE = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0 };

const run = (server: Server, line: string) => server.must(...line.split(" "));
const find = async (server: Server, query = "*") =>
  keysOf(await run(server, `FT.SEARCH i ${query} NOCONTENT`));

async function startPair(sim: Simulation): Promise<readonly [master: Server, replica: Server]> {
  const master = new Server(sim, 1, STANDALONE).start();
  const replica = new Server(sim, 2, { ...STANDALONE, replicaof: `${master.host} 6379` }).start();
  await sim.until("the replica is online", async () => (await master.call("WAIT", 1, 100)) === 1);
  return [master, replica];
}

test("a replica hides expired keys and fields before its master deletes them", () => {
  simulate(pickSeed(), async (sim) => {
    const [master, replica] = await startPair(sim);
    await run(master, "FT.CREATE i SCHEMA color TAG size NUMERIC");
    for (const key of ["key", "field", "invalid"]) await run(master, `HSET ${key} color red size 1`);
    await run(master, "HSET invalid size large");
    await run(master, "PEXPIRE key 5000");
    await run(master, "HPEXPIRE field 5000 FIELDS 1 color");
    await run(master, "HPEXPIRE invalid 5000 FIELDS 1 size");
    await run(master, "WAIT 1 0");
    expect(await find(replica, "@color:{red}")).toEqual(["field", "key"]);
    expect(await replica.call("FT.DROPINDEX", "i")).toStartWith("-READONLY");
    sim.network.route(master.host, replica.host).cut();
    await sim.sleep(6000);
    for (const server of [master, replica]) expect(await find(server, "@color:{red}")).toEqual(["invalid"]);
    expect(await replica.call("DBSIZE")).toBe(3);
  });
});

test("the master drops an idle TEMPORARY index with its documents, and the replica follows", () => {
  simulate(pickSeed(), async (sim) => {
    const [master, replica] = await startPair(sim);
    await run(master, "FT.CREATE i TEMPORARY 5 PREFIX 1 d: SCHEMA color TAG");
    for (const key of ["d:1", "other"]) await run(master, `HSET ${key} color red`);
    for (let i = 0; i < 3; i++) {
      await sim.sleep(3000);
      expect(await find(master)).toEqual(["d:1"]);
    }
    expect(await find(replica)).toEqual(["d:1"]);
    await sim.sleep(8000);
    for (const server of [master, replica]) {
      expect(await run(server, "FT._LIST")).toEqual([]);
      expect(await run(server, "KEYS *")).toEqual(["other"]);
    }
  });
});

test("a TEMPORARY index does not expire while a search waits for it", () => {
  simulate(pickSeed(), async (sim) => {
    const [master] = await startPair(sim);
    await master.must("EVAL", "for n = 1, 1000 do redis.call('HSET', n, 'size', n) end", 0);
    await run(master, "CONFIG SET search-timeout 0");
    master.process!.readingMs = 10;
    const client = new Connection(sim, master.host);
    await client.must("FT.CREATE", "i", "TEMPORARY", 1, "SCHEMA", "size", "NUMERIC");
    expect(await client.must("FT.SEARCH", "i", "*", "LIMIT", 0, 0)).toEqual([1000]);
  });
});

test("WAIT covers the deletions of a DD that takes steps", () => {
  simulate(pickSeed(), async (sim) => {
    const [master, replica] = await startPair(sim);
    await master.must("EVAL", "for n = 1, 6000 do redis.call('HSET', n, 'size', n) end", 0);
    await run(master, "FT.CREATE i SCHEMA size NUMERIC");
    master.process!.readingMs = 20;
    const client = new Connection(sim, master.host);
    const dropped = client.must("FT.DROPINDEX", "i", "DD");
    await sim.until("the deletion has begun", async () => Number(await run(replica, "DBSIZE")) < 3000);
    sim.network.route(master.host, replica.host).cut();
    await dropped;
    expect([await client.must("WAIT", 1, 100), await client.must("DBSIZE")]).toEqual([0, 0]);
  });
});

test("a search fails with TRYAGAIN if its index is not ready in time, and DD reaches the replica", () => {
  simulate(pickSeed(), async (sim) => {
    const [master, replica] = await startPair(sim);
    await master.must("EVAL", "for n = 1, 3000 do redis.call('HSET', n, 'size', n) end", 0);
    master.process!.readingMs = 0.5;
    await run(master, "FT.CREATE i SCHEMA size NUMERIC");
    expect(await master.call("FT.SEARCH", "i", "*", "TIMEOUT", 10)).toMatch(
      /^-TRYAGAIN .*\(\d+% of the keys/,
    );
    master.process!.readingMs = 0.001;
    expect(await run(master, "FT.SEARCH i * LIMIT 0 0")).toEqual([3000]);
    await run(master, "FT.DROPINDEX i DD");
    await run(master, "WAIT 1 0");
    expect(await run(replica, "DBSIZE")).toBe(0);
  });
});
