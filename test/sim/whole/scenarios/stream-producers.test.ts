// Retries of XADD … IDMP across restarts, migrations and failovers.
import { expect } from "bun:test";
import { tagsFor } from "../../../support/load/slots.ts";
import type { Plain } from "../../../support/resp.ts";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import {
  addReplica,
  attachReplica,
  connect,
  killAndRestart,
  migrateSlot,
  scenario,
  startCluster,
  startStandalone,
  untilCaughtUp,
  untilInfo,
  untilPromoted,
  untilState,
  whilePaused,
} from "../steps.ts";

/** A key in slot 0. */
const KEY = tagsFor([0])[0]!;

const addOf = (iid: string): string[] => ["XADD", KEY, "IDMP", "p", iid, "*", "f", "v"];
const send = (server: Server, iid: string): Promise<Plain> => server.must(...addOf(iid));

scenario(
  "a retry adds no entry after a slot migration, an AOF rewrite, a restart and a failover",
  async (sim) => {
    const directives = { appendonly: "yes", appendfsync: "always" };
    const cluster = await startCluster(sim, { masters: 2, replicas: 0, directives });
    const [source, target] = cluster.servers as [Server, Server];
    const ids = [await send(source, "migrated")];
    await migrateSlot(sim, source, target, 0);
    await target.must("BGREWRITEAOF");
    await untilInfo(sim, target, "persistence", "aof_rewrite_in_progress", "0");
    ids.push(await send(target, "appended"));
    expect(await send(target, "appended")).toBe(ids[1]!);
    await killAndRestart(sim, target);
    await cluster.untilHealthy();
    const replica = await addReplica(cluster, target);
    await cluster.untilHealthy();
    ids.push(await send(target, "replicated"));
    await replica.must("CLUSTER", "FAILOVER");
    await untilPromoted(sim, replica);
    for (const [i, iid] of ["migrated", "appended", "replicated"].entries())
      expect(await send(replica, iid)).toBe(ids[i]!);
    expect(await replica.must("XLEN", KEY)).toBe(3);
  },
);

scenario("WAIT after a retry on a new connection waits for the original entry", async (sim) => {
  const master = await startStandalone(sim, 1);
  const replica = await attachReplica(sim, await startStandalone(sim, 2), master);
  const retrying = await connect(master);
  await whilePaused(replica, async () => {
    const id = await send(master, "i");
    expect(await retrying.pipeline([addOf("i"), ["WAIT", 1, 200]])).toEqual([id, 0]);
  });
  expect(await retrying.call("WAIT", 1, 0)).toBe(1);
  expect(await replica.must("XLEN", KEY)).toBe(1);
});

scenario("messages and retries during an atomic migration reach the target and its replica", async (sim) => {
  const cluster = await startCluster(sim, { masters: 2, replicas: 0 });
  const [source, target] = cluster.servers as [Server, Server];
  const replica = await addReplica(cluster, target);
  await cluster.untilHealthy();
  const ids = [await send(source, "0")];
  const migration = migrateSlot(sim, source, target, 0);
  for (;;) {
    const [, id] = await (
      await connect(source)
    ).pipeline([addOf(`${ids.length - 1}`), addOf(`${ids.length}`)]);
    if (String(id).startsWith("-MOVED")) break;
    ids.push(id!);
  }
  await migration;
  expect(ids.length).toBeWithin(2, 100);
  await replica.must("CLUSTER", "FAILOVER");
  await untilPromoted(sim, replica);
  for (const [i, id] of ids.entries()) expect(await send(replica, `${i}`)).toBe(id);
  expect(await replica.must("XLEN", KEY)).toBe(ids.length);
  for (const server of [target, replica])
    expect(await server.must("INFO", "stats")).toContain("unexpected_error_replies:0\r");
});

scenario("a retry adds no entry after MIGRATE", async (sim) => {
  const [source, target] = [await startStandalone(sim, 1), await startStandalone(sim, 2)];
  const id = await send(source, "i");
  await source.must("MIGRATE", target.host, PORT, KEY, 0, 5000);
  expect([await send(target, "i"), await target.must("XLEN", KEY)]).toEqual([id, 1]);
});

scenario("a retry adds no entry after the master has crashed", async (sim) => {
  const cluster = await startCluster(sim, { masters: 3, replicas: 0 });
  const master = cluster.servers[0]!;
  const replica = await addReplica(cluster, master);
  await cluster.untilHealthy();
  const id = await send(master, "i");
  await untilCaughtUp(sim, replica, master);
  master.kill();
  await untilPromoted(sim, replica);
  await untilState(sim, [replica], "ok");
  expect([await send(replica, "i"), await replica.must("XLEN", KEY)]).toEqual([id, 1]);
});
