// When a host may start a master that has no AOF.
import { expect } from "bun:test";
import { prepareStart, type StoppedNode } from "../../../../src/admin/host/safe-start.ts";
import { parseView } from "../../../../src/admin/node-view.ts";
import { LinkPool } from "../../../../src/client/link-pool.ts";
import type { Simulation } from "../../io/simulation.ts";
import { CONFIG_SAVED_MS, scenario } from "../steps.ts";
import { type SimHost, SimHosts } from "./hosts.ts";

/** Starts one master with a key and its replica, and kills the master. No majority can elect the replica. */
async function killMaster(sim: Simulation) {
  const group = await SimHosts.start(sim, { hosts: 2, nodes: 1, replicas: 1 });
  const [master, replica] = group.hosts as [SimHost, SimHost];
  expect(await master.call(0, "SET", "key", "value")).toBe("OK");
  await sim.sleep(CONFIG_SAVED_MS);
  const view = parseView(String(await master.call(0, "CLUSTER", "NODES")));
  master.kill();
  const network = { ask: new LinkPool(() => ({}), 500).ask, resolve: async (name: string) => name };
  const settings = { ip: master.ip, ports: [7000], peers: [{ host: replica.ip, port: 7000 }], replicas: 1 };
  const prepare = (files: StoppedNode["files"], waitedMs: number, saved = view) =>
    prepareStart(network, settings, { view: saved, files }, waitedMs);
  return { replica, view, prepare };
}

scenario("a master with an AOF starts at once, and one without waits for a takeover", async (sim) => {
  const { replica, view, prepare } = await killMaster(sim);
  expect(await prepare("aof", 0)).toBeUndefined();
  const withoutReplica = { ...view, nodes: [view.myself] };
  for (const saved of [view, withoutReplica])
    expect(await prepare("snapshot", 0, saved)).toContain("has newer data");
  await sim.sleep(1000);
  expect(replica.servers[0]!.isMaster).toBe(false);
  expect(await prepare("snapshot", 7000)).toContain("has newer data");
  expect(replica.servers[0]!.isMaster).toBe(true);
  expect(await prepare("snapshot", 7200)).toBeUndefined();
});

scenario("a replica that has restarted too delays only a master without any file", async (sim) => {
  const { replica, prepare } = await killMaster(sim);
  replica.kill();
  replica.start();
  await sim.until("the replica has loaded its key", async () => (await replica.call(0, "DBSIZE")) === 1);
  expect(await prepare("snapshot", 0)).toBeUndefined();
  for (const files of ["none", "lost"] as const) expect(await prepare(files, 0)).toContain("has newer data");
});

scenario(
  "a silent replica delays a master for 30 seconds, or for good if its AOF is missing",
  async (sim) => {
    const { replica, prepare } = await killMaster(sim);
    replica.kill();
    expect(await prepare("snapshot", 29_000)).toContain("do not answer");
    expect(await prepare("snapshot", 31_000)).toBeUndefined();
    expect(await prepare("lost", 3_600_000)).toContain("its AOF is missing");
  },
);
