// Tests how an installed package loads under Node: the compile cache, and the code that loads on first use.
import { beforeAll, describe, expect, test } from "bun:test";
import * as fs from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { hashedFile, linkedProject } from "../../support/install/linked-project.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";

const scope = fileScope();
const OTHER_USER = 12_345;
const rootTest = test.skipIf(process.getuid?.() !== 0);

/** Starts a server, and prints what V8 did with the cache: `used`, `rejected`, or `none` if it received none. */
const START = `
const vm = require("node:vm");
let outcome = "none";
vm.Script = class extends vm.Script {
  constructor(code, options) {
    super(code, options);
    if (options.cachedData) outcome = this.cachedDataRejected ? "rejected" : "used";
  }
};
require("slotmesh").startServer().then(async (server) => {
  require("node:assert").equal(await server.command("PING"), "PONG");
  await server.stop();
  process.stdout.write(outcome);
});`;

class Project {
  readonly dir = linkedProject(scope, { "start.cjs": START });
  readonly dist = `${this.dir}/node_modules/slotmesh/dist`;
  readonly folder = `${this.dir}/node_modules/.cache/slotmesh`;

  get cache(): string {
    const files = fs.readdirSync(this.folder);
    expect(files).toHaveLength(1);
    return `${this.folder}/${files[0]}`;
  }

  async node(args = ["start.cjs"], env: Record<string, string> = {}): Promise<string> {
    const { code, output } = await run(["node", ...args], { cwd: this.dir, env });
    expect(code, output).toBe(0);
    return output;
  }
}

function edit(file: string, change: (text: string) => string): void {
  fs.writeFileSync(file, change(fs.readFileSync(file, "latin1")), "latin1");
}

describe("the compile cache", () => {
  /** Each test that uses this project leaves a valid cache. */
  let cached: Project;
  beforeAll(async () => {
    cached = new Project();
    await Promise.all([cached.node(), cached.node(), cached.node()]);
  });

  test("concurrent starts leave one file, which later starts use without writing", async () => {
    const { mtimeMs } = fs.statSync(cached.cache);
    expect(await cached.node()).toBe("used");
    expect(fs.statSync(cached.cache).mtimeMs).toBe(mtimeMs);
  });

  async function expectReplacedAfter(change: (project: Project) => void): Promise<void> {
    change(cached);
    expect([await cached.node(), await cached.node()]).toEqual(["none", "used"]);
  }

  test.each<[string, (project: Project) => void]>([
    ["is truncated", ({ cache }) => fs.truncateSync(cache, 100_000)],
    ["is damaged", ({ cache }) => edit(cache, (text) => `${text.slice(0, 9000)}damage${text.slice(9006)}`)],
    ["is writable by its group", ({ cache }) => fs.chmodSync(cache, 0o664)],
    [
      "predates a patch",
      ({ dist }) => edit(hashedFile("core", dist), (text) => text.replace("// src", "// SRC")),
    ],
  ])("a file that %s is replaced", (_, change) => expectReplacedAfter(change));

  rootTest("another user's file is replaced", () =>
    expectReplacedAfter(({ cache }) => fs.chownSync(cache, OTHER_USER, 0)),
  );

  test("a file from other V8 flags is replaced", async () => {
    const project = new Project();
    await project.node(["--no-opt", "start.cjs"]);
    expect([await project.node(), await project.node()]).toEqual(["rejected", "used"]);
  });

  test("runs with and without code coverage share a file", async () => {
    const project = new Project();
    const withCoverage = () => project.node(undefined, { NODE_V8_COVERAGE: `${project.dir}/coverage` });
    expect([await withCoverage(), await project.node(), await withCoverage()]).toEqual([
      "none",
      "used",
      "used",
    ]);
  });

  test("a folder that others can write is neither read nor written", async () => {
    const project = new Project();
    await project.node();
    const { mtimeMs } = fs.statSync(project.cache);
    fs.chmodSync(project.folder, 0o777);
    expect(await project.node()).toBe("none");
    expect(fs.statSync(project.cache).mtimeMs).toBe(mtimeMs);
  });

  test("a server starts if the folder cannot be created", async () => {
    const project = new Project();
    fs.writeFileSync(`${project.dir}/node_modules/.cache`, "");
    expect(await project.node()).toBe("none");
  });

  rootTest("root creates nothing in another user's project", async () => {
    const project = new Project();
    fs.chownSync(`${project.dir}/node_modules`, OTHER_USER, 0);
    await project.node();
    expect(fs.readdirSync(`${project.dir}/node_modules`)).not.toContain(".cache");
  });

  test("NODE_DISABLE_COMPILE_CACHE disables it", async () => {
    const project = new Project();
    await project.node(undefined, { NODE_DISABLE_COMPILE_CACHE: "1" });
    expect(fs.existsSync(project.folder)).toBe(false);
  });
});

