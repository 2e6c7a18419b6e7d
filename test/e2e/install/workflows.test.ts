// Checks the GitHub workflows, which cannot run here, and the audit that one of them starts.
import { expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import manifest from "../../../package.json" with { type: "json" };
import { fileScope } from "../../support/cleanup.ts";
import { ACTIONLINT } from "../../support/peers.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { SOAKS } from "../../support/soak/table.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const WORKFLOWS = `${ROOT}.github/workflows`;

interface Job {
  readonly needs?: string | string[];
  readonly if?: string;
  readonly permissions?: Record<string, string>;
  readonly steps?: { readonly run?: string }[];
  readonly strategy: { matrix: { part: string[]; include: { soak: string }[] } };
}

const jobsOf = (file: string) =>
  (Bun.YAML.parse(readFileSync(`${WORKFLOWS}/${file}`, "utf8")) as { jobs: Record<string, Job> }).jobs;
const matrixOf = (file: string, job: string) => jobsOf(file)[job]!.strategy.matrix;

test.skipIf(!existsSync(ACTIONLINT))("the workflows pass actionlint", async () => {
  const files = readdirSync(WORKFLOWS).map((file) => `${WORKFLOWS}/${file}`);
  expect(await run([ACTIONLINT, ...files], { cwd: ROOT })).toMatchObject({ code: 0, output: "" });
});

test("the jobs of ci.yml run every group of tests once", async () => {
  const { output } = await run([process.execPath, "test/run.ts", "unknown"], { cwd: ROOT });
  const groups = /valid groups: all, (.*)/.exec(output)![1]!.split(", ");
  const named = matrixOf("ci.yml", "test").part.flatMap((part) => part.split(" "));
  expect(named.toSorted()).toEqual(groups.toSorted());
});

test("soaks.yml runs every soak", () => {
  const named = matrixOf("soaks.yml", "soak").include.map(({ soak }) => soak);
  expect(new Set(named)).toEqual(new Set(SOAKS.map(({ name }) => name)));
});

test("release.yml publishes after every check: first to npm, and the GitHub release last", () => {
  const jobs = jobsOf("release.yml");
  const before = (name: string): string[] =>
    [jobs[name]!.needs ?? []].flat().flatMap((each) => before(each).concat(each));
  const names = Object.keys(jobs);
  const writers = names.filter((name) => Object.values(jobs[name]!.permissions ?? {}).includes("write"));
  expect(writers).toEqual(["package", "image", "files"]);
  for (const [i, name] of writers.entries()) {
    expect(new Set(before(name)), name).toEqual(
      new Set(names.filter((each) => !writers.slice(i).includes(each))),
    );
    expect(jobs[name]!.if).toBeUndefined();
  }
  expect(jobs["files"]!.steps!.at(-1)!.run).toStartWith("gh release create");
  expect(readFileSync(`${WORKFLOWS}/release.yml`, "utf8")).not.toContain("secrets.");
});

test.each([
  ["accepts the package", "", "cp tarball served", 0, "publish\n"],
  ["refuses the package", "", "exit 1", 1, "publish\n"],
  ["already has the package", "cp tarball served", "exit 1", 0, ""],
  ["has another package of that version", "echo other > served", "exit 1", 1, "publish\n"],
])("the job that publishes to a registry that %s", async (_, prepare, onPublish, code, stdout) => {
  const cwd = tempDir(scope);
  writeFileSync(`${cwd}/slotmesh-1.2.3.tgz`, "contents");
  writeFileSync(`${cwd}/tarball`, `sha512-${Bun.SHA512.hash("contents", "base64")}`);
  const npm = `npm() { if [ "$1" = view ]; then cat served; else echo "$1"; ${onPublish}; fi; }`;
  const script = [prepare, npm, jobsOf("release.yml")["package"]!.steps!.at(-1)!.run].join("\n");
  const result = await run(["bash", "-eo", "pipefail", "-c", script], {
    cwd,
    env: { GITHUB_REF_NAME: "v1.2.3" },
  });
  expect(result).toMatchObject({ code, stdout });
});

/** Runs the audit against a registry that has the given advisories. */
async function audit(advisories: object) {
  let asked: Record<string, string[]> = {};
  const registry = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    async fetch(request) {
      if (!request.url.endsWith("/advisories/bulk")) return new Response("{}", { status: 404 });
      asked = JSON.parse(new TextDecoder().decode(Bun.gunzipSync(await request.arrayBuffer())));
      return Response.json(advisories);
    },
  });
  scope.defer(() => registry.stop(true));
  const env = {
    npm_config_registry: registry.url.href,
    npm_config_cache: tempDir(scope),
    no_proxy: "127.0.0.1",
  };
  const result = await run([process.execPath, "src/tooling/audit.ts"], { cwd: ROOT, env }, 120_000);
  return { ...result, asked };
}

test("the audit asks about the bundled packages, and about no development tool", async () => {
  const { code, output, asked } = await audit({});
  expect(code, output).toBe(0);
  for (const name of ["msgpackr", "preact", "re2js", "@orama/stemmers", "wasmoon-lua5.1"] as const)
    expect(asked[name]).toEqual([manifest.devDependencies[name]]);
  expect(asked).toHaveProperty("path-key"); // an indirect dependency
  expect(asked).not.toHaveProperty("vitest");
});

test("the audit fails if a bundled package has an advisory", async () => {
  const advisory = { id: 1, title: "A test advisory", url: "", severity: "high", vulnerable_versions: "*" };
  const { code, output } = await audit({ msgpackr: [advisory] });
  expect(output).toContain("A test advisory");
  expect(code).toBe(1);
});
