// Tests `slotmesh rest` and `slotmesh cluster --rest` as processes. unit/cli/rest/ covers the parsing of their input.
import { beforeAll, expect, test } from "bun:test";
import { copyFileSync, writeFileSync } from "node:fs";
import { Redis } from "@upstash/redis";
import { startSentinels } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { startScriptedServer } from "../../support/connections/scripted-server.ts";
import { eventually } from "../../support/eventually.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { freePort, freePortRun } from "../../support/ports.ts";
import { type Child, run, spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { type Server, startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const START_TIMEOUT_MS = 70_000;
const [ADMIN, APP, READER] = ["admin-0123456789ab", "app-0123456789abcd", "reader-0123456789a"];
const AUTH = { REDISCLI_AUTH: "secret" };

type Arguments = readonly (string | number)[];
type Environment = Readonly<Record<string, string>>;

let server: Server;
beforeAll(async () => {
  server = await startRedis(scope);
  const client = await server.connect();
  await client.ok("ACL", "SETUSER", "app", "on", ">two words", "~app:*", "+@all");
  await client.ok("CONFIG", "SET", "requirepass", "secret");
});

const commandOf = (args: Arguments): string[] => [...slotmesh(TESTED_RUNTIME), ...args.map(String)];
const variableOf = (child: Child, name: string): string =>
  new RegExp(`^UPSTASH_REDIS_REST_${name}=(.*)$`, "m").exec(child.output)?.[1] ?? "";

async function start(args: Arguments, env: Environment = AUTH): Promise<Child> {
  const child = spawn(scope, commandOf(args), { env: { TMPDIR: tempDir(scope), ...env } });
  await child.waitForOutput(args.includes("--json") ? "}\n" : "Ctrl-C", START_TIMEOUT_MS);
  // The message about Ctrl-C is on standard error, and may overtake standard output.
  if (!args.includes("--json")) await child.waitForOutput("UPSTASH_REDIS_REST_URL");
  return child;
}

const connect = (child: Child, token = variableOf(child, "TOKEN")): Redis =>
  new Redis({ url: variableOf(child, "URL"), token, retry: false });

function writeTokens(text: string, path = `${tempDir(scope)}/tokens`): string {
  writeFileSync(path, text);
  return path;
}

test("prints a random token, applies the limits, and stops on SIGINT", async () => {
  const child = await start(["rest", `redis://:secret@127.0.0.1:${server.port}/2`, "--max-body", "1kb"], {});
  const redis = connect(child);
  await redis.set("key", "value");
  expect(await redis.exec<string>(["INFO", "keyspace"])).toContain("db2:keys=1");
  expect(await redis.set("key", "x".repeat(1024)).catch(String)).toContain("1024");
  expect(await connect(child, ADMIN).ping().catch(String)).toContain("WRONGPASS");
  expect((await child.stop("SIGINT")).code).toBe(0);
  expect(await child.stdout).toMatch(
    /^UPSTASH_REDIS_REST_URL=http:\/\/127\.0\.0\.1:\d+\n\w+_TOKEN=\w{48}\n$/,
  );
});

test("a token file maps tokens to users, and SIGHUP revokes and adds tokens", async () => {
  const file = writeTokens(`${ADMIN}\n${APP} user=app password="two words"\n${READER} read-only\n`);
  const child = await start(["cluster", "rest", server.port, "--token-file", file]);
  const [admin, app, reader] = [connect(child, ADMIN), connect(child, APP), connect(child, READER)];
  const reload = async (text: string, message: string): Promise<void> => {
    const from = child.output.length;
    writeTokens(text, file);
    child.kill("SIGHUP");
    await child.waitForOutput(message, undefined, from);
  };
  const untilRevoked = (redis: Redis): Promise<boolean> =>
    eventually(async () => (await redis.ping().catch(String)).includes("WRONGPASS"));
  await admin.set("other", 1);
  await app.set("app:1", 1);
  expect(await app.get("other").catch(String)).toContain("NOPERM");
  expect(await reader.get<number>("other")).toBe(1);
  expect(await reader.del("other").catch(String)).toContain("NOPERM");

  await reload(`short\n${ADMIN}\n${APP} user=app password="two words"\n${APP} read-only\n`, ": 1 token\n");
  expect(child.output).toContain(`Skipped a token: ${file}, line 1: the token is too short`);
  await Promise.all([untilRevoked(reader), untilRevoked(app)]);
  const stream = await fetch(`${variableOf(child, "URL")}/subscribe/news?_token=${ADMIN}`);
  expect(stream.status).toBe(200);
  const streamEnded = stream.text().catch(String);
  await reload(`${READER}\n${APP} user=app password=outdated\n`, ": 1 token\n");
  expect(child.output).toContain(`Skipped a token: ${file}, line 2: cannot log in as 'app'`);
  await Promise.all([streamEnded, untilRevoked(admin), untilRevoked(app)]);
  await eventually(() => reader.set("other", 2).catch(() => false));
  await reload("# none\n", ": 0 tokens\n");
  await untilRevoked(reader);
  expect(child.output).not.toMatch(/0123456789|two words|outdated|secret/);
});

test("serves HTTPS with a fixed, read-only token, and picks up a renewed certificate", async () => {
  const [oldCa, newCa] = [new TestCa(tempDir(scope)), new TestCa(tempDir(scope), { commonName: "new CA" })];
  const { certFile, keyFile } = oldCa.issue().files;
  const flags = ["--http-cert", certFile, "--http-key", keyFile, "--read-only", "--json"];
  const child = await start(["rest", server.port, ...flags], { ...AUTH, SLOTMESH_REST_TOKEN: ADMIN });
  const { url, ...others } = JSON.parse(/^{.*/m.exec(child.output)![0]) as { url: string };
  expect(others).toEqual({});
  const request = async (path: string, { pem }: TestCa): Promise<string> =>
    (await fetch(`${url}/${path}?_token=${ADMIN}`, { tls: { ca: pem.cert } })).text();
  expect(await request("set/key/value", oldCa)).toContain("NOPERM");

  const renewed = newCa.issue().files;
  copyFileSync(renewed.certFile, certFile);
  copyFileSync(renewed.keyFile, keyFile);
  child.kill("SIGHUP");
  await child.waitForOutput("Reloaded the TLS certificates");
  expect(await request("ping", newCa)).toBe('{"result":"PONG"}');
});

test("serves a sentinels' master, and warns about plain HTTP beyond loopback", async () => {
  const shape = { sentinels: 1, replicas: 0, downAfterMs: 60_000 };
  await using set = await startSentinels({ ...shape, config: { requirepass: "secret" } });
  const { port } = set.sentinels[0]!;
  expect((await run(commandOf(["rest", port]), { env: AUTH })).output).toContain("pass it with --master");
  const env = { ...AUTH, SLOTMESH_SENTINEL_AUTH: "secret" };
  const child = await start(["rest", port, "--master", "mymaster", "--bind", "0.0.0.0"], env);
  expect(child.output).toContain("warning: the HTTP API listens on 0.0.0.0 without TLS");
  await connect(child).set("key", "value");
  expect(await set.command("GET", "key")).toBe("value");
  await child.stop();
});

test("selects the database of a URL that has a query", async () => {
  const child = await start(["rest", `redis://${server.address}/3?ssl_ca_certs=/certs/1`]);
  await connect(child).set("key", "value");
  expect(await connect(child).exec<string>(["INFO", "keyspace"])).toContain("db3:keys=1");
  await child.stop();
});

test("names a line break at the end of the sentinels' password", async () => {
  const args = ["rest", server.port, "--master", "mymaster"];
  const child = spawn(scope, commandOf(args), { env: { SLOTMESH_SENTINEL_AUTH: "secret\n" } });
  await child.waitForOutput("a part of the password", START_TIMEOUT_MS);
  expect(child.output).toContain("SLOTMESH_SENTINEL_AUTH ends in a line break");
  await child.stop();
});

test("waits for its server, and opens its port only once every token is valid", async () => {
  const [port, httpPort] = [await freePort(), await freePort()];
  const tokens = Array.from({ length: 50 }, (_, n) => ADMIN + n);
  const args = ["rest", port, "--http-port", httpPort, "--token-file", writeTokens(tokens.join("\n"))];
  const [child, interrupted] = [spawn(scope, commandOf(args)), spawn(scope, commandOf(["rest", port]))];
  for (const each of [child, interrupted])
    await each.waitForOutput(
      `for a server: cannot use 127.0.0.1:${port}: Connection refused`,
      START_TIMEOUT_MS,
    );
  expect((await interrupted.stop()).code).toBe(0);
  await startRedis(scope, {}, { port });
  const ping = (): Promise<Response> => fetch(`http://127.0.0.1:${httpPort}/ping?_token=${tokens.at(-1)}`);
  expect(await (await eventually(ping)).text()).toBe('{"result":"PONG"}');
});

test("waits for a node in cluster mode that is loading its data", async () => {
  let slots = "-LOADING Redis is loading the dataset in memory\r\n";
  const hello = "*2\r\n$4\r\nmode\r\n$7\r\ncluster\r\n";
  const node = startScriptedServer(scope, (request) => (request.includes("HELLO") ? hello : slots));
  const child = spawn(scope, commandOf(["rest", node.port, "--http-port", await freePort()]));
  await child.waitForOutput(`for a server: cannot use 127.0.0.1:${node.port}: LOADING`, START_TIMEOUT_MS);
  slots = "*0\r\n";
  await child.waitForOutput("Ctrl-C");
  await child.stop();
});

const FAILURES: [problem: string, args: () => Arguments, env: Environment, message: string][] = [
  ["no password", () => ["rest", server.port], {}, "set the password in REDISCLI_AUTH"],
  ["an empty token", () => ["rest", server.port], { SLOTMESH_REST_TOKEN: "" }, "the token is empty"],
  ["a port in use", () => ["rest", server.port, "--http-port", server.port], AUTH, "Failed listening"],
  ["--port beside an address", () => ["rest", server.port, "--port", 1], AUTH, "--http-port"],
  ["a flag without --rest", () => ["cluster", "--rest-port", 1], {}, "--rest-port needs --rest"],
];

test.each(variants(FAILURES, 0, 2))("%s is one line and exit status 1", async (_, args, env, message) => {
  const { code, output } = await run(commandOf(args()), { env });
  expect(output).toMatch(/^slotmesh \w+: .*\n$/);
  expect([code, output]).toEqual([1, expect.stringContaining(message)]);
});

test("cluster --rest serves its own nodes with TLS and without a default user", async () => {
  const port = await freePortRun(2);
  const shape = ["--masters", 2, "--replicas", 0, "--port", port, "--tls", "--cluster-node-timeout", 60_000];
  const users = [
    "--user default off",
    "--user ops on >pw ~* &* +@all",
    "--masteruser ops",
    "--masterauth pw",
  ];
  const child = await start(["cluster", "--rest", ...shape, ...users], {});
  await eventually(() => connect(child).mset({ a: 1, b: 2 })); // a stall can let a TLS handshake time out
  expect(await connect(child).mget("a", "b")).toEqual([1, 2]);
  expect((await child.stop()).code).toBe(0);
});

test("cluster --rest --json serves its Sentinel set, with a token file", async () => {
  const port = await freePortRun(3);
  const shape = ["--sentinels", 1, "--replicas", 0, "--port", port, "--sentinel-port", port + 1];
  const rest = ["--rest", "--rest-port", port + 2, "--rest-token-file", writeTokens(ADMIN)];
  const child = await start(["cluster", ...shape, ...rest, "--json", "--requirepass", "secret"], {});
  const url = `http://127.0.0.1:${port + 2}`;
  expect((JSON.parse(child.output) as { rest: unknown }).rest).toEqual({ url });
  expect(await new Redis({ url, token: ADMIN }).set("key", "value")).toBe("OK");
});
