// BullMQ queues: with hash tags over an ioredis cluster client, and without them in a pinned database through the
// proxies. Every acknowledged job completes with its own result. BullMQ repeats a job whose worker has lost its lock,
// so a job may run as often as the queue has recorded a start.
import { type Job, Queue, Worker } from "bullmq";
import { Cluster, type Redis } from "ioredis";
import {
  COMMAND_RULES,
  connectionOptions,
  connectToAnyEntry,
  FAILOVER_REFUSAL,
  JOB_OPTIONS,
  WORKER_OPTIONS,
} from "../bullmq.ts";
import { assertNone, untilNoProblems } from "../checks.ts";
import { REQUEST_TIMEOUT_MS, type RoutedClient, within } from "../routed-client.ts";
import type { Interval, PortableContext, PortableKind, Workload, WorkloadKind } from "../workload.ts";

/** Each of these hash tags starts on another shard. */
const TAGGED_PREFIXES = ["app:queue:{a}", "app:queue:{b}", "app:queue:{c}"];
const NAME = "jobs";
/** A step fails while the workers are further behind than this many jobs. */
const MAX_BACKLOG = 10;
/** In all queues of a workload. The workers must catch up with the producer after a fault. */
const CONCURRENT_JOBS = 3;

interface JobRecord {
  readonly id: string;
  readonly input: number;
  readonly prefix: string;
  readonly periodIndex: number;
  isAcknowledged: boolean;
  runs: number;
}

const keyOf = (prefix: string, suffix: string): string => `${prefix}:${NAME}:${suffix}`;
const resultOf = (input: number): number => input * 7;

/** Returns the IDs of a queue's jobs in all states. */
async function readIds(client: RoutedClient, prefix: string): Promise<string[]> {
  const lists = ["wait", "active"].map((state) =>
    client.must<string[]>("LRANGE", keyOf(prefix, state), 0, -1),
  );
  const sets = ["completed", "failed"].map((state) =>
    client.must<string[]>("ZRANGE", keyOf(prefix, state), 0, -1),
  );
  return (await Promise.all([...lists, ...sets])).flat();
}

class QueueWorkload implements Workload<Interval> {
  readonly counts = {
    "completed jobs": 0,
    "repeated jobs": 0,
    "refused completions": 0,
    "uncertain jobs": 0,
    "restored jobs": 0,
  };
  #jobs = new Map<string, JobRecord>();
  readonly #admin: RoutedClient;
  readonly #database: number;
  readonly #queues: Queue[];
  readonly #workerProblems: string[] = [];
  #nextInput = 0;
  #periodIndex = 0;

