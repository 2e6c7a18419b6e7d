// Runs the jobs of a part on worker processes.
import type { Subprocess } from "bun";
import type { Job, Outcome } from "./jobs.ts";
import type { Part } from "./plan.ts";

class Worker {
  readonly #child: Subprocess;
  #reply = Promise.withResolvers<Outcome>();

  constructor() {
    this.#child = Bun.spawn([process.execPath, `${import.meta.dir}/worker.ts`], {
      stdio: ["ignore", "inherit", "inherit"],
      ipc: (outcome: Outcome) => this.#reply.resolve(outcome),
    });
  }

  /** Rejects if the worker exits first. */
  async run(job: Job): Promise<Outcome> {
    this.#reply = Promise.withResolvers();
    this.#child.send(job);
    const outcome = await Promise.race([this.#reply.promise, this.#child.exited]);
    if (typeof outcome === "number")
      throw new Error(`a worker exited with ${outcome} in ${JSON.stringify(job)}`);
    return outcome;
  }

  async stop(): Promise<void> {
    this.#child.kill();
    await this.#child.exited;
  }
}

export class Pool {
  readonly #workers: Worker[];

  constructor(size: number) {
    this.#workers = Array.from({ length: size }, () => new Worker());
  }

  /** Runs the part's jobs and all that follow from them. Shorter sequences run first. */
  async run(part: Part, onOutcome: (outcome: Outcome, queuedCount: number) => void): Promise<void> {
    const queue = [...part.jobs];
    const idle = [...this.#workers];
    const running = new Set<Promise<void>>();
    while (queue.length + running.size > 0) {
      while (queue.length > 0 && idle.length > 0) {
        const worker = idle.pop()!;
        const task = worker.run(queue.shift()!).then((outcome) => {
          queue.push(...part.follow(outcome));
          idle.push(worker);
          running.delete(task);
          onOutcome(outcome, queue.length);
        });
        running.add(task);
      }
      await Promise.race(running);
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker.stop()));
  }
}
