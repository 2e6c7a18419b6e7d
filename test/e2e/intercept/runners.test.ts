// Runs unchanged clients under each test runner, first with only `slotmesh/intercept`, in processes that may use no
// socket, and then with a set-up file, beside a real redis-server. Of the runners for Node, only Vitest runs outside a
// soak.
import { beforeAll, describe, expect, test } from "bun:test";
import { cpSync, readdirSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { INSTALL_MS, succeeds } from "../../support/install/installs.ts";
import { copyPackage, VITEST, writeFiles } from "../../support/install/linked-project.ts";
import { dependenciesOf } from "../../support/install/projects.ts";
import { hasOldestNode, OLDEST_NODE } from "../../support/install/runtime-versions.ts";
import { provideDeno } from "../../support/install/runtimes.ts";
import { startWitness } from "../../support/intercept/witness.ts";
import { run } from "../../support/process.ts";
import { IS_LONG_RUN, longTest, repetitions, variants } from "../../support/repetitions.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const cwd = tempDir(scope);

const clientTests = (runner: string) => `
  import * as runner from "${runner}";
  import * as library from "slotmesh";
  import * as intercept from "slotmesh/intercept";
  import declareTests from "./clients.cjs";
  declareTests(runner, intercept, library);`;

/** The library loads while the timers are fake. The client stays open, and must not disturb the next file. */
const fakeTimersTest = (install: string, uninstall: string) => `
  test("the server starts empty under fake timers", async () => {
    ${install};
    const redis = new (require("ioredis"))(process.env.REDIS_URL);
    require("node:assert").equal(await redis.eval("return redis.call('INCR', 'files')", 0), 1);
    require("node:assert").equal(await redis.blpop("jobs", 0.01), null);
    ${uninstall};
    await require("redis").createClient().connect();
  });`;
/** ioredis itself waits for `process.nextTick`, which only Jest fakes. */
const JEST_TIMERS = fakeTimersTest("jest.useFakeTimers({ doNotFake: ['nextTick'] })", "jest.useRealTimers()");
const VITEST_TIMERS = `import { test, vi } from "vitest"; ${fakeTimersTest("vi.useFakeTimers()", "vi.useRealTimers()")}`;
const JEST_FOLLOW = `test("the whole handle follows the file's Date", async () => {
  const { clock } = await require("slotmesh/intercept").server.start();
  jest.useFakeTimers({ now: 5000 });
  await clock.follow();
  expect(clock.now()).toBe(5000);
});`;
/** The file ends while its server is starting. */
const EARLY_END = `test("ends at once", () => void require("node:net").connect(6379).write('EVAL "return 1" 0\\r\\n'));`;

/** Each copy checks that the earlier files of its worker left no data and were freed, and that their address stays intercepted. */
const WORKER_TEST = `
  test("a file is independent of the earlier ones", async () => {
    const ask = async (...address) =>
      String(await require("node:events").once(require("node:net").connect(...address).end("INCR files\\r\\n"), "data"));
    const MainWeakRef = require("node:vm").runInThisContext("WeakRef");
    const files = (require("node:os").files ??= []);
    expect(await ask(6379)).toBe(":1\\r\\n");
    if (files.length > 0) expect(await ask(1, "late.invalid")).toBe(":2\\r\\n");
    else await (await require("slotmesh").startServer({ intercept: "localhost" })).command("INCR", "files");
    const invalid = { intercept: "localhost", config: { maxmemory: "plenty" } };
    if (files.length === 1) await expect(require("slotmesh").startServer(invalid)).rejects.toThrow("maxmemory");
    if (files.push(new MainWeakRef(globalThis)) === 1) process.env.REDIS_URL = "late.invalid:1";
    if (files.length < 12) return;
    for (let i = 0; i < 3; i++) gc();
    expect(files.filter((file) => file.deref()).length).toBeLessThan(8);
  });`;

const UNSHARED_WORKER = `test("starts a worker", async () => {
  const { Worker } = require("node:worker_threads");
  require("slotmesh/intercept").server.configure({ share: true });
  await require("node:events").once(new Worker("", { eval: true }), "exit");
});`;

const HTTP_MOCKS = `
  import assert from "node:assert/strict";
  import { http, HttpResponse } from "msw";
  import { setupServer } from "msw/node";
  import { Redis } from "ioredis";
  import nock from "nock";
  await import("slotmesh/intercept");
  async function check(body) {
    for (const redis of [new Redis(), new Redis(process.env.REDIS_URL)])
      assert.equal(await redis.ping(), "PONG");
    if (body) assert.equal(await (await fetch("http://localhost/")).text(), body);
  }
  nock.disableNetConnect();
  for (let i = 0; i < 2; i++) {
    if (!nock.isActive()) nock.activate();
    nock("http://localhost").get("/").reply(200, "nock");
    await check("nock");
    nock.restore();
    await check();
  }
  const msw = setupServer(http.get("http://localhost/", () => HttpResponse.text("msw")));
  msw.listen();
  await check("msw");
  msw.close();
  await check();
  console.log("done");`;

const CONFIGURE = `require("slotmesh/intercept").server.configure({
  addresses: [process.env.CACHE_URL], onUnhandledRequest: "error", clock: "Date", share: true });`;
/** A set-up file that uses Redis before any test file is loaded. */
const FLUSH = `module.exports = async () => {
  const redis = new (require("ioredis"))(process.env.CACHE_URL);
  await redis.flushall();
  redis.disconnect();
};`;
const configuredTests = (imports: string, declare: string, setDate: string, restoreDate: string) =>
  `${imports}; declareTests(${declare}, (now) => ${setDate}, () => ${restoreDate});`;
const IMPORT_CONFIGURED = `import declareTests from "./configured.cjs"`;
const withStubbedDate = (declare: string) =>
  configuredTests(
    `${IMPORT_CONFIGURED}; const real = Date.now`,
    declare,
    "(Date.now = () => now)",
    "(Date.now = real)",
  );
/** A fixture resets the shared clock after its test. */
const FIXTURE_TEST = `import * as fixtures from "slotmesh/vitest"; fixtures.test("a fixture", ({ server }) => {})`;
const JEST_CONFIGURED = configuredTests(
  `const declareTests = require("./configured.cjs")`,
  "test",
  "jest.useFakeTimers({ now, doNotFake: ['nextTick'] })",
  "jest.useRealTimers()",
);

let witness: Awaited<ReturnType<typeof startWitness>>;

/** Bun would apply a literal docblock to this file. */
const inJsdom = (runner: string): string => `/** @${runner}-environment jsdom */`;

beforeAll(async () => {
  witness = await startWitness(scope);
  // Deno checks the clients' declarations, which need those of Node.
  const packages = ["@types/node", "bullmq", "ioredis", "iovalkey", "redis", "jsdom", "vitest"] as const;
  const others = ["jest", "jest-environment-jsdom", "mocha", "msw", "nock"] as const;
  const dependencies = dependenciesOf(IS_LONG_RUN ? [...packages, ...others] : packages);
  writeFiles(cwd, {
    "package.json": JSON.stringify({ dependencies, jest: { setupFiles: ["slotmesh/intercept"] } }),
    "vitest.config.mjs": `export default { test: { setupFiles: ["slotmesh/intercept"] } };`,
    "bunfig.toml": `test.preload = ["./no-sockets.cjs", "slotmesh/intercept"]`,
    // node-redis needs the real module too, so it loads before the mock.
    "jest-clients.test.js": `require("redis"); jest.doMock("node:async_hooks"); require("./clients.cjs")(globalThis, require("slotmesh/intercept"), require("slotmesh"));`,
    "jest-timers.test.js": JEST_TIMERS,
    "jest-dom.test.js": `${inJsdom("jest")} jest.mock("node:fs"); ${JEST_TIMERS}`,
    "jest-follow.test.js": JEST_FOLLOW,
    "handles-jest.test.js": `const redis = new (require("ioredis"))(); test("pings", () => redis.ping()); afterAll(() => redis.quit());`,
    "unshared-jest.test.js": UNSHARED_WORKER,
    "jest-early.test.js": EARLY_END,
    "vitest-clients.test.mjs": clientTests("vitest"),
    "vitest-timers.test.mjs": VITEST_TIMERS,
    "vitest-dom.test.mjs": `${inJsdom("vitest")} ${VITEST_TIMERS}`,
    "vitest-early.test.mjs": `import { test } from "vitest"; ${EARLY_END}`,
    "node-clients.test.mjs": clientTests("node:test"),
    "node-timers.test.js": `const { mock, test } = require("node:test"); ${fakeTimersTest("mock.timers.enable()", "mock.timers.reset()")}`,
    "bun-clients.test.mjs": clientTests("bun:test"),
    "bun-timers.test.js": JEST_TIMERS,
    ...Object.fromEntries(Array.from({ length: 12 }, (_, i) => [`worker-${i}.test.js`, WORKER_TEST])),
    "http-mocks.mjs": HTTP_MOCKS,
    "mocha-clients.cjs": `require("./clients.cjs")({ test: it, afterEach }, require("slotmesh/intercept"), require("slotmesh"));`,
    "deno-connect.mjs": `Deno.test("connects without leaks", { sanitizeOps: true, sanitizeResources: true }, async () => {
      const conn = await Deno.connect({ port: 6379 });
      await conn.write(new TextEncoder().encode("QUIT\\r\\n"));
      if ((await new Response(conn.readable).text()) !== "+OK\\r\\n") throw new Error("wrong reply");
    });`,
    "configure.cjs": CONFIGURE,
    "configure.mjs": CONFIGURE.replace(/require\((.*?)\)\./, "import { server } from $1;"),
    "flush.cjs": FLUSH,
    "flush.mjs": `import flush from "./flush.cjs"; await flush();`,
    "configured.config.mjs": `export default { test: { setupFiles: ["./configure.mjs", "./flush.mjs"] } };`,
    "configured.toml": `test.preload = ["./configure.mjs", "./flush.mjs"]`,
    "configured-jest.test.js": JEST_CONFIGURED,
    "configured-jest2.test.js": JEST_CONFIGURED,
    "configured-vitest.test.mjs": configuredTests(
      `${IMPORT_CONFIGURED}; import { test, vi } from "vitest"; ${FIXTURE_TEST}`,
      "test",
      "vi.setSystemTime(now)",
      "vi.useRealTimers()",
    ),
    "configured-node.mjs": configuredTests(
      `${IMPORT_CONFIGURED}; import { mock, test } from "node:test"`,
      "test",
      "(mock.timers.reset(), mock.timers.enable({ apis: ['Date'], now }))",
      "mock.timers.reset()",
    ),
    "configured-mocha.mjs": withStubbedDate("it"),
    "configured-deno2.mjs": `import "./configured-deno.mjs";`,
    "configured-deno.mjs": withStubbedDate("Deno.test"),
  });
  for (const name of ["clients.cjs", "configured.cjs", "no-sockets.cjs", "processor.cjs"])
    cpSync(`${ROOT}test/support/intercept/${name}`, `${cwd}/${name}`);
  cpSync(`${ROOT}bun.lock`, `${cwd}/bun.lock`);
  await succeeds([process.execPath, "install", "--no-save"], cwd);
  copyPackage(cwd);
}, INSTALL_MS);

/** Jest's default cache is in TMPDIR, which differs for each test. */
const JEST = [
  "node_modules/jest/bin/jest.js",
  "--testTimeout=120000",
  "--runInBand",
  `--cacheDirectory=${tempDir(scope)}`,
];
const NODE = ["--test", "--test-reporter=tap"];
const MOCHA = ["node_modules/mocha/bin/mocha.js", "--timeout=120000"];
const VITEST_RUN = VITEST.slice(1);
const BUN = [process.execPath, "test", "--timeout=120000"];

async function expectToPrint(command: readonly string[], summary: string, NODE_OPTIONS = "") {
  const env = {
    NODE_OPTIONS,
    NO_COLOR: "1",
    REDIS_URL: "rediss://app:secret@cache.invalid:6380",
    CACHE_URL: witness.url,
    TMPDIR: tempDir(scope),
  };
  const { code, output } = await run(command, { cwd, env }, INSTALL_MS);
  expect(witness.takeInputBytes(), output).toBe(0);
  expect(code, output).toBe(0);
  expect(output).toContain(summary);
  expect(output).not.toMatch(/torn down|open handle|soft deleted|Unhandled|slotmesh: warning/);
  expect(readdirSync(env.TMPDIR).filter((name) => name.startsWith("slotmesh-"))).toEqual([]);
}

const NO_SOCKETS = `--require=${cwd}/no-sockets.cjs`;
const setUpFiles = (flag: string, extension = "mjs") =>
  ["configure", "flush"].map((name) => `${flag}=./${name}.${extension}`);

const INSTALLED = { name: "the installed Node", node: "node" };
const OLDEST = hasOldestNode ? { name: "the oldest Node", node: OLDEST_NODE } : INSTALLED;

/** A soak runs each case under both Nodes. Otherwise the bare preload runs under one, and the set-up files under the other. */
const nodesFor = (preferred: typeof INSTALLED) => repetitions([preferred], [...new Set([INSTALLED, OLDEST])]);

type RunnerCase = [name: string, args: string[], summary: string];

describe.each(nodesFor(INSTALLED))("under $name", ({ node }) => {
  const cases: RunnerCase[] = [
    ["Jest", [...JEST, "/jest-"], "8 passed"],
    ["Jest with --detectOpenHandles", [...JEST, "/handles-", "--detectOpenHandles"], "1 passed"],
    [
      "Jest with many files in a worker",
      ["--expose-gc", ...JEST, "/worker-", "--setupFilesAfterEnv=slotmesh/intercept", "--config={}"],
      "12 passed",
    ],
    ["Vitest", [...VITEST_RUN, "vitest-", "--pool=forks"], "7 passed"],
    ["Vitest with threads", [...VITEST_RUN, "vitest-", "--pool=threads"], "7 passed"],
    [
      "node:test",
      ["--import=slotmesh/intercept", ...NODE, "node-clients.test.mjs", "node-timers.test.js"],
      "# pass 5",
    ],
    ["Mocha", [...MOCHA, "--require=slotmesh/intercept", "mocha-clients.cjs"], "4 passing"],
  ];
  test.each(variants(cases, 3))(
    "%s",
    (_, args, summary) => expectToPrint([node, ...args], summary, NO_SOCKETS),
    INSTALL_MS,
  );
});

describe.each(nodesFor(OLDEST))("under $name", ({ node }) => {
  const cases: RunnerCase[] = [
    ["Jest", [...JEST, "/configured-jest", ...setUpFiles("--setupFiles", "cjs")], "4 passed"],
    ["Vitest", [...VITEST_RUN, "configured-vitest", "--config=configured.config.mjs"], "3 passed"],
    ["node:test", ["--require=./configure.cjs", ...NODE, "configured-node.mjs"], "# pass 2"],
    ["Mocha", [...MOCHA, ...setUpFiles("--require"), "configured-mocha.mjs"], "2 passing"],
  ];
  test.each(variants(cases, 1))(
    "%s with a set-up file",
    (_, args, summary) => expectToPrint([node, ...args], summary),
    INSTALL_MS,
  );

  // nock needs the real `connect` for its own sockets.
  longTest("nock and MSW can start and stop in any order", () =>
    expectToPrint([node, "http-mocks.mjs"], "done"),
  );
});

test.each([
  ["bun test", [...BUN, "bun-clients"], " 4 pass"],
  ["bun test with fake timers", [...BUN, "bun-timers"], " 1 pass"],
  ["bun test with a set-up file", [...BUN, "--config=configured.toml", "configured-jest"], " 4 pass"],
])("%s", (_, command, summary) => expectToPrint(command, summary), INSTALL_MS);

longTest("under Jest, a worker that cannot be preloaded is reported", async () =>
  expect(await succeeds(["node", ...JEST, "/unshared-"], cwd)).toContain("cannot preload this worker"),
);

test("deno test with a set-up file", () =>
  expectToPrint(
    [provideDeno(), "test", "-A", ...setUpFiles("--preload"), "configured-deno.mjs", "configured-deno2.mjs"],
    "4 passed",
  ));

test("deno test with the documented line", () => {
  const line = ["--allow-env", "--allow-sys", "--preload", "./node_modules/slotmesh/dist/intercept.js"];
  return expectToPrint([provideDeno(), "test", ...line, "deno-connect.mjs"], "1 passed");
});
