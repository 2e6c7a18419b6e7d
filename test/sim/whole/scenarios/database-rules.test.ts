// Users that are confined to a pinned database, while the database moves or the rules change.
import { expect, spyOn } from "bun:test";
import { ReplyError } from "../../../../src/resp/errors.ts";
import { BoundPipelines } from "../../../../src/server/cluster/bound/pipelines.ts";
import type { Connection } from "../connection.ts";
import type { ProxyConnection, ProxyServer } from "../proxy.ts";
import { migrateSlot, scenario } from "../steps.ts";
import { run } from "./support/pinned.ts";
import { SLOT, startBoth } from "./support/proxied.ts";

const EVENTS = { "notify-keyspace-events": "K$" };
const usersWith = (rule: string) => ({
  users: { default: "on nopass ~* &* +@all", shop: `on nopass ~* &* ${rule} +@all` },
});

async function logIn(proxy: ProxyServer, ...requests: readonly string[][]): Promise<ProxyConnection> {
  const connection = await proxy.connect(0, 3);
  await connection.mustAll([["AUTH", "shop", "x"], ["SELECT", 2], ...requests]);
  return connection;
}

const pushesOf = ({ pushes }: Connection): string => JSON.stringify(pushes);

scenario("a confined client learns nothing about its new neighbour when its database moves", async (sim) => {
  const { proxy, owner, other } = await startBoth(sim, usersWith("db=2"), 0, EVENTS);
  const client = await logIn(proxy, ["CLIENT", "TRACKING", "ON", "BCAST"], ["PSUBSCRIBE", "*"]);
  const [neighbour, own] = [await proxy.connect(1), await proxy.connect(2)];
  let isMoving = true;
  const moved = migrateSlot(sim, owner, other, SLOT).then(() => (isMoving = false));
  for (let count = 0; count < 20; count += isMoving ? 0 : 1) {
    await neighbour.must("SET", "hidden", 1);
    await own.must("SET", "own", 1);
  }
  await moved;
  await sim.sleep(1000);
  await own.must("SET", "last", 1);
  await sim.sleep(1000);
  expect(pushesOf(client)).toContain("__keyspace@2__:last");
  expect(pushesOf(client)).toContain('["invalidate",["last"]]');
  expect(pushesOf(client)).not.toContain("hidden");
});

scenario("a reload that takes a database away reaches idle clients", async (sim) => {
  const { proxy } = await startBoth(sim, usersWith("db=1,2"), 0, EVENTS);
  const tracking = await logIn(proxy, ["CLIENT", "TRACKING", "ON", "BCAST"]);
  const subscriber = await logIn(proxy, ["PSUBSCRIBE", "*"]);
  const queued = await logIn(proxy, ["MULTI"], ["GET", "hidden"]);
  const blocked = await logIn(proxy);
  const popped = blocked.call("BLPOP", "list", 0);
  await proxy.configure(usersWith("db=1,2"));
  await sim.sleep(100);
  expect(await tracking.call("PING")).toBe("PONG");
  await proxy.configure(usersWith("db=1"));
  await run(await proxy.connect(2), "SET hidden 1, RPUSH list 1");
  await run(await proxy.connect(1), "SET own 1");
  await sim.sleep(1000);
  expect([tracking.pushes, await popped]).toEqual([[], "-NOREPLY"]);
  expect(subscriber.pushes).toEqual([["pmessage", "*", "__keyspace@1__:own", "set"]]);
  expect(await queued.call("EXEC")).toMatch(/^-EXECABORT .*access database/);
});

scenario("tracking is confined even if the proxy's own user is restricted", async (sim) => {
  const { cluster, proxy } = await startBoth(sim, usersWith("db=2 (db=3 +ping)"));
  for (const server of cluster.servers) await server.must("ACL", "SETUSER", "default", "-lolwut");
  const client = await logIn(proxy, ["CLIENT", "TRACKING", "ON", "BCAST"]);
  const sharded = await proxy.connect();
  for (let n = 0; n < 20; n++) await sharded.must("SET", `hidden:${n}`, 1);
  await run(await proxy.connect(2), "SET own 1");
  await sim.sleep(1000);
  expect(client.pushes).toEqual([["invalidate", ["own"]]]);
});

