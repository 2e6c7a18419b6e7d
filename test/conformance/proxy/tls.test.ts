// Tests TLS between the proxy and its clients, shards and sentinels.
import { beforeAll, expect, test } from "bun:test";
import { Redis } from "ioredis";
import { writeFileSync } from "node:fs";
import type { ConnectionOptions } from "node:tls";
import { checkConfig } from "../../../src/cli/check-config.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort, freePorts } from "../../support/ports.ts";
import {
  type InProcessProxy,
  type ProxySettings,
  serverLines,
  startInProcessProxy,
  startProxy,
} from "../../support/proxy/proxy.ts";
import { MASTER, startSentinel } from "../../support/replication/sentinels.ts";
import { type Flags, type Server, startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa, type TestCertificate, validDays } from "../../support/tls.ts";

const scope = fileScope();
const ca = new TestCa(tempDir(scope));
const trusted = ca.issue("app");
const foreign = new TestCa(tempDir(scope), { commonName: "other CA" }).issue("app");
const OPEN = { users: { default: "on nopass ~* &* +@all" } };

const tlsOf = (group: string, { files }: TestCertificate = trusted): ProxySettings => ({
  [group]: true,
  [`${group}_cert_file`]: files.certFile,
  [`${group}_key_file`]: files.keyFile,
  [`${group}_ca_cert_file`]: ca.caCertFile,
});

const startShard = (tlsPort: number, flags: Flags = {}): Promise<Server> =>
  startRedis(scope, { ...trusted.flags, "tls-port": tlsPort, ...flags });

async function connectTls(
  { port }: { readonly port: number },
  tls: ConnectionOptions = trusted.pem,
): Promise<Redis> {
  const client = new Redis({
    host: "127.0.0.1",
    port,
    tls: { ...tls, ca: ca.pem.cert },
    protocol: 2,
    lazyConnect: true,
    enableReadyCheck: false,
    retryStrategy: null,
  });
  client.on("error", () => {});
  scope.defer(() => client.disconnect());
  await client.connect();
  return client;
}

/** Resolves to the user of a new connection, or to an error message. */
const whoAmI = (pool: InProcessProxy, tls?: ConnectionOptions): Promise<string> =>
  connectTls(pool, tls)
    .then((client) => client.acl("WHOAMI"))
    .catch(String);

const untilLogged = (pool: InProcessProxy, pattern: RegExp): Promise<unknown> =>
  eventually(() => pattern.test(pool.logText()), String(pattern));

/** Uses a shared, a dedicated and a subscriber link. */
async function expectLinksToWork(pool: InProcessProxy): Promise<void> {
  const [client, subscriber] = await Promise.all([pool.connect(), pool.connect()]);
  await subscriber.must("SUBSCRIBE", pool.port);
  expect(await client.ask("PUBLISH", pool.port, "x")).toBe(1);
  await client.ok("WATCH", "key");
}

let shardPort: number;
let plainBackend: ProxySettings;
let backend: ProxySettings;

beforeAll(async () => {
  shardPort = await freePort();
  plainBackend = { servers: serverLines([await startShard(shardPort)]) };
  backend = { servers: [`127.0.0.1:${shardPort}:1 one`], ...tlsOf("redis_tls") };
});

test("a client certificate is verified, and selects the user", async () => {
  const users = { app: "on ~app:* +@all", disabled: "off +@all" };
  const pool = await startInProcessProxy(scope, {
    ...backend,
    ...tlsOf("tls"),
    tls_auth_clients_user: "CN",
    users,
  });
  const client = await connectTls(pool);
  await client.reset();
  expect(await client.set("app:1", 1)).toBe("OK");
  expect(await client.get("other").catch(String)).toContain("NOPERM");
  for (const name of ["disabled", "unknown"])
    expect(await whoAmI(pool, ca.issue(name).pem)).toContain("NOAUTH");
  for (const tls of [foreign.pem, {}]) expect(await whoAmI(pool, tls)).toContain("closed");
  (await pool.connect()).write("PING\r\n");
  for (const reason of [/unknown CA/, /no certificate/, /plaintext/]) await untilLogged(pool, reason);
  await pool.reload({ tls_auth_clients: "optional", tls_auth_clients_user: "off", tls_protocols: "TLSv1.3" });
  for (const tls of [trusted.pem, {}]) expect(await whoAmI(pool, tls)).toContain("NOAUTH");
  expect(await whoAmI(pool, { maxVersion: "TLSv1.2" })).toContain("closed");
});

test("a pending handshake counts against client_connections", async () => {
  const pool = await startInProcessProxy(scope, { ...backend, ...tlsOf("tls"), client_connections: 1 });
  const silent = await pool.connect();
  await eventually(() => pool.proxy.pools[0]!.pendingHandshakes.count === 1);
  expect(await whoAmI(pool)).toContain("closed");
  silent.close();
  await eventually(async () => (await whoAmI(pool)) === "default");
});

