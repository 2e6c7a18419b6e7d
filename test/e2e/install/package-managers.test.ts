// Runs the documented command of each package manager that installs slotmesh from a git URL, and then the README's
// examples. Outside a soak, only npm runs.
import { afterEach, describe, expect, test } from "bun:test";
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import manifest from "../../../package.json" with { type: "json" };
import { PREBUILT_TAG, writePackage } from "../../../src/tooling/release/prebuilt.ts";
import { fileScope } from "../../support/cleanup.ts";
import {
  INSTALL_MS,
  linkIoredis,
  NODE_ONLY,
  runsReadmeExamples,
  succeeds,
} from "../../support/install/installs.ts";
import { writeFiles } from "../../support/install/linked-project.ts";
import { recipesOf, TESTING_PAGE } from "../../support/install/recipes.ts";
import { commitAll, copyFromCheckout, SOURCES } from "../../support/install/repository.ts";
import { provideDeno } from "../../support/install/runtimes.ts";
import { longTest } from "../../support/repetitions.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
// An installation leaves tens of thousands of files.
afterEach(() => scope.close(), INSTALL_MS);

const PAGE = readFileSync(`${ROOT}docs/operators/runtimes.md`, "utf8");
const REGISTRY = (await succeeds(["npm", "config", "get", "registry"], ROOT)).trim();

interface Manager {
  readonly name: string;
  /** The first cell of its row in the documentation. Default: the name. */
  readonly row?: string;
  /** Its package in the registry. Default: it is installed already. */
  readonly tool?: string;
  /** A program that must come first on PATH: its name, and a function that returns its path. */
  readonly program?: readonly [name: string, provide: () => string];
  readonly add: string;
  /** Runs a package's program. */
  readonly exec: string;
  /** Runs a file. */
  readonly runtime: string;
  /** Runs the `slotmesh` command. Default: through `exec`. */
  readonly slotmesh?: string;
}

const NPM = { row: "npm 11 and 12", add: "npm install", exec: "npx", runtime: "node" };
const PNPM = { add: "pnpm add", exec: "pnpm exec", runtime: "node" };

const MANAGERS: readonly Manager[] = [
  { name: "npm 12", tool: "npm@12.2.3", ...NPM },
  { name: "pnpm 10", tool: "pnpm@10.34.10", ...PNPM },
  { name: "Yarn 4", tool: "@yarnpkg/cli-dist@4.19.0", add: "yarn add", exec: "yarn", runtime: "yarn node" },
  { name: "Yarn 1", tool: "yarn@1.22.22", add: "yarn add", exec: "yarn --silent", runtime: "node" },
  { name: "npm 11", tool: "npm@11.21.3", ...NPM },
  { name: "pnpm 12", tool: "pnpm@12.31.0", ...PNPM },
  {
    name: "Deno",
    program: ["deno", provideDeno],
    add: "deno add --npm",
    exec: "npx",
    runtime: "deno run -A",
    slotmesh: "deno run -A node_modules/slotmesh/dist/main.js",
  },
  { name: "Bun", program: ["bun", () => process.execPath], add: "bun add", exec: "bun run", runtime: "bun" },
];

const commandOf = ({ name, row = name }: Manager): string =>
  new RegExp(`^\\| ${row} +\\| \`(.*REPOSITORY.*)\``, "m").exec(PAGE)![1]!;

/** Commits `dir` and serves it with git's plain HTTP protocol, because Yarn 4 does not accept a file URL. */
async function serveRepository(dir: string, tag?: string): Promise<{ url: string; commit: string }> {
  const commit = await commitAll(dir);
  if (tag !== undefined) await succeeds(["git", "tag", tag], dir);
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

/**
 * Installs a repository in a new project. Returns the project, and a function that runs a command line in it.
 * @param tag a tag to create, and to append to the URL
 */
async function install(manager: Manager, write: (dir: string) => void, tag?: string) {
  const { name, program } = manager;
  const [repository, tools, project] = [tempDir(scope), tempDir(scope), tempDir(scope)];
  write(repository);
  const { url, commit } = await serveRepository(repository, tag);
  writeFiles(project, { "package.json": { private: true } });
  if (manager.tool !== undefined)
    await succeeds(["npm", "install", "--prefer-offline", "--prefix", tools, manager.tool], tools);
  const bin = `${tools}/node_modules/.bin`;
  mkdirSync(bin, { recursive: true });
  if (program !== undefined) symlinkSync(program[1](), `${bin}/${program[0]}`);
  const environment = [
    NODE_ONLY[1]!.replace("=", `=${bin}:`),
    // The caches of pnpm and Yarn would keep each repository.
    ...["XDG_CACHE_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME", "TMPDIR"].map((each) => `${each}=${tools}`),
    `${name === "Yarn 1" ? "YARN_REGISTRY" : "YARN_NPM_REGISTRY_SERVER"}=${REGISTRY}`,
    "YARN_ENABLE_TELEMETRY=0",
    "YARN_ENABLE_IMMUTABLE_INSTALLS=0",
    "npm_config_prefer_offline=true",
    "npm_config_audit=false",
    "NO_COLOR=1",
  ];
  const shell = (line: string): Promise<string> =>
    succeeds(["env", ...environment, "sh", "-c", line], project);
  const command =
    tag === undefined
      ? commandOf(manager)
      : commandOf(manager).replace(/REPOSITORY(#COMMIT)?$/, `REPOSITORY#${tag}`);
  await shell(command.replaceAll("REPOSITORY", url).replaceAll("COMMIT", commit));
  return { project, shell };
}

test("the README has the documented command of npm", () => {
  expect(readFileSync(`${ROOT}README.md`, "utf8")).toContain(`\n${commandOf(MANAGERS[0]!)}\n`);
});

test(
  "the README's command builds slotmesh under npm 12, and the README's examples run",
  async () => {
    const { project, shell } = await install(MANAGERS[0]!, (dir) => copyFromCheckout(SOURCES, dir));
    linkIoredis(project);
    await runsReadmeExamples(project, (file) => shell(`node ${file}`));
  },
  2 * INSTALL_MS,
);

describe.each([...MANAGERS])("$name", (manager) => {
  async function installsAndRuns(write: (dir: string) => void, tag?: string): Promise<void> {
    const { project, shell } = await install(manager, write, tag);
    const { ioredis, vitest } = manifest.devDependencies;
    await shell(`${manager.add} ioredis@${ioredis} vitest@${vitest}`);
    await runsReadmeExamples(project, (file) => shell(`${manager.runtime} ${file}`));
    writeFiles(project, { "example.test.ts": recipesOf(TESTING_PAGE, "slotmesh/vitest")[0]! });
    expect(await shell(`${manager.exec} vitest run --testTimeout=120000`)).toContain("1 passed");
    const { slotmesh = `${manager.exec} slotmesh` } = manager;
    expect(await shell(`${slotmesh} --version`)).toContain(manifest.version);
  }

  longTest(
    "builds slotmesh from its sources, and the documented examples run",
    () => installsAndRuns((dir) => copyFromCheckout(SOURCES, dir)),
    4 * INSTALL_MS,
  );

  longTest(
    "installs a prebuilt tree, and the documented examples run",
    () => installsAndRuns((dir) => writePackage(dir, undefined), PREBUILT_TAG),
    2 * INSTALL_MS,
  );
});
