// Blocking XREADGROUP CLAIM, and the durability of NACKed entries.
import { expect } from "bun:test";
import { tagsFor } from "../../../support/load/slots.ts";
import type { Plain } from "../../../support/resp.ts";
import type { Server } from "../server.ts";
import {
  addReplica,
  connect,
  killAndRestart,
  migrateSlot,
  scenario,
  startCluster,
  startStandalone,
  untilCaughtUp,
  untilInfo,
} from "../steps.ts";

/** A key in slot 0. */
const KEY = tagsFor([0])[0]!;

async function deliverTwo(server: Server): Promise<void> {
  for (const id of [1, 2]) await server.must("XADD", KEY, id, "f", "v");
  await server.must("XGROUP", "CREATE", KEY, "g", 0);
  await server.must("XREADGROUP", "GROUP", "g", "first", "STREAMS", KEY, ">");
}

async function claim(server: Server, minIdleMs: number): Promise<{ id: string; idleMs: number }[]> {
  const request = `XREADGROUP GROUP g second BLOCK 0 CLAIM ${minIdleMs} STREAMS ${KEY} >`;
  const reply = await (await connect(server)).call(...request.split(" "));
  const [[, entries]] = reply as [[string, [string, Plain, number][]]];
  return entries.map(([id, , idleMs]) => ({ id, idleMs }));
}

scenario("CLAIM unblocks when an entry becomes idle or is released", async (sim) => {
  const server = await startStandalone(sim, 1);
  await deliverTwo(server);
  expect((await claim(server, 3000))[0]!.idleMs).toBeWithin(3000, 3200);
  const blocked = claim(server, 1e9);
  await untilInfo(sim, server, "clients", "blocked_clients", "1");
  await server.must("XNACK", KEY, "g", "FAIL", "IDS", 1, 2);
  expect(await blocked).toMatchObject([{ id: "2-0" }]);
});

scenario("a blocked CLAIM does not write while writes are paused", async (sim) => {
  const server = await startStandalone(sim, 1);
  await deliverTwo(server);
  const blocked = claim(server, 1000);
  await untilInfo(sim, server, "clients", "blocked_clients", "1");
  await server.must("CLIENT", "PAUSE", 4000, "WRITE");
  expect((await blocked)[0]!.idleMs).toBeWithin(4000, 5000);
});

scenario("NACKed entries survive a slot migration, an AOF rewrite and a full sync", async (sim) => {
  const cluster = await startCluster(sim, { masters: 2, replicas: 0, directives: { appendonly: "yes" } });
  const [source, target] = cluster.servers as [Server, Server];
  await deliverTwo(source);
  await source.must("XNACK", KEY, "g", "FAIL", "IDS", 2, 2, 1);
  const dumped = await source.must("DUMP", KEY);
  await migrateSlot(sim, source, target, 0);
  await target.must("BGREWRITEAOF");
  await untilInfo(sim, target, "persistence", "aof_rewrite_in_progress", "0");
  await killAndRestart(sim, target);
  await cluster.untilHealthy();
  const replica = await addReplica(cluster, target);
  await untilCaughtUp(sim, replica, target);
  await cluster.untilHealthy();
  expect(await (await connect(replica)).pipeline([["READONLY"], ["DUMP", KEY]])).toEqual(["OK", dumped]);
  expect(await claim(target, 1e9)).toMatchObject([{ id: "2-0" }, { id: "1-0" }]);
});
