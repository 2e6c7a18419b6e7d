// One process of an application. It opens the shared directory, runs BullMQ, sessions and a counter, and appends each
// acknowledged write to the ledger. SIGINT closes the server first. SIGTERM has no handler.
import { Queue, Worker } from "bullmq";
import { RedisStore } from "connect-redis";
import { randomUUID } from "node:crypto";
import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { createClient } from "redis";
import { openServer } from "slotmesh";

/** The pause after each request keeps four workers below one core. */
const PAUSE_MS = 80;
const RETRY_MS = 100;

/** SIGKILL can truncate a record. The leading newline keeps the next record intact. */
function record(kind, value = "", id = "") {
  appendFileSync("ledger", `\n${JSON.stringify({ pid: process.pid, kind, id, value })}\n`);
}

async function repeat(write) {
  for (;;) {
    await write(randomUUID()).catch((error) => record("uncertain", String(error)));
    await sleep(PAUSE_MS);
  }
}

// The supervisor has exited.
process.on("disconnect", () => process.exit());
record("started");
const server = await openServer({
  dir: "data",
  port: Number(process.env.SERVER_PORT),
  config: { "auto-aof-rewrite-min-size": "16kb", "auto-aof-rewrite-percentage": 5 },
  onCrash: (error) => record("error", `onCrash: ${error.stack}`),
  onError: (error) => record("error", `onError: ${error.stack}`),
});
process.on("SIGINT", async () => {
  await server.close();
  record("closed");
  process.exit();
});
record("opened", server.url);

const connection = { ...server.ioredisOptions, maxRetriesPerRequest: null, retryStrategy: () => RETRY_MS };
const queue = new Queue("jobs", { connection });
// Each run has its own result, so that a second run cannot hide a lost completion.
const worker = new Worker("jobs", async () => randomUUID(), {
  connection,
  concurrency: 4,
  drainDelay: 1,
  runRetryDelay: RETRY_MS,
  lockDuration: 2000,
  stalledInterval: 500,
  maxStalledCount: 1000,
});
worker.on("completed", (job, result) => record("completed", result, job.id));
const client = createClient({ url: server.url, socket: { reconnectStrategy: RETRY_MS } });
// Faults cause connection errors. The scenario notices any error that has a lasting effect.
for (const emitter of [queue, worker, client]) emitter.on("error", () => {});
const store = new RedisStore({ client: await client.connect() });

void repeat(async () => record("counter", String(await server.command("INCR", "counter"))));
void repeat(async (id) => {
  const session = { cookie: {}, user: id };
  await store.set(id, session);
  record("session", session, id);
});
void repeat(async (id) => {
  // ioredis sends a command again after a reconnect. The job ID makes that harmless.
  await queue.add("job", id, { jobId: id });
  record("added", id, id);
});
process.send("ready");
