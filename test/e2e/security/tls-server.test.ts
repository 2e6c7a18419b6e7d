// Tests the TLS directives on server processes: clients, certificate reloading, replication and Sentinel.
import { describe, expect, test } from "bun:test";
import { copyFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "node:tls";
import { fileScope } from "../../support/cleanup.ts";
import type { Client, ConnectOptions } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { RUNTIMES, slotmesh } from "../../support/install/runtimes.ts";
import { type Server, start, startRedis7, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { type TestCertificate, TestCa, validDays } from "../../support/tls.ts";
import { SHORT_DOWN_AFTER_MS } from "../../support/replication/sentinels.ts";

const scope = fileScope();
const ca = new TestCa(tempDir(scope));
const tls = ca.issue("node");
const foreign = new TestCa(tempDir(scope), { commonName: "other CA" }).issue();
const expired = ca.issue("old", validDays(-2, -1));
const ONLY_CA = { tls: { ca: ca.pem.cert } };

const until = <T>(condition: () => T | Promise<T>) => eventually(condition);
const untilLogged = ({ child }: Server, text: string) => eventually(() => child.output.includes(text), text);

/** Returns the user of a new connection, or "closed". */
const whoAmI = (server: Server, options: ConnectOptions) =>
  server
    .connect(options)
    .then((client) => client.ask("ACL", "WHOAMI"))
    .catch(() => "closed");

function servedName({ port }: Server) {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: "127.0.0.1", port, ...tls.pem }, () => {
      resolve(socket.getPeerCertificate().subject.CN);
      socket.destroy();
    }).on("error", reject);
  });
}

const setCertificate = (client: Client, { files }: TestCertificate, keyFile = files.keyFile) =>
  client.ask("CONFIG", "SET", "maxclients", 99, "tls-cert-file", files.certFile, "tls-key-file", keyFile);

describe.each([...RUNTIMES])("under %s", (runtime) => {
  test("clients are verified, rejections are logged, and a certificate can name its user", async () => {
    const server = await startSlotmesh(scope, {}, { tls, runtime });
    for (const [options, reason] of [
      [{ tls: undefined }, "plaintext to a TLS port"],
      [ONLY_CA, "sent no certificate"],
      [{ tls: { ...foreign.pem, ca: ca.pem.cert } }, "unknown CA"],
      [{ tls: expired.pem }, "has expired"],
    ] as const) {
      expect(await whoAmI(server, options)).toBe("closed");
      await untilLogged(server, reason);
    }
    const admin = await server.connect();
    await admin.ok("ACL", "SETUSER", "node", "on", "+@all");
    expect(await whoAmI(server, {})).toBe("default");
    await admin.ok(
      "CONFIG",
      "SET",
      "tls-auth-clients",
      "optional",
      "tls-auth-clients-user",
      "CN",
      "requirepass",
      "x",
    );
    expect(await whoAmI(server, {})).toBe("node");
    expect(await whoAmI(server, ONLY_CA)).toStartWith("-NOAUTH");
    await admin.ok("ACL", "SETUSER", "node", "off");
    expect(await whoAmI(server, {})).toStartWith("-NOAUTH");
  });

  test("certificates reload without dropping a connection, and a bad one is refused", async () => {
    const metricsPort = await freePort();
    const server = await startSlotmesh(
      scope,
      { "metrics-port": metricsPort, "tls-cluster": "yes" },
      { tls, runtime },
    );
    const client = await server.connect();
    const [second, third] = [ca.issue("second"), ca.issue("third", validDays(-1, 7.5))];
    expect(await setCertificate(client, second, third.files.keyFile)).toContain("tls-key-file");
    expect(await setCertificate(client, expired)).toContain("expired");
    expect(await setCertificate(client, foreign)).toContain("no configured CA has signed");
    expect(await setCertificate(client, ca.issue("x", { usage: "client" }))).toContain("lacks serverAuth");
    expect(await setCertificate(client, ca.issue("x", { usage: "server-only" }))).toContain(
      "lacks clientAuth",
    );
    expect(await client.ask("CONFIG", "GET", "maxclients")).not.toContain("99");
    expect(await servedName(server)).toBe("node");
    expect(await setCertificate(client, second)).toBe("OK");
    expect(await servedName(server)).toBe("second");
    copyFileSync(third.files.certFile, second.files.certFile);
    expect(await setCertificate(client, second)).toContain("Unable to update TLS configuration");
    expect(await servedName(server)).toBe("second");
    copyFileSync(third.files.keyFile, second.files.keyFile);
    await untilLogged(server, "TLS certificates reloaded");
    expect(await servedName(server)).toBe("third");
    expect(await client.text("INFO", "server")).toContain("tls_server_cert_expires_in_days:7\r\n");
    const metrics = await fetch(`http://127.0.0.1:${metricsPort}/metrics`);
    expect(await metrics.text()).toContain("redis_tls_server_cert_expires_in_days 7\n");
  });
});

