// Sample user projects for the installation tests. Each project installs slotmesh from its npm tarball and
// uses it with a particular test runner, bundler or TypeScript configuration.
import { readdirSync, readFileSync } from "node:fs";
import { adviceCase, FIXTURE_CASES } from "../embed/vitest/cases.ts";
import { type Files, VITEST } from "./linked-project.ts";
import { CLUSTERS_PAGE, INJECTED_FAILURE, recipeFor, withFailure } from "./recipes.ts";
import { ROOT } from "../servers.ts";

/**
 * Pinned versions of the packages that the projects install. slotmesh's own lock file does not apply to the
 * projects. A suffix such as `@3.2` distinguishes the versions of one package.
 */
const VERSIONS = {
  bullmq: "6.9.14",
  esbuild: "0.28.2",
  ioredis: "6.2.0",
  iovalkey: "0.4.0",
  jest: "30.5.2",
  "jest-environment-jsdom": "30.5.2",
  jsdom: "31.3.0",
  mocha: "12.0.3",
  msw: "3.0.13",
  next: "16.5.3",
  nock: "15.0.7",
  react: "19.3.1",
  "react-dom": "19.3.1",
  redis: "6.4.0",
  "ts-jest": "29.4.16",
  typescript: "7.1.2",
  "typescript@6": "6.0.3", // ts-jest and the module resolution `node10` need it
  vite: "8.4.6",
  vitest: "5.1.2",
  "vitest@3.1": "3.1.4",
  "vitest@3.2": "3.2.0",
  "vitest@4": "4.1.12",
  webpack: "5.114.6",
  "webpack@5.98": "5.98.0",
  "@types/node": "26.6.13",
} as const;

export interface Project {
  readonly name: string;
  readonly packages: readonly (keyof typeof VERSIONS)[];
  /** A package.json among the files replaces `packages`. */
  readonly files: Files;
  /** The command that runs the project's tests. */
  readonly command: readonly string[];
}

const IMPORTS = `
import { deepStrictEqual, match, rejects } from "node:assert/strict";
import { Cluster } from "ioredis";
import { startCluster, startServer, StartError } from "slotmesh";
`;
const asRequires = (imports: string): string =>
  imports.replaceAll(/import (.*) from (.*);/g, "const $1 = require($2);");
const REQUIRES = asRequires(IMPORTS);

