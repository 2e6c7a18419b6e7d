// Runs `bun test` commands for test/run.ts and test/soak.ts, and prints their progress and failures.
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { Readable } from "node:stream";
import { precompileMain } from "../precompile.ts";
import { ROOT } from "../servers.ts";
import { type FileTime, readCpuTimes } from "./cpu-times.ts";
import { Progress } from "./progress.ts";
import { type Counts, readCounts, readFailures, readSkippedFiles } from "./report.ts";

/** One `bun test` command. */
export interface TestRun {
  /** Names the run in progress lines and in the summary. */
  readonly name: string;
  /** Test files, relative to the project root. */
  readonly paths: readonly string[];
  /** The debug build of the engine has assertions enabled. */
  readonly engine: "debug" | "release";
  readonly timeoutMs: number;
  /** Selects a port range of support/ports.ts. Concurrent runs need different numbers. Default: all ports. */
  readonly worker?: number;
  /** Defaults for environment variables. The runner's own environment overrides them. */
  readonly env?: Readonly<Record<string, string>>;
  /** Further options of `bun test`. */
  readonly options?: readonly string[];
}

export interface Outcome extends Counts {
  readonly name: string;
  readonly seconds: number;
  /** Name and message of each failed test. */
  readonly failures: readonly string[];
  /** The file of each skipped test. */
  readonly skippedFiles: readonly string[];
  readonly cpuTimes: readonly FileTime[];
}

/**
 * For tests that create thousands of nodes in the test process. By default, JavaScriptCore has only a few
 * guarded WebAssembly memories, and runs a full garbage collection whenever they are all in use.
 */
export const MANY_ENGINES = { BUN_JSC_maxNumWasmFastMemories: "512" } as const;

export class TestRunner {
  readonly #running = new Set<Progress>();
  #runCount = 0;

  /**
   * @param scratch a temporary directory, removed when this process exits
   * @param main the precompiled `slotmesh` command
   */
  private constructor(
    private readonly scratch: string,
    private readonly main: string,
  ) {}

  /** @param progressMs the interval between two progress lines */
  static async start(progressMs = 30_000): Promise<TestRunner> {
    const scratch = mkdtempSync(join(tmpdir(), "slotmesh-run-"));
    process.on("exit", () => rmSync(scratch, { recursive: true, force: true }));
    // Without a handler, a signal would end this process without an "exit" event.
    process.once("SIGINT", () => process.exit(130)).once("SIGTERM", () => process.exit(143));
    chmodSync(scratch, 0o755); // some tests start the precompiled program as another user
    const runner = new TestRunner(scratch, await precompileMain(scratch));
    setInterval(() => runner.#printProgress(), progressMs).unref();
    return runner;
  }

  async run(run: TestRun): Promise<Outcome> {
    const reportFile = join(this.scratch, `report-${++this.#runCount}.xml`);
    const startedAtMs = performance.now();
    const progress = new Progress(run.name);
    const code = await this.#spawn(run, reportFile, progress);
    const report = existsSync(reportFile) ? readFileSync(reportFile, "utf8") : "";
    const counts = readCounts(report);
    // A crash may be missing from the report. A run without tests has no report, and neither has `process.exit(0)`.
    const isFailed = code !== 0 || (report === "" && !progress.isFinished);
    const unreportedErrors = report.includes('<testcase name="(unhandled error)"') ? 0 : progress.errorCount;
    return {
      name: run.name,
      ...counts,
      failed: isFailed ? Math.max(1, counts.failed + unreportedErrors) : counts.failed,
      seconds: (performance.now() - startedAtMs) / 1000,
      failures: readFailures(report),
      skippedFiles: readSkippedFiles(report),
      cpuTimes: readCpuTimes(cpuLogOf(reportFile)),
    };
  }

  /** Returns the exit code of `bun test`. */
  async #spawn(run: TestRun, reportFile: string, progress: Progress): Promise<number> {
    const env = {
      ...run.env,
      SLOTMESH_TEST_MAIN: this.main,
      SLOTMESH_TEST_WORKER: String(run.worker ?? ""),
      ...process.env,
      SLOTMESH_CPU_LOG: cpuLogOf(reportFile),
    };
    const child = Bun.spawn(commandOf(run, reportFile), {
      cwd: ROOT,
      env,
      stdio: ["ignore", "inherit", "pipe"],
    });
    this.#running.add(progress);
    const printed = printFailures(progress, child.stderr);
    const code = await child.exited;
    await Promise.race([printed, Bun.sleep(1000)]); // a leaked process may keep the pipe open
    this.#running.delete(progress);
    if (code !== 0) console.log(progress.takeDetails().join("\n"));
    return code;
  }

  #printProgress(): void {
    console.log(`${(performance.now() / 1000).toFixed(0).padStart(5)} s  ${[...this.#running].join("; ")}`);
  }
}

const cpuLogOf = (reportFile: string): string => `${reportFile}.cpu`;

/**
 * The files run one after another in one child of `bun test`, because the delay keeps the second child from starting.
 * Unlike `--parallel=1`, this continues after a crash, and runs the preloaded hooks for each file. `--no-isolate` keeps
 * modules loaded between files, which avoids recompiling the engine.
 */
const ONE_SUPERVISED_PROCESS = ["--parallel=2", "--parallel-delay=86400000", "--no-isolate"];

function commandOf({ paths, engine, timeoutMs, options = [] }: TestRun, reportFile: string): string[] {
  return [
    process.execPath,
    "test",
    ...paths.map((path) => `./${path}`),
    ...(engine === "debug" ? ["--preload=./test/support/debug-engine.ts"] : []),
    "--preload=./test/support/embedded-ports.ts",
    "--preload=./test/support/runner/cpu-meter.ts",
    `--timeout=${timeoutMs}`,
    ...(paths.length > 1 ? ONE_SUPERVISED_PROCESS : []),
    "--reporter=junit",
    `--reporter-outfile=${reportFile}`,
    ...options,
  ];
}

async function printFailures(progress: Progress, output: ReadableStream<Uint8Array>): Promise<void> {
  for await (const line of createInterface({ input: Readable.from(output) }))
    for (const shown of progress.take(line)) console.log(shown);
}
