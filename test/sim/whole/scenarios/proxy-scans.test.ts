// Tests that a scan of database 0 misses nothing if another process continues it.
import { expect } from "bun:test";
import { slotOf, tagsFor } from "../../../support/load/slots.ts";
import type { Argument, Plain } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { type Connection, isError, PORT } from "../connection.ts";
import { ProxyServer } from "../proxy.ts";
import {
  killAndRestart,
  migrateSlot,
  scenario,
  start,
  startStandalone,
  untilCaughtUp,
  untilPromoted,
} from "../steps.ts";
import { startBoth } from "./support/proxied.ts";

/** The first shard owns the slot of this key and hash tag. */
const KEY = "b";
const NAMES = Array.from({ length: 1000 }, (_, i) => `{${KEY}}${i}`);
const DURABLE = { appendonly: "yes", appendfsync: "always" };

/**
 * Returns the names that an iteration misses.
 * @param step sends one request, and gets the number of names found so far
 */
async function missedBy(step: (cursor: string, foundCount: number) => Promise<Plain>): Promise<string[]> {
  const found = new Set<string>();
  let cursor = "0";
  do {
    const [next, elements] = (await step(cursor, found.size)) as [string, string[]];
    for (const element of elements) found.add(element);
    cursor = next;
  } while (cursor !== "0");
  return NAMES.filter((name) => !found.has(name));
}

/** Runs `change` once, in the middle of the iteration. It may return another connection for the rest. */
async function expectWholeScan(
  client: Connection,
  requestsOf: (cursor: string) => Argument[][],
  change: () => Promise<Connection | void>,
): Promise<void> {
  let hasChanged = false;
  const missed = await missedBy(async (cursor, foundCount) => {
    if (!hasChanged && foundCount > NAMES.length / 3) {
      hasChanged = true;
      client = (await change()) ?? client;
    }
    const requests = requestsOf(cursor);
    const reply = (await client.mustAll(requests)).at(-1)!;
    return requests.length === 1 ? reply : (reply as Plain[])[0]!;
  });
  expect({ hasChanged, missed }).toEqual({ hasChanged: true, missed: [] });
}

const scanning = (cursor: string): Argument[][] => [["SCAN", cursor, "COUNT", 50]];

/** A proxy lists whole slots in the second after its start. */
async function fill(sim: Simulation, client: Connection): Promise<Connection> {
  await client.must("MSET", ...NAMES.flatMap((name) => [name, 1]));
  await sim.sleep(3000);
  return client;
}

for (const isOtherProxy of [false, true])
  scenario(
    `SCAN continues after a master's restart, through ${isOtherProxy ? "another" : "the same"} proxy`,
    async (sim) => {
      const { cluster, proxy, other } = await startBoth(sim, {}, 0, DURABLE);
      const next = isOtherProxy ? await ProxyServer.start(sim, cluster.servers, {}, 2) : proxy;
      await expectWholeScan(await fill(sim, await proxy.connect()), scanning, async () => {
        await sim.sleep(2000);
        await killAndRestart(sim, other);
        await cluster.untilHealthy();
        return next.connect();
      });
    },
  );

scenario("SCAN continues after the proxy's restart", async (sim) => {
  const { cluster, proxy } = await startBoth(sim);
  await expectWholeScan(await fill(sim, await proxy.connect()), scanning, async () => {
    proxy.stop();
    return (await ProxyServer.start(sim, cluster.servers)).connect();
  });
});

scenario("SCAN continues on an older proxy after one call on a proxy that has just started", async (sim) => {
  const { cluster, proxy } = await startBoth(sim);
  const client = await fill(sim, await proxy.connect());
  let younger: Connection | undefined;
  const missed = await missedBy(async (cursor, foundCount) => {
    const isDetour = younger === undefined && foundCount > 0;
    if (isDetour) younger = await (await ProxyServer.start(sim, cluster.servers, {}, 2)).connect();
    return (isDetour ? younger! : client).must(...scanning(cursor)[0]!);
  });
  expect(missed).toEqual([]);
});

