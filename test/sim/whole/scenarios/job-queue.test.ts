// Blocking commands as a job queue uses them, on a cluster that loses the queue's master.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import { isError } from "../connection.ts";
import { Router } from "../router.ts";
import { addReplica, scenario, startCluster } from "../steps.ts";

const JOB_COUNT = 100;
const WORKER_COUNT = 4;
/** The first master owns these keys. */
const [WAITING, ACTIVE, DELAYED, DONE] = ["{b}waiting", "{b}active", "{b}delayed", "{b}done"] as const;
const SLOT = slotOf(WAITING);
const RETRY_MS = 50;

scenario("a job queue loses no replicated job when its master is killed", async (sim) => {
  const cluster = await startCluster(sim);
  const master = cluster.servers[0]!;
  const replica = await addReplica(cluster, master);

  async function work(router: Router): Promise<void> {
    for (;;) {
      const job = await router.call(SLOT, "BLMOVE", WAITING, ACTIVE, "RIGHT", "LEFT", 0.5);
      if (job === null || isError(job)) await sim.sleep(RETRY_MS);
      else
        await router.send(SLOT, [
          ["MULTI"],
          ["LREM", ACTIVE, 1, String(job)],
          ["SADD", DONE, String(job)],
          ["EXEC"],
        ]);
    }
  }
  async function enqueueDelayed(router: Router): Promise<void> {
    for (;;) {
      const next = await router.call(SLOT, "BZPOPMIN", DELAYED, 0.5);
      if (Array.isArray(next)) void (await router.call(SLOT, "LPUSH", WAITING, next[1]));
      else await sim.sleep(RETRY_MS);
    }
  }
  for (let i = 0; i < WORKER_COUNT; i++) void sim.spawn(work(new Router(cluster)));
  void sim.spawn(enqueueDelayed(new Router(cluster)));

  // A delayed job may be lost, because the master may die between the pop and the push.
  const safeJobs: string[] = [];
  let producer = master.connect();
  for (let i = 0; i < JOB_COUNT; i++) {
    const [job, isDelayed] = [`job:${i}`, i % 10 === 0];
    const enqueue = isDelayed ? ["ZADD", DELAYED, i, job] : ["LPUSH", WAITING, job];
    const requiredAcks = master.isRunning ? 1 : 0; // the new master has no replica
    const [, , , result, acks] = await producer.pipeline([
      ["MULTI"],
      ["SET", `{b}${job}`, "payload"],
      enqueue,
      ["EXEC"],
      ["WAIT", requiredAcks, 2000],
    ]);
    if (isError(result)) await sim.sleep(4 * RETRY_MS);
    else if (!isDelayed && Number(acks) >= requiredAcks) safeJobs.push(job);
    if (i !== JOB_COUNT / 2 + 1) continue;
    master.kill();
    producer = replica.connect();
  }
  expect(safeJobs.length).toBeGreaterThan(JOB_COUNT / 2); // adding jobs fails while the slot has no master
  await sim.until("every job is done", async () => {
    await replica.must("LMOVE", ACTIVE, WAITING, "RIGHT", "LEFT"); // a job that a worker took before the failover
    const done = (await replica.must("SMEMBERS", DONE)) as string[];
    return safeJobs.every((job) => done.includes(job));
  });
});
