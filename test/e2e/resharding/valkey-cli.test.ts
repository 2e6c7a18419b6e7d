// Replays the requests that valkey-cli 9.1 sends for `--cluster reshard` and `--cluster rebalance`, and
// checks the replies that valkey-cli depends on.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { createWithCli, untilOk } from "../../support/cluster.ts";
import { tagsFor } from "../../support/load/slots.ts";
import { freePorts } from "../../support/ports.ts";
import { startSlotmesh } from "../../support/servers.ts";
import { untilMigrationEnds } from "../../support/migration/atomic-migration.ts";

const scope = fileScope();
const nodes: { readonly client: Client; readonly id: string; readonly port: number }[] = [];

beforeAll(async () => {
  const ports = await freePorts(3);
  const servers = await Promise.all(
    ports.map((port) => startSlotmesh(scope, { "cluster-enabled": "yes" }, { port })),
  );
  await createWithCli(servers, 0);
  await untilOk(ports);
  for (const server of servers) {
    const client = await server.connect();
    nodes.push({ client, id: String(await client.ask("CLUSTER", "MYID")), port: server.port });
  }
});

test("a slot migrates key by key", async () => {
  const [source, target] = [nodes[0]!, nodes[1]!];
  const key = `{${tagsFor([0])[0]}}`;
  await source.client.ok("SET", key, "v");
  await target.client.ok("CLUSTER", "SETSLOT", 0, "importing", source.id);
  await source.client.ok("CLUSTER", "SETSLOT", 0, "migrating", target.id);
  // valkey-cli needs this reply to know how many databases to migrate. Without the reply, it aborts and
  // leaves the slot MIGRATING.
  expect(await source.client.ask("CONFIG", "GET", "cluster-databases")).toEqual(["cluster-databases", "1"]);
  expect(await source.client.ask("CLUSTER", "GETKEYSINSLOT", 0, 10)).toEqual([key]);
  await source.client.ok("MIGRATE", "127.0.0.1", target.port, "", 0, 60_000, "KEYS", key);
  expect(await source.client.ask("CLUSTER", "GETKEYSINSLOT", 0, 10)).toEqual([]);
  for (const { client } of [target, source, nodes[2]!])
    await client.ok("CLUSTER", "SETSLOT", 0, "node", target.id);
  expect(await target.client.ask("GET", key)).toBe("v");
});

test("--cluster-use-atomic-slot-migration: SLOTSRANGE may end in NUL, and the job lists the ranges as sent", async () => {
  const [source, target] = [nodes[0]!, nodes[2]!];
  const key = `{${tagsFor([6])[0]}}`;
  await source.client.ok("SET", key, "v");
  await source.client.ok("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE\0", 1, 1, 5, 9, "NODE", target.id);
  expect(await untilMigrationEnds(source.client)).toMatchObject({ slot_ranges: "1-1 5-9", state: "success" });
  expect(await target.client.ask("GET", key)).toBe("v");
});
