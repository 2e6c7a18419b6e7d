// Job libraries use a pinned database through the proxy. No job is in flight during a fault, so none may be
// dropped. The soak `application` injects the same faults under load.
import { afterEach, expect, test } from "bun:test";
import { startCluster } from "../../../src/embed/index.ts";
import { pinnedSlotOf } from "../../../src/engine/pinned-slots.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { JobQueue } from "../../support/job-queues/job-queue.ts";
import { JOB_LIBRARIES, type JobLibrary } from "../../support/job-queues/libraries.ts";
import { migrateAtomically } from "../../support/migration/atomic-migration.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";

const BATCH_SIZE = 10;

const scope = fileScope();
afterEach(() => scope.close());

async function connect({ port }: { port: number }): Promise<Client> {
  const client = await Client.open(port);
  scope.defer(() => client.close());
  return client;
}

async function processJobs(library: JobLibrary): Promise<void> {
  const config = { "cluster-pinned-databases": true, "cluster-node-timeout": 120_000 };
  const cluster = await startCluster({ masters: 2, replicas: 0, config });
  scope.defer(() => cluster.stop());
  const [master, target] = [cluster.nodes[0]!, cluster.nodes[1]!];
  const replica = await cluster.addNode({ replicaOf: master });
  const proxy = await startInProcessProxy(scope, { cluster: [`127.0.0.1:${target.port}`] });
  const queue = new JobQueue(scope, library, `redis://127.0.0.1:${proxy.port}/1`);

  await queue.enqueue(BATCH_SIZE);
  // A stall of the machine can abort a manual failover.
  await eventually(() => cluster.failover(replica).then(() => true), 90_000);
  await master.kill();
  await queue.enqueue(BATCH_SIZE);
  queue.ensureWorker();
  await queue.untilCompleted();

  const source = await connect(replica);
  await eventually(async () => /blocked_clients:[1-9]/.test(await source.text("INFO", "clients")));
  await migrateAtomically(source, await connect(target), pinnedSlotOf(1)!);
  await queue.enqueue(BATCH_SIZE);
  await queue.untilCompleted();

  expect(new Set(queue.runs).size).toBe(3 * BATCH_SIZE);
  expect(queue.workerExitCount).toBe(0);
  expect(String(await target.command("INFO", "keyspace")).match(/^db\d+/gm)).toEqual(["db1"]);
}

for (const library of JOB_LIBRARIES)
  test.skipIf(library.missingPackage !== undefined)(
    `${library.name} keeps its jobs through a failover, and its blocked worker follows a move`,
    () => processJobs(library),
  );
