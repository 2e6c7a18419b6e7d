// Worker processes let the proxy use several CPU cores. All processes listen on the same port, and the kernel
// distributes the connections. The first process starts the workers and aggregates their statistics.
import { type Child, onParentMessage, startChild, sendToParent } from "../io/children.ts";
import { after, pause } from "../io/clock.ts";
import type { StatsTree } from "./upstream/stats-tree.ts";
import type { Log } from "../io/serving/log.ts";

const RESTART_MS = 1000;
/** A worker that does not report in time is starting or stalled, and is left out of the statistics. */
const REPLY_TIMEOUT_MS = 500;

type CountersByPool = Readonly<Record<string, StatsTree | undefined>>;

/** In a worker, answers the parent's requests for statistics. */
export function serveCounters(counters: () => CountersByPool): void {
  onParentMessage(() => sendToParent(counters()));
}

interface Worker {
  readonly child: Child;
  /** The callers that wait for the worker's statistics. They share one request. */
  waiting: ((report: CountersByPool) => void)[];
}

export class Workers {
  readonly #workers = new Set<Worker>();
  #isStopping = false;

  /** @param command the command line of a worker */
  constructor(
    private readonly command: readonly string[],
    private readonly log: Log,
  ) {}

  start(count: number): void {
    while (this.#workers.size < count) this.#startOne();
  }

  stop(): void {
    this.#isStopping = true;
    for (const { child } of this.#workers) child.signal("SIGTERM");
  }

  async counters(pool: string): Promise<readonly StatsTree[]> {
    const all = await Promise.all(
      [...this.#workers].map((worker) => Promise.race([requestCounters(worker), pause(REPLY_TIMEOUT_MS)])),
    );
    return all.map((report) => report?.[pool]).filter((counters) => counters !== undefined);
  }

  #startOne(): void {
    const child = startChild(this.command, undefined, (report) => {
      for (const resolve of worker.waiting.splice(0)) resolve(report as CountersByPool);
    });
    const worker: Worker = { child, waiting: [] };
    this.#workers.add(worker);
    void child.ended.then(() => {
      this.#workers.delete(worker);
      if (this.#isStopping) return;
      this.log.warn(`Worker ${child.pid} exited; restarting it`);
      after(RESTART_MS, () => this.#startOne());
    });
  }
}

function requestCounters(worker: Worker): Promise<CountersByPool> {
  return new Promise((resolve) => {
    if (worker.waiting.push(resolve) === 1) worker.child.send("numbers");
  });
}
