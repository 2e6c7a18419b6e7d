// The clients of a pinned database are one list, whichever proxy they use, and the owner's `maxclients` omits them.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import type { Connection } from "../connection.ts";
import { ProxyServer } from "../proxy.ts";
import { migrateSlot, scenario, untilPromoted } from "../steps.ts";
import { run } from "./support/pinned.ts";
import { SLOT, startBoth } from "./support/proxied.ts";

async function startTwo(sim: Simulation, replicas = 0) {
  const bed = await startBoth(sim, {}, replicas);
  const second = await ProxyServer.start(sim, bed.cluster.servers, {}, 2);
  const named = async (proxy: ProxyServer, name: string, database = 2) => {
    const client = await proxy.connect(database);
    await client.must("CLIENT", "SETNAME", name);
    return Object.assign(client, { id: Number(await client.must("CLIENT", "ID")) });
  };
  return { ...bed, second, named, caller: await named(bed.proxy, "caller") };
}

const namesIn = (list: unknown) =>
  [...String(list).matchAll(/ name=(\S*)/g)].map(([, name]) => name).toSorted();
const listed = async (client: Connection, ...filters: (string | number)[]) =>
  namesIn(await client.must("CLIENT", "LIST", ...filters));

scenario("CLIENT LIST shows the database's clients on another proxy", async (sim) => {
  const { caller, named, second } = await startTwo(sim);
  const [worker, subscriber] = [await named(second, "worker"), await named(second, "subscriber")];
  await subscriber.must("SUBSCRIBE", "c");
  expect(new Set([caller.id, worker.id, subscriber.id]).size).toBe(3);
  // In a new cluster, the owner does not wait for proxies to join.
  const [first] = await caller.pipeline([["CLIENT", "LIST"]], 100);
  expect(namesIn(first)).toEqual(["caller", "subscriber", "worker"]);
  expect(await listed(caller, "TYPE", "pubsub")).toEqual(["subscriber"]);
  expect(await listed(caller, "ID", worker.id)).toEqual(["worker"]);
  expect(await listed(caller, "DB", 2, "NOT-NAME", "caller")).toEqual(["subscriber", "worker"]);
  expect(await caller.call("CLIENT", "LIST", "TYPE", "x")).toBe("-ERR Unknown client type 'x'");
  const [list, count] = (await run(caller, "MULTI, CLIENT LIST, INCR n, EXEC")).at(-1) as unknown[];
  expect([namesIn(list), count]).toEqual([["caller", "subscriber", "worker"], 1]);
  worker.close();
  await sim.sleep(100);
  expect(await listed(caller)).toEqual(["caller", "subscriber"]);
});

scenario(
  "every proxy lists the same clients, and a confined user only those of its database",
  async (sim) => {
    const users = { default: "on nopass ~* &* +@all", shop: "on >p ~* &* +@all db=2" };
    const { caller, named, proxy, second } = await startTwo(sim);
    for (const each of [proxy, second]) await each.configure({ users });
    const far = await named(second, "far");
    const neighbours = [await named(proxy, "n0", 0), await named(second, "n3", 3)];
    for (const client of [caller, far]) {
      expect(await listed(client)).toEqual(["caller", "far", "n0", "n3"]);
      await client.must("AUTH", "shop", "p");
      expect(await listed(client)).toEqual(["caller", "far"]);
      for (const { id } of neighbours) expect(await client.call("CLIENT", "KILL", "ID", id)).toBe(0);
    }
  },
);

scenario("a client is listed as soon as its SELECT has a reply", async (sim) => {
  const { caller, owner, second } = await startTwo(sim);
  await listed(caller);
  sim.network.route(second.host, owner.host).extraDelayMs = 30;
  await second.connect(2);
  expect(await listed(caller)).toEqual(["", "caller"]);
});

scenario("CLIENT KILL and CLIENT UNBLOCK reach exactly the named client", async (sim) => {
  const { caller, named, proxy, second } = await startTwo(sim);
  const [near, far] = [await named(proxy, "near"), await named(second, "far")];
  const [victim, neighbour] = [await named(second, "victim"), await named(second, "neighbour", 3)];
  const [nearPop, farPop] = [near.call("BLPOP", "l", 0), far.call("BLPOP", "l", 0)];
  await sim.sleep(100);
  expect(await caller.call("CLIENT", "UNBLOCK", far.id, "ERROR")).toBe(1);
  expect(await farPop).toStartWith("-UNBLOCKED");
  expect(await caller.call("CLIENT", "UNBLOCK", far.id)).toBe(0);
  expect(await caller.call("CLIENT", "KILL", "ID", victim.id)).toBe(1);
  expect(await listed(caller)).toEqual(["caller", "far", "near", "neighbour"]);
  expect(await caller.call("CLIENT", "TRACKING", "ON", "REDIRECT", far.id)).toStartWith("-ERR The client ID");
  await caller.must("RPUSH", "l", "x");
  expect(await nearPop).toEqual(["l", "x"]);
  expect(await caller.call("CLIENT", "KILL", "TYPE", "normal", "DB", 2)).toBe(2);
  await sim.sleep(100);
  expect([caller, neighbour, near, far].map(({ isClosed }) => isClosed)).toEqual([false, false, true, true]);
});

