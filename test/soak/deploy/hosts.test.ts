// Three hosts with TLS and ACL users go through the life of a production cluster under a checked load.
import { expect, test } from "bun:test";
import { fileScope, type Scope } from "../../support/cleanup.ts";
import { CheckedWrites } from "../../support/hosts/checked-writes.ts";
import { HostGroup } from "../../support/hosts/host-group.ts";
import { loopbackSites, machineSites, type SiteFactory } from "../../support/hosts/sites.ts";
import { testOnMachines } from "../../support/machines/isolation.ts";

const TIMEOUT_MS = 900_000;
const ARGS = "--replicas 2 --cluster-write-acks 1 --cluster-node-timeout 3000".split(" ");

async function liveThroughFaults(scope: Scope, newSite: SiteFactory): Promise<void> {
  const group = await HostGroup.create(scope, newSite, { nodes: 3, isSecure: true, args: ARGS });
  const hosts = [...(await group.startAll()).hosts];
  const writes = new CheckedWrites(group);
  scope.defer(() => writes.stop());
  const check = async (step: string): Promise<void> => {
    await group.untilSafe(3);
    await writes.untilProgress();
    expect(await group.cli("doctor"), step).toMatchObject({ code: 0 });
    console.log(`${step}: ${writes.count} writes, longest pause ${Math.round(writes.takeLongestGapMs())} ms`);
  };
  await check("formation");

  for (const host of hosts) {
    await host.site.kill();
    await writes.untilProgress();
    await host.start().untilReady();
    await check(`${host.site.name} killed and returned`);
  }

  await hosts[1]!.site.kill();
  hosts[1]!.wipe();
  await hosts[1]!.start().untilReady();
  await check("a host replaced with an empty disk");

  const fourth = await group.addHost();
  await fourth.start().untilReady();
  await check("a fourth host added");
  expect(await group.cli("drain", fourth.site.address, "--yes")).toMatchObject({ code: 0 });
  await fourth.child.waitForOutput("the cluster has removed this host");
  await fourth.stop();
  await check("the fourth host drained");

  for (const host of hosts) expect(await group.countFullSyncsOfRestart(host)).toBe(0);
  await check("a rolling restart");

  await Promise.all(hosts.map((host) => host.stop()));
  for (const host of hosts) await host.site.move();
  await group.startAll(hosts);
  await check("all addresses changed");

  expect(await writes.verify()).toEqual([]);
}

testOnMachines(
  import.meta.path,
  "hosts in network namespaces lose no acknowledged write",
  (network, scope) => liveThroughFaults(scope, machineSites(network)),
  { timeoutMs: TIMEOUT_MS },
);

if (process.ppid !== 1) {
  const scope = fileScope();
  test(
    "hosts on loopback addresses lose no acknowledged write",
    () => liveThroughFaults(scope, loopbackSites(scope)),
    TIMEOUT_MS,
  );
}
