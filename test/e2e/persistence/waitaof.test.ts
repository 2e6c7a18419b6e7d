// Tests WAITAOF with real processes. A slotmesh replica includes its fsynced offset in its acknowledgements.
// A Redis 7.0 master, which has no WAITAOF, must still accept these acknowledgements.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { attachReplica } from "../../support/replication/replication.ts";
import { startSlotmesh, startRedis7 } from "../../support/servers.ts";

const scope = fileScope();
const WITH_AOF = { "cluster-enabled": "no", appendonly: "yes", save: "" };

test("WAITAOF confirms that a write is on disk on the master and on its replica", async () => {
  const [master, replica] = await Promise.all([
    startSlotmesh(scope, { ...WITH_AOF, appendfsync: "always" }),
    startSlotmesh(scope, { ...WITH_AOF, appendfsync: "always" }),
  ]);
  await attachReplica(replica, master);
  const client = await master.connect();
  for (const key of ["a", "b"]) {
    expect(await client.ask("SET", key, "1")).toBe("OK");
    expect(await client.ask("WAITAOF", 1, 1, 20_000)).toEqual([1, 1]);
  }
  const other = await replica.connect();
  await other.ok("CONFIG", "SET", "appendonly", "no");
  expect(await client.ask("SET", "c", "1")).toBe("OK");
  expect(await client.ask("WAITAOF", 1, 1, 50)).toEqual([1, 0]);
});

test("redis-server 7.0 accepts slotmesh's acknowledgements as a master, and does not count for WAITAOF as a replica", async () => {
  const [theirs, ours] = await Promise.all([
    startRedis7(scope, { save: "", "repl-diskless-sync-delay": "0" }),
    startSlotmesh(scope, WITH_AOF),
  ]);
  await attachReplica(ours, theirs);
  const master = await theirs.connect();
  expect(await master.ask("SET", "a", "1")).toBe("OK");
  expect(await master.ask("WAIT", 1, 10_000)).toBe(1);
  const client = await ours.connect();
  await client.ok("REPLICAOF", "NO", "ONE");
  await attachReplica(theirs, ours);
  expect(await client.ask("SET", "b", "1")).toBe("OK");
  expect(await client.ask("WAIT", 1, 10_000)).toBe(1);
  expect(await client.ask("WAITAOF", 0, 1, 50)).toEqual([expect.any(Number), 0]);
});
