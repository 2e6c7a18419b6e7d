// Starts a node: opens its ports, loads its data and starts its protocols. During a long load, the node
// accepts clients and replies with -LOADING.
import type { Config } from "../../config/config.ts";
import { untilSoon } from "../../io/clock.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { Conditions } from "../base/conditions.ts";
import type { Cron } from "../base/cron.ts";
import type { Stats } from "../base/stats.ts";
import type { NodeStatus } from "../base/status.ts";
import { StepPacer } from "../base/step-pacer.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Clients } from "../connections/clients.ts";
import type { Ports } from "../connections/ports.ts";
import type { MetricsPort } from "../introspection/metrics/port.ts";
import type { BucketLink } from "../persistence/aof/bucket-link.ts";
import { WORK_US } from "../persistence/stepped-load.ts";
import type { NodeReplication } from "../replication/replication.ts";

/** Time limit of the first load step, which runs before any client is accepted. */
const FIRST_LOAD_US = 50_000;

export interface StartupParts {
  readonly aof: { readonly bucket: BucketLink | undefined };
  readonly config: Config;
  readonly status: NodeStatus;
  readonly conditions: Conditions;
  readonly stats: Stats;
  readonly cron: Cron;
  readonly clients: Clients;
  readonly ports: Ports;
  readonly tlsPorts: Ports;
  readonly metrics: MetricsPort;
  readonly replication: NodeReplication;
  readonly cluster: Cluster | undefined;
  readonly sentinel: { start(): void } | undefined;
  /** Rejects with a StartError if another process uses the directory. */
  readonly lockDirectory?: () => Promise<void>;
  /** Locks the data files. Throws a StartError. */
  readonly lockFiles: () => void;
  /** Loads a part of the data. Returns true once all data is in memory. */
  readonly loadStep: (budgetUs?: number) => boolean;
}

/** Implements `Node.start`. A StartError stops the node; any other error is a bug and crashes it. */
export async function startUp(parts: StartupParts, onServing: () => void, stop: () => void): Promise<void> {
  try {
    await run(parts, onServing);
  } catch (error) {
    if (error instanceof StartError) {
      if (parts.aof.bucket !== undefined) await parts.aof.bucket.release();
      stop();
    } else parts.status.domain.fail(error);
    throw error;
  }
}

async function run(parts: StartupParts, onServing: () => void): Promise<void> {
  const { cluster, conditions, replication, status } = parts;
  const { domain } = status;
  conditions.isStarting.value = true;
  if (parts.lockDirectory !== undefined) await parts.lockDirectory();
  const { bucket } = parts.aof;
  if (bucket !== undefined) await bucket.open();
  else if (parts.config.hasBucket)
    throw new StartError("bucket works only with slotmesh server and openServer");
  await domain.within(() => listen(parts));
  if (domain.hasEnded) throw new Error("the node stopped during startup");
  domain.within(parts.lockFiles);
  if (bucket !== undefined) await loadForBucket(parts, bucket);
  const isLoaded = domain.within(() => serve(parts, bucket !== undefined));
  onServing();
  if (isLoaded) return;
  const pacer = new StepPacer(parts.stats, WORK_US);
  do {
    await new Promise<void>((resolve) => pacer.next(resolve));
    if (domain.hasEnded) throw new Error("the node crashed while loading its data");
    if (status.isStopped) throw new StartError("shutdown requested before the data was loaded");
  } while (!domain.within(parts.loadStep));
  domain.within(() => {
    conditions.isStarting.value = false;
    replication.loaded();
    cluster?.loaded();
    parts.cron.run(); // a short run may end before the next tick, and its AOF may be due for a rewrite
  });
}

/** Clients wait until the bucket has the data. The load runs in steps, because the lease must be renewed meanwhile. */
async function loadForBucket({ loadStep, status }: StartupParts, bucket: BucketLink): Promise<void> {
  const { domain } = status;
  while (!domain.within(() => loadStep(FIRST_LOAD_US))) {
    await untilSoon();
    if (domain.hasEnded || status.isStopped)
      throw new StartError("the server was stopped while it loaded its data");
  }
  await bucket.begin();
}

async function listen({ cluster, config, metrics, ports, tlsPorts }: StartupParts): Promise<void> {
  const hosts = config.value("bind");
  const opening = [
    ports.open(),
    tlsPorts.rebind(hosts, config.number("tls-port")),
    cluster?.listen(hosts),
    metrics.move(hosts, config.number("metrics-port")),
  ];
  // Wait for all listeners, so that none opens after the node was stopped because of another.
  for (const result of await Promise.allSettled(opening))
    if (result.status === "rejected") throw result.reason;
}

/** Returns true if the first load step has loaded all data. */
function serve(parts: StartupParts, wasLoaded: boolean): boolean {
  const { clients, cluster, conditions, cron, ports, replication, sentinel } = parts;
  const isLoaded = wasLoaded || sentinel !== undefined || parts.loadStep(FIRST_LOAD_US);
  conditions.isStarting.value = !isLoaded;
  cluster?.start(!isLoaded);
  for (const each of [ports, parts.tlsPorts]) each.serve((connection) => clients.accept(connection));
  replication.start();
  if (isLoaded) cluster?.loaded();
  sentinel?.start();
  cron.start();
  return isLoaded;
}
