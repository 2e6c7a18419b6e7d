// A program written against the library of b2bb7648: what that release added. It prints "done" if every assertion holds.
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { startCluster, startSentinels, startServer } from "slotmesh";
import { request } from "./request.mjs";

/** The first of two free ports. */
const port = Number(process.argv[2]);
const onCrash = (error) => assert.fail(error);

// The CommonJS entry point.
{
  const library = createRequire(import.meta.url)("slotmesh");
  await assert.rejects(library.startCluster({ masters: -1 }), { name: "StartError" });
  const server = await library.startServer({ port: undefined, dir: undefined, config: undefined });
  assert.deepEqual(await request(server, "PING"), ["+PONG"]);
  await server[Symbol.asyncDispose]();
}

// Faults of one server, and its clock.
{
  const server = await startServer({
    dir: "server",
    config: { appendonly: true, appendfsync: "always" },
    onCrash,
  });
  await request(server, "SET kept 1", "SET expiring 1 EX 3600");
  server.failOn({ command: "get", key: /^ke/, times: 1, error: "TRYAGAIN later" });
  assert.deepEqual(await request(server, "GET kept", "GET kept"), ["-TRYAGAIN later", "1"]);
  server.slowOn({ command: "get", key: "kept", times: 1, ms: 1 });
  assert.deepEqual(await request(server, "GET kept"), ["1"]);
  server.pause();
  const pong = request(server, "PING");
  server.resume();
  assert.deepEqual(await pong, ["+PONG"]);
  await server.kill();
  await assert.rejects(request(server, "PING"), { code: "ECONNREFUSED" });
  await server.restart();
  assert.deepEqual(await request(server, "DBSIZE"), [":2"]);
  await server.clock.advance(3_601_000);
  assert.deepEqual(await request(server, "EXISTS kept expiring"), [":1"]);
  await server.stop();
}

// A key that expires while its server is stopped.
{
  const first = await startServer({ dir: "stopped" });
  await request(first, "SET key value EX 600");
  await first.stop();
  await first.clock.advance(3_600_000);
  const second = await startServer({ dir: "stopped" });
  assert.deepEqual(await request(second, "GET key"), ["$-1"]);
  await second.stop();
}

// Operations on a cluster.
{
  const cluster = await startCluster({ onCrash });
  assert.deepEqual(await cluster.fill(3), ["key:0", "key:1", "key:2"]);
  const [master, replica] = [cluster.ownerOf("key:1"), cluster.replicaOf(Buffer.from("key:1"))];
  const events = cluster.events();
  await cluster.failover(replica);
  for await (const event of events) if (event.type === "role" && event.node === replica) break;
  assert.deepEqual([replica.role, master.role, master.masterPort], ["master", "replica", replica.port]);

  const added = await cluster.addNode();
  const [slot] = await request(added, "CLUSTER KEYSLOT key:1");
  const slots = [{ start: Number(slot.slice(1)), end: Number(slot.slice(1)) }];
  await cluster.reshard({ slots, to: added });
  await cluster.until("resharded");
  assert.deepEqual([added.slots, await request(cluster.ownerOf("key:1"), "GET key:1")], [slots, ["value:1"]]);
  assert.equal((await cluster.addNode({ replicaOf: added })).masterPort, added.port);

  cluster.delay(cluster.nodes, added, 5);
  cluster.drop(0.01);
  cluster.partition([added], ["clients", master]);
  cluster.heal();
  await cluster.until("ok", 60_000);

  await cluster.reset();
  assert.deepEqual(await request(cluster.ownerOf("key:1"), "GET key:1"), ["$-1"]);
  await cluster[Symbol.asyncDispose]();
}

// An automatic failover.
{
  const cluster = await startCluster({ config: { "cluster-node-timeout": 1000 } });
  const master = cluster.ownerOf("key");
  await master.kill();
  await cluster.until("failed over", 60_000);
  await cluster.until(async (same) => same.ownerOf("key") !== master, 60_000);
  await cluster.stop();
}

// Sentinels.
{
  const options = {
    sentinels: 3,
    masters: 1,
    replicas: 1,
    port,
    config: { hz: 20 },
    downAfterMs: 30_000,
    timeoutMs: 60_000,
  };
  const set = await startSentinels({ ...options, onCrash });
  const [master] = set.masters;
  assert.deepEqual([master.name, master.port, master.replicaPorts], ["mymaster", port, [port + 1]]);
  assert.deepEqual([set.sentinels.length, master.replicas[0].port], [3, port + 1]);
  const address = await request(set.sentinels[0], "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster");
  assert.deepEqual(address, ["*2", master.host, String(port)]);
  await set.clock.advance(1);
  await set.stop();
}

console.log("done");
