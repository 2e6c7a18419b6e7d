// Tests clusters of slotmesh and redis-server nodes that use TLS on the bus, for replication and for migrations.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { managed } from "../../support/clusters/cluster-cli.ts";
import { untilAgreed } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { freePorts } from "../../support/ports.ts";
import { RUNTIMES } from "../../support/install/runtimes.ts";
import { redisCli, type Server, startRedis7, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const tls = new TestCa(tempDir(scope)).issue();
const FLAGS = { "cluster-enabled": "yes", "tls-cluster": "yes", "tls-replication": "yes" };
const until = <T>(condition: () => T | Promise<T>) => eventually(condition);

test("redis-cli --tls creates, reshards and fails over a mixed TLS-only cluster as a named user", async () => {
  // The `node` user has the permissions that docs/operators/security.md recommends.
  const config = [
    "user default off",
    "user admin on >secret ~* &* +@all",
    "user node on >internal ~* +ping +psync +replconf +cluster",
    "masteruser node",
    "masterauth internal",
    "cluster-allow-replica-migration no",
  ];
  const options = { tls, config, username: "admin", password: "secret" };
  const servers = await Promise.all([
    ...RUNTIMES.map((runtime) => startSlotmesh(scope, FLAGS, { ...options, runtime })),
    startRedis7(scope, FLAGS, options),
    startRedis7(scope, FLAGS, options),
  ]);
  const [bun, deno, node, redis, redisReplica] = servers as [Server, Server, Server, Server, Server];
  const access = [...tls.cliArgs, "--user", "admin", "--pass", "secret", "--no-auth-warning"];
  const cli = async ({ port }: Server, stdin: string) =>
    (await redisCli([...access, "-c", "-p", port], { stdin })).trim();
  const cluster = (...args: (string | number)[]) =>
    managed(scope, [...access, "--cluster", ...args, "--cluster-yes"]);
  const idOf = (server: Server) => cli(server, "CLUSTER MYID");
  const untilReply = (server: Server, request: string, text: string) =>
    eventually(async () => (await cli(server, request)).includes(text), `${request}: ${text}`);
  const members = [bun, deno, redis];
  const untilConsistent = () =>
    untilAgreed(
      members.map(({ port }) => port),
      undefined,
      { ...options, tls: tls.pem },
    );

  await cluster("create", ...members.map(({ address }) => address));
  const pairs = [
    [node, redis],
    [redisReplica, bun],
  ] as const;
  for (const [replica, master] of pairs) {
    await untilConsistent();
    await cluster(
      "add-node",
      replica.address,
      master.address,
      "--cluster-slave",
      "--cluster-master-id",
      await idOf(master),
    );
    members.push(replica);
    await untilReply(replica, "INFO replication", "master_link_status:up");
  }
  for (const server of servers) await untilReply(server, "CLUSTER INFO", "cluster_state:ok");
  // The tag "06S" hashes to slot 0, and "b" to slot 3300.
  const keys = Array.from({ length: 60 }, (_, i) => `{${i < 30 ? "06S" : "b"}}${i}`);
  await cli(bun, keys.map((key) => `SET ${key} value:${key}`).join("\n"));

  for (const [from, to] of [
    [bun, redis],
    [redis, deno],
    [deno, redis],
  ] as const) {
    await untilConsistent();
    const ends = ["--cluster-from", await idOf(from), "--cluster-to", await idOf(to)];
    await cluster("reshard", bun.address, ...ends, "--cluster-slots", 1);
    expect(await cli(to, "CLUSTER COUNTKEYSINSLOT 0")).toBe("30");
  }
  await untilConsistent();
  expect(await cli(bun, `CLUSTER MIGRATESLOTS SLOTSRANGE 3300 3300 NODE ${await idOf(deno)}`)).toBe("OK");
  await untilReply(bun, "CLUSTER GETSLOTMIGRATIONS", "success");
  expect(await cli(deno, "CLUSTER COUNTKEYSINSLOT 3300")).toBe("30");

  for (const [replica, master] of pairs) {
    await untilConsistent();
    expect(await cli(replica, "CLUSTER FAILOVER")).toBe("OK");
    await untilReply(replica, "INFO replication", "role:master");
    await untilReply(master, "INFO replication", "master_link_status:up");
  }
  await untilConsistent();
  const values = await cli(bun, keys.map((key) => `GET ${key}`).join("\n"));
  expect([...values.match(/value:.*/g)!]).toEqual(keys.map((key) => `value:${key}`));
});

test("with both ports, each client is sent to the port of its own kind", async () => {
  const [ownPlain, otherPlain, announced] = (await freePorts(3)) as [number, number, number];
  const flags = { ...FLAGS, "tls-auth-clients": "no" };
  const [own, other] = await Promise.all([
    startSlotmesh(scope, { ...flags, port: ownPlain }, { tls }),
    startRedis7(scope, { ...flags, port: otherPlain }, { tls }),
  ]);
  const [secure, theirs, plain] = await Promise.all([own.connect(), other.connect(), Client.open(ownPlain)]);
  scope.defer(() => plain.close());
  await theirs.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  await secure.ok("CLUSTER", "MEET", "127.0.0.1", other.port);
  for (const [client, port] of [
    [secure, other.port],
    [plain, otherPlain],
  ] as const) {
    await until(async () => (await client.ask("GET", "b")) === `-MOVED 3300 127.0.0.1:${port}`);
    expect(await client.text("CLUSTER", "NODES")).toContain(`127.0.0.1:${port}@${other.port + 10_000}`);
    expect(String(await client.ask("CLUSTER", "SLOTS"))).toContain(`127.0.0.1,${port},`);
    expect(String(await client.ask("CLUSTER", "SHARDS"))).toContain(
      `,port,${otherPlain},tls-port,${other.port},`,
    );
  }
  await secure.ok("CONFIG", "SET", "cluster-announce-tls-port", announced);
  await until(async () =>
    String(await theirs.ask("CLUSTER", "SHARDS")).includes(`,port,${ownPlain},tls-port,${announced},`),
  );

  // The bus requires a certificate although clients need none.
  const peer = Client.open(own.port + 10_000, { tls: { ca: tls.pem.ca } });
  await peer.then((client) => client.untilClosed()).catch(() => {});
  await until(() => own.child.output.includes("sent no certificate"));
  expect(await secure.ask("CONFIG", "SET", "tls-cluster", "no")).toContain("only at startup");
  expect(await secure.ask("CONFIG", "SET", "tls-port", 0)).toContain("cluster nodes need this port");
});
