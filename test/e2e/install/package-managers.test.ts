// Runs the documented command of each package manager that installs slotmesh from a git URL. The test installs a
// miniature with slotmesh's manifests. A soak installs slotmesh itself, and runs a documented test.
import { afterEach, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import manifest from "../../../package.json" with { type: "json" };
import { fileScope } from "../../support/cleanup.ts";
import { INSTALL_MS, NODE_ONLY, succeeds } from "../../support/install/installs.ts";
import { writeFiles } from "../../support/install/linked-project.ts";
import { recipesOf, TESTING_PAGE } from "../../support/install/recipes.ts";
import { commitAll, copyFromCheckout, MANIFESTS, SOURCES } from "../../support/install/repository.ts";
import { longTest, variants } from "../../support/repetitions.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
// An installation leaves tens of thousands of files.
afterEach(() => scope.close(), INSTALL_MS);

const PAGE = readFileSync(`${ROOT}docs/operators/runtimes.md`, "utf8");

interface Manager {
  /** The first cell of its row in the documentation. */
  readonly name: string;
  /** Its package in the registry. Default: it is installed already. */
  readonly tool?: string;
  readonly add: string;
  readonly exec: string;
}

const MANAGERS: readonly Manager[] = [
  { name: "pnpm 10", tool: "pnpm@10.34.10", add: "pnpm add", exec: "pnpm exec" },
  { name: "Yarn 4", tool: "@yarnpkg/cli-dist@4.19.0", add: "yarn add", exec: "yarn" },
  { name: "Yarn 1", tool: "yarn@1.22.22", add: "yarn add", exec: "yarn --silent" },
  { name: "pnpm 12", tool: "pnpm@12.31.0", add: "pnpm add", exec: "pnpm exec" },
  { name: "npm", add: "npm install", exec: "npx" },
  { name: "Bun", add: "bun add", exec: "bun run" },
];

/** Like those of slotmesh, the development dependencies disagree about a peer, and ask for a newer Node. */
function writeMiniature(dir: string): void {
  copyFromCheckout(MANIFESTS, dir);
  writeFiles(dir, {
    "package.json": {
      ...manifest,
      scripts: { ...manifest.scripts, prepare: "node build.cjs" },
      devDependencies: { client: "file:client", mock: "file:mock" },
    },
    "client/package.json": { name: "client", version: "6.0.0", engines: { node: ">=999" } },
    "mock/package.json": { name: "mock", version: "1.0.0", peerDependencies: { client: "^5" } },
    "build.cjs": `fs = require("fs"); fs.cpSync("source", "dist", { recursive: true });`,
    "source/index.cjs": `module.exports = "built";`,
    "source/main.js": "",
  });
}

/** Commits `dir` and serves it with git's plain HTTP protocol, because Yarn 4 does not accept a file URL. */
async function serveRepository(dir: string): Promise<{ url: string; commit: string }> {
  const commit = await commitAll(dir);
  for (const command of ["repack", "update-server-info"]) await succeeds(["git", command], dir);
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    async fetch({ url }) {
      const file = Bun.file(new URL(url).pathname.replace("/slotmesh.git", `${dir}/.git`));
      return (await file.exists()) ? new Response(file) : new Response(null, { status: 404 });
    },
  });
  scope.defer(() => server.stop(true));
  return { url: `${server.url}slotmesh.git`, commit };
}

/** Installs a repository in a new project. Returns the project, and a function that runs a command line in it. */
async function install({ name, tool }: Manager, write: (dir: string) => void) {
  const [repository, tools, project] = [tempDir(scope), tempDir(scope), tempDir(scope)];
  write(repository);
  const { url, commit } = await serveRepository(repository);
  writeFiles(project, { "package.json": { private: true } });
  if (tool !== undefined)
    await succeeds(["npm", "install", "--prefer-offline", "--prefix", tools, tool], tools);
  const registry = (await succeeds(["npm", "config", "get", "registry"], project)).trim();
  const bin = name === "Bun" ? dirname(process.execPath) : `${tools}/node_modules/.bin`;
  const environment = [
    NODE_ONLY[1]!.replace("=", `=${bin}:`),
    // The caches of pnpm and Yarn would keep each repository.
    ...["XDG_CACHE_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME", "TMPDIR"].map((each) => `${each}=${tools}`),
    `${name === "Yarn 1" ? "YARN_REGISTRY" : "YARN_NPM_REGISTRY_SERVER"}=${registry}`,
    "YARN_ENABLE_TELEMETRY=0",
    "YARN_ENABLE_IMMUTABLE_INSTALLS=0",
    "npm_config_prefer_offline=true",
    "npm_config_audit=false",
    "NO_COLOR=1",
  ];
  const shell = (line: string): Promise<string> =>
    succeeds(["env", ...environment, "sh", "-c", line], project);
  const [, command] = new RegExp(`^\\| ${name} +\\| \`(.*REPOSITORY.*)\``, "m").exec(PAGE)!;
  await shell(command!.replaceAll("REPOSITORY", url).replaceAll("COMMIT", commit));
  return { project, shell };
}

test.each(variants(MANAGERS.slice(0, 4), 0, 1, 2))(
  "$name builds a git dependency that has slotmesh's manifests",
  async (manager) => {
    const { shell } = await install(manager, writeMiniature);
    expect(await shell(`${manager.exec} node -p 'require("slotmesh")'`)).toContain("built");
  },
  INSTALL_MS,
);

describe.each([...MANAGERS])("$name", (manager) => {
  longTest(
    "installs slotmesh, and a documented test passes",
    async () => {
      const { project, shell } = await install(manager, (dir) => copyFromCheckout(SOURCES, dir));
      const { ioredis, vitest } = manifest.devDependencies;
      await shell(`${manager.add} ioredis@${ioredis} vitest@${vitest}`);
      writeFiles(project, { "example.test.ts": recipesOf(TESTING_PAGE, "slotmesh/vitest")[0]! });
      expect(await shell(`${manager.exec} vitest run --testTimeout=120000`)).toContain("1 passed");
      expect(await shell(`${manager.exec} slotmesh --version`)).toContain(manifest.version);
    },
    4 * INSTALL_MS,
  );
});
