// Three `slotmesh host` processes on 127.0.0.11 to .13, with TLS and ACL users. The tests run in order.
import { beforeAll, expect, test as anyTest } from "bun:test";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope, Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { CheckedWrites } from "../../support/hosts/checked-writes.ts";
import { type Host, HostGroup } from "../../support/hosts/host-group.ts";
import { childrenOf, loopbackSites } from "../../support/hosts/sites.ts";
import { NotifySocket } from "../../support/system/notify-socket.ts";
import { tempDir } from "../../support/temp.ts";

/** Other systems have only 127.0.0.1 on the loopback interface. */
const test = anyTest.skipIf(process.platform !== "linux");
const scope = fileScope();
let group: HostGroup;
let first: Host, second: Host, third: Host;

beforeAll(async () => {
  const args = ["--cluster-node-timeout", "60000"];
  group = await HostGroup.create(scope, loopbackSites(scope), { isSecure: true, hasProxy: true, args });
  [first, second, third] = group.hosts as [Host, Host, Host];
});

async function openProxy(username: string, password: string): Promise<Client> {
  const client = await Client.open(group.proxyPort, {
    ...group.access,
    host: first.site.address,
    username,
    password,
  });
  scope.defer(() => client.close());
  return client;
}

test("hosts are not ready until all have started, and then form a cluster that doctor accepts", async () => {
  third.start();
  second.start();
  const waiting = `waiting for ${first.site.address}:${group.port}`;
  await eventually(async () => (await third.probe("/ready")).text.startsWith(waiting), 120_000);
  expect((await third.probe("/ready")).status).toBe(503);
  expect(await third.probe("/live")).toEqual({ status: 200, text: "live\n" });
  expect((await third.probe("/other")).status).toBe(404);
  first.start();
  await group.untilSafe(2);
  expect(await group.cli("doctor")).toMatchObject({ code: 0 });
  expect(
    await group.must({ host: first.site.address, port: group.port }, "CONFIG", "GET", "appendonly"),
  ).toEqual(["appendonly", "yes"]);
  for (const file of ["common.conf", "node-1/redis.conf", "proxy.yml", "proxy.acl"])
    expect(statSync(join(first.dir, file)).mode & 0o077).toBe(0);
});

test("the proxy port serves all slots with the nodes' users, and follows a change of users", async () => {
  const app = await openProxy("app", "app-password");
  await eventually(
    () => app.must("MGET", "app:a", "app:b", "app:c"),
    "the proxy has connected to the masters",
  );
  expect(await app.must("MSET", "app:a", "1", "app:b", "2", "app:c", "3")).toBe("OK");
  expect(await app.must("MGET", "app:a", "app:b", "app:c")).toEqual(["1", "2", "3"]);
  expect(await app.ask("GET", "other")).toStartWith("-NOPERM");
  const anonymous = await Client.open(group.proxyPort, { tls: group.access.tls, host: first.site.address });
  expect(await anonymous.ask("GET", "app:a")).toStartWith("-NOAUTH");
  anonymous.close();

  const file = join(tempDir(scope), "users.acl");
  const users = String(await group.must({ host: first.site.address, port: group.port }, "ACL", "LIST"));
  writeFileSync(
    file,
    users
      .split(",")
      .filter((line) => !line.startsWith("user app"))
      .join("\n"),
  );
  expect(await group.cli("acl", "apply", file, "--yes")).toMatchObject({ code: 0 });
  await app.untilClosed();
});

test("SIGTERM hands the masters over, and the host resumes without a full sync and notifies systemd", async () => {
  const writes = new CheckedWrites(group);
  scope.defer(() => writes.stop());
  await writes.untilProgress();
  const countFullSyncs = () => Promise.all([first, third].map((host) => group.total(host, "sync_full")));
  const before = await countFullSyncs();
  await second.stop();
  const masters = async () =>
    (await group.nodes()).filter(({ hasSlots }) => hasSlots).map(({ host }) => host);
  await eventually(async () => !(await masters()).includes(second.site.address));
  await writes.untilProgress();

  const listening = new Scope();
  scope.defer(() => listening.close());
  const systemd = new NotifySocket(listening, join(tempDir(scope), "notify"));
  const messages: string[] = [];
  second.start([], { env: { NOTIFY_SOCKET: systemd.name } });
  while (!messages.at(-1)?.startsWith("READY=1")) messages.push(await systemd.next());
  await listening.close(); // ten unread messages would block the host
  expect(messages[0]).toStartWith("STATUS=");
  await group.untilSafe(2);
  expect([...(await countFullSyncs()), await group.total(second, "sync_full")]).toEqual([...before, 0]);
  expect(await writes.verify()).toEqual([]);
});

test("a killed node and a killed proxy are restarted, and the keys survive", async () => {
  const master = (await group.nodes()).find(({ host, hasSlots }) => hasSlots && host === first.site.address)!;
  const before = childrenOf(first.child);
  const names = [`node ${master.port}`, "the proxy"];
  for (const name of names) process.kill(before.get(name)!, "SIGKILL");
  await eventually(() =>
    names.every((name) => ![undefined, before.get(name)].includes(childrenOf(first.child).get(name))),
  );
  await group.untilSafe(2);
  const admin = await openProxy("admin", "admin-password");
  const read = async () =>
    Bun.deepEquals(await admin.ask("MGET", "app:a", "app:b", "app:c"), ["1", "2", "3"]);
  await eventually(read);
  expect(readFileSync(join(first.dir, "host.json"), "utf8")).toContain(master.id);
});
