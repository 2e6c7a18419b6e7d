// Runs the producer and the worker of a job library, and records what happens to each job.
//
// A producer reads the lines `enqueue ID` and `result ID`, and answers each with `reply VALUE` or `error TEXT`.
// A job prints `ran ID`, and returns its ID in upper case.
import { join } from "node:path";
import type { Scope } from "../cleanup.ts";
import { eventually } from "../eventually.ts";
import { Child } from "../process.ts";
import type { JobLibrary } from "./libraries.ts";

/** Covers a failover and a library's own delays. BullMQ repeats a stalled job within 90 seconds. */
export const JOB_WAIT_MS = 150_000;
const SHOWN_LOG_LENGTH = 4000;

export class JobQueue {
  /** The jobs whose enqueue was acknowledged. */
  readonly acknowledged: string[] = [];
  /** The exceptions that enqueuing has raised. */
  readonly enqueueErrors: string[] = [];
  readonly #completed = new Set<string>();
  readonly #producer: Child;
  readonly #workers: Child[] = [];

  constructor(
    private readonly scope: Scope,
    private readonly library: JobLibrary,
    private readonly url: string,
  ) {
    this.#producer = this.#spawn(library.producer);
  }

  /** One job ID per run. */
  get runs(): string[] {
    return this.#workers.flatMap(({ output }) => output.match(/(?<=ran )job-\d+(?=\n)/g) ?? []);
  }

  get workerExitCount(): number {
    return this.#workers.filter(({ isRunning }) => !isRunning).length;
  }

  /** Starts a worker unless one is running. */
  ensureWorker(): void {
    if (!this.#workers.at(-1)?.isRunning) this.#workers.push(this.#spawn(this.library.worker));
  }

  /** Enqueues further jobs one at a time. Repeats an enqueue that raises an exception. */
  async enqueue(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const id = `job-${this.acknowledged.length}`;
      const isAcknowledged = async (): Promise<boolean> => {
        const answer = await this.#request(`enqueue ${id}`);
        if (answer.startsWith("error")) this.enqueueErrors.push(answer);
        return answer.startsWith("reply");
      };
      await this.#until(isAcknowledged, `${id} is enqueued`);
      this.acknowledged.push(id);
    }
  }

  /** Returns the acknowledged jobs that have not run, or whose result the producer cannot read. */
  async findIncomplete(): Promise<string[]> {
    for (const id of this.runs.filter((each) => !this.#completed.has(each)))
      if (
        !this.library.storesResults ||
        (await this.#request(`result ${id}`)) === `reply ${id.toUpperCase()}`
      )
        this.#completed.add(id);
    return this.acknowledged.filter((id) => !this.#completed.has(id));
  }

  /** Waits until at most `count` jobs have not run. Restarts a worker that exits. */
  async untilBacklog(count: number): Promise<void> {
    await this.#until(() => {
      this.ensureWorker();
      return this.acknowledged.length - new Set(this.runs).size <= count;
    }, `at most ${count} of ${this.acknowledged.length} jobs are waiting`);
  }

  async untilCompleted(excused: ReadonlySet<string> = new Set()): Promise<void> {
    await this.#until(async () => {
      const open = (await this.findIncomplete()).filter((id) => !excused.has(id));
      if (open.length > 0) throw new Error(`incomplete: ${open.join(" ")}`);
      return true;
    }, "every job has completed");
  }

  async #until(condition: () => boolean | Promise<boolean>, what: string): Promise<void> {
    await eventually(condition, JOB_WAIT_MS, what).catch((error: Error) => {
      const logs = [this.#producer, ...this.#workers.slice(-2)].map(({ output }) =>
        output.slice(-SHOWN_LOG_LENGTH),
      );
      throw new Error([error.message, ...logs].join("\n--\n"));
    });
  }

  async #request(line: string): Promise<string> {
    const answer = /^(reply|error) .*(?=\n)/m;
    this.#producer.output = "";
    this.#producer.writeInput(`${line}\n`);
    await this.#producer.waitForOutput(answer, JOB_WAIT_MS);
    return answer.exec(this.#producer.output)![0];
  }

  #spawn(command: readonly string[]): Child {
    const env = { REDIS_URL: this.url, RQ_REDIS_URL: this.url, PYTHONDONTWRITEBYTECODE: "1" };
    const child = new Child(command, {
      cwd: join(import.meta.dir, "programs"),
      env,
      stdin: "open",
      group: true,
    });
    // A graceful shutdown would wait for the servers, which stop at the same time.
    this.scope.defer(async () => void (await child.stop("SIGKILL")));
    return child;
  }
}
