// Tests the databases of a solo node with real processes: replicas, the cluster bus and the tools.
import { expect, setDefaultTimeout, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { nodesOf } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { run } from "../../support/process.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";
import { MAIN, type Server, startRedis7, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

setDefaultTimeout(120_000);

const scope = fileScope();

async function connectTo(server: Pick<Server, "connect">, database: number): Promise<Client> {
  const client = await server.connect();
  await client.ok("SELECT", database);
  return client;
}

const slotmesh = (...args: readonly string[]): ReturnType<typeof run> =>
  run([process.execPath, MAIN, ...args]);

test("a MEET from another node is ignored until the other databases are empty", async () => {
  const [solo, other] = await Promise.all([startSlotmesh(scope), startSlotmesh(scope)]);
  const [client, otherClient] = [await connectTo(solo, 1), await other.connect()];
  await client.ok("SET", "a", "1");
  await otherClient.ok("CLUSTER", "MEET", "127.0.0.1", solo.port);
  await solo.child.waitForOutput(`Ignoring CLUSTER MEET from ${other.address}`);
  expect(await nodesOf(solo.port)).toHaveLength(1);

  await client.ok("FLUSHDB");
  await eventually(async () => {
    await otherClient.ok("CLUSTER", "MEET", "127.0.0.1", solo.port);
    return (await nodesOf(solo.port)).length > 1;
  });
  expect((await client.reply("DBSIZE")).raw.toString()).toContain("no longer available");
});

test("replicas, the proxy and the tools see all databases", async () => {
  const [solo, empty] = await Promise.all([startSlotmesh(scope), startSlotmesh(scope)]);
  const proxy = await startInProcessProxy(scope, { cluster: [solo.address] });
  const client = await eventually(() => connectTo(proxy, 2)); // the proxy's probe times out if the node stalls
  await client.ok("SET", "a", "1");

  const replica = await connectTo(await startRedis7(scope, { replicaof: `127.0.0.1 ${solo.port}` }), 2);
  await eventually(async () => (await replica.ask("GET", "a")) === "1");
  await client.ok("SET", "a", "2");
  await eventually(async () => (await replica.ask("GET", "a")) === "2");

  const refusal = await slotmesh("add-node", empty.address, "--port", String(solo.port), "--yes");
  expect(refusal.output).toContain(`${solo.address} cannot join a cluster: database 2 has keys`);

  const backup = tempDir(scope);
  expect(await slotmesh("backup", solo.address, backup)).toMatchObject({ code: 0 });
  expect(await slotmesh("restore", backup, empty.address, "--yes")).toMatchObject({ code: 0 });
  expect(await (await connectTo(empty, 2)).ask("GET", "a")).toBe("2");
});
