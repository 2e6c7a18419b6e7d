// Tests client-side caching with several nodes. Replicated writes, a full sync and the loss of a slot must
// invalidate the keys that a node's clients have cached.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { untilCaughtUp } from "../../support/replication/replication.ts";
import { plain } from "../../support/resp.ts";
import { type Flags, type Server, startSlotmesh, startRedis, startSubject } from "../../support/servers.ts";
import { ClientGroup } from "../harness/client-group.ts";

const scope = fileScope();

/**
 * Runs `dialogue` on two redis-server nodes and then on two slotmesh nodes, and asserts that the results are
 * equal.
 */
async function same(flags: Flags, dialogue: (a: Server, b: Server) => Promise<unknown>): Promise<void> {
  const results: unknown[] = [];
  for (const start of [startRedis, startSubject]) {
    const [a, b] = await Promise.all([start(scope, flags), start(scope, flags)]);
    results.push(await dialogue(a, b));
    await Promise.all([a.stop(), b.stop()]);
  }
  expect(results[1]).toEqual(results[0]);
}

test("a replica sends invalidations for a full sync, replicated writes and expired keys", () =>
  same({ "cluster-enabled": "no", "repl-diskless-sync-delay": 0 }, async (master, replica) => {
    const writer = await master.connect();
    await writer.ok("SET", "k", "theirs");
    const group = await ClientGroup.of(replica, { reader: 3, listener: 3 });
    await group.send("reader", ["CLIENT", "TRACKING", "ON"], ["SET", "k", "own"], ["MGET", "k", "l", "e"]);
    await group.send("listener", ["CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "k"]);
    await group.send("reader", ["REPLICAOF", "127.0.0.1", String(master.port)]);
    const witness = await replica.connect();
    await eventually(async () => (await witness.ask("GET", "k")) === "theirs", "the full sync finishes");
    await group.send("reader", ["MGET", "k", "l", "e"]);
    // Wait until each write is replicated before sending the next, so that the replica does not batch them.
    const writes = [
      ["SET", "k", "2"],
      ["MSET", "l", "3", "k", "3"],
      ["SET", "e", "x", "PX", "200"],
      ["FLUSHALL"],
      ["SET", "k", "4"],
    ];
    for (const write of writes) {
      await group.send("reader", ["MGET", "k", "l", "e"]);
      await writer.ok(...write);
      await untilCaughtUp(writer, witness);
      if (write[1] === "e") await group.untilKeyCount(2); // wait until "e" has expired on the replica too
    }
    witness.close();
    return group.transcript();
  }));

// This test does not compare with redis-server. Redis 7.0 sends no invalidation when it loses a slot, which
// leaves clients with stale values. Later Redis versions send the invalidation.
test("a node sends invalidations for the keys of a slot that it loses", async () => {
  const flags = { "cluster-enabled": "yes" };
  const [loser, winner] = await Promise.all([startSlotmesh(scope, flags), startSlotmesh(scope, flags)]);
  const [old, fresh] = [await loser.connect(), await winner.connect()];
  // With equal epochs, resolving the collision could give the old owner the greater epoch after the import.
  await old.ok("CLUSTER", "SET-CONFIG-EPOCH", "1");
  await fresh.ok("CLUSTER", "SET-CONFIG-EPOCH", "2");
  await old.ok("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
  await old.ok("CLUSTER", "MEET", "127.0.0.1", String(winner.port));
  const isOk = async (client: typeof old): Promise<boolean> =>
    /cluster_state:ok[^]*cluster_known_nodes:2/.test(await client.text("CLUSTER", "INFO"));
  await eventually(
    async () => (await isOk(old)) && (await isOk(fresh)),
    "both nodes know each other and report cluster_state:ok",
  );
  const [reader, listener] = [await loser.connect({ protocol: 3 }), await loser.connect({ protocol: 3 })];
  for (const key of ["{k}b", "{k}a", "stays"]) await old.ok("SET", key, "1");
  await reader.ok("CLIENT", "TRACKING", "ON");
  await reader.must("MGET", "{k}b", "{k}none");
  await reader.must("GET", "stays");
  await listener.ok("CLIENT", "TRACKING", "ON", "BCAST");
  const slot = String(await old.ask("CLUSTER", "KEYSLOT", "{k}"));
  const [from, to] = [await old.text("CLUSTER", "MYID"), await fresh.text("CLUSTER", "MYID")];
  await fresh.ok("CLUSTER", "SETSLOT", slot, "IMPORTING", from);
  await fresh.ok("CLUSTER", "SETSLOT", slot, "NODE", to);
  expect(plain((await reader.read()).value)).toEqual(["invalidate", ["{k}b"]]);
  expect(plain((await listener.read()).value)).toEqual(["invalidate", ["{k}a", "{k}b"]]);
  expect(await reader.ask("ECHO", "nothing else")).toBe("nothing else");
});
