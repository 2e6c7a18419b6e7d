// Checks that the library API, subcommands, flags, directives and dashboard routes that release e0e89448 added
// still work.
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { ask, Client } from "../../support/client.ts";
import { DashboardClient } from "../../support/dashboard-client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";
import {
  commandRunner,
  consecutivePorts,
  runProgram,
  spawnSlotmesh,
  START_MS,
  startNode,
  startSupervisor,
} from "../subject.ts";

const scope = fileScope();
const exits = commandRunner(scope);

/** Sends a call of the dashboard. Requests are untyped, so that they do not follow changes to the protocol's types. */
const post = (url: string, name: string, body: object): Promise<Response> =>
  fetch(`${url}api/${name}`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  });

/** Retries a check that fails if a node stalls for longer than a request timeout of the CLI or the dashboard. */
const passes = (check: () => Promise<unknown>): Promise<true> =>
  eventually(() => check().then(() => true as const), START_MS);

test("a program that uses the library runs under Node", async () => {
  const [port] = await consecutivePorts(2);
  const ended = await runProgram(scope, "node", `${import.meta.dir}/library.mjs`, [port]);
  expect(ended).toMatchObject({ code: 0, output: "done\n" });
});

test("help, version, and check-config for a sentinel and a proxy", async () => {
  const dir = tempDir(scope);
  writeFileSync(`${dir}/sentinel.conf`, "sentinel monitor m 127.0.0.1 7001 2\n");
  writeFileSync(`${dir}/proxy.yml`, "pool:\n  listen: 127.0.0.1:22121\n  servers: [127.0.0.1:7001:1]\n");
  for (const line of ["version", "check-config sentinel.conf --hz=20", "check-config proxy.yml"])
    await exits(0, line, dir);
  expect(await exits(0, "help rebalance")).toContain("--watch");
});

test("the new directives accept values other than their defaults", async () => {
  const directives = {
    "acl-pubsub-default": "allchannels",
    "acllog-max-len": "5",
    "availability-zone": "east",
    "cluster-announce-client-ipv4": "127.0.0.1",
    "cluster-manual-failover-timeout": "9000",
    "commandlog-request-larger-than": "100",
    "compat-version": "8",
    "log-timestamp-format": "iso8601",
    "maxmemory-policy": "allkeys-lrm",
    "rdb-dialect": "valkey",
    "set-max-listpack-entries": "2",
    "slowlog-entry-max-argc": "8",
    "tls-auth-clients-user": "cn",
    "tls-protocols": "TLSv1.3",
  };
  const server = await startNode(scope, ["server"], directives);
  const client = await server.connect();
  for (const pair of Object.entries(directives))
    expect(await client.ask("CONFIG", "GET", pair[0])).toEqual(pair);
  await client.ask("SADD", "set", "a", "b");
  expect(await client.ask("OBJECT", "ENCODING", "set")).toBe("listpack");
  await server.stop();
});

