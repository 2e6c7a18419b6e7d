// Each job library processes 5000 jobs in a pinned database through the proxy. After a third of the jobs, the
// database's master is killed. After two thirds, the database moves to another shard.
import { afterEach, expect, test } from "bun:test";
import { pinnedSlotOf } from "../../../src/engine/pinned-slots.ts";
import { Scope } from "../../support/cleanup.ts";
import {
  createWithCli,
  nodesOf,
  startNodes,
  untilAgreed,
  untilOk,
  untilReplicating,
} from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { JOB_WAIT_MS, JobQueue } from "../../support/job-queues/job-queue.ts";
import { JOB_LIBRARIES, type JobLibrary } from "../../support/job-queues/libraries.ts";
import { watchPops } from "../../support/job-queues/replicated-list.ts";
import { migrateAtomically, ownsSlot } from "../../support/migration/atomic-migration.ts";
import { startProxy } from "../../support/proxy/proxy.ts";
import type { Server } from "../../support/servers.ts";

const JOB_COUNT = 5000;
/** The producer is at most two batches ahead of the worker, so both are active during each fault. */
const BATCH_SIZE = 250;
const SLOT = pinnedSlotOf(1)!;
/** RQ forks and connects for each job, which is slow on a busy machine. */
const TIMEOUT_MS = 3_600_000;

const scope = new Scope();
afterEach(() => scope.close(), JOB_WAIT_MS);

/** Starts three masters with two replicas each. `target` is a master that does not own the database. */
async function startShards(): Promise<{ master: Server; replicas: Server[]; target: Server }> {
  const flags = { "cluster-pinned-databases": "yes", "cluster-write-acks": 1 };
  const servers = await startNodes(scope, { ours: 9 }, flags);
  await createWithCli(servers, 2);
  const ports = servers.map(({ port }) => port);
  const nodes = await untilAgreed(ports);
  await untilOk(ports);
  await untilReplicating(nodes.filter(({ slots }) => slots.length === 0).map(({ port }) => port));
  const serverOf = ({ port }: { port: number }): Server => servers[ports.indexOf(port)]!;
  const owner = nodes.find((node) => ownsSlot(node, SLOT))!;
  return {
    master: serverOf(owner),
    replicas: nodes.filter(({ master }) => master === owner.id).map(serverOf),
    target: serverOf(nodes.find((node) => node !== owner && node.slots.length > 0)!),
  };
}

async function produce(queue: JobQueue): Promise<void> {
  while (queue.acknowledged.length < JOB_COUNT) {
    await queue.untilBacklog(BATCH_SIZE);
    await queue.enqueue(BATCH_SIZE);
    // RQ's results expire after 500 seconds, so they cannot all be read at the end.
    await queue.findIncomplete();
  }
}

async function processJobs(library: JobLibrary): Promise<void> {
  const { master, replicas, target } = await startShards();
  const { pops } = library;
  const histories = pops && (await Promise.all(replicas.map((replica) => watchPops(replica, pops.list))));
  const proxy = await startProxy(scope, { cluster: [master.address, target.address] });
  const queue = new JobQueue(scope, library, `redis://127.0.0.1:${proxy.port}/1`);
  const untilEnqueued = (share: number) =>
    eventually(() => queue.acknowledged.length >= share * JOB_COUNT, TIMEOUT_MS);
  const disruptions = () => ({
    enqueueErrors: queue.enqueueErrors.length,
    workerExits: queue.workerExitCount,
  });

  const injectFaults = async () => {
    await untilEnqueued(1 / 3);
    expect(disruptions()).toEqual({ enqueueErrors: 0, workerExits: 0 });
    await master.stop("SIGKILL");
    await untilEnqueued(2 / 3);
    const owner = (await nodesOf(target.port)).find((node) => ownsSlot(node, SLOT))!;
    const promotedIndex = replicas.findIndex(({ port }) => port === owner.port);
    const beforeMove = disruptions();
    await migrateAtomically(await replicas[promotedIndex]!.connect(), await target.connect(), SLOT);
    expect(new Set(queue.runs).size).toBeLessThan(JOB_COUNT - (pops?.maxInFlight ?? 0));
    return { promotedIndex, beforeMove };
  };
  const [{ promotedIndex, beforeMove }] = await Promise.all([injectFaults(), produce(queue)]);

  // A job may be incomplete only if the promoted replica had received both its push and a worker's pop.
  await queue.untilCompleted(await histories?.[promotedIndex]!());
  const dropped = await queue.findIncomplete();
  const { runs } = queue;
  console.log(library.name, {
    completed: JOB_COUNT - dropped.length,
    poppedButNotRun: dropped.filter((id) => !runs.includes(id)),
    ranWithoutResult: dropped.filter((id) => runs.includes(id)),
    repeatedRuns: runs.length - new Set(runs).size,
    ...disruptions(),
    errorTexts: [...new Set(queue.enqueueErrors)],
  });
  expect(dropped.length).toBeLessThanOrEqual(pops?.maxInFlight ?? 0);
  expect(disruptions()).toEqual(beforeMove);
  if (!library.exitsOnDisconnect) expect(queue.workerExitCount).toBe(0);
}

for (const library of JOB_LIBRARIES)
  test.skipIf(library.missingPackage !== undefined)(
    `the server loses none of ${JOB_COUNT} jobs of ${library.name} through a killed master and a move`,
    () => processJobs(library),
    TIMEOUT_MS,
  );