/** Returns a project in docs/examples, without the packages that a reader may have installed there. */
function example(name: string): Project {
  const dir = `${ROOT}docs/examples/${name}`;
  const files = readdirSync(dir, { withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((file) => [file.name, readFileSync(`${dir}/${file.name}`, "utf8")] as const);
  return {
    name: `docs/examples/${name}`,
    packages: [],
    files: Object.fromEntries(files),
    command: ["npm", "test"],
  };
}

export const EXAMPLES: readonly Project[] = readdirSync(`${ROOT}docs/examples`).map(example);

/**
 * Returns the files of the "One cluster for all files" example in `CLUSTERS_PAGE`. Each file is
 * keyed by the file name in the comment on its first line. `ts` selects Vitest's files and `js` selects
 * Jest's.
 */
const documentedFiles = (language: "js" | "ts"): Files =>
  Object.fromEntries(
    readFileSync(`${ROOT}${CLUSTERS_PAGE}`, "utf8")
      .split(/^```/m)
      .map((block) => /^(\w+)\n\/\/ (\S+)\n/.exec(block))
      .filter((match) => match?.[1] === language)
      .map((match) => [match![2]!, match!.input.slice(language.length + 1)]),
  );

/**
 * Source code of tests that work with any runner that has a `test(name, run)` function. A leaked socket or
 * timer makes the runner fail or hang.
 */
const CLUSTER_TESTS = `
test("a cluster stores keys on all masters", async () => {
  const cluster = await startCluster({ masters: 3, replicas: 1 });
  const client = new Cluster(cluster.ports.map((port) => ({ host: cluster.host, port })));
  const keys = Array.from({ length: 100 }, (_, i) => "key:" + i);
  for (const key of keys) await client.set(key, key);
  deepStrictEqual(await Promise.all(keys.map((key) => client.get(key))), keys);
  await client.quit();
  await cluster.stop();
});

test("a port in use gives a clear error", async () => {
  const server = await startServer();
  await rejects(startServer({ port: server.port }), (error) => {
    match(error.message, /Address already in use/);
    return error instanceof StartError;
  });
  await server.stop();
});
`;

/** A test that uses the cluster started by Jest's global setup. */
const NODES_TEST = `
const { Cluster } = require("ioredis");
test("all files have a cluster", async () => {
  const redis = new Cluster(process.env.REDIS_NODES.split(","));
  expect(await redis.incr("visits")).toBe(1);
  await redis.quit();
});
`;

/**
 * Source code that exercises the parts of slotmesh that load built-in modules or pass bytes between
 * JavaScript realms. It needs no package other than slotmesh.
 */
const EXERCISE = `
async function exercise() {
  const cluster = await startCluster({ masters: 1, replicas: 1, config: { appendonly: true } });
  try {
    const [master, replica] = cluster.nodes;
    const ask = async (node, request) => {
      const socket = connect(node.port, node.host).setEncoding("utf8");
      socket.write(request + "\\r\\nQUIT\\r\\n");
      let replies = "";
      for await (const chunk of socket) replies += chunk;
      return replies.split("\\r\\n").slice(0, -2);
    };
    const script = "redis.call('set', KEYS[1], cjson.encode({ARGV[1]})) return redis.sha1hex('')";
    deepStrictEqual(await ask(master, 'EVAL "' + script + '" 1 key é\\r\\nWAIT 1 0'), [
      "$40",
      "da39a3ee5e6b4b0d3255bfef95601890afd80709",
      ":1",
    ]);
    await cluster.failover(replica);
    await replica.restart();
    await cluster.until("ok");
    deepStrictEqual(await ask(cluster.ownerOf(new Uint8Array([107, 101, 121])), "GET key"), ["$6", '["é"]']);
  } finally {
    await cluster.stop();
  }
}
`;
const EXERCISE_IMPORTS = `
import { deepStrictEqual } from "node:assert/strict";
import { connect } from "node:net";
import { startCluster } from "slotmesh";
`;

const JSDOM_TEST = `/** @jest-environment jsdom */
${asRequires(EXERCISE_IMPORTS)}${EXERCISE}
test("a cluster runs beside a DOM", async () => {
  await exercise();
  expect([typeof document, typeof TextEncoder]).toEqual(["object", "undefined"]);
});
`;

/**
 * Source code of a script that bundles app.mjs with the bundler named in its first argument. The script then
 * runs the bundle in a directory from which slotmesh cannot be imported.
 */
const BUNDLE_AND_RUN = `
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { resolve } from "node:path";
import { promisify } from "node:util";

const [tool, format] = process.argv.slice(2);
const path = resolve("../bundled-" + tool + "-" + format);
const filename = format === "esm" ? "app.mjs" : "app.cjs";
mkdirSync(path);
if (tool === "esbuild") {
  const { build } = await import("esbuild");
  await build({ entryPoints: ["app.mjs"], bundle: true, platform: "node", format, outfile: path + "/" + filename });
} else if (tool === "vite") {
  // Vite's development server evaluates every file as an ES module.
  const { createServer } = await import("vite");
  const vite = await createServer({ ssr: { noExternal: true }, server: { middlewareMode: true, ws: false } });
  await (await vite.ssrLoadModule("./app.mjs")).finished;
  process.exit();
} else {
  const { default: webpack } = await import("webpack");
  const options = { mode: "production", optimization: { minimize: false }, target: "node", entry: "./app.mjs" };
  const stats = await promisify(webpack)({ ...options, output: { path, filename } });
  if (stats.hasErrors() || stats.hasWarnings()) throw new Error(stats.toString("errors-warnings"));
}
const printed = execFileSync(process.execPath, [filename], { cwd: path, encoding: "utf8" });
if (printed !== "served\\n") throw new Error("the bundle printed: " + printed);
`;

const bundled = (tool: "esbuild" | "vite" | "webpack" | "webpack@5.98", format: "cjs" | "esm"): Project => ({
  name: `bundled by ${tool} as ${format}`,
  packages: [tool],
  files: {
    "app.mjs": `${EXERCISE_IMPORTS}${EXERCISE}export const finished = exercise().then(() => console.log("served"));`,
    "bundle.mjs": BUNDLE_AND_RUN,
  },
  command: ["node", "bundle.mjs", tool, format],
});

/**
 * Source code of a script that runs one passing and one failing test file in Jest's main process, and expects
 * one pass and one failure. That process exits only if both files clean up.
 */
const PASS_AND_FAIL = `
import { deepStrictEqual, match } from "node:assert/strict";
import { spawnSync } from "node:child_process";

const args = ["node_modules/jest/bin/jest.js", "--preset=ts-jest", "--runInBand", "test.ts$"];
const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 240_000 });
deepStrictEqual(status, 1, stderr);
match(stderr, /^Tests: +1 failed, 1 passed, 2 total$/m);
match(stderr, /${INJECTED_FAILURE}/);
`;

/** Enables Deno's checks for leaked operations and resources. */
const DENO_TEST = `
const test = (name, fn) => Deno.test({ name, fn, sanitizeOps: true, sanitizeResources: true });
`;

const TYPES = `
import { openServer, ReplyError, startCluster, startServer, StartError } from "slotmesh";
import type { ClusterOptions, CommandReply, DirectiveName, Directives, DirectiveValue } from "slotmesh";
import type { EmbeddedCluster, EmbeddedServer, OpenedServer, OpenOptions } from "slotmesh";
import { server as intercepting } from "slotmesh/intercept";

const options: ClusterOptions = { masters: 3, config: { maxmemory: "1gb", save: [60, 1000] } };
export const cluster: Promise<EmbeddedCluster> = startCluster(options);
export const server: Promise<EmbeddedServer> = startServer({ port: 7000 });
export const why = (error: unknown): string => (error instanceof StartError ? error.message : "");
export async function broken(): Promise<void> {
  await using cluster = await startCluster();
  await cluster.ownerOf("key").kill();
}
// @ts-expect-error a count is a number
void startCluster({ masters: "3" });

const durable: OpenOptions = { dir: "data", config: { appendfsync: "always" }, onError: (error) => void why(error) };
export async function opened(): Promise<[string, number]> {
  await using server: OpenedServer = await openServer(durable);
  return [server.url, await server.command<number>("INCR", "visits")];
}
// @ts-expect-error the directory is required
void openServer({ port: 7000 });
// @ts-expect-error an opened server has no faults
export const kill = (server: OpenedServer) => server.kill();

export const names: DirectiveName[] = ["maxmemory-policy", "slaveof", "include"];
// @ts-expect-error the type lists the names
names.push("maxmemory-polizy");
interface Own extends Directives { readonly MAXMEMORY: string }
export const startOwn = (config: Own | Record<string, string>) => startServer({ config });
export const value: DirectiveValue = options.config!.maxmemory;

export const count: Promise<number> = intercepting.command<number>("INCR", "visits");
// @ts-expect-error the result type is not inferred
export const guessed: Promise<number> = intercepting.command("INCR", "visits");
export const ping = (handle: EmbeddedServer | EmbeddedCluster): Promise<CommandReply> => handle.command("PING");
export const replyOf = (result: ReturnType<EmbeddedServer["command"]>): Promise<CommandReply> => result;
export const mocked = (real: EmbeddedServer): EmbeddedServer => ({ ...real, command: async (name) => name.trim() });
export const replyError = (error: unknown): ReplyError | undefined => (error instanceof ReplyError ? error : undefined);

export const frozen: Promise<void> = intercepting.clock.freeze();
// @ts-expect-error the method has no parameter
void intercepting.clock.freeze("yesterday");
`;

const FIXTURE_TYPES = `
import type { EmbeddedServer } from "slotmesh";
import { createTest, test } from "slotmesh/vitest";

test("has the library's types", ({ server }) => void (server satisfies EmbeddedServer));
const seeded = createTest({ cluster: { masters: 1, seed: (cluster) => cluster.fill(10) } });
seeded.extend<{ ports: number[] }>({ ports: ({ cluster }, use) => use(cluster.ports) });
// @ts-expect-error a server has no nodes
test("is typed", ({ server }) => void server.nodes);
`;

const MODULE_FLAGS = {
  node16: "--module node16",
  nodenext: "--module nodenext",
  node10: "--module commonjs --moduleResolution node10 --ignoreDeprecations 6.0",
  bundler: "--module preserve --moduleResolution bundler",
};

function typed([name, flags]: readonly [string, string]): Project[] {
  const compiler = name === "node10" ? "typescript@6" : "typescript";
  const tsc = `npx tsc --noEmit --strict --target es2022 ${flags} check.mts check.cts`.split(" ");
  return [
    {
      name: `types, ${name}`,
      packages: [compiler, "@types/node"],
      files: { "check.mts": TYPES, "check.cts": TYPES },
      command: tsc,
    },
    {
      name: `types of the fixtures, ${name}`,
      packages: [compiler, "@types/node", "vitest"],
      files: { "check.mts": FIXTURE_TYPES, "check.cts": FIXTURE_TYPES },
      command: [...tsc, "--skipLibCheck"], // Vitest's own declarations need it
    },
  ];
}

const OLD_VITEST_TEST = `
import { expect, test } from "vitest";
test("the library loads, and the fixtures name the version that they need", async () => {
  await import("slotmesh");
  await expect(import("slotmesh/vitest")).rejects.toThrow("needs Vitest 3.2 or later");
});
`;

/** The packages and files that the Jest and ts-jest projects share. */
const JEST: Pick<Project, "packages" | "files"> = {
  packages: ["ioredis", "jest", "ts-jest", "typescript@6", "@types/node"],
  files: {
    "cluster.test.js": `${REQUIRES}${CLUSTER_TESTS}`,
    "nodes.test.js": NODES_TEST,
    ...documentedFiles("js"),
    "passing.test.ts": recipeFor("@jest/globals"),
    "failing.test.ts": withFailure(recipeFor("@jest/globals")),
    "pass-and-fail.mjs": PASS_AND_FAIL,
  },
};

/** The test timeout for Jest, long enough for a busy machine. */
const LIMIT = "--testTimeout=60000";

/** Returns all projects. `deno` and `bun` are the paths of those executables. */
export const projects = (deno: string, bun: string): readonly Project[] => [
  {
    name: "vitest with a global setup",
    packages: ["ioredis", "vitest"],
    files: documentedFiles("ts"),
    command: VITEST,
  },
  {
    name: "vitest with jsdom",
    packages: ["ioredis", "jsdom", "redis", "vitest"],
    files: FIXTURE_CASES,
    command: [...VITEST, "--environment=jsdom"],
  },
  { name: "vitest 4", packages: ["ioredis", "redis", "vitest@4"], files: FIXTURE_CASES, command: VITEST },
  { name: "vitest 3.2", packages: ["ioredis", "redis", "vitest@3.2"], files: FIXTURE_CASES, command: VITEST },
  {
    name: "vitest 3.2 with sequence.concurrent",
    packages: ["vitest@3.2"],
    files: adviceCase("{ concurrent: false, sequential: true }"),
    command: [...VITEST, "--sequence.concurrent"],
  },
  {
    name: "vitest 3.1",
    packages: ["vitest@3.1"],
    files: { "old.test.ts": OLD_VITEST_TEST },
    command: VITEST,
  },
  { name: "jest", ...JEST, command: ["npx", "jest", "--detectOpenHandles", LIMIT, "test.js$"] },
  {
    name: "jest with jsdom",
    packages: ["jest", "jest-environment-jsdom"],
    files: { "dom.test.js": JSDOM_TEST },
    command: ["npx", "jest", "--detectOpenHandles", LIMIT],
  },
  { name: "ts-jest", ...JEST, command: ["env", "FORCE_COLOR=0", "node", "pass-and-fail.mjs"] },
  {
    name: "deno test",
    packages: ["ioredis"],
    files: {
      "cluster_test.js": `${DENO_TEST}${IMPORTS}${CLUSTER_TESTS}`,
      "recipe_test.js": recipeFor("Deno.test"),
    },
    command: [deno, "test", "-A", "--no-check"], // ioredis needs Node's type declarations
  },
  {
    name: "bun test",
    packages: ["ioredis"],
    files: { "cluster.test.ts": `import { test } from "bun:test";${IMPORTS}${CLUSTER_TESTS}` },
    command: [bun, "test", "--timeout=60000"],
  },
  bundled("esbuild", "cjs"),
  bundled("esbuild", "esm"),
  bundled("vite", "esm"),
  bundled("webpack", "cjs"),
  bundled("webpack@5.98", "cjs"),
  ...Object.entries(MODULE_FLAGS).flatMap(typed),
];

export const dependenciesOf = (packages: Project["packages"]): Record<string, string> =>
  Object.fromEntries(packages.map((name) => [name.replace(/@[\d.]+$/, ""), VERSIONS[name]]));
