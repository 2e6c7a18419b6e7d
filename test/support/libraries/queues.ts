// Creates BullMQ queues, workers and event listeners for tests, and closes them in the order that BullMQ
// requires.
import {
  FlowProducer,
  type Job,
  Queue,
  QueueEvents,
  type QueueOptions,
  Worker,
  type WorkerOptions,
} from "bullmq";
import type { Scope } from "../cleanup.ts";
import { ioredis, type Deployment } from "./deployments.ts";

export class Queues {
  readonly #options: QueueOptions;
  #opened: { close(): Promise<void> }[] = [];

  /** In a cluster, the key prefix is a hash tag, because all keys of a queue must be in one slot. */
  constructor(scope: Scope, deployment: Deployment) {
    const connection = ioredis(scope, deployment);
    this.#options = { connection, ...(deployment.isCluster ? { prefix: "{bull}" } : {}) };
  }

  open(name: string): Queue {
    return this.#keep(new Queue(name, this.#options));
  }

  work<Data>(
    name: string,
    run: (job: Job<Data>) => Promise<unknown>,
    options: Partial<WorkerOptions> = {},
  ): Worker {
    return this.#keep(new Worker(name, run, { ...this.#options, ...options }));
  }

  async listen(name: string): Promise<QueueEvents> {
    const events = this.#keep(new QueueEvents(name, this.#options));
    await events.waitUntilReady();
    return events;
  }

  flows(): FlowProducer {
    return this.#keep(new FlowProducer(this.#options));
  }

  #keep<T extends { close(): Promise<void> }>(opened: T): T {
    this.#opened.push(opened);
    return opened;
  }

  /** Closes everything in reverse order of creation, so that workers close before their queues. */
  async close(): Promise<void> {
    for (const each of this.#opened.splice(0).toReversed()) await each.close();
  }
}

/** Waits for the jobs and returns their results in order. Rejects if a job fails permanently. */
export function results(jobs: readonly Job[], events: QueueEvents): Promise<unknown[]> {
  return Promise.all(jobs.map((job) => job.waitUntilFinished(events)));
}
