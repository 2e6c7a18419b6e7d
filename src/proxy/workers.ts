// More processes of the same proxy, so that it can use more than one processor: all listen on the same port, and the system
// gives each connection to one of them. The first process starts the others, and tells the statistics of all.
import { type Child, onParentMessage, startChild, sendToParent } from "../io/children.ts";
import { after, pause } from "../io/clock.ts";
import type { StatsTree } from "./stats-tree.ts";
import type { Log } from "../io/serving/log.ts";

const RESTART_MS = 1000;
/** A worker that has not told its numbers by then has only just been started, or hangs: the sums are without it. */
const REPLY_TIMEOUT_MS = 500;

/** What a worker knows, by pool. */
type CountersByPool = Readonly<Record<string, StatsTree | undefined>>;

/** In a worker. @param counters what it knows by now */
export function serveCounters(counters: () => CountersByPool): void {
  onParentMessage(() => sendToParent(counters()));
}

interface Worker {
  readonly child: Child;
  /** Who waits for its numbers: it is asked once for all of them. */
  waiting: ((report: CountersByPool) => void)[];
}

export class Workers {
  readonly #workers = new Set<Worker>();
  #isStopping = false;

  /** @param command what starts one */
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

  /** What each worker knows of a pool. */
  async counters(pool: string): Promise<readonly StatsTree[]> {
    const all = await Promise.all(
      [...this.#workers].map((worker) => Promise.race([requestCounters(worker), pause(REPLY_TIMEOUT_MS)])),
    );
    return all.flatMap((report) => {
      const counters = report?.[pool];
      return counters === undefined ? [] : [counters];
    });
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
