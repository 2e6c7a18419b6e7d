// Tests the `bun bench` command: which benchmarks it selects, and what it prints while they run.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { CASES, selectCases } from "../../../bench/cases.ts";
import { fileScope } from "../../support/cleanup.ts";
import { run, spawn } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const BENCH = [process.execPath, `${ROOT}bench/index.ts`];
const namesOf = (...names: string[]): string[] => selectCases(names).map(([name]) => name);

test("the default is the headline comparison, `all` selects every benchmark, and a name selects that benchmark in full", () => {
  expect(namesOf()).toEqual(["crc16", "start", "wire", "memory", "failover"]);
  expect(namesOf("all")).toEqual(Object.keys(CASES));
  expect(selectCases(["wire"])).toEqual([["wire", CASES["wire"]!]]);
});

test("--list prints every name with a duration", async () => {
  const { code, stdout } = await run([...BENCH, "--list"]);
  expect(code).toBe(0);
  for (const name of ["all", ...Object.keys(CASES)])
    expect(stdout).toMatch(new RegExp(`^${name} +\\d+ (s|min)  \\w`, "m"));
});

test("an unknown name is refused before anything runs", async () => {
  expect(await run([...BENCH, "crc16", "wires"])).toMatchObject({
    code: 1,
    output: "unknown benchmark 'wires': see bun bench --list\n",
  });
});

test("a run announces each benchmark and saves its figures", async () => {
  const file = `${tempDir(scope)}/figures.json`;
  const { code, output } = await run([...BENCH, "decoder", "--quick", "--json", file]);
  expect(code).toBe(0);
  expect(output).toMatch(/\[1\/1\] decoder: [^]*decoder: took \d+ s/);
  expect(JSON.parse(readFileSync(file, "utf8"))).toHaveProperty("results.decoder.figures");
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