test.each([
  [{ "tls-key-file": foreign.files.keyFile }, "tls-key-file"],
  [{ "tls-ca-cert-file": "" }, "tls-ca-cert-file"],
  [{ "tls-ciphersuites": "TLS_AES_128_GCM_SHA256" }, "tls-ciphersuites"],
  [{ "cluster-enabled": "yes" }, "requires tls-cluster yes"],
])("an unusable setting stops the start with its name (%#)", async (flags, name) => {
  expect(await startSlotmesh(scope, flags, { tls, runtime: "bun" }).catch(String)).toContain(name);
});

test("an unfinished handshake counts towards maxclients", async () => {
  const server = await startSlotmesh(scope, {}, { tls });
  const admin = await server.connect();
  await until(async () => (await admin.text("INFO", "clients")).includes("connected_clients:1\r"));
  await admin.ok("CONFIG", "SET", "maxclients", 2);
  const silent = await server.connect({ tls: undefined });
  expect(await whoAmI(server, {})).toBe("closed");
  silent.close();
  await until(async () => (await whoAmI(server, {})) === "default");
});

test("CONFIG SET turns a plain port into a TLS port, or changes nothing", async () => {
  const server = await startSlotmesh(scope, { "cluster-enabled": "no" });
  const admin = await server.connect();
  const request = ["CONFIG", "SET", "tls-port", server.port, "port", 0];
  expect(await admin.ask(...request)).toContain("a certificate is required");
  expect(await whoAmI(server, {})).toBe("default");
  await admin.ok(...request, ...Object.entries(tls.flags).flat());
  expect([await whoAmI(server, {}), await whoAmI(server, { tls: tls.pem })]).toEqual(["closed", "default"]);
});

test("a replica logs why it does not trust its master", async () => {
  const master = await startRedis7(scope, {}, { tls: foreign });
  const flags = { replicaof: `127.0.0.1 ${master.port}`, "tls-replication": "yes" };
  const replica = await startSlotmesh(scope, flags, { tls });
  await untilLogged(replica, "unknown CA");
  expect(await (await replica.connect()).text("INFO", "replication")).toContain("master_link_status:down");
});

test("ACL SAVE keeps the file private", async () => {
  const aclfile = join(tempDir(scope), "users.acl");
  writeFileSync(aclfile, "", { mode: 0o600 });
  const server = await startSlotmesh(scope, { aclfile });
  await (await server.connect()).ok("ACL", "SAVE");
  expect(statSync(aclfile).mode & 0o777).toBe(0o600);
});

test("a slotmesh sentinel and a Redis sentinel fail over TLS-only instances as named users", async () => {
  const access = { tls, username: "admin", password: "secret" };
  const shared = [
    "bind 127.0.0.1",
    "tls-replication yes",
    "user default off",
    "user admin on >secret ~* &* +@all",
  ];
  const config = [...shared, "masteruser admin", "masterauth secret"];
  const master = await startRedis7(scope, {}, { ...access, config });
  await (await master.connect()).ok("SET", "key", "value");
  const replica = await startSlotmesh(
    scope,
    { replicaof: `127.0.0.1 ${master.port}` },
    { ...access, config },
  );
  const reader = await replica.connect();
  await until(async () => (await reader.ask("GET", "key")) === "value");
  const lines = [
    `monitor m 127.0.0.1 ${master.port} 2`,
    "auth-user m admin",
    "auth-pass m secret",
    "sentinel-user admin",
    "sentinel-pass secret",
    "failover-timeout m 3000",
  ];
  const options = { ...access, config: [...shared, ...lines.map((line) => `sentinel ${line}`)] };
  const sentinels = await Promise.all([
    start(scope, "sentinel", [...slotmesh("bun"), "sentinel"], { "sentinel-signed-hellos": "no" }, options),
    start(scope, "redis-sentinel", ["sh", "-c", 'exec redis-server "$@" --sentinel', "sh"], {}, options),
  ]);
  const clients = await Promise.all(sentinels.map((sentinel) => sentinel.connect()));
  for (const client of clients)
    await until(async () => (await client.text("INFO")).includes("slaves=1,sentinels=2"));
  expect(await whoAmI(sentinels[0], { password: undefined })).toStartWith("-NOAUTH");
  for (const client of clients) await client.ok("SENTINEL", "DEBUG", "tilt-period", 100); // see shortenTilt
  await master.stop("SIGKILL");
  for (const client of clients)
    await client.ok("SENTINEL", "SET", "m", "down-after-milliseconds", SHORT_DOWN_AFTER_MS);
  for (const client of clients)
    await until(async () => (await client.text("INFO")).includes(`address=${replica.address}`));
  expect(await (await replica.connect()).ask("SET", "key", "new", "GET")).toBe("value");
  await sentinels[0].stop();
  const saved = await Bun.file(join(sentinels[0].dir, "server.conf")).text();
  expect(saved).toMatch(/^user admin on sanitize-payload #\w{64} ~\* &\* \+@all\nuser default off /m);
});
