// Runs the README's commands for using slotmesh from source: installing from a git URL, and running in a
// fresh clone.
import { beforeAll, expect, test } from "bun:test";
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { daemonEnvironment } from "../../support/system/daemons.ts";
import {
  INSTALL_MS,
  linkIoredis,
  NODE_ONLY,
  runsReadmeExamples,
  servesCluster,
  succeeds,
} from "../../support/install/installs.ts";
import { freePort, freePortRun, untilFree } from "../../support/ports.ts";
import { spawn } from "../../support/process.ts";
import { commitAll, copyFromCheckout, SOURCES } from "../../support/install/repository.ts";
import { provideDeno } from "../../support/install/runtimes.ts";
import { redisCli, ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { longTest } from "../../support/repetitions.ts";

const scope = fileScope();
const dir = tempDir(scope);
const REPOSITORY = `${dir}/repository`;
const README = readFileSync(`${ROOT}README.md`, "utf8");

beforeAll(async () => {
  copyFromCheckout(SOURCES, REPOSITORY);
  await commitAll(REPOSITORY);
});

// package-managers.test.ts covers the other package managers.
longTest(
  "`bun add --trust` of a git URL provides the command line and the library",
  async () => {
    const project = `${dir}/project`;
    mkdirSync(project);
    writeFileSync(`${project}/package.json`, "{}");
    await succeeds([process.execPath, "add", "--trust", `git+file://${REPOSITORY}`], project);
    const installed = `${project}/node_modules/slotmesh`;
    const files = readdirSync(installed).filter((file) => !file.startsWith("."));
    expect(files.toSorted()).toEqual(["LICENSE", "dist", "docs", "package.json"]);
    linkIoredis(project);
    await runsReadmeExamples(project, (file) => succeeds([process.execPath, file], project));
    await servesCluster(scope, [process.execPath, "node_modules/.bin/slotmesh"], project);
  },
  2 * INSTALL_MS,
);

test.each([
  ["a checkout", "checkout", [".git"]],
  ["a checkout inside node_modules", "cloned/node_modules/slotmesh", [".git", ".bun-tag"]],
  ["a copy inside node_modules", "copied/node_modules/slotmesh", []],
  ["a copy of a git dependency", "vendor/slotmesh", [".bun-tag"]],
])("the clean-up after a git install deletes nothing in %s", async (_, folder, markers) => {
  const root = `${dir}/${folder}`;
  const script = "src/tooling/prune-install.ts";
  for (const part of ["package.json", script]) cpSync(`${ROOT}${part}`, `${root}/${part}`);
  for (const name of ["node_modules", ...markers]) mkdirSync(`${root}/${name}`);
  const before = readdirSync(root);
  await succeeds([process.execPath, script], root);
  expect(readdirSync(root)).toEqual(before);
});

longTest(
  "Deno runs a server in a fresh clone",
  async () => {
    await succeeds(["git", "clone", REPOSITORY, "clone"], dir);
    const args = ["run", "-A", "src/main.ts", "server", "--port"];
    expect(README).toContain(`deno ${args.join(" ")}`);
    const port = await freePort();
    // Deno starts a child process after the installation. Use a process group, so that the test's cleanup
    // stops that child too.
    const server = spawn(scope, [provideDeno(), ...args, String(port)], { cwd: `${dir}/clone`, group: true });
    await server.waitForOutput("Ready to accept connections", INSTALL_MS);
    expect(await redisCli(["-p", port, "eval", "return 6 * 7", 0])).toBe("42\n");
    process.kill(server.pid, "SIGTERM");
    const { code, output } = await server.exited;
    expect(output).toContain("Received SIGTERM");
    expect(code).toBe(0);
  },
  2 * INSTALL_MS,
);

test(
  "the README's first commands run a cluster in a fresh clone, with only Node and npm",
  async () => {
    const [, clone, start] = /^```sh\n(git clone .*)\n(npx .* cluster .*)$/m.exec(README)!;
    const port = await freePortRun(6);
    const script = `${clone!.replace("REPOSITORY", REPOSITORY)} && ${start!.replace("8001", String(port))}`;
    // npx and Bun each start a child process. These environment variables mark the processes, so that the
    // test's cleanup can find and kill them.
    const env = { ...daemonEnvironment(scope), TMPDIR: dir };
    const cluster = spawn(scope, [...NODE_ONLY, "sh", "-c", script], { cwd: dir, env, group: true });
    await cluster.waitForOutput("next: redis-cli", INSTALL_MS);
    expect(await redisCli(["-c", "-p", port, "set", "key", "value"])).toBe("OK\n");
    await cluster.stop("SIGINT");
    for (let i = 0; i < 6; i++) await untilFree(port + i);
  },
  2 * INSTALL_MS,
);

test(
  "`bun run server` runs a server in a fresh clone, while other commands set it up too",
  async () => {
    await succeeds(["git", "clone", REPOSITORY, "bun-clone"], dir);
    const args = ["run", "server", "--port"];
    expect(README).toContain(`bun ${args.join(" ")}`);
    const port = await freePort();
    const options = { cwd: `${dir}/bun-clone`, env: daemonEnvironment(scope), group: true };
    const server = spawn(scope, [process.execPath, ...args, String(port)], options);
    const others = await Promise.all(
      [1, 2].map(() => succeeds([process.execPath, "src/tooling/setup.ts"], options.cwd)),
    );
    await server.waitForOutput("Ready to accept connections", INSTALL_MS);
    expect([server.output, ...others].join("").match(/installing packages/g)).toHaveLength(1);
    expect(await redisCli(["-p", port, "mset", "a", 1, "b", 2])).toBe("OK\n");
    await redisCli(["-p", port, "shutdown"]);
    expect((await server.exited).code).toBe(0);
  },
  2 * INSTALL_MS,
);
