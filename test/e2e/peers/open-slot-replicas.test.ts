// Tests the replicas of an open slot's source when either the master or the replicas are another product.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { type Master, MASTER_FLAGS, MixedMasters } from "../../support/clusters/mixed-masters.ts";
import { eventually } from "../../support/eventually.ts";
import { tagsFor } from "../../support/load/slots.ts";
import { hasPeer, PEERS, startPeer } from "../../support/peers.ts";
import { startRedis7, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
const FLAGS = { ...MASTER_FLAGS, "repl-diskless-sync-delay": 0 };
const [MOVED_KEY, KEPT_KEY] = [1, 2].map((n) => `{${tagsFor([5])[0]}}${n}`) as [string, string];

const untilKeyCount = (client: Client, count: number): Promise<unknown> =>
  eventually(async () => (await client.ask("DBSIZE")) === count, `the replica has ${count} keys`);

async function replicate({ client }: Master, master: Master, keyCount: number): Promise<void> {
  await eventually(async () => (await client.ask("CLUSTER", "REPLICATE", master.id)) === "OK", "it is known");
  await client.ok("READONLY");
  await untilKeyCount(client, keyCount);
}

/** Moves one of two keys. The `early` replicas see that in the stream, and the `late` ones in a full sync. */
async function moveOneKey(source: Master, target: Master, early: Master[], late: Master[]): Promise<void> {
  await source.client.ok("MSET", MOVED_KEY, 1, KEPT_KEY, 2);
  for (const replica of early) await replicate(replica, source, 2);
  await target.client.ok("CLUSTER", "SETSLOT", 5, "IMPORTING", source.id);
  await eventually(
    async () => (await source.client.ask("CLUSTER", "SETSLOT", 5, "MIGRATING", target.id)) === "OK",
    "the slot is open",
  );
  await source.client.ok("MIGRATE", "127.0.0.1", target.port, MOVED_KEY, 0, 60_000);
  for (const replica of early) await untilKeyCount(replica.client, 1);
  for (const replica of late) await replicate(replica, source, 1);
}

describe.skipIf(!PEERS.every(hasPeer))("an open slot", () => {
  test("the replicas of a Valkey master redirect the reads of moved keys", async () => {
    const valkeys = [0, 1].map(() => startPeer(scope, "valkey", FLAGS));
    const ours = [0, 1].map(() => startSlotmesh(scope, FLAGS));
    const { bystander, masters } = await MixedMasters.start(scope, [...valkeys, ...ours]);
    const [source, early, late] = masters as [Master, Master, Master];
    await moveOneKey(source, bystander, [early], [late]);
    for (const { client } of [early, late]) {
      expect(await client.ask("GET", MOVED_KEY)).toBe(`-ASK 5 127.0.0.1:${source.port}`);
      expect(await client.ask("GET", KEPT_KEY)).toBe("2");
    }
    await source.client.ok("CLUSTER", "SETSLOT", 5, "STABLE", "TIMEOUT", 60_000);
    for (const { client } of [early, late])
      await eventually(async () => (await client.ask("GET", MOVED_KEY)) === null, "the slot is closed");
  });

  test("the replicas of Redis and Valkey accept the records of a slotmesh master", async () => {
    const ours = [0, 1].map(() => startSlotmesh(scope, FLAGS));
    const peers = [0, 1].flatMap(() => [
      startRedis7(scope, FLAGS),
      startPeer(scope, "redis", FLAGS),
      startPeer(scope, "valkey", FLAGS),
    ]);
    const { bystander, masters } = await MixedMasters.start(scope, [...ours, ...peers]);
    const [source, ...replicas] = masters as [Master, ...Master[]];
    await moveOneKey(source, bystander, replicas.slice(0, 3), replicas.slice(3));
    for (const { client } of replicas) expect(await client.ask("GET", KEPT_KEY)).toBe("2");
  });
});
