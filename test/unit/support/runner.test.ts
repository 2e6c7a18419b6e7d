// Tests how the test runner and `.ci/run` report results. The input is the output of a real `bun test` command.
import { expect, test } from "bun:test";
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { run } from "../../support/process.ts";
import { readCpuTimes } from "../../support/runner/cpu-times.ts";
import { Progress } from "../../support/runner/progress.ts";
import { planBatches } from "../../support/runner/queue.ts";
import { readCounts, readFailures, readSkippedFiles } from "../../support/runner/report.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TEST_TIMEOUT_MS } from "../../support/timeouts.ts";

const scope = fileScope();

const SAMPLE = `import { expect, test } from "bun:test";
test("passes", () => {});
test.skip("is skipped", () => {});
test("fails", () => expect(1).toBe(2));
`;

test.each(["false", "true"])(
  "only failures are printed, and skips are found, with GITHUB_ACTIONS=%s",
  async (isHosted) => {
    const cwd = tempDir(scope);
    mkdirSync(join(cwd, "test"));
    writeFileSync(join(cwd, "test/sample.test.ts"), SAMPLE);
    const command = [process.execPath, "test", "--reporter=junit", "--reporter-outfile=report.xml"];
    const { output } = await run(command, { cwd, env: { GITHUB_ACTIONS: isHosted } });

    const progress = new Progress("sample");
    const printed = output.split("\n").flatMap((line) => progress.take(line));
    expect(printed).toContain("test/sample.test.ts:");
    expect(printed).toContain("Expected: 2");
    expect(printed.at(-1)).toStartWith("(fail) fails");
    expect(printed.join()).not.toContain("(pass)");
    expect(String(progress)).toBe("sample: 1 passed, 1 failed");

    const report = readFileSync(join(cwd, "report.xml"), "utf8");
    expect(readCounts(report)).toEqual({ passed: 1, failed: 1, skipped: 1 });
    expect(readFailures(report)).toEqual([expect.stringContaining("failed: test/sample.test.ts > fails")]);
    expect(readSkippedFiles(report)).toEqual(["test/sample.test.ts"]);
  },
);

test("the runner counts the failures of files that report none, or too few", async () => {
  const bodies = {
    "no test": "",
    "an early exit with 0": 'test("exits", () => process.exit(0));',
    "an error outside the tests":
      'describe("throws", () => JSON.parse("")); test("fails", () => JSON.parse(""));',
  };
  const testRuns = Object.entries(bodies).map(([name, body]) => {
    const file = join(tempDir(scope), "sample.test.ts");
    writeFileSync(file, `import { describe, test } from "bun:test";\n${body}\n`);
    return { name, paths: [relative(ROOT, file)], engine: "release", timeoutMs: TEST_TIMEOUT_MS };
  });
  // The runs share a runner, because its start compiles the program.
  const script = `import { TestRunner } from "${ROOT}test/support/runner/bun-test.ts";
    const runner = await TestRunner.start();
    for (const run of ${JSON.stringify(testRuns)})
      console.log("failed with " + run.name + ": " + (await runner.run(run)).failed);`;
  const { stdout } = await run([process.execPath, "--eval", script]);
  expect(stdout).toContain("failed with no test: 0\n");
  expect(stdout).toContain("failed with an early exit with 0: 1\n");
  expect(stdout).toContain("failed with an error outside the tests: 2\n");
});

test.skipIf(process.platform !== "linux")("a file's CPU time includes its child processes", async () => {
  const dir = tempDir(scope);
  const spin = "while (process.cpuUsage().user < 200_000);";
  const body = `test("spins", () => void Bun.spawnSync([process.execPath, "--eval", "${spin}"]));`;
  writeFileSync(join(dir, "sample.test.ts"), `import { test } from "bun:test";\n${body}\n`);
  const command = [process.execPath, "test", `--preload=${ROOT}test/support/runner/cpu-meter.ts`];
  await run(command, { cwd: dir, env: { SLOTMESH_CPU_LOG: join(dir, "log") } });
  const [time, ...others] = readCpuTimes(join(dir, "log"));
  expect([time?.file, others]).toEqual([expect.stringMatching(/sample\.test\.ts$/), []]);
  expect(time?.cpuSeconds).toBeGreaterThanOrEqual(0.19);
});

