// A user that `acl apply` has deleted stays in the files of three hosts. The tests run in order.
import { beforeAll, expect, test as anyTest } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { type Host, HostGroup, SETTLE_MS } from "../../support/hosts/host-group.ts";
import { loopbackSites } from "../../support/hosts/sites.ts";

/** Other systems have only 127.0.0.1 on the loopback interface. */
const test = anyTest.skipIf(process.platform !== "linux");
const scope = fileScope();
const LOGIN = ["app", "app-password"] as const;
let group: HostGroup;
let last: Host;

beforeAll(async () => {
  const args = ["--cluster-node-timeout", "60000", "--cluster-fast-fail", "yes"];
  group = await HostGroup.create(scope, loopbackSites(scope), {
    isSecure: true,
    isReadOnly: true,
    hasProxy: true,
    args,
  });
  last = group.hosts[2]!;
});

async function valuesOf(name: string): Promise<unknown[]> {
  const replies = await Promise.all(
    (await group.nodes()).map((node) => group.must(node, "CONFIG", "GET", name)),
  );
  return [...new Set(replies.map((reply) => (reply as string[])[1]))];
}

test("a host that was down during the changes adopts them", async () => {
  await group.startAll();
  await group.untilSafe(2);
  expect(await group.accepting(...LOGIN)).toHaveLength(9);
  await last.stop();
  const { output } = await group.applyUsers((text) => text.replace(/^user app .*$/m, ""));
  expect(output).toContain("A majority of the masters has stored the change");
  await group.cli("config", "set", "maxmemory-policy", "volatile-ttl", "--yes");
  await last.start().untilReady();
  await eventually(
    async () => (await group.accepting(...LOGIN)).length === 0,
    SETTLE_MS,
    "all refuse the user",
  );
  expect(await valuesOf("maxmemory-policy")).toEqual(["volatile-ttl"]);
});

test("a new host with the original files never accepts the user", async () => {
  await last.stop();
  last.wipe();
  await group.startRefusing(last, ...LOGIN);
  await group.untilSafe(2);
  expect(await valuesOf("maxmemory-policy")).toEqual(["volatile-ttl"]);
});

test("a restart of all hosts keeps the changes, and doctor finds differing users serious", async () => {
  await Promise.all(group.hosts.map(({ site }) => site.kill()));
  await Promise.all(group.hosts.map((host) => group.startRefusing(host, ...LOGIN)));
  expect(await valuesOf("maxmemory-policy")).toEqual(["volatile-ttl"]);
  await group.must({ host: last.site.address, port: group.port }, "ACL", "SETUSER", "app");
  const { code, stdout } = await group.cli("doctor", "--json");
  expect(JSON.parse(stdout).findings).toContainEqual(
    expect.objectContaining({ id: "users-differ", severity: "serious" }),
  );
  expect(code).toBe(1);
});
