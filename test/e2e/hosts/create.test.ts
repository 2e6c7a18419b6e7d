// `slotmesh create` forms a cluster from running nodes.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { must } from "../../support/client.ts";
import { clusterInfo, nodesOf } from "../../support/cluster.ts";
import { run } from "../../support/process.ts";
import { MAIN, type Server, startRedis7, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
const FLAGS = { "cluster-enabled": "yes", "repl-diskless-sync-delay": 0 };

const create = (servers: readonly Server[], ...args: readonly string[]) =>
  run([process.execPath, MAIN, "create", ...servers.map(({ port }) => `127.0.0.1:${port}`), ...args]);

test("each zone gets one master, whose replica is in another zone, and a second run changes nothing", async () => {
  const zones = ["a", "a", "b", "b", "c", "c"];
  const servers = await Promise.all(
    zones.map((zone) => startSlotmesh(scope, { ...FLAGS, "availability-zone": zone })),
  );
  const zoneOf = (port: number): string => zones[servers.findIndex((server) => server.port === port)]!;
  const preview = await create(servers, "--dry-run");
  expect(preview.output).toMatch(
    /^slots 0-5460: master 127.0.0.1:\d+ \(\w\), replica 127.0.0.1:\d+ \(\w\)\n/,
  );
  expect(await nodesOf(servers[0]!.port)).toHaveLength(1);

  expect(await create(servers, "--yes")).toMatchObject({
    code: 0,
    output: `${preview.output}The cluster serves all slots with 3 masters.\n`,
  });
  const nodes = await nodesOf(servers[0]!.port);
  const masters = nodes.filter(({ slots }) => slots.length > 0);
  expect(masters.map(({ port }) => zoneOf(port)).toSorted()).toEqual(["a", "b", "c"]);
  for (const { id, port } of masters)
    expect(zoneOf(nodes.find(({ master }) => master === id)!.port)).not.toBe(zoneOf(port));
  expect(await create(servers, "--yes")).toMatchObject({
    code: 0,
    output: "The nodes already form this cluster.\n",
  });
  expect((await create(servers.slice(0, 4), "--yes")).output).toMatch(
    /belongs to a cluster with other nodes|already/,
  );
});

test("redis-server nodes form a cluster too, with a warning for a single host", async () => {
  const servers = await Promise.all([startRedis7(scope, FLAGS), startRedis7(scope, FLAGS)]);
  const { code, output } = await create(servers, "--yes");
  expect(output).toContain("Warning: 127.0.0.1 has several nodes of one shard.");
  expect(code).toBe(0);
  expect(await clusterInfo(servers[1]!.port)).toMatchObject({ cluster_state: "ok", cluster_size: "1" });
});

test("too few nodes, a repeated node and a node with keys are refused", async () => {
  const server = await startSlotmesh(scope, { ...FLAGS, "cluster-solo": "yes" });
  expect((await create([server])).output).toContain("a master with 1 replica needs 2 nodes");
  expect((await create([server, server])).output).toContain("have the same node ID");
  await must(server, "SET", "key", "value");
  const { code, output } = await create([server], "--replicas", "0", "--yes");
  expect(output).toContain(`127.0.0.1:${server.port} contains keys`);
  expect(code).toBe(1);
});
