// Tests that need the settings `addresses`, `clock: "Date"` and `share`. Each runner's test file calls this function.
const assert = require("node:assert/strict");
const { Queue, Worker } = require("bullmq");
const { Redis } = require("ioredis");

/** BullMQ would pass on the flags of a newer `node --test`, which a child rejects. */
const NO_FLAGS = { workerForkOptions: { execArgv: [] }, workerThreadsOptions: { execArgv: [] } };

module.exports = (test, setDate, restoreDate) => {
  const url = process.env.CACHE_URL;

  test("keys follow the fake Date", async () => {
    const redis = globalThis.Bun ? new Bun.RedisClient(url) : new Redis(url);
    setDate(1_000_000);
    try {
      await redis.set("session", "ann", "PX", 500);
      setDate(1_000_499);
      assert.equal(await redis.pttl("session"), 1);
      setDate(1_000_501);
      assert.equal(await redis.get("session"), null);
    } finally {
      restoreDate();
    }
  });

  test("BullMQ's sandboxed processors share the server", async () => {
    const connection = new Redis(url, { maxRetriesPerRequest: null });
    const queue = new Queue("visits", { connection });
    for (const useWorkerThreads of globalThis.Deno ? [false] : [false, true]) {
      await connection.set("visits", 41);
      const worker = new Worker("visits", `${__dirname}/processor.cjs`, {
        connection,
        useWorkerThreads,
        ...NO_FLAGS,
      });
      const finished = new Promise((resolve) => worker.on("completed", resolve).on("failed", resolve));
      await queue.add("count", url);
      const job = await finished;
      await worker.close();
      assert.equal(job.failedReason ?? job.returnvalue, 42);
    }
    await queue.close();
  });
};