test("acl apply, hotkeys, rebalance, failover, chaos and dashboard keep their flags over TLS", async () => {
  const [port, replica] = await consecutivePorts(2);
  const dir = tempDir(scope);
  const { files, flags, pem } = new TestCa(dir).issue();
  const supervisor = await startSupervisor(scope, port, [
    ..."--masters=1 --tls --json --cluster-slot-stats-enabled=yes --cluster-manual-failover-timeout=60000".split(
      " ",
    ),
    ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
  ]);
  const { caCertFile: ca, certFile: cert, keyFile: key } = files;
  expect(JSON.parse(supervisor.output)).toMatchObject({ tlsFiles: { ca, cert, key } });
  const identity = `--tls --cert ${cert} --key ${key}`;
  const tls = `--port ${port} ${identity} --cacert ${ca} --sni localhost`;
  const at = `${tls} --user ops --pass secret`;

  writeFileSync(`${dir}/users.acl`, "user ops on >secret ~* &* +@all\n");
  await exits(
    0,
    `acl apply users.acl 127.0.0.1:${port} ${identity} --cacertdir ${dirname(ca)} --dry-run`,
    dir,
  );
  await exits(0, `acl apply users.acl ${tls} --yes`, dir);
  const client = await Client.open(port, { tls: pem, username: "ops", password: "secret" });
  scope.defer(() => client.close());

  await passes(() => exits(0, `hotkeys ${at} --duration 1 --by cpu`));
  await client.ok("HOTKEYS", "START", "METRICS", 2, "CPU", "NET");
  await client.ok("SET", "key", "value");
  await passes(async () => {
    const hot = JSON.parse(await exits(0, `hotkeys ${at} --existing --count 1 --by net --json`));
    expect(hot).toMatchObject({ keys: [{ key: "key", networkBytes: expect.any(Number) }] });
  });
  await exits(0, `rebalance ${at} --by load --window 0.1 --dry-run`);
  await exits(1, `failover ${replica} ${at}`); // not confirmed
  await exits(0, `failover ${replica} ${at} --yes`);
  await exits(0, `chaos --port ${port} restart --keep-data ${replica}`);
  const promoted = await Client.open(replica!, { tls: pem });
  scope.defer(() => promoted.close());
  await promoted.ok("READONLY");
  await eventually(async () => (await promoted.ask("GET", "key")) === "value", START_MS);

  const httpPort = await freePort();
  const dashboard = spawnSlotmesh(
    scope,
    `dashboard ${at} --allow-changes --http-port ${httpPort}`.split(" "),
  );
  await dashboard.waitForOutput(/^dashboard: \S+\n/, START_MS);
  const url = dashboard.output.split(/\s/)[1]!;
  expect(url).toStartWith(`http://127.0.0.1:${httpPort}/`);
  const page = await DashboardClient.open(scope, url);
  expect(page.events.permissions).toMatchObject({ canChange: true, canInjectFaults: false });
  for (const child of [dashboard, supervisor]) expect((await child.stop()).code).toBe(0);
}, 300_000);

test("cluster --dashboard serves the page, the events and every call", async () => {
  const [port] = await consecutivePorts(1);
  const supervisor = await startSupervisor(
    scope,
    port,
    "--masters 1 --replicas 0 --dashboard --json".split(" "),
  );
  const url: string = JSON.parse(supervisor.output).dashboard;
  await ask({ port }, "SET", "key", "value");
  expect(await (await fetch(url)).text()).toContain("<html");
  expect((await fetch(new URL("/events", url))).status).toBe(403);
  const page = await DashboardClient.open(scope, url);
  await page.untilOk(1);
  expect(page.events).toMatchObject({
    permissions: { canChange: true, canInjectFaults: true },
    history: expect.any(Array),
    update: { snapshot: { nodes: [{ port, role: "master" }] } },
  });

  await passes(async () => {
    const planned = await page.plan({ kind: "enable-slot-stats" });
    expect(await page.answer(planned)).toMatchObject({ phase: { kind: "done" } });
  });
  const found = { items: [{ key: "key", type: "string" }], failures: [] };
  const merged = { items: expect.any(Array), failures: [] };
  const calls: [name: string, request: object, reply: object][] = [
    ["slots", { by: "keys" }, { unit: "keys", values: expect.arrayContaining([0, 1]) }],
    ["key", { key: "key" }, { slot: 12539, value: { type: "string", rows: [["value"]] } }],
    ["scan", { pattern: "k*" }, found],
    ["bigKeys", {}, { ...found, scanned: 1 }],
    ["trackHotKeys", { seconds: 1 }, merged],
    ["hotKeys", {}, merged],
    ["slowLog", {}, merged],
    ["interrupt", { id: page.events.action!.id }, {}],
    ["fault", { kind: "heal" }, { message: expect.any(String) }],
  ];
  for (const [name, request, reply] of calls)
    await passes(async () => {
      const response = await post(url, name, request);
      expect({ name, status: response.status, reply: await response.json() }).toMatchObject({
        status: 200,
        reply,
      });
    });
  expect((await supervisor.stop()).code).toBe(0);
});
