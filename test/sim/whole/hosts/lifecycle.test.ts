// A formed cluster of hosts keeps its acknowledged writes, and becomes safe again, after each kind of change.
import { expect } from "bun:test";
import { IS_LONG_RUN, variants } from "../../../support/repetitions.ts";
import type { Simulation } from "../../io/simulation.ts";
import { NODE_TIMEOUT_MS } from "../cluster.ts";
import { fieldsOf } from "../server.ts";
import { cut, scenario, whilePaused } from "../steps.ts";
import { type HostsOptions, type SimHost, SimHosts } from "./hosts.ts";
import { Writes } from "./writes.ts";

const OPTIONS: HostsOptions = { hosts: 3, nodes: 3, replicas: 2, directives: { "cluster-write-acks": 1 } };

type Change = (group: SimHosts, writes: Writes, sim: Simulation) => Promise<void>;

function underLoad(name: string, change: Change, options: Partial<HostsOptions> = {}): void {
  scenario(name, async (sim) => {
    const group = await SimHosts.start(sim, { ...OPTIONS, ...options });
    const writes = new Writes(group);
    await writes.untilProgress();
    await change(group, writes, sim);
    await group.untilSafe();
    await writes.verify();
  });
}

/** Declares a scenario only in a soak. Another test must cover the feature outside a soak. */
const longUnderLoad: typeof underLoad = IS_LONG_RUN ? underLoad : () => {};

async function countFullSyncs(hosts: readonly SimHost[]): Promise<number> {
  const infos = await Promise.all(
    hosts.flatMap((host) => host.servers.map((_, i) => host.call(i, "INFO", "stats"))),
  );
  return infos.reduce<number>((sum, info) => sum + Number(fieldsOf(info)["sync_full"]), 0);
}

underLoad("each host loses power and returns", async (group, _, sim) => {
  for (const host of group.hosts) {
    host.kill(true);
    await sim.sleep(sim.random.pick([100, 3000]));
    host.start();
    await group.untilSafe();
  }
});

// After the shorter time, the other hosts may never have seen the FAIL flag.
for (const ms of variants([0, 2000], 0))
  underLoad(`a host returns from a partition ${ms} ms after the failover`, async (group, _, sim) => {
    const [lost, ...others] = group.hosts.map(({ servers }) => servers);
    const heals = [cut(sim, lost!, others.flat()), cut(sim, others.flat(), lost!)];
    await sim.until(
      "its master is replaced",
      () => others.flat().filter(({ isMaster }) => isMaster).length === 3,
    );
    await sim.sleep(ms);
    for (const heal of heals) heal();
  });

longUnderLoad("a rolling restart needs no full sync, and each host stops without masters", async (group) => {
  for (const host of group.hosts) {
    const others = group.hosts.filter((each) => each !== host);
    const before = await countFullSyncs(others);
    await host.stop();
    expect(others.flatMap(({ servers }) => servers).filter(({ isMaster }) => isMaster)).toHaveLength(3);
    await host.start().untilReady();
    expect(await countFullSyncs(group.hosts)).toBe(before);
  }
});

const REPLACEMENTS = [
  ["at its address", false, false],
  ["under its name", true, true],
  ["in the list of peers", false, true],
] as const;

for (const [where, hasNames, moves] of variants(REPLACEMENTS, 1, 2))
  underLoad(
    `an empty host replaces a lost host ${where}`,
    async (group, _, sim) => {
      const host = sim.random.pick(group.hosts);
      host.kill(true);
      host.wipe();
      if (moves) host.move();
      await sim.sleep(sim.random.pick([0, 3000]));
      host.start();
    },
    { hasNames },
  );

underLoad(
  "a fourth host gets a shard and its slots, although it crashes meanwhile",
  async (group, _, sim) => {
    const host = group.addHost().start();
    await sim.sleep(sim.random.between(50, 1500));
    host.kill();
    host.start();
  },
);

for (const hasNames of variants([true, false], 0))
  underLoad(
    `hosts that are listed by ${hasNames ? "name" : "address"} restart at each other's addresses`,
    async ({ hosts }) => {
      const ips = hosts.map(({ ip }) => ip);
      await Promise.all(hosts.map((host) => host.stop()));
      for (const [i, host] of hosts.entries()) host.move(ips[(i + 1) % ips.length]);
      for (const host of hosts) host.start();
    },
    { hasNames },
  );

underLoad("hosts that are listed by address lose power and return at new addresses", async ({ hosts }) => {
  for (const host of hosts) host.kill(true);
  for (const host of hosts) host.move();
  for (const host of hosts) host.start();
});

scenario("a stopping host repeats a failover whose election has timed out", async (sim) => {
  const directives = { "cluster-node-timeout": 60_000 };
  const { hosts } = await SimHosts.start(sim, { hosts: 3, nodes: 2, replicas: 1, directives });
  const [stopping, ...others] = hosts;
  const masters = () => others.flatMap(({ servers }) => servers).filter(({ isMaster }) => isMaster);
  const [first, second] = masters();
  const stall = whilePaused(first!, () => whilePaused(second!, () => sim.sleep(5500)));
  await Promise.all([stall, stopping!.stop()]);
  expect(masters()).toHaveLength(3);
});

