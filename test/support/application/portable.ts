// The part of the application scenario that needs only a URL: the same workloads and checks, without faults.
import { Scope } from "../cleanup.ts";
import { SETTLE_MS } from "../hosts/host-group.ts";
import type { Random } from "../random.ts";
import { RoutedClient } from "./routed-client.ts";
import type { Interval, PortableKind, Workload } from "./workload.ts";
import { plainCache } from "./workloads/cache.ts";
import { documents } from "./workloads/documents.ts";
import { flows } from "./workloads/flows.ts";
import { messages } from "./workloads/messages.ts";
import { products } from "./workloads/products.ts";
import { plainQueue } from "./workloads/queue.ts";

const WORKLOADS: readonly PortableKind[] = [plainQueue, flows, messages, plainCache, documents, products];
/** Each workload succeeds in this many steps of a run. */
const STEPS = 30;
const RETRY_MS = 20;

/** Nothing excuses a wrong result. */
const calmInterval = (index: number): Interval => ({
  index,
  hasUnplannedFailure: false,
  isVictim: () => false,
  readSteadiness: async () => () => true,
  readSlotSteadiness: async () => () => true,
});

/** Remembers what its runs have written, so each run expects the data of the earlier ones. */
export class Application {
  #workloads: readonly Workload<Interval>[] = [];
  #runCount = 0;

  constructor(private readonly random: Random) {}

  /** What each workload has done and checked in the latest run. */
  get counts(): Record<string, Workload["counts"]> {
    return Object.fromEntries(this.#workloads.map(({ counts }, i) => [WORKLOADS[i]!.name, counts]));
  }

  /** Connects, works, accounts for every operation, and disconnects. Rejects with the first violation. */
  async run(url: string): Promise<void> {
    const { hostname, port, username, password, pathname } = new URL(url);
    const entries = [{ host: hostname, port: Number(port) }];
    const [access, database] = [password === "" ? {} : { username, password }, Number(pathname.slice(1))];
    const scope = new Scope();
    const admin = new RoutedClient(entries, access, SETTLE_MS, database);
    scope.defer(() => admin.close());
    const context = { scope, random: this.random, entries, access, database, admin };
    try {
      const workloads = await Promise.all(WORKLOADS.map((kind) => kind.start(context)));
      for (const [i, earlier] of this.#workloads.entries()) workloads[i]!.adopt?.(earlier);
      this.#workloads = workloads;
      const interval = calmInterval(this.#runCount++);
      await Promise.all(workloads.map((workload) => runWorkload(workload, interval)));
    } finally {
      await scope.close();
    }
  }
}

async function runWorkload(workload: Workload<Interval>, interval: Interval): Promise<void> {
  await workload.begin(interval);
  // A step fails while workers catch up or an index is built.
  const deadlineAtMs = performance.now() + SETTLE_MS;
  for (let successes = 0; successes < STEPS;)
    if (await workload.step()) successes++;
    else if (performance.now() < deadlineAtMs) await Bun.sleep(RETRY_MS);
    else throw new Error(`only ${successes} steps have succeeded: ${JSON.stringify(workload.counts)}`);
  await workload.verify(interval);
}
