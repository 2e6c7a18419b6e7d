// Checks that the library API, flags and exit codes of release 6c12dee still work.
import { expect, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { ask } from "../../support/client.ts";
import { nodesOf } from "../../support/cluster.ts";
import { tempDir } from "../../support/temp.ts";
import { consecutivePorts, runProgram, runSlotmesh, spawnSlotmesh, START_MS, startNode } from "../subject.ts";

const scope = fileScope();

test("a program that uses the library runs under Bun", async () => {
  const [port] = await consecutivePorts(4);
  const ended = await runProgram(scope, process.execPath, `${import.meta.dir}/library.mjs`, [port]);
  expect(ended).toMatchObject({ code: 0, output: "done\n" });
});

const VERSION = /^slotmesh \d+\.\d+\.\d+ \(.+\)\n$/;
const HELP = /slotmesh[^]*(server|cluster)[^]*--/;

test.each([
  ["--version", 0, VERSION],
  ["-v", 0, VERSION],
  ["server --version", 0, VERSION],
  ["server --port 0 --version", 0, VERSION],
  ["", 0, HELP],
  ["--help", 0, HELP],
  ["-h", 0, HELP],
  ["server -h", 0, HELP],
  ["server --port 0 --help", 0, HELP],
  ["cluster --masters 2 --help", 0, HELP],
  ["no-such-command", 1, /no-such-command/],
  ["server --no-such-directive 1", 1, /no-such-directive/],
  ["server --maxmemory plenty", 1, /maxmemory/],
  ["server missing.conf", 1, /missing\.conf/],
  ["cluster --masters 0", 1, /masters/],
])("slotmesh %s exits with %d", async (line, code, output) => {
  const ended = await runSlotmesh(line.split(" ").filter(Boolean), { cwd: tempDir(scope) });
  expect(ended).toMatchObject({ code, output: expect.stringMatching(output) });
});

test("a server reads a file, standard input and flags, and flags take precedence", async () => {
  const [dir, [port]] = [tempDir(scope), await consecutivePorts(1)];
  writeFileSync(`${dir}/redis.conf`, "hz 20\ntimeout 100\npidfile node.pid\n");
  const args = [
    "server",
    "redis.conf",
    "--port",
    port,
    "--hz",
    30,
    "--save",
    60,
    1000,
    "--maxclients",
    77,
    "-",
  ];
  const server = spawnSlotmesh(scope, args, { cwd: dir, stdin: "maxmemory 10mb\n" });
  await server.waitForOutput("Ready to accept connections", START_MS);
  const expected = { hz: "30", timeout: "100", save: "60 1000", maxclients: "77", maxmemory: "10485760" };
  for (const [name, value] of Object.entries(expected))
    expect(await ask({ port }, "CONFIG", "GET", name)).toEqual([name, value]);
  expect(readFileSync(`${dir}/node.pid`, "utf8")).toBe(`${server.pid}\n`);
  expect((await runSlotmesh(["server", "--port", port], { cwd: tempDir(scope) })).code).toBe(1);
  expect((await server.stop()).code).toBe(0);
  expect(existsSync(`${dir}/node.pid`)).toBe(false);
});

test("a server saves and exits with 0 after SIGTERM, SIGINT and SHUTDOWN", async () => {
  const dir = tempDir(scope);
  for (const [i, how] of (["SIGTERM", "SIGINT", "SHUTDOWN"] as const).entries()) {
    const server = await startNode(scope, ["server"], {}, { dir });
    const client = await server.connect();
    expect(await client.ask("INCR", "starts")).toBe(i + 1);
    if (how === "SHUTDOWN") client.write("SHUTDOWN\r\n");
    else server.child.kill(how);
    expect((await server.child.exited).code).toBe(0);
  }
});

test("cluster takes a file and directives, refuses ports in use, and exits with 0 after SIGINT", async () => {
  const [file, ports] = [`${tempDir(scope)}/shared.conf`, await consecutivePorts(2)];
  writeFileSync(file, "hz 20\n");
  const shape = ["--masters", 1, "--replicas", 1, "--port", ports[0]];
  const supervisor = spawnSlotmesh(scope, ["cluster", file, ...shape, "--timeout", 100]);
  await supervisor.waitForOutput("next: redis-cli", START_MS);
  const nodes = (await nodesOf(ports[0])).toSorted((a, b) => a.port - b.port);
  expect(nodes).toMatchObject([{ slots: ["0-16383"] }, { port: ports[1], master: nodes[0]!.id }]);
  expect(await ask(nodes[1]!, "CONFIG", "GET", "hz")).toEqual(["hz", "20"]);
  expect(await ask(nodes[1]!, "CONFIG", "GET", "timeout")).toEqual(["timeout", "100"]);
  expect((await runSlotmesh(["cluster", ...shape])).code).toBe(1);
  expect((await supervisor.stop("SIGINT")).code).toBe(0);
});

test("an include after dir finds a file in the working directory, and a value may end in a no-break space", async () => {
  const dir = tempDir(scope);
  writeFileSync(`${dir}/redis.conf`, `dir ${tempDir(scope)}\ninclude shared.conf\n`);
  writeFileSync(`${dir}/shared.conf`, "masterauth secret\u00a0\nhz 33\n");
  const [port] = await consecutivePorts(1);
  const server = spawnSlotmesh(scope, ["server", "redis.conf", "--port", port], { cwd: dir });
  await server.waitForOutput("Ready to accept connections", START_MS);
  expect(await ask({ port }, "CONFIG", "GET", "hz")).toEqual(["hz", "33"]);
  await server.stop();
});
