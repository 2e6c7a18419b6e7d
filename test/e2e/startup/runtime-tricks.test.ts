// Tests which runtime internals a process uses: by default, on an untested version, and with
// SLOTMESH_RUNTIME_TRICKS=off.
import { describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { commandOf, type Runtime, slotmesh } from "../../support/install/runtimes.ts";
import { freePort, freePortRun } from "../../support/ports.ts";
import { run, spawn } from "../../support/process.ts";
import { ROOT, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

type Variables = Readonly<Record<string, string>>;

const scope = fileScope();
const RECORDER = `${ROOT}test/support/install/trick-recorder.mjs`;
const AUTO = { SLOTMESH_RUNTIME_TRICKS: "auto" };
const OFF = { SLOTMESH_RUNTIME_TRICKS: "off" };
const UNTESTED = { ...AUTO, PRETEND_VERSION: "99.0.0" };
const LARGE = "v".repeat(1_000_000);

/** Returns the variables that load the recorder into a process and its children, and a reader of the records. */
function recording(variables: Variables): { env: Variables; used(): string[] } {
  const path = join(tempDir(scope), "tricks");
  writeFileSync(path, "");
  const preload = { BUN_OPTIONS: `--preload=${RECORDER}`, NODE_OPTIONS: `--import=${RECORDER}` };
  return {
    env: { ...preload, TRICK_LOG: path, SLOTMESH_POLLER: "auto", ...variables },
    used: () => [...new Set(readFileSync(path, "utf8").match(/\w+/g))].toSorted(),
  };
}

/** Runs a server through synced writes, a large reply and a blocked client. Returns the internals that it used. */
async function usedByServer(runtime: Runtime, variables: Variables): Promise<string[]> {
  const { env, used } = recording(variables);
  const flags = { "cluster-enabled": "no", appendonly: "yes", appendfsync: "always" };
  const server = await startSlotmesh(scope, flags, { runtime, env });
  await server.child.waitForOutput("Ready to accept connections");
  const [client, worker] = [await server.connect(), await server.connect()];
  await client.must("SET", "large", LARGE);
  expect(await client.text("GET", "large")).toBe(LARGE);
  const popped = worker.ask("BLPOP", "list", 0);
  await eventually(async () => (await client.text("INFO", "clients")).includes("blocked_clients:1"));
  await client.must("RPUSH", "list", "job");
  expect(await popped).toEqual(["list", "job"]);
  await server.stop();
  // Whether a full collection is requested depends on the heap's growth.
  return used().filter((name) => name !== "edenGC");
}

const LIBC = ["flock", "toArrayBuffer"];

describe.skipIf(process.platform !== "linux")("a server", () => {
  test.each<[Runtime, Variables, string[]]>([
    ["bun", { ...AUTO, PRETEND_VERSION: "1.5.0" }, [...LIBC, "epoll_wait", "sendmsg", "shrink"]],
    ["bun", UNTESTED, LIBC],
    ["bun", { ...UNTESTED, SLOTMESH_POLLER: "always" }, [...LIBC, "epoll_wait"]],
    ["node", { ...AUTO, PRETEND_VERSION: "26.10.0" }, ["_handle", "symbols"]],
    ["node", UNTESTED, []],
    ["node", OFF, []],
  ])("under %s with %j uses %j", async (runtime, variables, expected) => {
    expect(await usedByServer(runtime, variables)).toEqual(expected.toSorted());
  });
});

describe("with the switch off", () => {
  test("a server under Bun only locks its files, even with SLOTMESH_POLLER=always", async () => {
    expect(await usedByServer("bun", { ...OFF, SLOTMESH_POLLER: "always" })).toEqual(LIBC);
  });

  test.each<Runtime>(["bun", "node"])(
    "`cluster` and its nodes only lock their files under %s",
    async (runtime) => {
      const { env, used } = recording(OFF);
      const port = await freePortRun(1);
      const flags = `--masters 1 --replicas 0 --port ${port} --dir data`.split(" ");
      const supervisor = spawn(scope, [...slotmesh(runtime), "cluster", ...flags], {
        cwd: tempDir(scope),
        env,
      });
      await supervisor.waitForOutput("next: ");
      const client = await Client.open(port);
      await client.must("PING");
      client.close();
      await supervisor.stop();
      expect([...new Set(used())]).toEqual(runtime === "bun" ? LIBC : []);
    },
  );
});

test.skipIf(process.platform !== "linux")(
  "with the switch off, the process title hides the password",
  async () => {
    const { child, port } = await startSlotmesh(scope, {}, { runtime: "bun", env: OFF, password: "secret" });
    const title = readFileSync(`/proc/${child.pid}/cmdline`, "latin1");
    expect(title).toContain(` 127.0.0.1:${port}`);
    expect(title).not.toContain("secret");
  },
);

describe("an embedded node", () => {
  function runEmbedded(runtime: Runtime, env: Variables): ReturnType<typeof run> {
    const script = join(tempDir(scope), "embedded.mjs");
    writeFileSync(
      script,
      `const { startServer } = await import(${JSON.stringify(`${ROOT}dist/index.js`)});
      const server = await startServer().catch((error) => console.log(String(error)));
      if (server) console.log(await server.command("PING"));
      await server?.stop();`,
    );
    return run(commandOf(runtime, script), { env });
  }

  test.each<Runtime>(["bun", "node"])("uses no internals with the switch off under %s", async (runtime) => {
    const { env, used } = recording(OFF);
    expect(await runEmbedded(runtime, env)).toMatchObject({ code: 0, output: "PONG\n" });
    expect(used()).toEqual([]);
  });

  test("refuses Node 24 before it needs a method that Node 24 lacks", async () => {
    const preload = join(tempDir(scope), "node-24.mjs");
    writeFileSync(
      preload,
      `Object.defineProperty(process.versions, "node", { value: "24.9.0" });
      for (const { prototype } of [Map, WeakMap]) {
        delete prototype.getOrInsert;
        delete prototype.getOrInsertComputed;
      }`,
    );
    const { output } = await runEmbedded("node", { NODE_OPTIONS: `--import=${preload}` });
    expect(output).toBe("StartError: Node 24.9.0 is too old: upgrade to Node 26.9 or later\n");
  });

  test("rejects an invalid value", async () => {
    const { output } = await runEmbedded("node", { SLOTMESH_RUNTIME_TRICKS: "no" });
    expect(output).toBe('StartError: SLOTMESH_RUNTIME_TRICKS must be auto or off, not "no"\n');
  });
});

test.each([
  ["bun", "1.4.5", "Bun 1.4.5 is too old: upgrade to Bun 1.5 or later"],
  ["node", "24.9.0", "Node 24.9.0 is too old: upgrade to Node 26.9 or later"],
] as const)("%s %s is refused", async (runtime, version, reason) => {
  const options = { cwd: tempDir(scope), env: recording({ PRETEND_VERSION: version }).env };
  const result = await run([...slotmesh(runtime), "server", "--port", `${await freePort()}`], options);
  expect(result).toMatchObject({ code: 1, output: `slotmesh: ${reason}\n` });
});

test.each(["server", "status"])("`%s` rejects an invalid value", async (command) => {
  const options = { cwd: tempDir(scope), env: { SLOTMESH_RUNTIME_TRICKS: "no" } };
  expect(await run([...slotmesh("bun"), command, "--port", `${await freePort()}`], options)).toMatchObject({
    code: 1,
    output: 'slotmesh: SLOTMESH_RUNTIME_TRICKS must be auto or off, not "no"\n',
  });
});
