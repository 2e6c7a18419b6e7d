// Checks that the library API, subcommands, flags, directives and routes that release d4308903 added still work.
import { expect, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { ask } from "../../support/client.ts";
import { untilAgreed } from "../../support/cluster.ts";
import { DashboardClient } from "../../support/dashboard-client.ts";
import { eventually } from "../../support/eventually.ts";
import { linkedProject, VITEST } from "../../support/install/linked-project.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { startRedis7 } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";
import { apply } from "../dataset.ts";
import {
  CHECKOUT,
  commandRunner,
  consecutivePorts,
  runProgram,
  spawnSlotmesh,
  START_MS,
  startNode,
  startSupervisor,
} from "../subject.ts";
import { hostPorts, startHost } from "./host.ts";

const scope = fileScope();
const exits = commandRunner(scope);
const TOKEN = "0123456789abcdef";

/** Retries a check that fails if a node stalls for longer than a request timeout of the CLI or the dashboard. */
const passes = (check: () => Promise<unknown>): Promise<true> =>
  eventually(() => check().then(() => true as const), START_MS);

test("a program that uses the library runs under Node", async () => {
  const ended = await runProgram(scope, "node", `${import.meta.dir}/library.mjs`, []);
  expect(ended).toMatchObject({ code: 0, output: "done\n" });
});

test("a test file that uses the fixtures passes under Vitest", async () => {
  const files = { "fixtures.test.mjs": readFileSync(`${import.meta.dir}/fixtures.mjs`, "utf8") };
  const cwd = linkedProject(scope, files, CHECKOUT);
  expect(await run(VITEST, { cwd, env: { NO_COLOR: "1" } }, 110_000)).toMatchObject({
    code: 0,
    output: expect.stringContaining("3 passed"),
  });
});

test("the new directives accept values other than their defaults", async () => {
  const directives = {
    "cluster-solo": "no",
    "lua-load-limit": "1048576",
    "lua-write-limit": "2097152",
    "memory-ceiling": "268435456",
    "search-timeout": "700",
  };
  const server = await startNode(scope, ["server"], directives);
  for (const pair of Object.entries(directives))
    expect(await ask(server, "CONFIG", "GET", pair[0])).toEqual(pair);
  await server.stop();
});

test("host keeps its flags and probes, and doctor, config set and hotkeys run against it", async () => {
  const ports = await hostPorts();
  const [port, second] = ports.nodes;
  const flags = `--peers 127.0.0.1:${port} --replicas 0 --insecure --engine release --availability-zone east`;
  const host = await startHost(scope, tempDir(scope), ports, flags.split(" "));
  expect((await fetch(`http://127.0.0.1:${ports.http}/live`)).status).toBe(200);
  expect(await ask({ port: ports.proxy }, "MSET", "a", "1", "b", "2")).toBe("OK");
  await passes(async () => {
    const report = JSON.parse(await exits(1, `doctor 127.0.0.1:${port} --json`));
    expect(report).toMatchObject({ ok: false, domains: [{ name: "east" }] });
    const text = expect.any(String);
    expect(report.findings).toContainEqual(
      expect.objectContaining({ id: "no-replica", severity: "serious", message: text, remedy: text }),
    );
  });
  await exits(0, `config set hz 30 --port ${port} --dry-run`);
  await exits(0, `config set hz 20 127.0.0.1:${port} --yes`);
  expect(await ask({ port: second }, "CONFIG", "GET", "hz")).toEqual(["hz", "20"]);
  await passes(() => exits(0, `hotkeys --port ${port} --duration 1 --by requests`));
  expect((await host.stop()).code).toBe(0);
});

test("create, rebalance --placement and --allow-eviction keep their flags", async () => {
  const start = (): ReturnType<typeof startNode> =>
    startNode(scope, ["server"], { "cluster-node-timeout": 60_000 });
  const nodes = await Promise.all([start(), start(), start()]);
  const [first, second, spare] = nodes.map(({ port }) => `127.0.0.1:${port}`);
  await exits(0, `create ${first} ${second} --replicas 0 --dry-run`);
  await exits(0, `create ${first} ${second} --replicas 0 --yes`);
  await untilAgreed([nodes[0].port, nodes[1].port]);
  const lines = [
    "rebalance --placement",
    "rebalance --allow-eviction",
    `add-node ${spare} --allow-eviction`,
    `drain ${second} --allow-eviction`,
  ];
  for (const line of lines) await exits(0, `${line} --port ${nodes[0].port} --dry-run`);
  await Promise.all(nodes.map((node) => node.stop()));
});

test("import, backup, restore and verify keep their flags and their JSON", async () => {
  const dir = tempDir(scope);
  const [redis, target] = await Promise.all([
    startRedis7(scope, { "repl-diskless-sync-delay": 0 }),
    startNode(scope, ["server"]),
  ]);
  const writer = await redis.connect();
  await apply(writer, [
    ["MSET", "app:1", 1, "other", 2],
    ["SELECT", 1],
    ["SET", "app:2", 2],
    ["SELECT", 2],
    ["SET", "app:3", 3],
    ["ACL", "SETUSER", "reader", "on", ">secret", "~*", "&*", "+@all"],
  ]);
  const [from, to] = [`redis://127.0.0.1:${redis.port}`, `127.0.0.1:${target.port}`];
  const source = "--source-user reader --source-pass secret";
  const selection = "--match app:* --map-db 1=5 --skip-db 2 --skip-unsupported";
  const json = async (code: number, line: string): Promise<unknown> =>
    JSON.parse(await exits(code, `${line} --json`, dir));

  const importing = `import ${from} ${to} ${source} ${selection} --skip-memory-check`;
  expect(await json(0, `${importing} --method scan --prune --dry-run`)).toMatchObject({ dryRun: true });
  expect(await json(0, `${importing} --method psync --yes`)).toMatchObject({ ok: true, keys: 2 });
  expect(await json(0, `verify ${from} ${to} ${source} ${selection}`)).toMatchObject({
    ok: true,
    a: { keys: 2 },
    b: { keys: 2 },
    differences: [],
  });
  expect(await json(1, `verify ${from} ${to} --limit 1`)).toMatchObject({ ok: false, differingKeys: 4 });

  await exits(0, `backup ${to} saved --dry-run`, dir);
  expect(existsSync(`${dir}/saved`)).toBe(false);
  expect(await json(0, `backup ${to} saved --yes`)).toMatchObject({
    ok: true,
    keys: 2,
    files: ["shard-1.rdb"],
  });
  await ask(target, "SET", "app:1", "changed");
  await exits(1, `restore saved ${to} --yes`, dir); // the target has data
  const restoring = `restore saved/shard-1.rdb ${to} --replace --match app:* --map-db 5=0 --skip-db 9`;
  expect(await json(0, `${restoring} --skip-unsupported --skip-memory-check --yes`)).toMatchObject({
    ok: true,
    keys: 2,
    countCheck: { ok: true },
  });
  expect(await ask(target, "MGET", "app:1", "app:2")).toEqual(["1", "2"]);

  const follower = spawnSlotmesh(scope, `import ${from} ${to} --follow --replace --yes`.split(" "));
  await follower.waitForOutput(/safe to switch/i, START_MS);
  await ask(redis, "SET", "late", "1");
  await eventually(async () => (await ask(target, "GET", "late")) === "1", START_MS);
  expect((await follower.stop("SIGINT")).code).toBe(0);
  await target.stop();
}, 300_000);

test("rest keeps its flags and routes", async () => {
  const dir = tempDir(scope);
  const [server, httpPort] = [await startNode(scope, ["server"]), await freePort()];
  const { files, pem } = new TestCa(dir).issue();
  writeFileSync(`${dir}/tokens`, `${TOKEN} user=default\n${TOKEN}r read-only\n`);
  const origin = "http://localhost:3000";
  const flags = [
    `rest 127.0.0.1:${server.port} --db 1 --token-file tokens --bind 127.0.0.1 --http-port ${httpPort} --json`,
    `--http-cert ${files.certFile} --http-key ${files.keyFile} --allow-origin ${origin}`,
    "--max-body 1mb --max-reply 1mb --max-pipeline 2 --max-streams 4 --max-blocked 4 --max-connections 64",
  ];
  const rest = spawnSlotmesh(scope, flags.join(" ").split(" "), { cwd: dir });
  const url = `https://127.0.0.1:${httpPort}`;
  await rest.waitForOutput(`"url":"${url}"`, START_MS);
  const send = (path: string, body?: unknown, headers: Record<string, string> = {}): Promise<Response> =>
    fetch(url + path, {
      headers: { authorization: `Bearer ${TOKEN}`, origin, ...headers },
      tls: { ca: pem.ca },
      ...(body !== undefined && { method: "POST", body: JSON.stringify(body) }),
    });
  const get = ["GET", "key"];
  const calls: [request: Parameters<typeof send>, status: number, body: unknown][] = [
    [["/", ["SET", "key", 1]], 200, '{"result":"OK"}'],
    [["/incrby/key/2"], 200, '{"result":3}'],
    [["/set/key?ex=600", 4], 200, '{"result":"OK"}'],
    [["/pipeline", [get, ["PING"]]], 200, '[{"result":"4"},{"result":"PONG"}]'],
    [["/multi-exec", [get]], 200, '[{"result":"4"}]'],
    [["/", get, { "upstash-encoding": "base64" }], 200, '{"result":"NA=="}'],
    [["/", get, { "upstash-response-format": "resp2" }], 200, "$1\r\n4\r\n"],
    [["/keys/*"], 200, '{"result":["key"]}'],
    [["/get/key", undefined, { authorization: `Bearer ${TOKEN}r` }], 200, '{"result":"4"}'],
    [["/", ["LLEN", "key"]], 400, expect.stringContaining("WRONGTYPE")],
    [["/pipeline", [get, get, get]], 413, expect.any(String)],
    [["/", get, { authorization: "Bearer wrong" }], 401, expect.any(String)],
  ];
  for (const [request, status, body] of calls) {
    const response = await send(...request);
    expect<unknown>([request, response.status, await response.text()]).toEqual([request, status, body]);
  }
  expect(await ask(server, "INFO", "keyspace")).toContain("db1:keys=1");
  for (const path of ["/subscribe/news", "/psubscribe/n*", "/monitor"]) {
    const response = await send(path);
    expect(response.headers.get("content-type")).toStartWith("text/event-stream");
    await response.body!.cancel();
  }
  expect((await rest.stop()).code).toBe(0);
  await server.stop();
});

test("cluster --rest serves the HTTP API, and the dashboard has its new calls", async () => {
  const [port, restPort] = await consecutivePorts(2);
  const tokens = `${tempDir(scope)}/tokens`;
  writeFileSync(tokens, `${TOKEN}\n`);
  const flags = `--masters 1 --replicas 0 --dashboard --rest --rest-port ${restPort} --rest-token-file ${tokens}`;
  const supervisor = await startSupervisor(scope, port, [...flags.split(" "), "--json"]);
  const response = await fetch(`http://127.0.0.1:${restPort}/set/key/value?_token=${TOKEN}`);
  expect(await response.json()).toEqual({ result: "OK" });

  const page = await DashboardClient.open(scope, JSON.parse(supervisor.output).dashboard);
  await page.untilOk(1);
  const calls: [name: string, request: object, reply: object][] = [
    ["databases", {}, { count: 1 }],
    ["scan", { pattern: "*", database: 0 }, { items: [{ key: "key" }] }],
    ["doctor", {}, { findings: expect.any(Array) }],
    ["commands", {}, { commands: expect.arrayContaining([expect.objectContaining({ name: "GET" })]) }],
    ["command", { line: "GET key" }, { kind: "replies", replies: [{ text: '"value"', isError: false }] }],
    ["command", { line: "FLUSHALL" }, { kind: "confirmation" }],
  ];
  // The calls are untyped, so that they do not follow changes to the protocol's types.
  for (const [name, request, reply] of calls)
    await passes(async () => expect(await page.call(name as never, request as never)).toMatchObject(reply));
  expect((await supervisor.stop()).code).toBe(0);
});