const readThrough = async (proxy: ProxyServer): Promise<unknown> =>
  (await proxy.connect(2)).must("GET", "own");

scenario("an owner below protocol level 1 serves no client", async (sim) => {
  // Such a node lacks SLOTMESH-LINK.
  const declare = spyOn(BoundPipelines.prototype, "declare").mockImplementation(() => {
    throw new ReplyError("ERR Unrecognized option");
  });
  sim.cleanups.push(() => declare.mockRestore());
  const { proxy } = await startBoth(sim, usersWith("db=2"));
  await expect(readThrough(proxy)).rejects.toThrow("too old for a rolling upgrade");
});

scenario("a proxy without CLIENT SETINFO follows a database that moves", async (sim) => {
  const { cluster, owner, other, proxy } = await startBoth(sim, usersWith("db=2"));
  for (const server of cluster.servers) await server.must("ACL", "SETUSER", "default", "-client|setinfo");
  const [subscriber, client] = [await proxy.connect(2, 3), await proxy.connect(2)];
  await subscriber.must("SUBSCRIBE", "news");
  await run(client, "SET own 1, WAIT 0 0");
  await migrateSlot(sim, owner, other, SLOT);
  await client.mustAll([
    ["INCR", "own"],
    ["PUBLISH", "news", "moved"],
  ]);
  await sim.sleep(1000);
  expect(subscriber.pushes.at(-1)).toEqual(["message", "news", "moved"]);
  expect(await readThrough(proxy)).toBe("2");
});

scenario("binding a connection gives its user no further access", async (sim) => {
  const { owner } = await startBoth(sim, usersWith("db=2"));
  await owner.must("ACL", "SETUSER", "narrow", "on", "nopass", "db=0,2", "+select");
  const client = await owner.connect();
  const setInfo = (...words: string[]): Promise<unknown> => client.call("CLIENT", "SETINFO", ...words);
  await client.must("AUTH", "narrow", "x");
  expect(await client.call("SELECT", 1)).toStartWith("-NOPERM");
  expect(await setInfo("SLOTMESH-BIND", "yes")).toStartWith("-ERR only a connection that has selected");
  await client.must("SELECT", 2);
  expect(await setInfo("SLOTMESH-BIND", "yes")).toBe("OK");
  for (const attribute of ["SLOTMESH-RELAY", "SLOTMESH-SCRIPT-USER", "LIB-NAME"])
    expect(await setInfo(attribute, "join")).toStartWith("-NOPERM");
  const ticket = { database: 2, handover: "", positions: null, subscriptions: [["channel", "news"]] };
  expect(await setInfo("SLOTMESH-RESUME", JSON.stringify({ ...ticket, watches: [] }))).toStartWith("-NOPERM");
});

scenario("the proxy lets only a user who may read all keys select time series by labels", async (sim) => {
  const { users } = usersWith("db=2");
  const { proxy } = await startBoth(sim, { users: { ...users, narrow: "on nopass ~own:* +@all" } });
  await (await proxy.connect(0)).must("TS.ADD", "other:0", 1, 1, "LABELS", "site", "oslo");
  await (await proxy.connect(2)).must("TS.ADD", "other:2", 1, 1, "LABELS", "site", "oslo");
  expect(await (await logIn(proxy)).must("TS.QUERYINDEX", "site=oslo")).toEqual(["other:2"]);
  const narrow = await proxy.connect(0);
  await narrow.must("AUTH", "narrow", "x");
  for (const database of [0, 2]) {
    await narrow.must("SELECT", database);
    expect(await narrow.call("TS.MGET", "FILTER", "site=oslo")).toContain(
      "cannot limit a selection by labels",
    );
  }
});