scenario("a host does not undo a manual failover", async (sim) => {
  const { hosts } = await SimHosts.start(sim, OPTIONS);
  const index = hosts[0]!.servers.findIndex(({ isMaster }) => !isMaster);
  expect(await hosts[0]!.call(index, "CLUSTER", "FAILOVER")).toBe("OK");
  await sim.sleep(10_000);
  expect(hosts[0]!.servers.filter(({ isMaster }) => isMaster)).toHaveLength(2);
});

scenario("a host that the cluster has forgotten does not join again", async (sim) => {
  const group = await SimHosts.start(sim, { hosts: 3, nodes: 2, replicas: 1 });
  const [first, , removed] = group.hosts as [SimHost, SimHost, SimHost];
  const ids = await Promise.all(removed.servers.map((_, i) => removed.call(i, "CLUSTER", "MYID")));
  await removed.stop();
  for (const host of group.running)
    for (const i of host.servers.keys())
      for (const id of ids) expect(await host.call(i, "CLUSTER", "FORGET", String(id))).toBe("OK");
  await sim.sleep(70_000); // the ban of CLUSTER FORGET ends after a minute
  removed.start();
  await sim.sleep(5000);
  expect(removed.problem).toStartWith("the cluster has removed this host");
  expect(await first.call(0, "CLUSTER", "INFO")).toContain("cluster_known_nodes:4\r");
});

scenario(
  "an unlisted host that is down during a replacement stays, and brings no lost node back",
  async (sim) => {
    const group = await SimHosts.start(sim, { hosts: 3, nodes: 2, replicas: 1 });
    const unlisted = group.addHost(1);
    await unlisted.start().untilReady();
    await unlisted.stop();
    const replaced = group.hosts[0]!;
    await replaced.stop();
    await sim.sleep(3 * NODE_TIMEOUT_MS);
    replaced.wipe();
    await replaced.start().untilReady();
    await sim.sleep(65_000); // the ban of CLUSTER FORGET ends after a minute
    await unlisted.start().untilReady();
    await sim.sleep(3000);
    for (const host of group.hosts)
      expect(await host.call(0, "CLUSTER", "INFO")).toContain("cluster_known_nodes:7\r");
  },
);

scenario("a host with many nodes joins, and gets less than half of the masters", async (sim) => {
  const group = await SimHosts.start(sim, { hosts: 3, nodes: 2, replicas: 1 });
  const large = group.addHost(6);
  await large.start().untilReady();
  const countMasters = async (host: SimHost): Promise<number> => {
    const views = await Promise.all(host.servers.map((_, i) => host.call(i, "CLUSTER", "NODES")));
    return views.filter((view) => /myself,master .* connected \d/.test(String(view))).length;
  };
  const counts = await Promise.all(group.hosts.map(countMasters));
  const total = counts.reduce((sum, count) => sum + count);
  expect(total).toBeGreaterThan(3);
  expect(2 * Math.max(...counts)).toBeLessThan(total);
});

scenario("a host does not join with fewer write acknowledgements than the cluster requires", async (sim) => {
  const group = await SimHosts.start(sim, { hosts: 2, nodes: 1, replicas: 1 });
  for (const host of group.hosts)
    expect(await host.call(0, "CONFIG", "SET", "cluster-write-acks", 1)).toBe("OK");
  const late = group.addHost().start();
  await sim.sleep(3000);
  expect(late.problem).toStartWith("the cluster has cluster-write-acks 1, but this host has 0");
  expect(await late.call(0, "CLUSTER", "INFO")).toContain("cluster_known_nodes:1\r");
});

scenario("a host with async-replication does not join a cluster without it", async (sim) => {
  const directives = { "async-replication": "no" };
  const group = await SimHosts.start(sim, { hosts: 2, nodes: 1, replicas: 1, directives });
  directives["async-replication"] = "yes";
  const late = group.addHost().start();
  await sim.sleep(3000);
  expect(late.problem).toStartWith("the cluster has async-replication no, but this host has yes");
});

scenario("a host joins a cluster with pinned databases only once it has the directive", async (sim) => {
  const enable = ["CONFIG", "SET", "cluster-pinned-databases", "yes"];
  const group = await SimHosts.start(sim, { hosts: 2, nodes: 1, replicas: 1 });
  for (const host of group.hosts) expect(await host.call(0, ...enable)).toBe("OK");
  const late = group.addHost().start();
  await sim.sleep(3000);
  expect(late.problem).toStartWith("the cluster has cluster-pinned-databases yes, but this host has no");
  expect(await late.call(0, ...enable)).toBe("OK");
  await late.untilReady();
});

scenario("a host that has formed a cluster alone gets replicas when two others join", async (sim) => {
  const group = new SimHosts(sim, { hosts: 3, nodes: 2, replicas: 1 });
  const [first, ...others] = group.hosts;
  for (const host of group.hosts) host.hasReplicasFlag = false;
  first!.peers = [];
  await first!.start().untilReady();
  const writes = new Writes(group);
  for (const host of others) host.start();
  await group.untilSafe();
  await writes.verify();
});

longUnderLoad("all hosts stop at the same time, and start again", async ({ hosts }) => {
  await Promise.all(hosts.map((host) => host.stop()));
  for (const host of hosts) host.start();
});
