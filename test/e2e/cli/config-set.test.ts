// Tests `slotmesh config set`. The first tests share a cluster of a slotmesh master and a redis-server replica,
// and run in order.
import { beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { untilAgreed } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { hasPeer, PEERS, startPeer } from "../../support/peers.ts";
import { freePortRun } from "../../support/ports.ts";
import { type Child, run, spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { ownAllSlots, type Server, startRedis7, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const CLI = slotmesh(TESTED_RUNTIME);

async function configSet(port: number, ...args: string[]): Promise<string> {
  const { output, code } = await run([...CLI, "config", "set", ...args, "--port", String(port)]);
  expect(output).not.toContain("hunter");
  return `${output}exit ${code}`;
}

const valueOf = async (client: Client, name: string): Promise<unknown> =>
  ((await client.ask("CONFIG", "GET", name)) as string[])[1];
const fileOf = ({ dir }: Server): string => readFileSync(`${dir}/server.conf`, "latin1");

describe("in a cluster", () => {
  let master: Server, replica: Server;
  let clients: [Client, Client];
  const set = (...args: string[]): Promise<string> => configSet(master.port, ...args);
  const valuesOf = (name: string): Promise<unknown[]> =>
    Promise.all(clients.map((each) => valueOf(each, name)));

  beforeAll(async () => {
    const config = ["cluster-enabled yes", "cluster-node-timeout 60000"];
    [master, replica] = await Promise.all([
      startSlotmesh(scope, {}, { config }),
      startRedis7(scope, {}, { config }),
    ]);
    clients = await Promise.all([master.connect(), replica.connect()]);
    await ownAllSlots(master);
    await clients[1].ok("CLUSTER", "MEET", "127.0.0.1", master.port);
    await untilAgreed([master.port, replica.port]);
    await clients[1].ok("CLUSTER", "REPLICATE", await clients[0].text("CLUSTER", "MYID"));
    await untilAgreed([master.port, replica.port]);
  });

  test("a dry run, an unconfirmed plan and a rejected value change nothing", async () => {
    await clients[1].ok("CONFIG", "SET", "maxmemory", 1 << 30);
    expect(await set("maxmemory", "1gb", "--dry-run")).toBe(
      `  maxmemory: "0" -> "1gb" (on ${master.address})\nexit 0`,
    );
    expect(await set("maxmemory", "2gb")).toMatch(/not confirmed.*exit 1/s);
    expect(await set("maxmemory", "much", "--yes")).toMatch(
      /rejected by 2 of 2 nodes.*memory value.*exit 1/s,
    );
    expect(await set("cluster-fast-fail", "yes", "--yes")).toMatch(/rejected by 1 of 2 nodes.*exit 1/s);
    expect(await valuesOf("maxmemory")).toEqual(["0", String(1 << 30)]);
    expect(await valueOf(clients[0], "cluster-fast-fail")).toBe("crash");
  });

  test("a setting of a single node, a pattern and an unquoted value are refused", async () => {
    for (const name of ["PORT", "slave-announce-ip", "cluster-host-state"])
      expect(await set(name, "1", "--yes")).toMatch(/differs from node to node.*\nexit 1/);
    expect(await set("max*", "1", "--yes")).toMatch(/not the name of a setting\nexit 1/);
    expect(await set("requirepass", "hunter", "hunter", "--yes")).toMatch(/quote a value.*\nexit 1/);
  });

  test("negative, empty and multi-word values are set, and only Redis rewrites its file", async () => {
    const original = fileOf(master);
    for (const [name, value] of [
      ["slowlog-log-slower-than", "-1"],
      ["save", "900 1"],
      ["save", ""],
    ] as const) {
      expect(await set(name, value, "--yes")).toMatch(/is set on 2 nodes.\nSaved on 2 nodes.*\nexit 0/);
      expect(await valuesOf(name)).toEqual([value, value]);
      expect(fileOf(replica)).toContain(`${name} ${value || '""'}\n`);
    }
    expect(fileOf(master)).toBe(original);
  });

  test("a value that fails to take effect on one node is restored on the other", async () => {
    // The replica goes first. The master cannot create its AOF directory in place of a file.
    await Bun.write(`${master.dir}/appendonlydir`, "");
    expect(await set("appendonly", "yes", "--yes")).toMatch(/failed: .*restored on 1 node.*\nexit 1/s);
    expect(await valuesOf("appendonly")).toEqual(["no", "no"]);
  });

  test("a node that cannot save is named, and a second run saves", async () => {
    const file = `${replica.dir}/server.conf`;
    rmSync(file);
    mkdirSync(file);
    expect(await set("timeout", "900", "--yes")).toMatch(
      new RegExp(`not saved: ${replica.address}.*exit 1`, "s"),
    );
    rmSync(file, { recursive: true });
    expect(await set("timeout", "900", "--yes")).toMatch(/already has this value on 2 of 2.*exit 0/s);
    expect(fileOf(replica)).toContain("timeout 900");
  });

  test("requirepass changes masterauth too, and the same command can run again", async () => {
    expect(await set("requirepass", "hunter 2", "--yes")).toMatch(/masterauth: "" -> \(hidden\).*exit 0/s);
    expect(await set("requirepass", "hunter 2", "--yes")).toMatch(/already has this value.*exit 0/s);
    for (const client of clients) await client.ok("AUTH", "hunter 2");
    await clients[0].must("CLIENT", "KILL", "TYPE", "replica");
    await clients[0].ok("SET", "key", 1);
    await eventually(async () => (await clients[1].ask("DBSIZE")) === 1, "the replica has reconnected");
    expect(await set("masterauth", "hunter3", "--pass", "hunter 2", "--yes")).toMatch(
      /cannot log in.*Nothing was changed.*exit 1/s,
    );
    expect(await set("requirepass", "", "--pass", "hunter 2", "--yes")).toEndWith("exit 0");
    expect(await valuesOf("masterauth")).toEqual(["", ""]);
  });

  test("an unreachable node is skipped, unless the change would lock it out", async () => {
    await replica.stop("SIGKILL");
    expect(await set("requirepass", "hunter2", "--yes")).toMatch(/locked out.*Nothing was changed.\nexit 1/s);
    expect(await set("hz", "20", "--yes")).toMatch(
      new RegExp(`set on 1 node.*skipped: ${replica.address}.*exit 1`, "s"),
    );
    expect([await valueOf(clients[0], "hz"), await valueOf(clients[0], "requirepass")]).toEqual(["20", ""]);
  });
});

test("a change that locks the operator out is undone, and a password from an ACL rule returns", async () => {
  const config = ["user default on >hunter1 ~* &* +@all"];
  const server = await startRedis7(scope, {}, { config, username: "default", password: "hunter1" });
  const client = await server.connect();
  const before = await client.ask("ACL", "LIST");
  expect(await valueOf(client, "requirepass")).toBe("");
  const args = ["config", "set", "requirepass", "hunter2", server.address, "--pass", "hunter1"];
  const child = spawn(scope, [...CLI, ...args], { stdin: "open" });
  await child.waitForOutput("(yes/no)");
  await client.ok("CONFIG", "SET", "maxclients", 1);
  child.writeInput("yes\n");
  const { code, output } = await child.exited;
  expect(output).toMatch(/would lock you out.*restored on 1 node/s);
  expect(code).toBe(1);
  expect(await client.ask("ACL", "LIST")).toEqual(before);
});

for (const peer of variants(PEERS, 1))
  test.skipIf(!hasPeer(peer))(`a standalone ${peer} server takes a value that is not UTF-8`, async () => {
    const server = await startPeer(scope, peer);
    const client = await server.connect();
    expect(await configSet(server.port, "hz", "20", "--dry-run")).toEndWith("exit 0");
    expect(await valueOf(client, "hz")).toBe("10");
    const script = `exec "$@" "$(printf 'a\\377b')" ${server.address} --yes`;
    const { code, output } = await run(["sh", "-c", script, "sh", ...CLI, "config", "set", "masterauth"]);
    expect(output).toContain(`a restart loses the value on ${server.address}`);
    expect(code).toBe(1);
    expect((await client.reply("CONFIG", "GET", "masterauth")).raw.toString("latin1")).toContain("a\xffb");
  });

test("a password and a bus secret survive a restart of slotmesh cluster", async () => {
  const port = await freePortRun(2);
  const args = [
    "cluster",
    "--masters",
    "1",
    "--replicas",
    "1",
    "--port",
    String(port),
    "--dir",
    tempDir(scope),
  ];
  const start = async (...flags: string[]): Promise<Child> => {
    const child = spawn(scope, [...CLI, ...args, ...flags, "--json"], { group: true });
    await child.waitForOutput(/^\{.*\}$/m);
    return child;
  };
  const first = await start();
  expect(await configSet(port, "cluster-bus-secret", "hunter1", "--yes")).toEndWith("exit 0");
  expect(await configSet(port, "requirepass", "hunter2", "--yes")).toEndWith("exit 0");
  await first.stop();
  const second = await start();
  for (const each of [port, port + 1]) {
    const client = await Client.open(each, { password: "hunter2" });
    scope.defer(() => client.close());
    expect(await valueOf(client, "cluster-bus-secret")).toBe("hunter1");
  }

  await second.stop();
  const flagged = await start("--requirepass", "hunter3");
  expect(await configSet(port, "requirepass", "hunter4", "--pass", "hunter3", "--yes")).toEndWith("exit 0");
  await flagged.stop();
  await start("--requirepass", "hunter3");
  const client = await Client.open(port, { password: "hunter3" });
  scope.defer(() => client.close());
  expect(await valueOf(client, "masterauth")).toBe("hunter3");
});

test("a change outlasts the unchanged file, but an edit or a flag takes effect", async () => {
  const [port, dir] = [await freePortRun(1), tempDir(scope)];
  const file = `${dir}/redis.conf`;
  const original = `port ${port}\nwarm-up no\nrequirepass hunter1\nmaxmemory-policy volatile-ttl\n`;
  let child: Child | undefined;
  const restart = async (password: string, ...flags: string[]): Promise<Client> => {
    await child?.stop();
    child = spawn(scope, [...CLI, "server", file, "--dir", dir, ...flags]);
    await child.waitForOutput(/Ready to accept/i);
    const client = await Client.open(port, { password });
    scope.defer(() => client.close());
    return client;
  };
  writeFileSync(file, original);
  await (await restart("hunter1")).ok("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  for (const setting of [
    ["maxmemory-policy", "allkeys-lru"],
    ["requirepass", "hunter2"],
  ])
    expect(await configSet(port, ...setting, "--pass", "hunter1", "--yes")).toEndWith("exit 0");
  expect(readFileSync(file, "utf8")).toBe(original);
  expect(await valueOf(await restart("hunter2"), "maxmemory-policy")).toBe("allkeys-lru");
  expect(await valueOf(await restart("hunter3", "--requirepass", "hunter3"), "masterauth")).toBe("");
  writeFileSync(file, original.replace("volatile-ttl", "allkeys-lfu"));
  const client = await restart("hunter2");
  expect(await valueOf(client, "maxmemory-policy")).toBe("allkeys-lfu");

  // A node that leaves its cluster keeps the password as its own.
  await client.ok("CLUSTER", "RESET");
  expect(await valueOf(await restart("hunter2"), "requirepass")).toBe("hunter2");
});

test("a masterauth that only some nodes get is saved in their files", async () => {
  const config = ["requirepass hunter1", "masterauth hunter1", "user peer on >hunter1 ~* &* +@all"];
  const start = (...lines: string[]): Promise<Server> =>
    startSlotmesh(scope, {}, { config: [...config, ...lines], password: "hunter1" });
  const [named, anonymous] = await Promise.all([start("masteruser peer"), start()]);
  await ownAllSlots(named);
  const login = ["--pass", "hunter1", "--yes"];
  expect(await run([...CLI, "add-node", anonymous.address, named.address, ...login])).toMatchObject({
    code: 0,
  });
  expect(await configSet(named.port, "requirepass", "hunter2", ...login)).toEndWith("exit 0");
  expect(fileOf(anonymous)).toContain('masterauth "hunter2"');
  expect(fileOf(named)).not.toContain("hunter2");
});
