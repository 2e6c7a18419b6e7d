// Hosts whose address for clients is unreachable from the hosts, and a drained host that keeps running. The tests run
// in order.
import { beforeAll, expect, test as anyTest } from "bun:test";
import { chooseEntry } from "../../../src/cli/command-line/entry-choice.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { HostGroup, SETTLE_MS } from "../../support/hosts/host-group.ts";
import { loopbackSites } from "../../support/hosts/sites.ts";
import { MAIN } from "../../support/install/runtimes.ts";
import { run } from "../../support/process.ts";
import { tempDir } from "../../support/temp.ts";

/** Other systems have only 127.0.0.1 on the loopback interface. */
const test = anyTest.skipIf(process.platform !== "linux");
const scope = fileScope();
/** No node listens there. */
const CLIENT_IP = "127.255.0.9";
let group: HostGroup;

beforeAll(async () => {
  const args = ["--cluster-node-timeout", "60000", "--cluster-announce-client-ipv4", CLIENT_IP];
  group = await HostGroup.create(scope, loopbackSites(scope), { hasProxy: true, args });
});

const cli = (...args: readonly string[]) => run([process.execPath, MAIN, ...args]);
const hostAt = (index: number, port = group.port) => ({ host: group.hosts[index]!.site.address, port });

test("hosts, proxies and tools use the nodes' own addresses, and clients get the announced one", async () => {
  await group.startAll();
  expect((await group.nodes()).map(({ host }) => host)).toEqual(Array(6).fill(CLIENT_IP));
  const write = () => group.must(hostAt(0, group.proxyPort), "MSET", "a", "1", "b", "2", "c", "3");
  await eventually(async () => (await write()) === "OK");
  const { output } = await group.cli("status");
  expect(output).toContain(hostAt(2).host);
  expect(output).not.toContain(CLIENT_IP);
  const entry = `${hostAt(0).host}:${group.port}`;
  const backup = `${tempDir(scope)}/backup`;
  expect(await cli("backup", entry, backup)).toMatchObject({ code: 0 });
  expect(await cli("restore", backup, entry, "--replace", "--yes")).toMatchObject({ code: 0 });
});

test("a profile skips a drained host, and that host stops its proxy", async () => {
  expect(await group.cli("drain", hostAt(2).host, "--yes")).toMatchObject({ code: 0 });
  expect(await chooseEntry([hostAt(2), hostAt(0)])).toEqual(hostAt(0));
  await eventually(() => group.hosts[2]!.child.output.includes("Stopped the proxy."), SETTLE_MS);
  await expect(group.must(hostAt(2, group.proxyPort), "GET", "a")).rejects.toThrow();
  await group.hosts[2]!.stop();
});
