// Implements `startSentinels()`: starts masters, their replicas, and the sentinels that monitor them, all in
// the caller's process.
import { healthOf, isInSync } from "../admin/health/health.ts";
import { untilSentinelsReady } from "../admin/sentinel-queries.ts";
import { bytesOf } from "../base/byte-text.ts";
import { CommandLink, withLink, withLinks } from "../client/command-link.ts";
import { readInfo } from "../client/info.ts";
import { steadyMs } from "../io/clock.ts";
import { replaceFile } from "../io/disk.ts";
import { pollUntil } from "../io/time/polling.ts";
import { makeNodeDirectories } from "../local-cluster/node-directories.ts";
import { masterName, sentinelFile, withServerLogins } from "../local-cluster/sentinel-files.ts";
import type { EmbeddedSentinels, NodeHandle, SentinelMaster, SentinelsOptions, TlsAccess } from "./api.ts";
import { addClientOptions, sentinelClientOptions } from "./client-options.ts";
import type { SentinelSet, WatchedShard } from "./deployment.ts";
import { addressOf, createNodeHandle, createRootHandle } from "./handle.ts";
import type { Interception } from "./nodes/interception.ts";
import {
  certificatesFor,
  makeWorkDirectory,
  type SharedOptions,
  startNode,
  startSentinelNode,
} from "./nodes/node-start.ts";
import { closeAll, type EmbeddedNode } from "./nodes/node.ts";
import { READY_TIMEOUT_MS } from "./nodes/readiness.ts";
import { Services } from "./services.ts";
import { sharedMethods } from "./shared-methods.ts";
import { SentinelTopology } from "./state/sentinel-topology.ts";
import { State } from "./state/state.ts";

const POLL_INTERVAL_MS = 5;

/** The node counts and the startup timeout, with defaults applied. */
interface ResolvedOptions {
  readonly masters: number;
  readonly replicas: number;
  readonly sentinels: number;
  readonly timeoutMs: number;
}

export async function launchSentinels(
  options: SentinelsOptions & Pick<ResolvedOptions, "sentinels">,
  interception: Interception | undefined,
): Promise<EmbeddedSentinels> {
  const { masters = 1, replicas = 1, sentinels, timeoutMs = READY_TIMEOUT_MS } = options;
  const dir = makeWorkDirectory();
  const nodes: EmbeddedNode[] = [];
  const stop = (toDisable?: Interception): Promise<void> => closeAll(nodes.toReversed(), dir, toDisable); // sentinels stop first
  try {
    const dirs = makeNodeDirectories(dir, masters * (1 + replicas) + sentinels);
    const shape = { masters, replicas, sentinels, timeoutMs };
    const certificates = await certificatesFor(options, dir);
    const port = interception === undefined ? options.port : interception.first.port + sentinels;
    const watched = await startSentinelDeployment(nodes, dirs, {
      ...options,
      ...shape,
      port,
      certificates,
      interception,
    });
    return createSentinelsHandle(watched, certificates?.access, () => stop(interception));
  } catch (error) {
    await stop().catch(() => {}); // report the start error, not a cleanup error
    throw error;
  }
}

const createPlainHandle = (node: EmbeddedNode): NodeHandle => createNodeHandle(node, addressOf(node));

function createMasterHandle({ name, nodes }: WatchedShard): SentinelMaster {
  const [node, replicas] = [nodes[0]!, nodes.slice(1)];
  const state = {
    name,
    ...addressOf(node),
    replicas: replicas.map(createPlainHandle),
    replicaPorts: replicas.map(({ port }) => port),
  };
  return createNodeHandle(node, state);
}

/**
 * Starts the masters, then the replicas, then the sentinels, and waits until the sentinels have discovered
 * all nodes.
 * @param nodes receives each started node, so that the caller can stop them even if this function rejects
 */
