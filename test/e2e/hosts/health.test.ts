// What `/ready`, `/serving`, `status` and `failover` make of unhealthy nodes. The tests run in order.
import { beforeAll, expect, test } from "bun:test";
import { mkdirSync, rmdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { type ClusterNode, type Host, HostGroup, SETTLE_MS } from "../../support/hosts/host-group.ts";
import { loopbackSites } from "../../support/hosts/sites.ts";

const scope = fileScope();
let group: HostGroup;
let master: ClusterNode, replica: ClusterNode;

const hostOf = (node: ClusterNode): Host => group.hosts.find(({ site }) => site.address === node.host)!;
const nameOf = ({ host, port }: ClusterNode) => `${host}:${port}`;

async function statusOf(node: ClusterNode) {
  const { nodes } = JSON.parse((await group.cli("status", "--json")).stdout);
  return nodes.find(({ id }: ClusterNode) => id === node.id);
}

beforeAll(async () => {
  group = await HostGroup.create(scope, loopbackSites(scope), { args: ["--cluster-node-timeout", "600000"] });
  await group.startAll();
  await group.untilSafe(2);
  const nodes = await group.nodes();
  master = nodes.find(({ host, hasSlots }) => hasSlots && host === group.hosts[0]!.site.address)!;
  replica = nodes.find(({ masterId }) => masterId === master.id)!;
}, SETTLE_MS);

test("a replica without a link makes its host unready at once, and status names it", async () => {
  expect(await statusOf(replica)).toMatchObject({ maxMemoryBytes: expect.any(Number) });
  await group.must(replica, "CONFIG", "SET", "masterauth", "wrong");
  await group.must(replica, "CLIENT", "KILL", "TYPE", "master");
  expect(await hostOf(replica).probe("/ready")).toMatchObject({
    status: 503,
    text: expect.stringContaining("is not in sync with its master"),
  });
  expect(await hostOf(replica).probe("/serving")).toEqual({ status: 200, text: "serving\n" });
  expect((await statusOf(replica)).problem).toBe("disconnected");
  expect((await group.cli("status")).stdout).toContain(`${nameOf(replica)} is not in sync`);
  await group.must(replica, "CONFIG", "SET", "masterauth", "");
  await group.untilSafe(2);
});

test("a master that cannot save is handed over, and returns when it can", async () => {
  const host = hostOf(master);
  const snapshot = join(host.dir, `node-${master.port - group.port + 1}`, "dump.rdb");
  rmSync(snapshot, { force: true });
  mkdirSync(snapshot);
  await group.must(master, "BGSAVE");
  await eventually(async () => String(await group.must(master, "INFO")).includes("bgsave_status:err"));
  expect(await statusOf(master)).not.toHaveProperty("problem"); // without save points, writes continue

  await group.must(master, "CONFIG", "SET", "save", "3600 1");
  await eventually(async () => String(await group.must(replica, "ROLE")).startsWith("master"), SETTLE_MS);
  await eventually(async () => (await statusOf(replica)).role === "master", SETTLE_MS);
  await eventually(async () => (await host.probe("/ready")).text.includes("cannot write to its disk"));
  await eventually(async () => (await statusOf(master)).problem === "persistence");
  expect((await group.cli("failover", nameOf(master), "--dry-run")).stdout).toContain(
    `Warning: ${nameOf(master)} cannot write to its disk`,
  );

  rmdirSync(snapshot);
  await group.must(master, "SAVE");
  await group.untilSafe(2);
});

test("while a host is down, the others serve clients but are not ready", async () => {
  const nodes = await group.nodes();
  const lost = nodes.find(({ host, hasSlots }) => hasSlots && host === group.hosts[2]!.site.address)!;
  const orphan = nodes.find(({ masterId }) => masterId === lost.id)!;
  await group.must(orphan, "CONFIG", "SET", "cluster-replica-no-failover", "yes");
  await hostOf(lost).stop();
  expect((await hostOf(orphan).probe("/ready")).status).toBe(503);
  for (const host of group.running) expect((await host.probe("/serving")).status).toBe(200);
});
