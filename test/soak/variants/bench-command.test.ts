// Tests the `bun bench` command: which benchmarks it selects, and what it prints while they run.
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { CASES, selectCases } from "../../../bench/cases.ts";
import { fileScope } from "../../support/cleanup.ts";
import { run, spawn } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const BENCH = [process.execPath, `${ROOT}bench/index.ts`];
const namesOf = (...names: string[]): string[] => selectCases(names).map(([name]) => name);

test("the default is the headline comparison, `all` selects every benchmark, and a name selects that benchmark in full", () => {
  expect(namesOf()).toEqual([
    "apps",
    "mix",
    "survey",
    "scripts",
    "peers",
    "clients",
    "node",
    "memory",
    "overhead",
    "crc16",
    "start",
    "failover",
  ]);
  expect(namesOf("all")).toEqual(Object.keys(CASES));
  expect(selectCases(["wire"])).toEqual([["wire", CASES["wire"]!]]);
});

test("--list prints every name with a duration", async () => {
  const { code, stdout } = await run([...BENCH, "--list"]);
  expect(code).toBe(0);
  for (const name of ["all", ...Object.keys(CASES)])
    expect(stdout).toMatch(new RegExp(`^${name} +\\d+ (s|min)  \\w`, "m"));
});

test("--help prints the options", async () => {
  const { code, stdout } = await run([...BENCH, "--help"]);
  expect(code).toBe(0);
  expect(stdout).toContain("--quick");
});

test("an unknown name is refused before anything runs", async () => {
  expect(await run([...BENCH, "crc16", "wires"])).toMatchObject({
    code: 1,
    output: "unknown benchmark 'wires': see bun bench --list\n",
  });
});

test.each(["9999", "10000001", "many"])("--keys %s is refused", async (keys) => {
  expect(await run([...BENCH, "peers", "--keys", keys])).toMatchObject({
    code: 1,
    output: `--keys takes a whole number from 10000 to 10000000, not '${keys}'\n`,
  });
});

test("--compare refuses a file that is not a saved run before anything runs", async () => {
  expect(await run([...BENCH, "peers", "--compare", `${ROOT}package.json`])).toMatchObject({
    code: 1,
    output: `cannot read ${ROOT}package.json: not a result file of bun bench --json\n`,
  });
});

test("a run without a matching row fails and keeps the result file", async () => {
  const file = `${tempDir(scope)}/figures.json`;
  writeFileSync(file, "earlier");
  const { code, output } = await run([...BENCH, "memory", "--only", "nothing", "--json", file]);
  expect(code).toBe(1);
  expect(output).toContain("no row matches --only 'nothing'");
  expect(readFileSync(file, "utf8")).toBe("earlier");
});

test("a run names missing peers, shows the change against a result file and then replaces that file", async () => {
  const dir = tempDir(scope);
  const file = `${dir}/figures.json`;
  const load = "GET 64 KB, pipeline 16";
  const figure = `${load}: CPU ratio`;
  writeFileSync(file, JSON.stringify({ results: { peers: { figures: { [figure]: 777 } } } }));
  const flags = ["--quick", "--only", load, "--json", file, "--compare", file];
  const { code, output } = await run(
    [...BENCH, "peers", ...flags],
    { env: { SLOTMESH_PEERS: dir } },
    100_000,
  );
  expect(output).toMatch(new RegExp(`${figure} +777 +\\d`));
  expect(output).toMatch(/\[1\/1\] peers: [^]*peers: took \d+ s/);
  expect(output).toContain("valkey not installed");
  expect(code).toBe(0);
  expect(JSON.parse(readFileSync(file, "utf8"))).toHaveProperty([
    "results",
    "peers",
    "samples",
    load,
    "floor",
  ]);
});

test("the benchmark of many clients fits a low limit on open files", async () => {
  const file = `${tempDir(scope)}/figures.json`;
  const limited = ["sh", "-c", 'ulimit -n 200 && exec "$@"', "sh"];
  const { code, output } = await run(
    [...limited, ...BENCH, "clients", "--quick", "--json", file],
    {},
    100_000,
  );
  expect(output).toMatch(/^72 clients at once: wait of a PING[^]*^ {2}first burst +\d/m);
  expect(code).toBe(0);
});

test("progress continues while a benchmark blocks the main thread", async () => {
  const program = `
    const { withProgress } = await import(${JSON.stringify(`${ROOT}bench/progress.ts`)});
    await withProgress("blocked", async () => Bun.sleepSync(120_000), 10);`;
  const child = spawn(scope, [process.execPath, "-e", program]);
  await child.waitForOutput("blocked: running for", 60_000);
  expect(child.output).not.toContain("took");
  await child.stop("SIGKILL");
});
