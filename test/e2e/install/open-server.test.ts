// Tests openServer in the forms in which applications ship. Each form must start the worker thread and load Lua.
import { describe, expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { INSTALL_MS, succeeds } from "../../support/install/installs.ts";
import { copyPackage, type Files, writeFiles } from "../../support/install/linked-project.ts";
import { dependenciesOf, type Project } from "../../support/install/projects.ts";
import { commandOf, RUNTIMES } from "../../support/install/runtimes.ts";
import { freePort } from "../../support/ports.ts";
import { run, spawn } from "../../support/process.ts";
import { longTest, variants } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

const INCREMENT = `server.command("EVAL", "return redis.call('INCR', KEYS[1])", 1, "count")`;

/** Has no top-level await, which a CommonJS bundle cannot contain. */
const PROGRAM = `
openServer({ dir: "./data/redis", port: Number(process.env.REDIS_PORT) }).then(async (server) => {
  await server.command("APPEND", "text", "é");
  console.log(await server.command("GET", "text") + " " + await ${INCREMENT});
  if (process.env.KEEP_RUNNING) setInterval(() => {}, 1000);
});`;

const APP = {
  "app.mjs": `import { openServer } from "slotmesh";${PROGRAM}`,
  "app.cjs": `const { openServer } = require("slotmesh");${PROGRAM}`,
};

const route = (reply: string): string => `
import { server } from "../../redis.js";
export const GET = async () => new Response(String(await ${reply}));`;

const nextApp = (port: number): Files => ({
  // The upgrade check would contact the npm registry. The bundler keeps its defaults.
  "next.config.mjs": "export default { experimental: { agentUpgrade: false } };",
  "redis.js": `import { openServer } from "slotmesh";
    export const server = await openServer({ dir: "./data/redis", port: ${port} });`,
  "app/increment/route.js": route(INCREMENT),
  "app/count/route.js": route(`server.command("GET", "count")`),
});

/** Returns the directory of a new project with the packages and slotmesh's published files. */
async function install(packages: Project["packages"], files: Files): Promise<string> {
  const dir = tempDir(scope);
  writeFiles(dir, { "package.json": { dependencies: dependenciesOf(packages) }, ...files });
  if (packages.length > 0) await succeeds([process.execPath, "install", "--no-save"], dir);
  copyPackage(dir);
  return dir;
}

const uninstall = (dir: string): void => rmSync(`${dir}/node_modules/slotmesh`, { recursive: true });

/** Kills a first run of PROGRAM. A second run must find the data, and exit by itself. */
async function expectDurable(command: readonly string[], cwd: string): Promise<void> {
  const env = { REDIS_PORT: String(await freePort()) };
  const first = spawn(scope, command, { cwd, env: { ...env, KEEP_RUNNING: "yes" } });
  await first.waitForOutput("é 1\n");
  await first.stop("SIGKILL");
  expect(await run(command, { cwd, env })).toMatchObject({ code: 0, output: "éé 2\n" });
}

describe("openServer keeps its data after SIGKILL", () => {
  // The tests below also use Bun and Node.
  test.each(variants(RUNTIMES, 1))("imported from the package under %s", async (runtime) => {
    await expectDurable(commandOf(runtime, "app.mjs"), await install([], APP));
  });

  test("required from the package", async () => {
    await expectDurable(["node", "app.cjs"], await install([], APP));
  });

  const BUNDLES: [flags: string, entry: string][] = [
    ["--format=cjs", "app.cjs"],
    ["--format=esm", "app.mjs"],
    ["--format=cjs --minify --keep-names", "app.mjs"],
    ["--format=esm --minify --keep-names", "app.mjs"],
  ];

  test.each(variants(BUNDLES, 3))("bundled by esbuild %s from %s", async (flags, entry) => {
    const dir = await install(["esbuild"], APP);
    const bundle = flags.includes("esm") ? "bundle.mjs" : "bundle.cjs";
    const args = `${entry} --bundle --platform=node ${flags} --outfile=${bundle}`.split(" ");
    expect(await succeeds(["node_modules/.bin/esbuild", ...args, "--log-level=warning"], dir)).toBe("");
    uninstall(dir);
    await expectDurable(["node", bundle], dir);
  });

  longTest("in an executable from bun build --compile", async () => {
    const dir = await install([], APP);
    await succeeds([process.execPath, "build", "--compile", "app.mjs", "--outfile=app"], dir);
    uninstall(dir);
    await expectDurable([`${dir}/app`], dir);
  });

  longTest("in a Next.js production build", () => expectDurableInNext(), 2 * INSTALL_MS);
  longTest("in a Next.js build by webpack", () => expectDurableInNext("--webpack"), 2 * INSTALL_MS);
});

async function expectDurableInNext(...buildFlags: readonly string[]): Promise<void> {
  const cwd = await install(["next", "react", "react-dom"], nextApp(await freePort()));
  const next = ["env", "NEXT_TELEMETRY_DISABLED=1", "node", "node_modules/next/dist/bin/next"];
  expect(await succeeds([...next, "build", ...buildFlags], cwd)).not.toMatch(/warning/i);
  uninstall(cwd);
  for (const count of ["1", "2"]) {
    const port = String(await freePort());
    const child = spawn(scope, [...next, "start", "--hostname", "127.0.0.1", "--port", port], { cwd });
    await child.waitForOutput("Ready");
    for (const path of ["increment", "count"]) {
      const response = await fetch(`http://127.0.0.1:${port}/${path}`, { proxy: "" });
      expect(await response.text(), child.output).toBe(count);
    }
    await child.stop("SIGKILL");
  }
}
