// Runs BullMQ against slotmesh. BullMQ implements its queues in about sixty Lua scripts of up to 40 KB.
import { afterEach, beforeAll, describe, expect, test } from "bun:test";
import type { Job } from "bullmq";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { DEPLOYMENTS } from "../../support/libraries/deployments.ts";
import { Queues, results } from "../../support/libraries/queues.ts";

describe.each(DEPLOYMENTS)("BullMQ on %s", (_name, start) => {
  const scope = fileScope();
  let queues: Queues;

  beforeAll(async () => {
    queues = new Queues(scope, await start(scope));
  });
  afterEach(() => queues.close());

  test("every job runs once, and listeners receive its result", async () => {
    const queue = queues.open("squares");
    const events = await queues.listen("squares");
    const progress: unknown[] = [];
    events.on("progress", ({ data }) => progress.push(data));
    const ran: number[] = [];
    queues.work(
      "squares",
      async (job: Job<{ n: number }>) => {
        ran.push(job.data.n);
        if (job.data.n === 7) await job.updateProgress({ half: true });
        await job.log(`squares ${job.data.n}`);
        return job.data.n ** 2;
      },
      { concurrency: 5 },
    );
    const numbers = Array.from({ length: 9 }, (_, n) => n);
    const jobs = await queue.addBulk(numbers.map((n) => ({ name: "square", data: { n } })));
    expect(await results(jobs, events)).toEqual(numbers.map((n) => n ** 2));
    expect(ran.toSorted((a, b) => a - b)).toEqual(numbers);
    await eventually(() => progress.length > 0, "the progress event arrives");
    expect(progress).toEqual([{ half: true }]);
    expect(await queue.getJobLogs(jobs[7]!.id!)).toEqual({ logs: ["squares 7"], count: 1 });
    expect(await queue.getJobCounts()).toMatchObject({ completed: 9, waiting: 0, active: 0, failed: 0 });
  });

  test("jobs run in the order given by their priority and the lifo option", async () => {
    const queue = queues.open("order");
    const events = await queues.listen("order");
    const add = (name: string, options = {}) => queue.add(name, {}, options);
    const jobs = [
      await add("later", { priority: 10 }),
      await add("soon", { priority: 2 }),
      await add("soon too", { priority: 2 }),
      await add("first"),
      await add("second"),
      await add("before all", { lifo: true }),
    ];
    await jobs[0]!.changePriority({ priority: 1 });
    expect(await queue.getCountsPerPriority([0, 1, 2])).toEqual({ "0": 3, "1": 1, "2": 2 });
    const order: string[] = [];
    queues.work("order", async ({ name }) => void order.push(name));
    await results(jobs, events);
    expect(order).toEqual(["before all", "first", "second", "later", "soon", "soon too"]);
  });

  test("a parent job waits for its children in any queue and receives their results", async () => {
    const events = await queues.listen("orders");
    queues.work("parts", async ({ data }: Job<{ price: number }>) => data.price);
    queues.work("orders", async (job) => {
      const prices = Object.values(await job.getChildrenValues<number>());
      return prices.reduce((sum, price) => sum + price, 0);
    });
    const part = (price: number) => ({ name: "part", queueName: "parts", data: { price } });
    const { job, children } = await queues.flows().add({
      name: "order",
      queueName: "orders",
      children: [part(1), part(2), { name: "inner", queueName: "orders", children: [part(3), part(4)] }],
    });
    expect(children?.length).toBe(3);
    expect(await job.waitUntilFinished(events)).toBe(10);
    expect(await job.getDependenciesCount()).toMatchObject({ processed: 3, unprocessed: 0 });
  });

  test("a parent job fails when a child with failParentOnFailure fails", async () => {
    const events = await queues.listen("whole");
    queues.work("broken", async () => {
      throw new Error("out of stock");
    });
    queues.work("whole", async () => "never");
    const { job } = await queues.flows().add({
      name: "parent",
      queueName: "whole",
      children: [{ name: "child", queueName: "broken", opts: { failParentOnFailure: true } }],
    });
    await expect(job.waitUntilFinished(events)).rejects.toThrow(/child .* failed/);
    expect(await job.isFailed()).toBe(true);
  });

  test("a paused queue keeps its jobs until it is resumed, and obliterate removes all jobs", async () => {
    const queue = queues.open("paused");
    const events = await queues.listen("paused");
    await queue.pause();
    const ran: string[] = [];
    const worker = queues.work("paused", async ({ name }) => void ran.push(name));
    await worker.waitUntilReady();
    const jobs = await queue.addBulk(["a", "b", "c"].map((name) => ({ name, data: {} })));
    expect(await queue.isPaused()).toBe(true);
    expect(await queue.getJobCounts("waiting", "completed")).toEqual({ waiting: 3, completed: 0 });
    expect(ran).toEqual([]);
    await queue.resume();
    await results(jobs, events);
    expect(ran).toEqual(["a", "b", "c"]);
    await worker.close();
    await queue.add("left", {});
    await expect(queue.obliterate()).resolves.toBeUndefined();
    expect(await queue.getJobCounts()).toMatchObject({ completed: 0, waiting: 0 });
    expect(await queue.getJob(jobs[0]!.id!)).toBeUndefined();
  });

  test("a duplicate job is not added, and clean removes completed jobs", async () => {
    const queue = queues.open("once");
    const events = await queues.listen("once");
    const options = { deduplication: { id: "report" } };
    const first = await queue.add("report", { n: 1 }, options);
    const second = await queue.add("report", { n: 2 }, options);
    expect(second.id).toBe(first.id);
    expect(await queue.getWaitingCount()).toBe(1);
    queues.work("once", async () => "done");
    await results([first], events);
    const third = await queue.add("report", { n: 3 }, options);
    await results([third], events);
    expect((await queue.clean(0, 100, "completed")).toSorted()).toEqual([first.id!, third.id!].toSorted());
    expect(await queue.getCompletedCount()).toBe(0);
  });
});
