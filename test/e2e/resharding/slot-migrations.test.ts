// Tests atomic slot migration (CLUSTER MIGRATESLOTS) in a cluster of two slotmesh masters and two Redis 7.0 masters.
// The simulator covers what clients see during a migration.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { type NodeLine, startCluster, untilAgreed } from "../../support/cluster.ts";
import { migrateSlots, ownsSlot } from "../../support/migration/atomic-migration.ts";
import type { Server } from "../../support/servers.ts";

const scope = fileScope();
let servers: Server[];
let nodes: NodeLine[];

beforeAll(async () => {
  ({ servers, nodes } = await startCluster(scope, { ours: 2, redis: 2 }, 0));
});

const lineAt = (index: number): NodeLine => nodes.find(({ port }) => port === servers[index]!.port)!;
const agreedNodes = (): Promise<NodeLine[]> => untilAgreed(servers.map(({ port }) => port));

test("an atomic migration to or from Redis 7.0 is refused", async () => {
  const client = await servers[0]!.connect();
  expect(await client.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", lineAt(3).id)).toContain(
    "-ERR Target node does not support atomic slot migration and cannot import the slots",
  );
  expect(await client.ask("CLUSTER", "MIGRATION", "IMPORT", 16_383, 16_383)).toContain(
    "-ERR Source node does not support atomic slot migration and cannot export the slots",
  );
  expect((await agreedNodes()).map(({ slots }) => slots)).toEqual(nodes.map(({ slots }) => slots));
});

test("slots migrate atomically although a majority needs Redis masters, which vote only for replicas", async () => {
  await migrateSlots(lineAt(0), [0], lineAt(1).id);
  for (const node of await agreedNodes()) expect(ownsSlot(node, 0)).toBe(node.id === lineAt(1).id);
});
