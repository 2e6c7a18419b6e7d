// Scenarios in which another program deletes or replaces the files of a running node.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { NO_REPLY } from "../connection.ts";
import type { Server } from "../server.ts";
import { SettingsBed } from "../settings/bed.ts";
import { attachReplica, killAndRestart, scenario, start, startStandalone, untilInfo } from "../steps.ts";

const ALWAYS = { appendonly: "yes", appendfsync: "always" };
const AOF_FILES = ["manifest", "1.base.rdb", "1.incr.aof"].map(
  (name) => `appendonlydir/appendonly.aof.${name}`,
);

const remove = (sim: Simulation, { volume }: Server, name: string): void =>
  sim.disk.rmSync(`${volume.root}/${name}`, { recursive: true });

for (const name of AOF_FILES)
  scenario(`always: the first write after the deletion of ${name} survives a kill`, async (sim) => {
    const server = await startStandalone(sim, 1, ALWAYS);
    await server.must("SET", "a", "1");
    await sim.sleep(1);
    remove(sim, server, name);
    await server.must("SET", "b", "2");
    await killAndRestart(sim, server);
    expect(await server.must("MGET", "a", "b")).toEqual(["1", "2"]);
  });

scenario(
  "always: a node that cannot restore its AOF acknowledges nothing, and keeps its data",
  async (sim) => {
    const server = await startStandalone(sim, 1, ALWAYS);
    await server.must("MSET", "a", "1", "expiring", "1");
    await server.must("PEXPIRE", "expiring", 1000);
    await sim.sleep(1);
    remove(sim, server, "appendonlydir");
    server.volume.write("appendonlydir", "");
    expect(await server.connect().call("SET", "b", "2")).toBe(NO_REPLY);
    await sim.sleep(3000);
    expect(String(await server.call("SET", "c", "3"))).toContain("MISCONF");
    expect(await server.must("GET", "a")).toBe("1");
    remove(sim, server, "appendonlydir");
    await untilInfo(sim, server, "persistence", "aof_last_write_status", "ok");
    await server.must("SET", "d", "4");
    await killAndRestart(sim, server);
    expect(await server.must("MGET", "a", "c", "d")).toEqual(["1", null, "4"]);
  },
);

for (const appendfsync of ["everysec", "always"])
  scenario(`${appendfsync}: a replica restores its AOF while its master writes`, async (sim) => {
    const master = await startStandalone(sim, 1);
    const replica = await startStandalone(sim, 2, { appendonly: "yes", appendfsync });
    await attachReplica(sim, replica, master);
    for (let i = 0; i < 100; i++) {
      if (i === 10) remove(sim, replica, "appendonlydir");
      await master.must("INCR", "count");
      await sim.sleep(5);
    }
    await sim.sleep(2000);
    master.kill();
    await killAndRestart(sim, replica);
    expect(await replica.must("GET", "count")).toBe("100");
  });

scenario("an idle cluster node restores its configuration, its settings and its AOF", async (sim) => {
  const bed = await SettingsBed.start(sim, { replicas: 0 });
  const server = bed.servers[2]!;
  await bed.set("appendonly", "yes");
  await server.must("SET", "foo", "value");
  await sim.sleep(5000);
  const { id, volume } = server;
  const settings = volume.read("nodes.conf.settings");
  for (const name of ["nodes.conf", "nodes.conf.settings", "appendonlydir"]) remove(sim, server, name);
  await sim.sleep(1500);
  server.losePower();
  expect(volume.read("nodes.conf.settings")).toEqual(settings!);
  await start(sim, server);
  expect(await server.must("CLUSTER", "MYID")).toBe(id);
  expect(await bed.cluster.retry(server, "GET", "foo")).toBe("value");
});
