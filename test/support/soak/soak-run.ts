// Runs one soak: repeats its files with fresh seeds, one process at a time, until the deadline.
import { pickSeed, Random } from "../random.ts";
import { MANY_ENGINES, type Outcome, type TestRunner } from "../runner/bun-test.ts";
import { NOT_STARTED } from "../runner/progress.ts";
import { formatCounts } from "../runner/report.ts";
import { LONG_RUN_TIMEOUT_MS } from "../timeouts.ts";
import { scheduleRound, type Turn } from "./schedule.ts";
import { isListed, type Soak } from "./table.ts";

/** The summary names at most this many files that did not run. */
const MAX_NAMED_FILES = 30;

export class SoakRun {
  readonly #outcomes: Outcome[] = [];
  readonly #completed = new Set<string>();
  /** Files that failed or skipped all their tests. Repeating them would only repeat the output. */
  readonly #retired = new Set<string>();
  readonly #repeatCommands: string[] = [];
  readonly #endAtMs: number | undefined;

  /**
   * @param minutes undefined to run each file once
   * @param options options for `bun test`
   */
  constructor(
    private readonly runner: Pick<TestRunner, "run">,
    private readonly soak: Soak,
    private readonly files: readonly string[],
    minutes: number | undefined,
    private readonly options: readonly string[],
  ) {
    this.#endAtMs = minutes && Date.now() + minutes * 60_000;
  }

  /** Returns the sum of all turns. */
  async run(): Promise<Outcome> {
    const isLooping = (file: string): boolean => isListed(file, this.soak.loops);
    const random = new Random(pickSeed());
    do {
      const files = this.files.filter((file) => !this.#retired.has(file));
      for (const turn of scheduleRound(files, isLooping, this.#endAtMs, random)) await this.#runTurn(turn);
    } while (this.#needsRound());
    const sum = (field: "passed" | "failed" | "seconds"): number =>
      this.#outcomes.reduce((total, outcome) => total + outcome[field], 0);
    // Each round skips the same tests, so only a file's last turn counts.
    const lastTurns = new Map(this.#outcomes.map((outcome) => [outcome.name, outcome]));
    const skippedFiles = [...lastTurns.values()].flatMap((outcome) => outcome.skippedFiles);
    return {
      name: this.soak.name,
      passed: sum("passed"),
      failed: sum("failed"),
      skipped: skippedFiles.length,
      cpuTimes: this.#outcomes.flatMap(({ cpuTimes }) => cpuTimes),
      seconds: sum("seconds"),
      failures: [...this.#outcomes.flatMap(({ failures }) => failures), ...this.#repeatCommands],
      skippedFiles,
    };
  }

  /** Returns a text that names the files without a complete turn, or undefined if there are none. */
  describeMissedFiles(): string | undefined {
    const missed = this.files.filter((file) => !this.#completed.has(file));
    if (missed.length === 0) return undefined;
    const more = missed.length - MAX_NAMED_FILES;
    return [
      `${this.soak.name}: ${missed.length} of ${this.files.length} files did not get a full turn before the deadline:`,
      ...missed.slice(0, MAX_NAMED_FILES),
      ...(more > 0 ? [`and ${more} more`] : []),
    ].join("\n  ");
  }

  #needsRound(): boolean {
    // With a given seed, a second round would repeat the first.
    if (this.#endAtMs === undefined || process.env["SLOTMESH_SEED"]) return false;
    return Date.now() < this.#endAtMs && this.#retired.size < this.files.length;
  }

  async #runTurn({ file, deadlineAtMs }: Turn): Promise<void> {
    const seed = pickSeed();
    const loopMs = deadlineAtMs === undefined ? 0 : Math.max(0, deadlineAtMs - Date.now());
    const reported = await this.runner.run({
      name: file,
      paths: [file],
      engine: isListed(file, ["e2e/", "compatibility/"]) ? "release" : "debug",
      timeoutMs: LONG_RUN_TIMEOUT_MS + loopMs,
      env: {
        ...(isListed(file, ["unit/", "sim/"]) && MANY_ENGINES),
        SLOTMESH_LONG: "1",
        SLOTMESH_SEED: String(seed),
        SLOTMESH_SOAK_DEADLINE: String(deadlineAtMs ?? ""),
        SLOTMESH_SOAK_END: String(this.#endAtMs ?? Infinity),
      },
      options: ["--preload=./test/support/soak/late-tests.ts", ...this.options],
    });
    const failures = reported.failures.filter((failure) => !failure.includes(NOT_STARTED));
    const notStarted = reported.failures.length - failures.length;
    const outcome = { ...reported, failures, failed: reported.failed - notStarted };
    this.#outcomes.push(outcome);
    if (notStarted === 0) this.#completed.add(file);
    if (outcome.failed > 0 || outcome.passed === 0) this.#retired.add(file);
    if (outcome.failed > 0) {
      const minutes = loopMs === 0 ? "" : ` --minutes ${Math.ceil(loopMs / 60_000)}`;
      this.#repeatCommands.push(
        `repeat: SLOTMESH_SEED=${seed} bun run soak ${this.soak.name} ${file}${minutes}`,
      );
    }
    const rest = notStarted === 0 ? "" : `, ${notStarted} not started`;
    console.log(`${file}, seed ${seed}: ${formatCounts(outcome)}${rest} in ${outcome.seconds.toFixed(1)} s`);
  }
}
