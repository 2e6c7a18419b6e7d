// An operator's operations and the repairs of the hosts run one at a time.
import { expect } from "bun:test";
import type { OperatorUi } from "../../../../src/admin/operator-ui.ts";
import { exclusively } from "../../../../src/admin/host/operation-lock.ts";
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import { drain } from "../../../../src/admin/membership/drain.ts";
import { rebalance } from "../../../../src/admin/reshard/rebalance.ts";
import { OPERATION_CHANNEL } from "../../../../src/resp/operation-channel.ts";
import { Connection } from "../connection.ts";
import { scenario } from "../steps.ts";
import { type SimHost, SimHosts } from "./hosts.ts";

const HOSTS = { hosts: 3, nodes: 2, replicas: 1 };
const OPTIONS = { node: "", by: "slots", weights: new Map<string, number>(), replicaOf: undefined } as const;

async function connect(host: SimHost): Promise<{ cluster: LiveCluster; ui: OperatorUi; lines: string[] }> {
  const lines: string[] = [];
  const ui: OperatorUi = {
    interruptMessage: undefined,
    cleanUp: async () => {},
    confirm: async (plan) => lines.push(plan) > 0,
    printLine: (line) => void lines.push(line),
    showProgress: () => {},
  };
  return { cluster: await LiveCluster.connect({ host: host.ip, port: 7000 }), ui, lines };
}

scenario("a drain waits until a new host has taken its share", async (sim) => {
  const group = await SimHosts.start(sim, HOSTS);
  const added = group.addHost().start();
  const isRepairing = async (): Promise<boolean> =>
    String(await added.call(0, "CONFIG", "GET", "cluster-host-state").catch(String)).includes(
      "activity=repair",
    );
  await sim.until("the new host repairs", isRepairing, 60_000, 1);
  const { cluster, ui, lines } = await connect(group.hosts[0]!);
  await exclusively(cluster, ui, () => drain(cluster, { ...OPTIONS, node: added.ip }, ui));
  expect(lines[0]).toBe(`waiting for the host ${added.ip} to repair the placement`);
  added.kill();
  await group.untilSafe();
});

scenario("a host and a second operator wait for an operation", async (sim) => {
  const group = await SimHosts.start(sim, HOSTS);
  const [first, second] = [await connect(group.hosts[0]!), await connect(group.hosts[1]!)];
  let hasSecondRun = false;
  await exclusively(first.cluster, first.ui, async () => {
    void sim.spawn(exclusively(second.cluster, second.ui, async () => void (hasSecondRun = true)));
    const added = group.addHost().start();
    await sim.sleep(15_000);
    expect(added.problem).toBe("taking over replicas and slots");
    expect([hasSecondRun, second.lines]).toEqual([
      false,
      ["waiting for another rebalance, drain or add-node to finish"],
    ]);
  });
  await group.untilSafe();
  await sim.until("the second operation has run", () => hasSecondRun);
});

scenario("the subscriptions of applications and proxies do not take the lock", async (sim) => {
  const group = await SimHosts.start(sim, HOSTS);
  const host = group.hosts[0]!;
  const [application, proxy] = [new Connection(sim, host.ip, 7000), new Connection(sim, host.ip, 7000)];
  await proxy.must("ACL", "SETUSER", "app", "on", ">secret", "&*", "+@all", "-@admin");
  await application.must("HELLO", 2, "AUTH", "app", "secret", "SETNAME", OPERATION_CHANNEL);
  for (const client of [application, proxy]) await client.must("SUBSCRIBE", OPERATION_CHANNEL);
  expect(await host.call(0, "PUBSUB", "NUMSUB", OPERATION_CHANNEL)).toEqual([OPERATION_CHANNEL, 2]);
  group.addHost().start();
  await group.untilSafe();
});

for (const [directive, outcome] of [
  ["cluster-write-acks", "No slots were moved."],
  ["min-replicas-to-write", "done"],
] as const)
  scenario(`a rebalance names a target that lacks the replicas of ${directive}`, async (sim) => {
    const group = await SimHosts.start(sim, { ...HOSTS, directives: { [directive]: 1 } });
    const [first, , last] = group.hosts as [SimHost, SimHost, SimHost];
    await last.stop();
    const failures = async (host: SimHost, i: number): Promise<number> =>
      String(await host.call(i, "CLUSTER", "NODES")).match(/,fail /g)?.length ?? 0;
    for (const host of group.running)
      for (const i of [0, 1])
        await sim.until("the host has failed", async () => (await failures(host, i)) === 2);
    const { cluster, ui, lines } = await connect(first);
    const { nodes } = cluster.entry.initialView;
    const bare = nodes.find(({ ip }) => ip === last.ip)!.masterId!;
    const weights = new Map([[bare, 1.1]]);
    const result = await rebalance(cluster, { ...OPTIONS, weights }, ui).then(() => "done", String);
    expect(lines[0]).toMatch(
      new RegExp(`Warning: \\S+ refuses writes: it has 0 replicas and ${directive} 1`),
    );
    expect(result).toEndWith(outcome);
  });

scenario("an operation takes the lock on a node whose memory is full", async (sim) => {
  const group = await SimHosts.start(sim, HOSTS);
  const host = group.hosts[0]!;
  expect(await host.call(0, "CONFIG", "SET", "maxmemory", 1)).toBe("OK");
  const { cluster, ui } = await connect(host);
  await exclusively(cluster, ui, async () => {
    expect(await host.call(0, "PUBSUB", "NUMSUB", OPERATION_CHANNEL)).toEqual([OPERATION_CHANNEL, 1]);
  });
  expect(String(await new Connection(sim, host.ip, 7000).call("SUBSCRIBE", "news"))).toContain("OOM");
});