async function startSentinelDeployment(
  nodes: EmbeddedNode[],
  dirs: readonly string[],
  options: SentinelsOptions & SharedOptions & ResolvedOptions,
): Promise<SentinelSet> {
  const { masters, replicas, sentinels: count, timeoutMs, config, port } = options;
  const deadlineMs = steadyMs() + timeoutMs;
  const start = async (i: number, master?: EmbeddedNode): Promise<EmbeddedNode> => {
    const replicaof = master === undefined ? {} : { replicaof: [master.host, master.port] };
    const directives = { ...config, "cluster-enabled": false, ...replicaof };
    const own = port === undefined ? undefined : port + i;
    const node = await startNode({
      ...options,
      port: own,
      dir: dirs[i]!,
      isTemporary: true,
      config: directives,
    });
    nodes.push(node);
    return node;
  };
  const masterNodes: EmbeddedNode[] = [];
  for (let i = 0; i < masters; i++) masterNodes.push(await start(i));
  const replicaNodes: EmbeddedNode[] = [];
  for (let i = 0; i < masters * replicas; i++)
    replicaNodes.push(await start(masters + i, masterNodes[i % masters]));
  await Promise.all(replicaNodes.map((node) => untilLinked(node, deadlineMs)));

  const watched = masterNodes.map(({ host, port: own, login }, i) => ({
    name: masterName(i),
    host,
    port: own,
    login,
  }));
  const { downAfterMs = 500 } = options;
  const isLenient = /^(false|no)$/i.test(String(config?.["sentinel-signed-hellos"]));
  const file = sentinelFile(watched, count, downAfterMs) + (isLenient ? "sentinel-signed-hellos no\n" : "");
  const text = withServerLogins(file, masterNodes[0]!.running.layers.access.acl.users, watched[0]!.login);
  const sentinels: EmbeddedNode[] = [];
  for (let i = 0; i < count; i++) {
    const dir = dirs[masters * (1 + replicas) + i]!;
    replaceFile(`${dir}/sentinel.conf`, bytesOf(text), false);
    const own = options.interception && options.interception.first.port + i;
    const node = await startSentinelNode(dir, `${dir}/sentinel.conf`, { ...options, port: own });
    nodes.push(node);
    sentinels.push(node);
  }
  const names = watched.map(({ name }) => name);
  const openings = sentinels.map(({ target }) => CommandLink.open(target, timeoutMs));
  await withLinks(openings, (links) => untilSentinelsReady(links, names, replicas, deadlineMs - steadyMs()));
  const replicasOf = (master: number): EmbeddedNode[] =>
    replicaNodes.filter((_, i) => i % masters === master);
  const shards = masterNodes.map((node, i) => ({ name: masterName(i), nodes: [node, ...replicasOf(i)] }));
  return { kind: "sentinels", sentinels, shards };
}

/** @param end stops all nodes */
function createSentinelsHandle(
  set: SentinelSet,
  access: TlsAccess | undefined,
  end: () => Promise<void>,
): EmbeddedSentinels {
  let isStopped = false;
  const services = new Services(() => {
    if (isStopped) throw new Error("the sentinels were stopped");
  });
  const state = new State(new SentinelTopology(set.sentinels, set.shards));
  const stop = async (): Promise<void> => {
    isStopped = true;
    state.stop();
    await services.stop();
    await end();
  };
  const properties = {
    sentinels: set.sentinels.map(createPlainHandle),
    masters: set.shards.map(createMasterHandle),
  };
  const handle = createRootHandle(
    { ...properties, ...access },
    { ...sharedMethods(set, services), ...state.methods, stop },
  );
  const { name, nodes } = set.shards[0]!;
  const needsLogin = set.sentinels[0]!.running.layers.access.acl.users.requiresAuthentication;
  return addClientOptions(handle, () =>
    sentinelClientOptions(name, handle.sentinels, nodes[0]!.clientAccess, needsLogin),
  );
}

async function untilLinked(node: EmbeddedNode, deadlineMs: number): Promise<void> {
  await withLink(CommandLink.open(node.target, deadlineMs - steadyMs()), async (link) => {
    const hasSynced = async (): Promise<boolean> => isInSync(healthOf(await readInfo(link, "replication")));
    if (!(await pollUntil(hasSynced, { intervalMs: POLL_INTERVAL_MS, timeoutMs: deadlineMs - steadyMs() })))
      throw new Error(`the replica on port ${node.port} did not sync with its master in time`);
  });
}