test("changed certificates are reloaded without closing a connection", async () => {
  const [first, next] = [ca.issue(), ca.issue("next", validDays(-1, 60.5))];
  const statsPort = await freePort();
  const pool = await startProxy(scope, {
    ...backend,
    ...tlsOf("tls", first),
    ...tlsOf("redis_tls", first),
    stats_port: statsPort,
  });
  const client = await connectTls(pool);
  await client.watch("key");
  writeFileSync(first.files.certFile, next.pem.cert);
  writeFileSync(first.files.keyFile, next.pem.key);
  for (const group of ["tls", "redis_tls"])
    await pool.child.waitForOutput(`reloaded the '${group}' certificates`);
  expect(await client.multi().exists("key").exec()).toEqual([[null, 0]]);
  expect(await client.info()).toContain("\ntls_server_cert_expires_in_days:60");
  expect(await (await fetch(`http://127.0.0.1:${statsPort}`)).json()).toMatchObject({
    redis_tls_client_cert_expires_in_days: 60,
  });
  let name: unknown;
  await connectTls(pool, {
    ...trusted.pem,
    checkServerIdentity: (_host, { subject }) => void (name = subject.CN),
  });
  expect(name).toBe("next");
  writeFileSync(first.files.keyFile, foreign.pem.key);
  expect((await checkConfig([pool.file])).report).toMatch(/line \d+: 'tls_key_file': .* does not match/);
});

test("an invalid new certificate is refused", async () => {
  const own = ca.issue();
  const pool = await startInProcessProxy(scope, { ...backend, ...tlsOf("tls", own) });
  writeFileSync(own.files.certFile, "damaged");
  for (let poll = 0; poll < 2; poll++) pool.proxy.reloadChangedCertificates();
  expect(pool.logText()).toContain("keeping the previous certificates: 'tls_cert_file'");
  expect(await whoAmI(pool)).toBe("default");
});

test("a failed handshake with a shard is logged and reported to the client", async () => {
  const pool = await startInProcessProxy(scope, { ...plainBackend, ...OPEN });
  const client = await pool.connect();
  for (const [changes, reason] of [
    [{ redis_tls_ca_cert_file: foreign.files.caCertFile }, /signed by an unknown CA/],
    [{ redis_tls_server_name: "other.test" }, /does not match the server name/],
    [tlsOf("redis_tls", foreign), /rejected our certificate|closed the connection/],
  ] as const) {
    await pool.reload({ ...backend, ...changes });
    for (const command of ["GET", "SUBSCRIBE"]) expect(await client.ask(command, "key")).toMatch(reason);
    expect(pool.logText()).toMatch(reason);
  }
  await pool.reload({ servers: backend["servers"]! });
  expect(await client.ask("GET", "key")).toStartWith("-ERR shard one");
  expect(pool.logText()).toContain("requires 'redis_tls: true'");
  await pool.reload({ ...backend, redis_tls_server_name: "localhost" });
  await expectLinksToWork(pool);
});

test("sentinels use the TLS settings of the shards, unless they have their own", async () => {
  const port = await freePort();
  const directives = Object.entries({ ...trusted.flags, "tls-port": port, "tls-replication": "yes" }).map(
    (words) => words.join(" "),
  );
  const sentinel = await startSentinel(scope, "redis", [
    ...directives,
    `sentinel monitor ${MASTER} 127.0.0.1 ${shardPort} 1`,
  ]);
  const pool = await startInProcessProxy(scope, {
    ...backend,
    ...OPEN,
    sentinels: [`127.0.0.1:${port}`],
    servers: [MASTER],
  });
  await expectLinksToWork(pool);
  await pool.reload(tlsOf("sentinel_tls", foreign));
  await untilLogged(pool, /Cannot use sentinel .*TLS/);
  await pool.reload({ sentinel_tls: false, sentinels: [sentinel.address] });
  expect(await (await pool.connect()).ask("EXISTS", "key")).toBe(0);
});

test("a cluster is reached over TLS, as a user with the documented permissions", async () => {
  const [port = 0, busPort = 0] = await freePorts(2);
  const node = await startShard(port, {
    "cluster-enabled": "yes",
    "cluster-port": busPort,
    "tls-cluster": "yes",
    "cluster-allow-reads-when-down": "yes",
  });
  const admin = await node.connect();
  await admin.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  await admin.ok(
    ..."ACL SETUSER proxy on >pw ~* &* +@connection +@transaction +@pubsub +cluster|slots".split(" "),
  );
  await admin.ok("ACL", "SETUSER", "default", "off");
  await expectLinksToWork(
    await startInProcessProxy(scope, {
      ...OPEN,
      ...tlsOf("redis_tls"),
      cluster: [`127.0.0.1:${port}`],
      redis_user: "proxy",
      redis_auth: "pw",
    }),
  );
});

test("invalid settings are refused by their YAML name", async () => {
  const pool = await startInProcessProxy(scope, plainBackend);
  for (const [changes, error] of [
    [{ tls: true }, "'tls_cert_file': a certificate is required"],
    [{ tls: true, tls_cert_file: "x" }, "'tls_ca_cert_file': a CA"],
    [{ tls_cert_file: "x" }, "'tls_cert_file' requires 'tls: true'"],
    [{ sentinel_tls: true }, "'sentinel_tls' requires 'sentinels'"],
    [{ tls: true, tls_auth_clients_user: "CN" }, "'tls_auth_clients_user' requires"],
    [{ tls: true, listen: `${tempDir(scope)}/socket` }, "'tls' cannot be used with a Unix socket"],
    [
      { redis_tls: true, servers: [`${tempDir(scope)}/socket:1`] },
      "'redis_tls' cannot be used with a Unix socket",
    ],
    [{ redis_tls: true, redis_tls_ciphersuites: "x" }, "'redis_tls_ciphersuites': not supported on Bun"],
    [tlsOf("tls", ca.issue("old", validDays(-2, -1))), "expired"],
    [tlsOf("redis_tls"), "would give unauthenticated clients access"],
    [tlsOf("tls"), "requires a restart"],
  ] as const)
    expect(await Promise.resolve(changes).then(pool.reload).catch(String)).toContain(error);
});