for (const returns of [false, true])
  scenario(
    `SCAN lists a slot that ${returns ? "leaves and returns" : "moves"} during one call`,
    async (sim) => {
      const { proxy, owner: target, other: source } = await startBoth(sim);
      const client = await proxy.connect();
      await client.must("MSET", ...NAMES.flatMap((name) => [name, 1]));
      const slot = slotOf(KEY);
      const route = sim.network.route(proxy.host, source.host);
      // A young proxy lists all slots, 16 per round trip. This call reaches the slot in its second batch.
      const first = (await client.must("SCAN", 0)) as [string];
      const nearSlot = String((BigInt(first[0]) & ~16_383n) | BigInt(slot - 20));
      const missed = await missedBy(async (cursor) => {
        if (cursor !== "0") return client.must("SCAN", cursor);
        route.extraDelayMs = 400;
        const reply = client.must("SCAN", nearSlot, "COUNT", 1);
        await sim.sleep(500);
        await migrateSlot(sim, source, target, slot);
        await sim.sleep(800);
        if (returns) await migrateSlot(sim, target, source, slot);
        route.extraDelayMs = 0;
        return reply;
      });
      expect(missed).toEqual([]);
    },
  );

scenario("SCAN lists a slot that leaves and returns between two refreshes of the slot map", async (sim) => {
  const { proxy, owner: target, other: source } = await startBoth(sim);
  const client = await fill(sim, await proxy.connect());
  const slot = slotOf(KEY);
  let callCount = 0;
  const missed = await missedBy(async (cursor) => {
    if (++callCount !== 2) return client.must("SCAN", cursor, "COUNT", 50);
    await migrateSlot(sim, source, target, slot);
    const reply = await client.must("SCAN", cursor, "COUNT", 50);
    await migrateSlot(sim, target, source, slot);
    return reply;
  });
  expect(missed).toEqual([]);
});

scenario("SCAN misses nothing if it begins on a proxy with an outdated slot map", async (sim) => {
  const { cluster, proxy, owner: second, other: first } = await startBoth(sim);
  await migrateSlot(sim, first, second, slotOf(KEY));
  const late = await ProxyServer.start(sim, cluster.servers, {}, 2);
  const [client, lateClient] = [await proxy.connect(), await late.connect()];
  const [tag] = tagsFor([slotOf(KEY) + 1]); // the first master's cursor is then beyond the second master's keys
  await client.must("MSET", ...NAMES.flatMap((name) => [`{${tag}}${name}`, 1]));
  await fill(sim, client);
  await sim.sleep(2500); // until just after the periodic refresh
  // The masters swap their places in the order of the scan.
  await migrateSlot(sim, first, second, 0);
  await missedBy((cursor) => client.must("SCAN", cursor, "COUNT", 5000));
  await client.must("GET", ""); // in slot 0
  await sim.sleep(2000);
  const missed = await missedBy((cursor) =>
    (cursor === "0" ? lateClient : client).must("SCAN", cursor, "COUNT", 500),
  );
  expect(missed).toEqual([]);
});

scenario("SCAN repeats no key after a master has taken a new epoch before the iteration", async (sim) => {
  const { proxy, owner: target, other: source } = await startBoth(sim);
  const client = await fill(sim, await proxy.connect());
  for (let iteration = 0; iteration < 2; iteration++) {
    let keyCount = 0;
    await missedBy(async (cursor) => {
      const reply = (await client.must("SCAN", cursor, "COUNT", 50)) as [string, string[]];
      keyCount += reply[1].length;
      return reply;
    });
    expect(keyCount).toBe(NAMES.length);
    await migrateSlot(sim, source, target, slotOf(KEY));
    await migrateSlot(sim, target, source, slotOf(KEY));
    await sim.sleep(12_000);
  }
});

scenario("a master that has restarted without its keys lists none for the proxy", async (sim) => {
  const {
    cluster,
    proxy,
    other: master,
  } = await startBoth(sim, { fan_out: true }, 1, { "cluster-write-acks": 1 });
  const client = await fill(sim, await proxy.connect());
  for (const server of cluster.shardOf(master)) if (server !== master) server.process!.isPaused = true;
  await killAndRestart(sim, master);
  await sim.sleep(100);
  expect(await master.call("DBSIZE")).toBe(0);
  for (const request of [["DBSIZE"], ["KEYS", "*"], ["SCAN", 0]])
    expect(await client.call(...request)).toMatch(/CLUSTERDOWN/);
});

