// Tests the npm package, packed and installed into fresh projects. release.test.ts tests the executables.
import { beforeAll, describe, expect, test } from "bun:test";
import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { writePackage, writeTarball } from "../../../src/tooling/release/prebuilt.ts";
import { fileScope } from "../../support/cleanup.ts";
import { INSTALL_MS, NODE_ONLY, servesCluster, succeeds } from "../../support/install/installs.ts";
import { expectNotices } from "../../support/install/notices.ts";
import { run } from "../../support/process.ts";
import { provideDeno } from "../../support/install/runtimes.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { dependenciesOf, EXAMPLES, type Project, projects } from "../../support/install/projects.ts";
import { IS_LONG_RUN, longTest } from "../../support/repetitions.ts";

const scope = fileScope();
const dir = tempDir(scope);
const PACKED = `${dir}/slotmesh.tgz`;

/**
 * Installed project directories, keyed by packages and files. Projects that differ only in their command
 * share a directory.
 */
const projectDirs = new Map<string, Promise<string>>();

function install({ packages, files }: Pick<Project, "packages" | "files">): Promise<string> {
  const key = JSON.stringify([packages, files]);
  const projectDir =
    projectDirs.get(key) ?? installFresh(`${dir}/project-${projectDirs.size}`, packages, files);
  projectDirs.set(key, projectDir);
  return projectDir;
}

async function installFresh(
  projectDir: string,
  packages: Project["packages"],
  files: Project["files"],
): Promise<string> {
  mkdirSync(projectDir);
  const manifest = JSON.stringify({ private: true, dependencies: dependenciesOf(packages) });
  for (const [file, text] of Object.entries({ "package.json": manifest, ...files }))
    writeFileSync(`${projectDir}/${file}`, text);
  const isEmpty = packages.length === 0 && Object.keys(files).length === 0;
  if (IS_LONG_RUN || isEmpty) {
    await succeeds(["npm", "install", "--no-audit", "--no-fund", "--prefer-offline", PACKED], projectDir);
  } else {
    // Bun installs the other packages much faster than npm. slotmesh is copied from an installation by npm.
    // The lock file pins the indirect dependencies that the repository also has, such as Vite.
    cpSync(`${ROOT}bun.lock`, `${projectDir}/bun.lock`);
    await succeeds([process.execPath, "install", "--no-save"], projectDir);
    const installed = `${await install({ packages: [], files: {} })}/node_modules/slotmesh`;
    cpSync(installed, `${projectDir}/node_modules/slotmesh`, { recursive: true });
  }
  return projectDir;
}

// `npm pack` in the checkout would build dist/ again, while other tests use it.
beforeAll(() => {
  writePackage(`${dir}/package`, undefined);
  renameSync(`${dir}/${writeTarball(`${dir}/package`, dir)}`, PACKED);
}, INSTALL_MS);

test("the package is no larger than the documented size", () => {
  const text = readFileSync(`${ROOT}docs/operators/runtimes.md`, "utf8");
  const [, packed, unpacked] = /([\d.]+) MB packed\s+and ([\d.]+) MB unpacked/.exec(text)!;
  const archive = readFileSync(PACKED);
  expect(archive.length).toBeLessThan(Number(packed) * 1e6);
  expect(Bun.gunzipSync(archive).length).toBeLessThan(Number(unpacked) * 1e6);
});

test(
  "the package includes the licences of its bundled dependencies",
  async () => {
    expectNotices(`${await install({ packages: [], files: {} })}/node_modules/slotmesh/dist`);
  },
  INSTALL_MS,
);

test(
  "installing the package installs no other package, not even its optional peer",
  async () => {
    const installed = readdirSync(`${await install({ packages: [], files: {} })}/node_modules`);
    expect(installed.filter((name) => !name.startsWith("."))).toEqual(["slotmesh"]);
  },
  INSTALL_MS,
);

test.each([
  ["module", 'import { startServer } from "slotmesh";'],
  ["commonjs", 'const { startServer } = require("slotmesh");'],
])(
  "an uncaught error under Node prints a short stack trace (%s)",
  async (type, load) => {
    const cwd = await install({ packages: [], files: {} });
    const program = `${load} startServer({ config: { maxmemory: "plenty" } });`;
    const { code, output } = await run(["node", `--input-type=${type}`, "-e", program], { cwd });
    expect(code).toBe(1);
    expect(output.split("\n    at ")[0]!.length).toBeLessThan(1000);
    expect(output).toMatch(/^StartError: [^]*maxmemory[^]*\n {4}at /m);
  },
  INSTALL_MS,
);

test(
  "a stack trace names the source files under Node with --enable-source-maps",
  async () => {
    const cwd = await install({ packages: [], files: {} });
    const program = `import { startServer } from "slotmesh";
      await startServer({ config: { maxmemory: "plenty" } }).catch((error) => console.log(error.stack));`;
    writeFileSync(`${cwd}/trace.mjs`, program);
    const stack = await succeeds(["node", "--enable-source-maps", "trace.mjs"], cwd);
    expect(stack).toMatch(/\/src\/embed\/[\w-]+\.ts:\d+/);
  },
  INSTALL_MS,
);

longTest("the smoke test for other operating systems passes after `npm pack` in the checkout", async () => {
  const printed = await succeeds(["npm", "pack", "--silent", "--pack-destination", dir], ROOT);
  await succeeds(["node", ".ci/smoke.mjs", `${dir}/${printed.trimEnd().split("\n").at(-1)}`], ROOT);
});

test("all public declarations are documented", async () => {
  await succeeds([provideDeno(), "doc", "--lint", "--no-npm", "src/embed/api.ts"], ROOT);
});

describe("a fresh project installs the package and passes its tests", () => {
  const representatives = new Set(["docs/examples/vitest-bullmq", "types, node16"]);
  const samples = [...EXAMPLES, ...projects(provideDeno(), process.execPath)].filter(
    ({ name }) => IS_LONG_RUN || representatives.has(name),
  );
  test.each(samples.map((project) => [project.name, project] as const))(
    "%s",
    async (_, project) => {
      await succeeds(project.command, await install(project));
    },
    2 * INSTALL_MS,
  );
});

test(
  "npx slotmesh starts a cluster when only Node is installed",
  async () => {
    const projectDir = await install({ packages: [], files: {} });
    expect(await succeeds([...NODE_ONLY, "npx", "slotmesh", "--version"], projectDir)).toMatch(
      /^slotmesh .*Node/,
    );
    // Run the script without npx. npx does not forward signals to the cluster, because it relies on the
    // terminal to signal both processes.
    const slotmesh = [...NODE_ONLY, `${projectDir}/node_modules/.bin/slotmesh`];
    await servesCluster(scope, slotmesh, projectDir);
    const help = await succeeds([...slotmesh, "cluster", "--help"], projectDir);
    expect(help).not.toContain("--engine"); // the package has no debug engine
  },
  INSTALL_MS,
);