test("the queue has each file once, starts with the longest, and ends with short batches", () => {
  const groups = ["slow", "quick"].map((group) => ({
    group,
    files: Array.from({ length: 300 }, (_, i) => `${group}/${(i + 1) * (group === "slow" ? 100 : 10)}`),
  }));
  const msOf = (file: string): number => Number(file.split("/")[1]);
  const batches = planBatches(groups, msOf, 4);
  const planned = batches.flatMap(({ group, files }) => files.filter((file) => file.startsWith(group)));
  expect(planned.toSorted()).toEqual(groups.flatMap(({ files }) => files).toSorted());
  expect(planned[0]).toBe("slow/30000");
  expect(batches.length).toBeLessThan(60);
  for (const { files } of batches.slice(-4))
    expect(files.reduce((sum, file) => sum + msOf(file), 0)).toBeLessThan(15_000);
});

test(".ci/run fails if micromamba cannot install a peer", async () => {
  const dir = tempDir(scope);
  const fake = (program: string, code: number) =>
    writeFileSync(join(dir, program), `#!/bin/sh\nexit ${code}\n`, { mode: 0o755 });
  for (const program of ["apt-get", "sudo", "npx"]) fake(program, 0);
  fake("micromamba", 1);
  const env = { PATH: `${dir}:${process.env["PATH"]}`, SLOTMESH_PEERS: dir };
  const { code, output } = await run(["bash", `${ROOT}.ci/run`], { env });
  expect(output).toMatch(/micromamba could not install redis-server [\d.]+\n/);
  expect(output).toContain("0 passed, 1 failed");
  expect(code).toBe(1);
});

test.each([
  ["echo '5 passed, 0 failed'", "", "5 passed, 0 failed", 0],
  ["echo '5 passed, 0 failed, 1 skipped'", "", "5 passed, 1 failed, 1 skipped", 1],
  ["echo '5 passed, 0 failed, 1 skipped'", "yes", "5 passed, 0 failed, 1 skipped", 0],
  ["echo '4 passed, 2 failed, 3 skipped'; exit 1", "yes", "4 passed, 2 failed, 3 skipped", 1],
  ["echo '5 passed, 0 failed'; exit 1", "yes", "5 passed, 1 failed", 1],
  ["exit 0", "yes", "0 passed, 1 failed", 1],
])(
  ".ci/run reports the result of a runner that runs `%s`, with SLOTMESH_ALLOW_SKIPS=%s",
  async (runner, allowsSkips, summary, exitCode) => {
    const dir = tempDir(scope);
    const fake = (program: string, script = "") =>
      Bun.write(join(dir, program), `#!/bin/sh\n${script}\n`).then(() =>
        chmodSync(join(dir, program), 0o755),
      );
    for (const program of ["apt-get", "sudo"]) await fake(program);
    // The fifth argument is the prefix.
    await fake(
      "micromamba",
      'for p in redis-server valkey-server actionlint node minio weed; do install -D "$0" "$5/bin/$p"; done',
    );
    await fake("npx", `case "$*" in *"run test all check") ${runner} ;; esac`);
    const env = {
      PATH: `${dir}:${process.env["PATH"]}`,
      SLOTMESH_PEERS: dir,
      SLOTMESH_ALLOW_SKIPS: allowsSkips,
    };
    const { code, stdout } = await run(["bash", `${ROOT}.ci/run`], { env });
    expect([stdout.trimEnd().split("\n").at(-1), code]).toEqual([summary, exitCode]);
  },
);
