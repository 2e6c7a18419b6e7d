// `slotmesh host` without peers: its refusals, its configuration files, and the restart of a master without an AOF.
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { must } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { HostGroup, SETTLE_MS } from "../../support/hosts/host-group.ts";
import { childrenOf, loopbackSites } from "../../support/hosts/sites.ts";
import { freePortRun } from "../../support/ports.ts";
import { type Child, run, spawn } from "../../support/process.ts";
import { MAIN } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const HOST = [process.execPath, MAIN, "host"];

async function start(args: readonly string[]): Promise<Child> {
  const child = spawn(scope, [...HOST, ...args]);
  await child.waitForOutput("The host is ready", SETTLE_MS);
  return child;
}

test.each([
  [[], /the user default needs no password .*, and any machine can join the cluster bus .* Pass --insecure/],
  [
    ["--requirepass", "secret", "--cluster-bus-port-protected-mode", "no"],
    /beyond loopback, but any machine can join the cluster bus/,
  ],
  [
    ["--requirepass", "secret", "--cluster-bus-secret", "secret", "--user", "app", "on", "nopass"],
    /beyond loopback, but the user app needs no password/,
  ],
])("beyond loopback, %j is refused", async (args, message) => {
  const own = ["--dir", tempDir(scope), "--port", String(await freePortRun(1)), "--nodes", "1"];
  const { code, output } = await run([
    ...HOST,
    ...own,
    "--bind",
    "*",
    "--cluster-announce-ip",
    "127.0.0.1",
    ...args,
  ]);
  expect(output).toMatch(message);
  expect(code).toBe(1);
});

test("a host on loopback refuses peers on other machines", async () => {
  const { code, output } = await run([...HOST, "--dir", tempDir(scope), "--peers", "192.0.2.1,192.0.2.2"]);
  expect(output).toContain("the peer 192.0.2.1 cannot reach a host on loopback");
  expect(code).toBe(1);
});

test("a host keeps its keys and its rewritten settings, obeys an edited file, and grows by --nodes", async () => {
  const dir = tempDir(scope);
  const port = await freePortRun(2);
  const file = join(tempDir(scope), "redis.conf");
  const args = [file, "--dir", dir, "--port", String(port), "--memory", "1gb"];
  writeFileSync(file, "hz 20\ntimeout 100\n");
  const child = await start([...args, "--nodes", "1"]);
  await must({ port }, "MSET", "{a}", "1", "{a}2", "2");
  await must({ port }, "CONFIG", "SET", "hz", "30", "maxmemory", "123mb");
  await must({ port }, "CONFIG", "REWRITE");
  expect(await run([...HOST, ...args])).toMatchObject({
    code: 1,
    output: `slotmesh host: another slotmesh host is using ${dir}\n`,
  });
  expect((await child.stop()).code).toBe(0);

  writeFileSync(file, "hz 20\ntimeout 200\nwarm-up no\n");
  const again = await start(args);
  const settings = await Promise.all(
    ["hz", "timeout", "maxmemory"].map((name) => must({ port }, "CONFIG", "GET", name)),
  );
  expect(settings.flat()).toEqual(["hz", "30", "timeout", "200", "maxmemory", String(123 << 20)]);
  expect(await must({ port }, "DBSIZE")).toBe(2);
  await again.stop();
  expect((await run([...HOST, ...args, "--appendonly", "no"])).output).toContain(
    "appendonly no would drop the keys",
  );

  await start([...args, "--nodes", "2"]);
  const shards = (await must({ port }, "CLUSTER", "SLOTS")) as [number, number][];
  expect(shards.map(([from, to]) => to - from + 1)).toEqual([8192, 8192]);
  const sizes = await Promise.all([port, port + 1].map((each) => must({ port: each }, "DBSIZE")));
  expect(sizes.toSorted()).toEqual([0, 2]);
});

test("a crashed master without an AOF yields to its replica, which has the keys", async () => {
  const args = ["--appendonly", "no", "--save", "", "--cluster-node-timeout", "60000"];
  const group = await (
    await HostGroup.create(scope, loopbackSites(scope), { hosts: 2, nodes: 1, args })
  ).startAll();
  const master = (await group.nodes()).find(({ hasSlots }) => hasSlots)!;
  const replica = (await group.nodes()).find(({ hasSlots }) => !hasSlots)!;
  await group.must(master, "SET", "key", "value");
  await eventually(async () => (await group.must(replica, "DBSIZE")) === 1);
  const { child } = group.hosts.find(({ site }) => site.address === master.host)!;
  process.kill(childrenOf(child).get(`node ${master.port}`)!, "SIGKILL");
  await child.waitForOutput("has writes that this master may have lost", SETTLE_MS);
  await eventually(async () => (await group.must(master, "DBSIZE").catch(() => 0)) === 1, SETTLE_MS);
  expect(await group.must(replica, "DBSIZE")).toBe(1);
});
