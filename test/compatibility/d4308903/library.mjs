// A program written against the library of d4308903: what that release added. It prints "done" if every assertion holds.
import assert from "node:assert/strict";
import { startCluster, startSentinels, startServer } from "slotmesh";
import { request } from "./request.mjs";

const timeoutMs = 60_000;
const config = { "cluster-node-timeout": 60_000 };

async function post({ url, token }, command) {
  const headers = { authorization: `Bearer ${token}` };
  return await (await fetch(url, { method: "POST", headers, body: JSON.stringify(command) })).json();
}

/** Uses the members that all handles have, and stops the handle. */
async function useShared(handle) {
  const { command, snapshot, restore, reset, rest, dashboard, clock } = handle;
  assert.equal(await command("SET", "bytes", Uint8Array.of(255)), "OK");
  assert.deepEqual([...(await command("GET", "bytes"))], [255]);
  assert.equal(await command("INCRBY", "big", 2n ** 60n), 2n ** 60n);
  await assert.rejects(command("LLEN", "big"), /WRONGTYPE/);
  await command("JSON.SET", "document", "$", '{"n":1}');
  await command("BF.ADD", "filter", "item");
  await command("FT.CREATE", "index", "ON", "JSON", "SCHEMA", "$.n", "AS", "n", "NUMERIC");
  const saved = await snapshot();
  assert.equal(saved.type, "snapshot");

  const endpoint = await rest();
  await reset({ keepSetup: true });
  assert.deepEqual([await command("DBSIZE"), await command("FT._LIST")], [0, ["index"]]);
  await reset();
  assert.deepEqual(await command("FT._LIST"), []);
  await restore(saved);
  assert.deepEqual([await command("DBSIZE"), await command("FT._LIST")], [4, ["index"]]);

  assert.deepEqual(await rest(), endpoint);
  assert.deepEqual(await post(endpoint, ["BF.EXISTS", "filter", "item"]), { result: 1 });
  const reader = await rest({ username: "default", readOnly: true });
  assert.deepEqual(await post(reader, ["JSON.GET", "document"]), { result: '{"n":1}' });
  assert.ok("error" in (await post(reader, ["DEL", "document"])));
  assert.match(await (await fetch(await dashboard())).text(), /<html/);
  assert.ok(Math.abs(clock.now() - Date.now()) < 3_600_000);
  await handle.stop();
}

// A server has 16 databases, and its clock returns to real time.
{
  const server = await startServer({ timeoutMs });
  assert.deepEqual(await request(server, "SELECT 15", "SET key 1", "SELECT 0", "EXISTS key"), [
    "+OK",
    "+OK",
    "+OK",
    ":0",
  ]);
  await server.clock.advance(7_200_000);
  assert.ok(server.clock.now() - Date.now() > 3_600_000);
  await server.clock.reset();
  await useShared(server);
}

// A node of a cluster runs commands, and a migration may evict keys.
{
  const cluster = await startCluster({ masters: 2, replicas: 0, config, timeoutMs });
  const [to, from] = cluster.nodes;
  assert.equal(await from.command("CLUSTER", "MYID"), from.id);
  await cluster.reshard({ slots: [{ start: 12_539, end: 12_539 }], to, allowEviction: true });
  assert.equal(cluster.ownerOf("key"), to);
  await useShared(cluster);
}

await useShared(await startSentinels({ sentinels: 1, replicas: 0, downAfterMs: 60_000, timeoutMs }));

console.log("done");
