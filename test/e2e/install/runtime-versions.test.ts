// Runs the README's examples on each pinned version of the runtimes, also under its `--watch`.
import { afterEach, describe, expect, test } from "bun:test";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import manifest from "../../../package.json" with { type: "json" };
import { fileScope } from "../../support/cleanup.ts";
import { linkedProject } from "../../support/install/linked-project.ts";
import { recipesOf } from "../../support/install/recipes.ts";
import { PINNED_RUNTIMES, type PinnedRuntime } from "../../support/install/runtime-versions.ts";
import { spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { ROOT } from "../../support/servers.ts";

const scope = fileScope();
afterEach(() => scope.close());
/** The tests share one installation, so that the runtimes can use their compile caches. */
const project = linkedProject(fileScope(), {});

const EXAMPLES = ["startCluster", "slotmesh/intercept", "openServer"];
const exampleOf = (name: string): string => recipesOf("README.md", name)[0]!;

const ARGUMENTS = { bun: [], deno: ["run", "-A"], node: [] };
/** What Deno's watcher writes to standard error. */
const WATCHER_LINES =
  /^Watcher (Process started|Restarting! File change detected|File change detected).*\n/gm;

function start({ runtime, provide }: PinnedRuntime, program: string, ...flags: string[]) {
  // The example with openServer would otherwise write to the developer's own Redis.
  const command = ["env", "-u", "REDIS_URL", provide(), ...ARGUMENTS[runtime], ...flags];
  const cwd = mkdtempSync(`${project}/app-`);
  writeFileSync(`${cwd}/app.mjs`, program);
  const env = { NO_COLOR: "1", DENO_NO_UPDATE_CHECK: "1" };
  return {
    child: spawn(scope, [...command, "app.mjs"], { cwd, env, group: true }),
    file: `${cwd}/app.mjs`,
  };
}

describe.each(PINNED_RUNTIMES)("under $runtime $version", (pinned) => {
  // intercept/witness.test.ts runs `slotmesh/intercept` under each version.
  test.skipIf(pinned.isMissing).each(variants(EXAMPLES, 0, 2))("the example with %s runs", async (name) => {
    const { child } = start(pinned, exampleOf(name));
    expect(await child.exited).toEqual({ code: 0, output: "hello\n" });
  });
});

describe.each(PINNED_RUNTIMES)("under $runtime $version", (pinned) => {
  // Only openServer has a worker thread, and a lock that must not outlive the restart.
  test.skipIf(pinned.isMissing).each(variants(EXAMPLES, 2))(
    "--watch restarts the example with %s",
    async (name) => {
      // Like an application's server, the program is still running at the edit.
      const program = (which: string): string =>
        `${exampleOf(name)}console.log("${which} run"); setInterval(() => {}, 60_000);`;
      const { child, file } = start(pinned, program("first"), "--watch");
      await child.waitForOutput("hello\nfirst run\n");
      writeFileSync(file, program("second"));
      await child.waitForOutput("hello\nsecond run\n");
      await child.stop();
      expect((await child.stderr).replace(WATCHER_LINES, "")).toBe("");
    },
  );
});

test("the manual calls a version tested only if CI runs it", () => {
  const page = readFileSync(`${ROOT}docs/operators/runtimes.md`, "utf8");
  const rows = [...page.matchAll(/^\| (Bun|Deno|Node) +\| ([\d., ]+?) +\|/gm)];
  const documented = rows.flatMap(([, name, versions]) =>
    versions!.split(", ").map((each) => `${name!.toLowerCase()} ${each}`),
  );
  expect(documented).toEqual(PINNED_RUNTIMES.map(({ runtime, version }) => `${runtime} ${version}`));
  expect(page).not.toMatch(/tested.*(Bun|Deno|Node) \d/);
});

test.each(PINNED_RUNTIMES)(
  ".ci/run installs $runtime $version, which package.json allows",
  ({ runtime, version }) => {
    expect(readFileSync(`${ROOT}.ci/run`, "utf8")).toContain(
      runtime === "node" ? ` ${version}` : `${runtime}@${version}`,
    );
    expect(Bun.semver.satisfies(version, manifest.engines[runtime])).toBe(true);
  },
);
