// BullMQ flows in a pinned database through the proxies. A flow is a parent job with children in another queue.
// BullMQ adds them in one transaction of scripts, which ioredis sends only once per connection. Every acknowledged
// flow completes with the sum of its children's results, and no flow is stored in part.
import { FlowProducer, type Job, Worker } from "bullmq";
import {
  COMMAND_RULES,
  connectToAnyEntry,
  FAILOVER_REFUSAL,
  JOB_OPTIONS,
  WORKER_OPTIONS,
} from "../bullmq.ts";
import { assertNone, untilNoProblems } from "../checks.ts";
import { REQUEST_TIMEOUT_MS, type RoutedClient, within } from "../routed-client.ts";
import type { Interval, PortableContext, PortableKind, Workload } from "../workload.ts";

const PREFIX = "flow";
/** Each child multiplies the flow's input by one of these. */
const FACTORS = [2, 3];
const CONCURRENT_JOBS = 6;

interface FlowRecord {
  readonly input: number;
  readonly periodIndex: number;
  isAcknowledged: boolean;
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0);

/** Returns the parent, followed by its children. */
const jobsOf = ({ input }: FlowRecord) => [
  { queueName: "sums", id: `sum-${input}`, factor: 0, result: input * sum(FACTORS) },
  ...FACTORS.map((factor) => ({
    queueName: "terms",
    id: `term-${input}-${factor}`,
    factor,
    result: input * factor,
  })),
];
const keysOf = (flow: FlowRecord): string[] =>
  jobsOf(flow).map(({ queueName, id }) => `${PREFIX}:${queueName}:${id}`);

const PROCESSORS: Readonly<Record<string, (job: Job) => Promise<number>>> = {
  terms: async ({ data }) => data.input * data.factor,
  sums: async (job) => sum(Object.values(await job.getChildrenValues<number>())),
};

class FlowWorkload implements Workload<Interval> {
  readonly counts = { "completed flows": 0, "uncertain flows": 0 };
  readonly #admin: RoutedClient;
  readonly #producer: FlowProducer;
  readonly #problems: string[] = [];
  #flows: FlowRecord[] = [];
  #nextInput = 1;
  #periodIndex = 0;

  constructor(context: PortableContext) {
    const connection = connectToAnyEntry(context).on("error", () => {});
    const options = { connection, prefix: PREFIX };
    this.#admin = context.admin;
    // Faults cause connection errors. The checker notices any error that has a lasting effect.
    this.#producer = new FlowProducer(options).on("error", () => {});
    const workers = Object.entries(PROCESSORS).map(([name, processor]) =>
      new Worker(name, processor, { ...options, ...WORKER_OPTIONS, concurrency: CONCURRENT_JOBS })
        .on("error", () => {})
        .on("failed", (job, { message }) => {
          if (!FAILOVER_REFUSAL.test(message))
            this.#problems.push(`an attempt of ${job?.id} failed: ${message}`);
        }),
    );
    context.scope.defer(async () => {
      await Promise.all(workers.map((worker) => worker.close(true)));
      await this.#producer.close();
      connection.disconnect();
    });
  }

  adopt(earlier: FlowWorkload): void {
    [this.#flows, this.#nextInput] = [earlier.#flows, earlier.#nextInput];
  }

  async begin({ index }: Interval): Promise<void> {
    this.#periodIndex = index;
  }

  async step(): Promise<boolean> {
    const flow = { input: this.#nextInput++, periodIndex: this.#periodIndex, isAcknowledged: false };
    this.#flows.push(flow);
    // ioredis sends a transaction again after a reconnect. The job IDs make that harmless.
    const [parent, ...children] = jobsOf(flow).map(({ queueName, id, factor }) => ({
      name: queueName,
      queueName,
      data: { input: flow.input, factor },
      opts: { ...JOB_OPTIONS, jobId: id },
    }));
    const adding = this.#producer.add({ ...parent!, children }).then(() => (flow.isAcknowledged = true));
    await within(REQUEST_TIMEOUT_MS, adding).catch((error: Error) => {
      if (error.message.includes("NOSCRIPT")) throw new Error(`flow ${flow.input}: ${error.message}`);
      this.counts["uncertain flows"]++;
    });
    return flow.isAcknowledged;
  }

  async verify({ index }: Interval): Promise<void> {
    await untilNoProblems("every flow has completed", async () =>
      (await Promise.all(this.#flows.map((flow) => this.#findProblems(flow)))).flat(),
    );
    assertNone(this.#problems);
    // A completed flow stays for the next fault too.
    const old = this.#flows.filter(({ periodIndex }) => periodIndex < index);
    this.#flows = this.#flows.slice(old.length);
    this.counts["completed flows"] += this.#flows.filter(({ isAcknowledged }) => isAcknowledged).length;
    await untilNoProblems("the old flows are removed", () =>
      Promise.all(old.map((flow) => this.#remove(flow))).then(() => []),
    );
  }

  async #findProblems(flow: FlowRecord): Promise<string[]> {
    const keys = keysOf(flow);
    if (!flow.isAcknowledged && (await this.#admin.must("EXISTS", ...keys)) === 0) return [];
    const results = await Promise.all(keys.map((key) => this.#admin.must("HGET", key, "returnvalue")));
    const expected = jobsOf(flow).map(({ result }) => String(result));
    if (Bun.deepEquals(results, expected)) return [];
    const stored = await this.#admin.must<number>("EXISTS", ...keys);
    return [`flow ${flow.input} has ${stored} jobs, with the results ${JSON.stringify(results)}`];
  }

  async #remove(flow: FlowRecord): Promise<void> {
    const keys = keysOf(flow);
    await this.#admin.must("DEL", ...keys, `${keys[0]}:processed`);
    for (const { queueName, id } of jobsOf(flow))
      await this.#admin.must("ZREM", `${PREFIX}:${queueName}:completed`, id);
  }
}

export const flows: PortableKind = {
  name: "flows",
  rules: `~${PREFIX}:* ${COMMAND_RULES}`,
  minimums: { "completed flows": 200 },
  start: async (context) => new FlowWorkload(context),
};