scenario("the list stays whole through a move and a failover", async (sim) => {
  const { caller, cluster, named, other, owner, second } = await startTwo(sim, 1);
  await named(second, "idle");
  const polling = { isDone: false };
  const lists = (async () => {
    const seen = new Set();
    for (; !polling.isDone; await sim.sleep(20)) seen.add(String(await listed(caller)));
    return [...seen];
  })();
  await sim.sleep(2000);
  await migrateSlot(sim, owner, other, SLOT);
  await sim.sleep(3000);
  const replica = cluster.shardOf(other).find(({ isMaster }) => !isMaster)!;
  other.process!.isPaused = true;
  await untilPromoted(sim, replica);
  await sim.sleep(5000);
  polling.isDone = true;
  expect(await lists).toEqual(["caller,idle"]);
});

scenario("the list is whole after a move and a return that the proxy has missed", async (sim) => {
  const { caller, named, other, owner, second } = await startTwo(sim);
  const far = await named(second, "far");
  second.process.isPaused = true;
  await migrateSlot(sim, owner, other, SLOT);
  await migrateSlot(sim, other, owner, SLOT);
  second.process.isPaused = false;
  expect([await listed(caller), await listed(far)]).toEqual([
    ["caller", "far"],
    ["caller", "far"],
  ]);
});

scenario("a stall of the owner hides no proxy", async (sim) => {
  const { caller, named, owner, second } = await startTwo(sim);
  await named(second, "far");
  await listed(caller);
  const heal = second.cutOff([owner]); // its heartbeats reach the owner after the question
  owner.process!.isPaused = true;
  await sim.sleep(5500);
  const names = listed(caller);
  await sim.sleep(100);
  owner.process!.isPaused = false;
  await sim.sleep(100);
  heal();
  expect(await names).toEqual(["caller", "far"]);
});

scenario("a move ends the wait for the answers of other proxies", async (sim) => {
  const { caller, named, other, owner, second } = await startTwo(sim);
  await named(second, "far");
  second.process.isPaused = true;
  const reply = caller.pipeline([["CLIENT", "LIST"]], 4500);
  await migrateSlot(sim, owner, other, SLOT);
  second.process.isPaused = false;
  expect(namesIn((await reply)[0])).toEqual(["caller", "far"]);
});

scenario("a proxy that is cut off leaves the list, and returns with its clients", async (sim) => {
  const { caller, cluster, named, second } = await startTwo(sim);
  await named(second, "far");
  const heal = second.cutOff(cluster.servers);
  expect(await listed(caller)).toEqual(["caller"]);
  expect(namesIn((await caller.pipeline([["CLIENT", "LIST"]], 100))[0])).toEqual(["caller"]);
  heal();
  await sim.sleep(10_000);
  expect(await listed(caller)).toEqual(["caller", "far"]);
});

scenario("only a user who may list or kill clients can ask the proxies to", async (sim) => {
  const { caller, owner } = await startTwo(sim);
  await listed(caller);
  await owner.must("ACL", "SETUSER", "app", "on", ">p", "~*", "+@all", "-@admin");
  const direct = owner.connect();
  await run(direct, "AUTH app p, SELECT 2, CLIENT SETINFO SLOTMESH-BIND yes");
  for (const question of ["list", `kill ${caller.id}`, `unblock ${caller.id} error`])
    expect(await direct.call("CLIENT", "SETINFO", "SLOTMESH-RELAY", `ask 1 ${question}`)).toStartWith(
      "-NOPERM",
    );
  expect(await direct.call("CLIENT", "SETINFO", "SLOTMESH-RELAY", "other")).toBe("-ERR syntax error");
  expect(await caller.call("PING")).toBe("PONG");
});

scenario("subscribers and blocked clients do not use up the owner's maxclients", async (sim) => {
  const { proxy, owner } = await startBoth(sim, {}, 0, { maxclients: "40" });
  const subscribers = await Promise.all(Array.from({ length: 150 }, () => proxy.connect(2)));
  await Promise.all(subscribers.map((subscriber) => subscriber.must("SUBSCRIBE", "c")));
  const [client, consumer] = [await proxy.connect(2), await proxy.connect(2)];
  const popped = consumer.call("BLPOP", "l", 0);
  expect(await run(client, "PUBLISH c m, RPUSH l x")).toEqual([150, 1]);
  expect(await popped).toEqual(["l", "x"]);
  await sim.sleep(100);
  expect(subscribers.filter(({ messages }) => messages.length === 1)).toHaveLength(150);
  expect(await owner.connect().call("INFO", "clients")).toMatch(/^bound_clients:15\d/m);
});

scenario("a client gets an error while other clients fill the owner's maxclients", async (sim) => {
  const { proxy, owner } = await startBoth(sim);
  const client = await proxy.connect(2);
  await client.must("GET", "k");
  const others = Array.from({ length: 20 }, () => owner.connect());
  await sim.sleep(100);
  await owner.must("CONFIG", "SET", "maxclients", 15); // the number of bus links varies
  expect(await client.pipeline([["BLPOP", "l", 1]], 5000)).toEqual(["-ERR max number of clients reached"]);
  for (const other of others) other.close();
  expect(await client.call("BLPOP", "l", 1)).toBeNull();
});
