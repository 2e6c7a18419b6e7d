// Retries of XADD … IDMP across restarts, migrations and failovers.
import { expect } from "bun:test";
import { tagsFor } from "../../../support/load/slots.ts";
import type { Plain } from "../../../support/resp.ts";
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
  untilInfo,
  untilPromoted,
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
