// Checks that the writes of BullMQ's Lua scripts are propagated to a redis-server replica and to the AOF. The
// replica, and a server restarted from the AOF, must have the same DEBUG DIGEST as the master.
import { expect, test } from "bun:test";
import type { Job } from "bullmq";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { Queues } from "../../support/libraries/queues.ts";
import { repetitions } from "../../support/repetitions.ts";
import { type Server, startSlotmesh, startRedis7 } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const JOBS = repetitions(42, 200);

async function digest(server: Server): Promise<string> {
  const client = await server.connect();
  const text = await client.text("DEBUG", "DIGEST");
  client.close();
  return text;
}

test("a queue is identical on a replica and after a restart from the AOF", async () => {
  const flags = { "cluster-enabled": "no", appendonly: "yes" };
  const dir = tempDir(scope);
  const server = await startSlotmesh(scope, flags, { dir });
  const replica = await startRedis7(scope, { replicaof: `127.0.0.1 ${server.port}` });
  const queues = new Queues(scope, { ports: [server.port], isCluster: false });
  const queue = queues.open("orders");
  const options = (n: number) => ({ priority: n % 4, attempts: 1 + (n % 2), delay: n % 7 === 0 ? 20 : 0 });
  await queue.addBulk(
    Array.from({ length: JOBS }, (_, n) => ({ name: "order", data: { n }, opts: options(n) })),
  );
  const children = ["paper", "ribbon"].map((name) => ({ name, queueName: "parts" }));
  await queues.flows().add({ name: "gift", queueName: "orders", children });
  const rare = { stalledInterval: 3_600_000 }; // BullMQ also uses this interval as the TTL of its stalled-check key, which must not expire during the test
  queues.work("parts", async () => 1.5, rare);
  const prepare = async (job: Job): Promise<unknown> => {
    if (Number(job.id) % 3 === 0 && job.attemptsMade === 0) throw new Error("not today");
    return { at: job.name };
  };
  const worker = queues.work("orders", prepare, rare);
  const ended = async (): Promise<boolean> =>
    (await queue.getJobCountByTypes("completed", "failed")) === JOBS + 1 &&
    (await queue.getFailedCount()) > 0;
  await eventually(ended, "all jobs have completed or failed");
  await worker.close();
  await queues.close();
  const written = await digest(server);
  await eventually(async () => (await digest(replica)) === written, "the replica has the same digest");
  await server.stop();
  expect(await digest(await startSlotmesh(scope, flags, { dir }))).toBe(written);
});
