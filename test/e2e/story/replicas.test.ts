// Station 1: a master with two replicas, and a promotion by hand. The tests run in order.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { attachReplica, replicationInfo, untilCaughtUp } from "../../support/replication/replication.ts";
import { startReplicated } from "../../support/replication/sentinels.ts";
import type { Server } from "../../support/servers.ts";

const scope = fileScope();
let servers: Server[];
let master: Client;
let replicas: Client[];

beforeAll(async () => {
  servers = await startReplicated(scope, ["slotmesh", "slotmesh", "slotmesh"]);
  master = await servers[0]!.connect();
  replicas = await Promise.all(servers.slice(1).map((server) => server.connect()));
});

test("the replicas receive the master's writes, and are read-only", async () => {
  await master.ok("SET", "key", "value");
  for (const replica of replicas) {
    await untilCaughtUp(master, replica);
    expect(await replica.ask("GET", "key")).toBe("value");
    expect(await replica.ask("SET", "key", "other")).toStartWith("-READONLY");
  }
});

test("after the master dies, an operator promotes one replica and attaches the other to it", async () => {
  await servers[0]!.stop("SIGKILL");
  const promoted = replicas[0]!;
  expect((await replicationInfo(promoted)).get("role")).toBe("slave");
  await promoted.ok("REPLICAOF", "NO", "ONE");
  const replica = await attachReplica(servers[2]!, servers[1]!);
  await promoted.ok("SET", "later", "write");
  await untilCaughtUp(promoted, replica);
  expect(await replica.ask("MGET", "key", "later")).toEqual(["value", "write"]);
});
