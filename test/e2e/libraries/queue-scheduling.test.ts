// Tests BullMQ's time-based features against slotmesh: delays, retries, rate limits, schedulers and stalled
// jobs. Also runs a queue across a cluster failover.
import { afterEach, beforeAll, describe, expect, test } from "bun:test";
import { fileURLToPath } from "node:url";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import {
  DEPLOYMENTS,
  type Deployment,
  failOverAll,
  startThreeMasters,
} from "../../support/libraries/deployments.ts";
import { spawn } from "../../support/process.ts";
import { Queues, results } from "../../support/libraries/queues.ts";
import { longTest, variants } from "../../support/repetitions.ts";

const HANGING = fileURLToPath(new URL("../../support/libraries/hanging-worker.ts", import.meta.url));

describe.each(variants(DEPLOYMENTS, 0))("BullMQ on %s", (_name, start) => {
  const scope = fileScope();
  let deployment: Deployment;
  let queues: Queues;

  beforeAll(async () => {
    deployment = await start(scope);
    queues = new Queues(scope, deployment);
  });
  afterEach(() => queues.close());

  test("a delayed job does not run early unless it is promoted", async () => {
    const queue = queues.open("delayed");
    const events = await queues.listen("delayed");
    queues.work("delayed", async () => "ran");
    const [soon, later] = await Promise.all([
      queue.add("soon", {}, { delay: 300 }),
      queue.add("later", {}, { delay: 3_600_000 }),
    ]);
    expect(await later.getState()).toBe("delayed");
    await later.promote();
    await results([soon, later], events);
    const { processedOn, timestamp } = (await queue.getJob(soon.id!))!;
    expect(processedOn! - timestamp).toBeGreaterThanOrEqual(300);
  });

  test("a failing job is retried with exponential backoff until it runs out of attempts", async () => {
    const queue = queues.open("retried");
    const events = await queues.listen("retried");
    const startsMs: number[] = [];
    queues.work("retried", async (job) => {
      if (job.name === "flaky") startsMs.push(Date.now());
      if (job.name === "hopeless" || job.attemptsMade < 2) throw new Error(`attempt ${job.attemptsMade + 1}`);
      return job.attemptsMade;
    });
    const options = { attempts: 3, backoff: { type: "exponential", delay: 100 } };
    const flaky = await queue.add("flaky", {}, options);
    const hopeless = await queue.add("hopeless", {}, { attempts: 2 });
    expect(await flaky.waitUntilFinished(events)).toBe(2);
    expect(startsMs[1]! - startsMs[0]!).toBeGreaterThanOrEqual(100);
    expect(startsMs[2]! - startsMs[1]!).toBeGreaterThanOrEqual(200);
    await eventually(
      async () => (await queue.getFailedCount()) === 1,
      "the job that always throws has failed",
    );
    expect(await queue.getJob(hopeless.id!)).toMatchObject({ failedReason: "attempt 2", attemptsMade: 2 });
  });

  test("no more jobs start than the rate limit allows", async () => {
    const queue = queues.open("limited");
    const limiter = { max: 2, duration: 3_600_000 };
    await queue.addBulk(Array.from({ length: 5 }, (_, n) => ({ name: `${n}`, data: {} })));
    for (const completed of [2, 4]) {
      const worker = queues.work("limited", async () => "done", { limiter, concurrency: 5 });
      await eventually(
        async () => (await queue.getCompletedCount()) === completed,
        "two more jobs have completed",
      );
      expect(await queue.getRateLimitTtl()).toBeWithin(1, 3_600_001);
      await worker.close();
      expect(await queue.getJobCounts("completed", "waiting")).toEqual({ completed, waiting: 5 - completed });
      await queue.removeRateLimitKey(); // simulates the end of the one-hour window
    }
  });

  test("a scheduler adds its job repeatedly until it is removed", async () => {
    const queue = queues.open("scheduled");
    const ran: unknown[] = [];
    queues.work("scheduled", async ({ data }) => void ran.push(data));
    await queue.upsertJobScheduler("tick", { every: 50 }, { name: "tick", data: { of: "the clock" } });
    await queue.upsertJobScheduler(
      "nightly",
      { pattern: "0 0 3 * * *", tz: "Europe/Vienna" },
      { name: "report" },
    );
    await eventually(() => ran.length >= 3, "the scheduled job has run three times");
    expect(ran[0]).toEqual({ of: "the clock" });
    const schedulers = await queue.getJobSchedulers();
    expect(schedulers.map(({ key }) => key).toSorted()).toEqual(["nightly", "tick"]);
    expect(new Date(schedulers.find(({ key }) => key === "nightly")!.next!).getUTCHours()).toBeWithin(1, 3);
    expect(await queue.removeJobScheduler("tick")).toBe(true);
    expect((await queue.getJobSchedulers()).map(({ key }) => key)).toEqual(["nightly"]);
    expect((await queue.getDelayed()).map(({ name }) => name)).toEqual(["report"]);
  });

  test("another worker completes the job of a killed worker", async () => {
    const queue = queues.open("stalled");
    const events = await queues.listen("stalled");
    const job = await queue.add("heavy", {});
    const hanging = spawn(scope, [process.execPath, HANGING, JSON.stringify(deployment), "stalled"]);
    await hanging.waitForOutput("took heavy");
    await hanging.stop("SIGKILL");
    expect(await job.getState()).toBe("active");
    const stalled: string[] = [];
    const worker = queues.work("stalled", async () => "done after all", { stalledInterval: 200 });
    worker.on("stalled", (id) => stalled.push(id));
    expect(await job.waitUntilFinished(events)).toBe("done after all");
    expect(stalled).toEqual([job.id!]);
  });
});

describe("BullMQ on a cluster that fails over", () => {
  const scope = fileScope();

  longTest("all jobs added before and after the failover complete", async () => {
    const deployment = await startThreeMasters(scope);
    const queues = new Queues(scope, deployment);
    const queue = queues.open("moving");
    const worker = queues.work("moving", async () => "done", { concurrency: 5 });
    worker.on("error", () => {}); // errors are expected, because the master on which the worker is blocked becomes a replica
    const add = (from: number) =>
      queue.addBulk(Array.from({ length: 50 }, (_, n) => ({ name: "job", data: { n: from + n } })));
    await add(0);
    await failOverAll(deployment);
    await add(50);
    await eventually(async () => (await queue.getCompletedCount()) === 100, "all jobs have completed");
    const done = await queue.getCompleted(0, -1);
    expect(done.map(({ data }) => data.n).toSorted((a, b) => a - b)).toEqual(
      Array.from({ length: 100 }, (_, n) => n),
    );
    // Force the close. A normal close waits for the worker's blocking connection, which may not know the new
    // master yet. If that connection receives MOVED while it disconnects, ioredis 6.0.0 never finishes
    // closing it.
    await worker.close(true);
    await queues.close();
  });
});