scenario("SCAN fails while an empty node has a master's address, and continues afterwards", async (sim) => {
  const { cluster, proxy, other: master } = await startBoth(sim, {}, 0, DURABLE);
  const client = await proxy.connect();
  await client.must("MSET", ...NAMES.flatMap((name) => [name, 1]));
  const errors: Plain[] = [];
  const missed = await missedBy(async (cursor) => {
    if (cursor === "0" || errors.length > 0) return client.must("SCAN", cursor);
    master.kill();
    master.startEmptyNode();
    await sim.sleep(1000);
    const reply = await client.call("SCAN", cursor);
    errors.push(reply);
    await start(sim, master);
    await cluster.untilHealthy();
    await sim.sleep(1000);
    return isError(reply) ? [cursor, []] : reply;
  });
  expect({ errors, missed }).toEqual({
    errors: [expect.stringMatching(/CLUSTERDOWN No master/)],
    missed: [],
  });
});

for (const restarted of ["shards", "proxy"])
  scenario(`SCAN on independent shards continues after a restart of the ${restarted}`, async (sim) => {
    const shards = [await startStandalone(sim, 1, DURABLE), await startStandalone(sim, 2, DURABLE)];
    const options = {
      cluster: undefined,
      hash_tag: "{}",
      servers: shards.map(({ host }) => `${host}:${PORT}:1`),
    };
    const proxy = await ProxyServer.start(sim, [], options);
    await expectWholeScan(await fill(sim, await proxy.connect()), scanning, async () => {
      if (restarted === "proxy") proxy.stop();
      else for (const shard of shards) await killAndRestart(sim, shard);
      await sim.sleep(1000);
      return (restarted === "proxy" ? await ProxyServer.start(sim, [], options) : proxy).connect();
    });
  });

const MEMBER_SCANS: Record<string, readonly [write: Argument[], scan: (cursor: string) => Argument[][]]> = {
  HSCAN: [["HSET", KEY, ...NAMES.flatMap((name) => [name, name])], (cursor) => [["HSCAN", KEY, cursor]]],
  "SSCAN in MULTI": [["SADD", KEY, ...NAMES], (cursor) => [["MULTI"], ["SSCAN", KEY, cursor], ["EXEC"]]],
  "ZSCAN in a script": [
    ["ZADD", KEY, ...NAMES.flatMap((name) => [1, name])],
    (cursor) => [["EVAL", "return redis.call('ZSCAN', KEYS[1], ARGV[1])", 1, KEY, cursor]],
  ],
};

for (const [name, [write, scan]] of Object.entries(MEMBER_SCANS))
  for (const change of ["move", "failover"])
    scenario(`${name} continues after a ${change} of its slot`, async (sim) => {
      const { cluster, proxy, other, owner } = await startBoth(sim, {}, 1);
      const client = await proxy.connect();
      await client.must(...write);
      await expectWholeScan(client, scan, async () => {
        if (change === "move") return migrateSlot(sim, other, owner, slotOf(KEY));
        const replica = cluster.shardOf(other).find(({ isMaster }) => !isMaster)!;
        await replica.must("CLUSTER", "FAILOVER");
        await untilPromoted(sim, replica);
        await cluster.untilHealthy();
      });
    });

scenario(
  "with read_from: any, a scan of members ends although each call has another connection",
  async (sim) => {
    const { cluster, proxy, other } = await startBoth(sim, { read_from: "any" }, 1);
    await other.must("SADD", KEY, ...NAMES);
    await untilCaughtUp(
      sim,
      cluster.shardOf(other).find(({ isMaster }) => !isMaster)!,
      other,
    );
    let callCount = 0;
    const missed = await missedBy(async (cursor) => {
      expect(++callCount).toBeLessThan(50);
      return (await proxy.connect()).must("SSCAN", KEY, cursor, "COUNT", 100);
    });
    expect(missed).toEqual([]);
  },
);
