// A program written against the library of 6c12dee. It prints "done" if every assertion holds.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { inspect } from "node:util";
import { startCluster, StartError, startServer } from "slotmesh";
import { request } from "./request.mjs";

/** The first of four free ports. */
const port = Number(process.argv[2]);
const host = "127.0.0.1";

// A server in a temporary directory, with each kind of directive value.
{
  const config = {
    maxmemory: "10mb",
    hz: 20,
    "cluster-enabled": false,
    save: [60, 1000],
    requirepass: "secret",
  };
  const server = await startServer({ config });
  const { stop, ...fields } = server;
  assert.deepEqual([fields.host, fields.ports], [host, [server.port]]);
  const replies = await request(fields, "AUTH secret", "SELECT 1", "CONFIG GET save", "CONFIG GET hz");
  assert.deepEqual(replies, ["+OK", "+OK", "*2", "save", "60 1000", "*2", "hz", "20"]);
  assert.ok(existsSync(`${fields.dir}/node.log`));
  await stop();
  await stop();
  assert.ok(!existsSync(fields.dir));
}

// A server with a port and a directory keeps its data, and a start that cannot succeed is a StartError.
for (const count of [":1", ":2"]) {
  const server = await startServer({ port, dir: "server" });
  assert.deepEqual([server.port, server.dir], [port, resolve("server")]);
  assert.deepEqual(await request(server, "INCR starts"), [count]);
  await assert.rejects(startServer({ port }), StartError);
  await server.stop();
}
await assert.rejects(startServer({ config: { "no-such-directive": 1 } }), StartError);
await assert.rejects(startCluster({ masters: 0 }), StartError);
await assert.rejects(startCluster({ replicas: 1.5 }), StartError);

// The default cluster. Its handle and its nodes are plain data.
{
  const cluster = await startCluster();
  const { stop, nodes, ports, host: clusterHost } = { ...cluster };
  assert.deepEqual([clusterHost, ports], [host, nodes.map((node) => node.port)]);
  const plain = JSON.parse(JSON.stringify(nodes));
  assert.deepEqual(
    plain.map(({ role, masterPort, slots }) => [role, masterPort, slots]),
    [
      ["master", undefined, [{ start: 0, end: 5460 }]],
      ["master", undefined, [{ start: 5461, end: 10922 }]],
      ["master", undefined, [{ start: 10923, end: 16383 }]],
      ...ports.slice(0, 3).map((master) => ["replica", master, []]),
    ],
  );
  for (const node of plain) assert.deepEqual(await request(node, "CLUSTER MYID"), [node.id]);
  assert.ok(inspect(nodes[0], { colors: false }).includes(nodes[0].id));
  assert.deepEqual(await request(nodes[0], "GET key"), [`-MOVED 12539 ${host}:${ports[2]}`]);
  await stop();
  assert.ok(!existsSync(plain[0].dir));
}

// A cluster with every option keeps its identity and its data.
const ids = [];
for (const count of [":1", ":2"]) {
  const config = { requirepass: "secret" };
  const cluster = await startCluster({
    masters: 2,
    replicas: 1,
    port,
    dir: "cluster",
    config,
    timeoutMs: 60_000,
  });
  assert.deepEqual(cluster.ports, [port, port + 1, port + 2, port + 3]);
  assert.equal(cluster.nodes[0].dir, resolve("cluster/node-1"));
  assert.deepEqual(await request(cluster.nodes[0], "AUTH secret", "INCR b", "WAIT 1 0"), [
    "+OK",
    count,
    ":1",
  ]);
  ids.push(cluster.nodes.map(({ id }) => id));
  await cluster.stop();
}
assert.deepEqual(ids[1], ids[0]);

console.log("done");