  constructor(
    { scope, admin, database }: PortableContext,
    connection: Cluster | Redis,
    private readonly prefixes: readonly string[],
  ) {
    this.#admin = admin;
    this.#database = database;
    this.#queues = prefixes.map(
      (prefix) => new Queue(NAME, { connection, prefix, defaultJobOptions: JOB_OPTIONS }),
    );
    const concurrency = CONCURRENT_JOBS / prefixes.length;
    const workers = prefixes.map(
      (prefix) =>
        new Worker(NAME, async (job) => this.#run(job), {
          connection,
          prefix,
          concurrency,
          ...WORKER_OPTIONS,
        }),
    );
    for (const worker of workers) worker.on("failed", (job, error) => this.#onFailedAttempt(job?.id, error));
    // Faults cause connection errors. The checker notices any error that has a lasting effect.
    for (const each of [connection, ...this.#queues, ...workers]) (each as Cluster).on("error", () => {});
    scope.defer(async () => {
      await Promise.all(workers.map((worker) => worker.close(true)));
      await Promise.all(this.#queues.map((queue) => queue.close()));
      connection.disconnect();
    });
  }

  adopt(earlier: QueueWorkload): void {
    [this.#jobs, this.#nextInput] = [earlier.#jobs, earlier.#nextInput];
  }

  async begin({ index }: Interval): Promise<void> {
    this.#periodIndex = index;
  }

  async step(): Promise<boolean> {
    const input = this.#nextInput++;
    const [id, prefix] = [`job-${input}`, this.prefixes[input % this.prefixes.length]!];
    const job = { id, input, prefix, periodIndex: this.#periodIndex, isAcknowledged: false, runs: 0 };
    this.#jobs.set(id, job);
    // ioredis sends a command again after a reconnect. The job ID makes that harmless.
    const adding = this.#queues[input % this.prefixes.length]!.add("multiply", input, { jobId: id });
    const acknowledgement = adding.then(() => (job.isAcknowledged = true));
    await within(REQUEST_TIMEOUT_MS, acknowledgement).catch(() => this.counts["uncertain jobs"]++);
    return job.isAcknowledged && this.#jobs.get(`job-${input - MAX_BACKLOG}`)?.runs !== 0;
  }

  #run({ id = "", data }: Job<number>): number {
    const job = this.#jobs.get(id);
    if (job?.input === data) job.runs++;
    else
      this.#workerProblems.push(`a worker received ${id} with the input ${data}, which is not an open job`);
    return resultOf(data);
  }

  #onFailedAttempt(id: string | undefined, { message }: Error): void {
    if (FAILOVER_REFUSAL.test(message)) this.counts["refused completions"]++;
    else this.#workerProblems.push(`an attempt of ${id} failed: ${message}`);
  }

  async verify({ index }: Interval): Promise<void> {
    await untilNoProblems("every job has completed", async () =>
      (await Promise.all(this.prefixes.map((prefix) => this.#findProblems(prefix)))).flat(),
    );
    assertNone(this.#workerProblems);
    const jobs = [...this.#jobs.values()];
    const recent = jobs.filter(({ periodIndex, runs }) => periodIndex === index && runs > 0);
    this.counts["completed jobs"] += recent.length;
    this.counts["repeated jobs"] += recent.filter(({ runs }) => runs > 1).length;
    // A completed job stays for the next fault too.
    const old = jobs.filter(({ periodIndex }) => periodIndex < index);
    await untilNoProblems("the old jobs are removed", () =>
      Promise.all(old.map(this.#remove)).then(() => []),
    );
    for (const { id } of old) this.#jobs.delete(id);
  }

  readonly #remove = async ({ id, prefix }: JobRecord): Promise<void> => {
    await this.#admin.must("ZREM", keyOf(prefix, "completed"), id);
    await this.#admin.must("DEL", keyOf(prefix, id));
  };

  async #findProblems(prefix: string): Promise<string[]> {
    const admin = this.#admin;
    const completed = new Set(await admin.must<string[]>("ZRANGE", keyOf(prefix, "completed"), 0, -1));
    const expected = [...this.#jobs.values()].filter(
      (job) => job.prefix === prefix && (job.isAcknowledged || job.runs > 0 || completed.has(job.id)),
    );
    const open = expected.filter(({ id }) => !completed.has(id));
    if (open.length > 0) return Promise.all(open.map((job) => this.#describeOpen(job)));
    const ids = await readIds(admin, prefix);
    if (ids.length !== expected.length)
      return [`${prefix} has ${ids.length} jobs instead of ${expected.length}`];
    const findProblem = async ({ id, input, runs }: JobRecord): Promise<string[]> => {
      const [result, starts] = await admin.must<string[]>("HMGET", keyOf(prefix, id), "returnvalue", "ats");
      const isRight = result === String(resultOf(input)) && runs >= 1 && runs <= Number(starts);
      return isRight
        ? []
        : [`${id} has the result ${result}, after ${runs} runs and ${starts} recorded starts`];
    };
    return (await Promise.all(expected.map(findProblem))).flat();
  }

  /** The job's fields distinguish a lost job from one that has failed or is stuck. */
  async #describeOpen({ id, prefix, runs }: JobRecord): Promise<string> {
    const fields = await this.#admin.must<string[]>("HGETALL", keyOf(prefix, id));
    return `${keyOf(prefix, id)} has not completed, after ${runs} runs: ${JSON.stringify(fields)}`;
  }

  expectInBackup(): (restored: RoutedClient) => Promise<void> {
    const expected = [...this.#jobs.values()].filter(({ isAcknowledged }) => isAcknowledged);
    const check = async (restored: RoutedClient): Promise<void> => {
      const ids = (await Promise.all(this.prefixes.map((prefix) => readIds(restored, prefix)))).flat();
      const findProblem = async ({ id, input, prefix }: JobRecord): Promise<string[]> => {
        const data = await restored.must<string | null>("HGET", keyOf(prefix, id), "data");
        const states = ids.filter((each) => each === id).length;
        return data === String(input) && states === 1
          ? []
          : [`${id} has the data ${data} and ${states} states`];
      };
      assertNone((await Promise.all(expected.map(findProblem))).flat());
      this.counts["restored jobs"] += expected.length;
    };
    return (server) => {
      const restored = server.inDatabase(this.#database);
      return check(restored).finally(() => restored.close());
    };
  }
}

const MINIMUMS = { "completed jobs": 200, "restored jobs": 10 };

export const queue: WorkloadKind = {
  name: "queue",
  rules: `~app:queue:* ${COMMAND_RULES}`,
  minimums: MINIMUMS,
  async start(context) {
    const connection = new Cluster([...context.entries], {
      enableReadyCheck: false, // as docs/developers/clients.md advises
      slotsRefreshTimeout: REQUEST_TIMEOUT_MS,
      redisOptions: connectionOptions(context),
    });
    return new QueueWorkload(context, connection, TAGGED_PREFIXES);
  },
};

export const plainQueue: PortableKind = {
  name: "plain-queue",
  rules: `~bull:* ${COMMAND_RULES}`,
  minimums: MINIMUMS,
  async start(context) {
    return new QueueWorkload(context, connectToAnyEntry(context), ["bull"]);
  },
};
