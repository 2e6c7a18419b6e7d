// Runs programs beside a real redis-server, which must receive only what a setting lets through.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { INSTALL_MS } from "../../support/install/installs.ts";
import { hasOldestNode, OLDEST_NODE, PINNED_RUNTIMES } from "../../support/install/runtime-versions.ts";
import { commandOf, RUNTIMES } from "../../support/install/runtimes.ts";
import { startWitness } from "../../support/intercept/witness.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { longTest, variants } from "../../support/repetitions.ts";
import { ROOT, startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
let witness: Awaited<ReturnType<typeof startWitness>>;
beforeAll(async () => {
  witness = await startWitness(scope);
}, INSTALL_MS);

const ALL_RUNTIMES = [...RUNTIMES, ...(hasOldestNode ? ["the oldest node" as const] : [])];
const launcherOf = (runtime: (typeof ALL_RUNTIMES)[number]) =>
  runtime === "the oldest node" ? [OLDEST_NODE] : commandOf(runtime, "").slice(0, -1);

async function runProgram(command: readonly string[], variables = {}) {
  const env = { REDIS_URL: "", WITNESS_PORT: String(witness.port), NO_COLOR: "1", ...variables };
  const { code, output } = await run(command, { cwd: `${ROOT}test/support/intercept`, env }, 120_000);
  const reachedRedis = witness.takeInputBytes() > 0;
  expect(code, output).toBe(0);
  return { reachedRedis, output };
}

const SILENT = { reachedRedis: false, output: "done\n" };
const evaluate = (runtime: "bun" | "deno" | "node", program: string, variables = {}) => {
  const flags = { bun: ["-e"], deno: ["eval"], node: ["--input-type=module", "-e"] }[runtime];
  return runProgram([launcherOf(runtime)[0]!, ...flags, program], variables);
};

describe.each(variants(ALL_RUNTIMES, 2))("under %s", (runtime) => {
  const start = (...args: string[]) => runProgram([...launcherOf(runtime), ...args]);

  test("the settings apply", async () => expect(await start("settings.mjs")).toEqual(SILENT));

  test("a setting lets a request to another address pass with one warning", async () => {
    const { output, reachedRedis } = await start("unhandled.mjs", "warn");
    expect(output).toMatch(
      new RegExp(`^slotmesh: warning: .*:${witness.port} .*SLOTMESH_INTERCEPT.*\ndone\n$`),
    );
    expect(reachedRedis).toBe(true);
  });
});

describe.each([...ALL_RUNTIMES])("under %s", (runtime) => {
  const start = (...args: string[]) => runProgram([...launcherOf(runtime), ...args]);

  test("a request to another address is refused", async () => {
    const output = expect.stringMatching(/^.*was refused.*\ndone\n$/);
    expect(await start("unhandled.mjs")).toEqual({ reachedRedis: false, output });
  });

  test("client libraries and TLS connections reach only the servers in realServers", async () => {
    const tlsPort = await freePort();
    const { flags } = new TestCa(tempDir(scope)).issue("server");
    const real = await startRedis(scope, { ...flags, "tls-port": tlsPort, "tls-auth-clients": "no" });
    const variables = { PORT: String(real.port), TLS_PORT: String(tlsPort), CA: flags["tls-ca-cert-file"] };
    const { output } = await runProgram([...launcherOf(runtime), "real-servers.mjs"], variables);
    expect(output).toMatch(/^(.*was refused.*\n){2}done\n$/);
  });

  test("children and workers share the server", async () => {
    const output = runtime === "deno" ? expect.stringMatching(/cannot preload.*\ndone\n$/) : "done\n";
    expect(await start("sharing.mjs", ...launcherOf(runtime))).toEqual({ reachedRedis: false, output });
  });
});

test.each(variants(ALL_RUNTIMES, 2))(
  "under %s, a setting removes the warning about another address",
  async (runtime) => {
    const result = await runProgram([...launcherOf(runtime), "unhandled.mjs", "bypass"]);
    expect(result).toEqual({ ...SILENT, reachedRedis: true });
  },
);

describe.each([
  ["bun", "bun-clients.mjs"],
  ["deno", "deno-connections.mjs"],
] as const)("the native clients of %s", (runtime, program) => {
  test.each(["line", "option"])("are intercepted by the %s", async (mode) => {
    const result = await runProgram([...launcherOf(runtime), program, mode], { REDIS_URL: witness.url });
    expect(result).toEqual({ reachedRedis: false, output: expect.stringMatching(/^(.*login.*\n)?done\n$/) });
  });
});

describe.each(PINNED_RUNTIMES)("under $runtime $version", ({ runtime, isMissing, provide }) => {
  const start = (args: readonly string[], variables = {}) =>
    runProgram([provide(), ...(runtime === "deno" ? ["run", "-A"] : []), ...args], variables);

  test.skipIf(isMissing)("clients that resolve a host name reach the server", async () => {
    expect(await start(["host-names.mjs"])).toEqual(SILENT);
  });

  test.skipIf(isMissing)("the runtime's own clients work while all timers are fake", async () => {
    const PROGRAM = { bun: "bun-clients.mjs", deno: "deno-connections.mjs", node: "" }[runtime];
    expect(await start(["fake-timers.mjs", "line"], { REDIS_URL: witness.url, PROGRAM })).toEqual({
      reachedRedis: false,
      output: expect.stringMatching(/^(.*login.*\n)?done\n$/),
    });
  });
});

longTest("the checks of Deno's connections hold for a real server", async () => {
  const command = [...launcherOf("deno"), "deno-connections.mjs", "tcp"];
  expect(await runProgram(command, { REDIS_URL: witness.url })).toEqual({ ...SILENT, reachedRedis: true });
});

test("Bun's client fails if the process may not listen", async () => {
  const program = `
    import "slotmesh/intercept";
    Bun.listen = () => { throw new Error("forbidden"); };
    await Bun.redis.send("FLUSHALL", []).catch(({ message }) => console.log(message));`;
  const output = "slotmesh cannot open a private port on 127.0.0.1: forbidden\n";
  expect(await evaluate("bun", program, { REDIS_URL: witness.url })).toEqual({ reachedRedis: false, output });
});

test("a Bun client with an unknown address is reported", async () => {
  const program = `
    const client = new Bun.RedisClient("${witness.url}");
    await (await import("slotmesh")).startServer({ intercept: "${witness.url}" });
    await client.send("FLUSHALL", []).catch(() => {});`;
  const output = expect.stringContaining("preload slotmesh first");
  expect(await evaluate("bun", program)).toEqual({ reachedRedis: false, output });
});

test("a refused login names the setting that accepts it", async () => {
  const program = `
    import { server } from "slotmesh/intercept";
    import { createClient } from "redis";
    const options = { url: "${witness.url}", username: "app", password: "pw", socket: { reconnectStrategy: false } };
    const connect = () => createClient(options).on("error", () => {}).connect();
    await connect().catch(({ message }) => console.log(message));
    server.configure({ addresses: "redis://app:pw@localhost" });
    console.log(await (await connect()).ping());`;
  const { output, reachedRedis } = await evaluate("node", program, { REDIS_URL: witness.url });
  for (const part of ["redis://USER:PASSWORD@localhost", "WRONGPASS", "PONG"]) expect(output).toContain(part);
  expect(reachedRedis).toBe(false);
});

test("a worker that cannot be preloaded is reported", async () => {
  const program = `
    import { server } from "slotmesh/intercept";
    const { Worker } = await import("node:worker_threads");
    server.configure({ share: true });
    new Worker("", { eval: true });`;
  expect((await evaluate("node", program)).output).toContain("cannot preload this worker");
});

test.each(["{}", "{ env: { PATH: process.env.PATH } }"])(
  "a synchronous child with the options %s is refused with the reason",
  async (options) => {
    const program = `
    import { execFileSync } from "node:child_process";
    import { server } from "slotmesh/intercept";
    server.configure({ share: true });
    process.env.NODE_OPTIONS = "--no-deprecation";
    execFileSync("node", ["-e", "net.connect(${witness.port}).on('error', () => {}).write('FLUSHALL')"], ${options});`;
    const output = expect.stringContaining("start this process asynchronously");
    expect(await evaluate("node", program, { REDIS_URL: witness.url })).toEqual({
      reachedRedis: false,
      output,
    });
  },
);
