// Tests `slotmesh server --bucket`, and the kinds of server that refuse the directive.
import { beforeAll, describe, expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { startCluster, startServer } from "../../../src/embed/index.ts";
import { awsVariables, type BucketStore, hasStore, startStore } from "../../support/bucket-stores.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { slotmesh } from "../../support/install/runtimes.ts";
import { freePort, freePortRun } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { errorReply, MOCK_KEYS, startMockStore } from "../../support/s3/mock-store.ts";
import { askRestored, failureOf, TAKEOVER_LEASE, SHORT_LEASE } from "../../support/s3/opened-servers.ts";
import { type Flags, type Server, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

/** Runs a command that is expected to fail at its start. */
async function runToFailure(args: string, env: Record<string, string>): Promise<string> {
  const dir = tempDir(scope);
  const place = ["--port", String(await freePortRun(2)), "--dir", dir, "--bind", "127.0.0.1"];
  const { code, output } = await run(
    [...slotmesh("bun"), ...args.split(" "), ...place],
    { cwd: dir, env },
    60_000,
  );
  expect(code, output).toBe(1);
  return output;
}

describe.concurrent.skipIf(!hasStore("minio"))("slotmesh server --bucket", () => {
  let store: BucketStore;
  beforeAll(async () => void (store = await startStore(scope, "minio")));

  const start = (bucket: string, flags: Flags = {}): Promise<Server> =>
    startSlotmesh(scope, { bucket, ...flags }, { env: store.env });

  test("SIGTERM ships the last write, and neither the log nor the rewritten configuration has a secret", async () => {
    const url = store.freshUrl();
    const server = await startSlotmesh(scope, {}, { env: store.env, config: [`bucket ${url}`] });
    const client = await server.connect();
    await client.ok("CONFIG", "REWRITE");
    await client.must("INCR", "count");
    expect(await client.must("WAITBUCKET", 0)).toBe(1);
    await client.must("INCR", "count");
    const { code, output } = await server.child.stop();
    expect(code, output).toBe(0);
    const config = await Bun.file(`${server.dir}/server.conf`).text();
    expect(config).toContain(url);
    for (const secret of Object.values(store.keys)) expect(output + config).not.toContain(secret);
    expect(await askRestored(scope, store, url, "GET", "count")).toBe("2");
  });

  test("held replies survive SIGKILL and the loss of the directory", async () => {
    const url = store.freshUrl();
    const killed = await start(url, { ...SHORT_LEASE, "bucket-hold-replies": "yes" });
    const client = await killed.connect();
    for (let i = 0; i < 20; i++) await client.must("INCR", "count");
    await killed.stop("SIGKILL");
    expect(await (await (await start(url)).connect()).must("GET", "count")).toBe("20");
  });

  test("after a takeover, the process is a standby, and serves again when its successor stops", async () => {
    const url = store.freshUrl();
    const old = await start(url, TAKEOVER_LEASE);
    await (await old.connect()).must("INCR", "count");
    const next = await start(url);
    await old.child.waitForOutput("Waiting as a standby");
    expect(await failureOf(old.ping())).toMatch(/ECONNREFUSED/);
    expect(await (await next.connect()).must("INCR", "count")).toBe(2);
    expect((await next.child.stop()).code).toBe(0);
    await eventually(() => old.ping().then(() => true));
    expect(await (await old.connect()).must("INCR", "count")).toBe(3);
    expect((await old.child.stop()).code).toBe(0);
    expect(await askRestored(scope, store, url, "GET", "count")).toBe("3");
  });

  test("a standby outlasts a failed start, and keeps the password and the users that clients have set", async () => {
    const url = store.freshUrl();
    const old = await start(url, TAKEOVER_LEASE);
    const client = await old.connect();
    await client.ok("CONFIG", "SET", "requirepass", "secret");
    await client.ok("ACL", "SETUSER", "reader", "on", ">other", "~*", "+@read");
    const next = await start(url);
    await old.child.waitForOutput("Waiting as a standby");
    await store.objectsAt(url).put("lease.json", new Uint8Array(1));
    await old.child.waitForOutput("The standby cannot start, and keeps trying");
    await next.stop("SIGKILL");
    await store.objectsAt(url).delete(["lease.json"]);
    const reader = await eventually(() => old.connect({ username: "reader", password: "other" }));
    expect(await reader.must("DBSIZE")).toBe(0);
    expect(await failureOf((await old.connect()).must("DBSIZE"))).toContain("NOAUTH");
  });

  test("the log warns once for each setting that a client changes, and once for the users", async () => {
    const config = [`bucket ${store.freshUrl()}`, "user reader on >other ~* +@read"];
    const server = await startSlotmesh(scope, {}, { env: store.env, config });
    const client = await server.connect();
    for (const request of ["CONFIG SET hz 20", "ACL SETUSER reader off", "CONFIG SET requirepass secret"])
      for (let i = 0; i < 2; i++) await client.ok(...request.split(" "));
    const { output } = await server.child.stop();
    expect(output.match(/(?<=A client has changed ).*(?=, which the bucket does not store)/g)).toEqual([
      "hz",
      "the users",
      "requirepass",
    ]);
  });

  test("a standby exits with 0 on SIGTERM, and its successor keeps the bucket", async () => {
    const url = store.freshUrl();
    const old = await start(url, TAKEOVER_LEASE);
    const next = await (await start(url)).connect();
    await old.child.waitForOutput(/Waiting as a standby[^]*Waiting for the server/);
    const { code, output } = await old.child.stop();
    expect(code, output).toBe(0);
    await next.ok("SET", "key", "value");
    expect(await next.must("WAITBUCKET", 0)).toBe(1);
  });

  test("the settings on which the bucket depends cannot be changed", async () => {
    const server = await start(store.freshUrl(), { "enable-protected-configs": "yes" });
    const client = await server.connect();
    const other = tempDir(scope);
    const changes = { appendonly: "no", dir: other, bucket: store.freshUrl(), "bucket-hold-replies": "yes" };
    for (const [name, value] of Object.entries(changes))
      expect(await failureOf(client.must("CONFIG", "SET", name, value))).toContain("immutable");
    expect(await failureOf(client.must("REPLICAOF", "127.0.0.1", await freePort()))).toContain(
      "a server with a bucket is always a master",
    );
    expect(readdirSync(other)).toEqual([]);
  });

  test.each([
    ["wrong", "SignatureDoesNotMatch"],
    ["", "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"],
  ])("with the secret %j, the process exits and names the cause", async (secret, cause) => {
    const env = { ...store.env, AWS_SECRET_ACCESS_KEY: secret };
    const output = await runToFailure(`server --bucket ${store.freshUrl()}`, env);
    expect(output).toContain(cause);
    expect(output).not.toContain(store.keys.accessKeyId);
  });
});

describe("the directive is refused before any request to the store", () => {
  const { options, requests } = startMockStore(scope, () => errorReply(403, "AccessDenied"));
  const env = awsVariables(options.endpoint, MOCK_KEYS);
  const ONLY_SINGLE = "only a single server that is not a replica can have a bucket";

  test.each([
    ["server --cluster-enabled yes", ONLY_SINGLE],
    ["server --replicaof 127.0.0.1 1", ONLY_SINGLE],
    ["server --appendonly no", "bucket requires appendonly yes"],
    ["cluster --masters 2 --replicas 0", ONLY_SINGLE],
    ["cluster --sentinels 1 --replicas 0", ONLY_SINGLE],
    ["host --nodes 1", ONLY_SINGLE],
    ["sentinel", ONLY_SINGLE],
  ])("by slotmesh %s", async (command, message) => {
    const output = await runToFailure(`${command} --bucket s3://data/app`, env);
    expect(output).toContain(message);
    expect(requests).toEqual([]);
  });

  test("if its URL contains credentials, which the output omits", async () => {
    const output = await runToFailure("server --bucket s3://key:hunter2@data/app", env);
    expect(output).toContain("without credentials");
    expect(output).not.toContain("hunter2");
  });

  test.each([
    ["startCluster", startCluster, {}, ONLY_SINGLE],
    ["startServer", startServer, {}, "slotmesh server or openServer"],
    [
      "a standalone startServer",
      startServer,
      { appendonly: "yes", "cluster-enabled": "no" },
      "works only with slotmesh server and openServer",
    ],
  ])("by %s", async (_, start, config, message) => {
    const starting = start({ dir: tempDir(scope), config: { bucket: "s3://data/app", ...config } });
    expect(await failureOf(starting.then((started) => started.stop()))).toMatch(
      new RegExp(`^StartError: .*${message}`),
    );
  });
});
