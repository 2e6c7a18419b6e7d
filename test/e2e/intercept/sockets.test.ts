// Runs the programs in test/support/intercept, which check in-memory connections on the package's bundle.
import { describe, expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { commandOf, type Runtime, RUNTIMES } from "../../support/install/runtimes.ts";
import { run } from "../../support/process.ts";
import { longTest, variants } from "../../support/repetitions.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

async function expectToFinish(runtime: Runtime, program: string, ...args: string[]) {
  const env = { TMPDIR: tempDir(scope), REDIS_URL: "" };
  const { code, output } = await run(
    [...commandOf(runtime, `${ROOT}test/support/intercept/${program}`), ...args],
    { env },
    120_000,
  );
  expect(output).toEndWith("done\n");
  expect(code).toBe(0);
  expect(readdirSync(env.TMPDIR)).toEqual([]);
}

longTest("the checks of a socket hold for a TCP connection", () =>
  expectToFinish("node", "sockets.mjs", "tcp"),
);

describe.each([...RUNTIMES])("under %s", (runtime) => {
  test("a connection behaves like a socket", () => expectToFinish(runtime, "sockets.mjs", "memory"));
  test("only a wait for a reply keeps the process alive", () => expectToFinish(runtime, "lifetime.mjs"));
});

describe.each(variants(RUNTIMES, 2))("under %s", (runtime) => {
  test("a TLS connection behaves like a socket", () => expectToFinish(runtime, "sockets.mjs", "tls"));
  test("only the given addresses are intercepted", () => expectToFinish(runtime, "addresses.mjs"));
});

describe("slotmesh/intercept", () => {
  const PRELOADS = ["-r", "./test/support/intercept/no-sockets.cjs", "-r", "slotmesh/intercept"];
  const evaluate = (program: string, env = {}) =>
    run(["node", ...PRELOADS, "-e", program], { cwd: ROOT, env: { REDIS_URL: "", ...env } });

  test("loads no library until a connection needs it", async () => {
    const { output } = await evaluate(`
      const { server } = require("slotmesh/intercept");
      server.reset().then(server.clock.reset).then(() => console.log(Object.keys(require.cache).map((file) => path.basename(file)).join()));`);
    expect(output).toBe("no-sockets.cjs,intercept.cjs\n");
  });

  test("refuses connections, with the cause, if the server cannot start", async () => {
    const program = `
      require("slotmesh/intercept").server.configure({ config: { maxmemory: "plenty" } });
      net.connect(6379).on("error", (error) => console.log(error.code, JSON.stringify(error.message)))`;
    expect((await evaluate(program)).output).toMatch(/^ECONNREFUSED .*maxmemory plenty/m);
  });

  test("names an invalid entry of SLOTMESH_INTERCEPT", async () => {
    const { code, output } = await evaluate("0", { SLOTMESH_INTERCEPT: "6380,cache.invalid:port" });
    expect(code).toBe(1);
    expect(output).toMatch(/entry 2 of SLOTMESH_INTERCEPT .*"cache.invalid:port"/);
  });

  test("rejects a REDIS_URL that it cannot intercept, without printing it", async () => {
    const { code, output } = await evaluate("0", { REDIS_URL: "unix://:hunter2@/run/redis.sock" });
    expect(code).toBe(1);
    expect(output).toContain("cannot intercept REDIS_URL");
    expect(output).not.toContain("hunter2");
  });
});

test("a node with a directory saves its data if the process exits without stop", async () => {
  const options = JSON.stringify({ intercept: "cache.invalid", dir: tempDir(scope) });
  const program = `require("slotmesh").startServer(${options}).then((handle) => (globalThis.server = handle).command("INCR", "runs")).then(console.log)`;
  const command = ["node", "--pending-deprecation", "-e", program];
  for (const output of ["1\n", "2\n"])
    expect(await run(command, { cwd: ROOT })).toMatchObject({ code: 0, output });
  const withStub = `${program}.then(() => {
    const { writeSync } = fs;
    fs.writeSync = (file, ...rest) => (file === 2 ? writeSync(file, ...rest) : rest[0].length);
  })`;
  const inBackground = `${withStub}.then(async () => {
    await server.command("BGSAVE");
    while (/rdb_bgsave_in_progress:1/.test(await server.command("INFO"))) await timers.promises.setTimeout(5);
  })`;
  for (const each of [withStub, inBackground])
    expect((await run(["node", "-e", each], { cwd: ROOT })).output).toContain("could not be saved");
  expect((await run(command, { cwd: ROOT })).output).toBe("5\n"); // the AOF has the writes whose snapshots failed
});