describe("code that loads on first use", () => {
  const USE_FEATURES = `
    const { startServer } = await import("slotmesh");
    const server = await startServer();
    fs.rmSync("node_modules/slotmesh", { recursive: true });
    await server.command("FT.CREATE", "index", "SCHEMA", "title", "TEXT");
    await server.command("EVAL", "redis.call('HSET', KEYS[1], 'title', 'running')", 1, "key");
    console.log(String(await server.command("FT.SEARCH", "index", "run", "NOCONTENT")));
    await (await startServer({ tls: true })).stop();
    await server.stop();`;
  const moduleOf = (code: string): string[] => [
    "--input-type=module",
    "-e",
    `import fs from "node:fs"; ${code}`,
  ];

  test.each(["--no-enable-source-maps", "--enable-source-maps", "--disallow-code-generation-from-strings"])(
    "works after the package is removed from the disk (%s)",
    async (flag) => expect(await new Project().node([flag, ...moduleOf(USE_FEATURES)])).toBe("1,key\n"),
  );

  test("works after a patch has moved it", async () => {
    const project = new Project();
    edit(hashedFile("on-demand", project.dist), (text) => text.replace("// src", "// patched\n$&"));
    expect(await project.node(moduleOf(USE_FEATURES))).toBe("1,key\n");
  });

  test("a bundled application ignores the files beside it", async () => {
    const project = new Project();
    await Bun.build({
      entrypoints: [`${project.dir}/start.cjs`],
      target: "node",
      outdir: project.dir,
      naming: "app.mjs",
    });
    fs.cpSync(project.dist, project.dir, { recursive: true });
    edit(hashedFile("core", project.dir), (text) => text.replace("// src", "process.exit(1); $&"));
    expect(await project.node(["app.mjs"])).toBe("none");
  });

  test("each chunk can be the first to run", async () => {
    const project = new Project();
    const program = `
      const [core, rest] = ["${hashedFile("core")}", "${hashedFile("on-demand")}"].map((file) => (0, eval)(fs.readFileSync(file, "utf8")));
      const builtins = new Proxy({}, { get: (_, name) => require(name) });
      let loaded = [];
      const loader = { builtins, chunk: (id) => (loaded[id] ??= (core[id] ?? rest[id])(loader)) };
      for (const id in core) loader.chunk(id);
      const initial = loaded;
      for (const id in rest) {
        loaded = [...initial];
        loader.chunk(id);
      }
      process.stdout.write(String(Object.keys(rest).length));`;
    expect(Number(await project.node(["-e", program]))).toBeGreaterThan(10);
  });

  test.each(["core", "on-demand"])("the source map of %s has the line of each class", async (name) => {
    const project = new Project();
    const program = `
      const read = (file) => fs.readFileSync(file, "utf8");
      const map = new (await import("node:module")).SourceMap(JSON.parse(read("${hashedFile(name)}.map")));
      for (const [i, line] of read("${hashedFile(name)}").split("\\n").entries()) {
        if (!line.startsWith("class ")) continue;
        const { originalSource, originalLine } = map.findEntry(i, 0);
        console.log(read("${ROOT}dist/" + originalSource).split("\\n")[originalLine]);
      }`;
    const lines = (await project.node(moduleOf(program))).trimEnd().split("\n");
    expect(lines.filter((line) => !line.includes("class "))).toEqual([]);
  });
});
