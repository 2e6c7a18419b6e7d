// Applies the restart policy, which protects the data, to the nodes behind a handle.
import { reportedMasters } from "../admin/sentinel-queries.ts";
import { tryQuery } from "../client/command-link.ts";
import type { Target } from "../client/resp-client.ts";
import { NOT_PROMOTED, RestartPolicy, untilMayRestart } from "../local-cluster/restart-policy.ts";
import { dataNodesOf, type HandleNodes, type SentinelSet } from "./deployment.ts";
import type { EmbeddedNode } from "./nodes/node.ts";

/** Time allowed for the automatic failover of a stopped master. */
const FAILOVER_TIMEOUT_MS = 30_000;

export const allNodesOf = (deployment: HandleNodes): readonly EmbeddedNode[] => [
  ...dataNodesOf(deployment),
  ...(deployment.kind === "sentinels" ? deployment.sentinels : []),
];

const runningTargets = (nodes: readonly EmbeddedNode[]): Target[] =>
  nodes.filter(({ isRunning }) => isRunning).map(({ clientSettings }) => clientSettings);

export function restartPolicyOf(deployment: HandleNodes): RestartPolicy<EmbeddedNode> {
  const rejoin = async (node: EmbeddedNode): Promise<void> => {
    if (deployment.kind === "sentinels") await assumeCurrentRole(deployment, node);
  };
  return new RestartPolicy({
    all: () => allNodesOf(deployment),
    isStopped: ({ isRunning }) => !isRunning,
    isPaused: ({ isRunning, domain }) => isRunning && domain.isPaused,
    resume: (node) => node.resume(),
    healNetwork: () => (deployment.kind === "cluster" ? deployment.cluster.heal() : undefined),
    hasSentinels: () => deployment.kind === "sentinels",
    untilReplaced: async (node) => ((await untilReplaced(deployment, node)) ? undefined : NOT_PROMOTED),
    start: (node) => node.restart().then(() => rejoin(node)),
    restartWithData: (node) => node.restart().then(() => rejoin(node)),
  });
}

/** Returns false if the stopped node is still the master of a replica that has its keys. */
async function untilReplaced(deployment: HandleNodes, node: EmbeddedNode): Promise<boolean> {
  if (deployment.kind !== "sentinels") return true;
  const shard = deployment.shards.find(({ nodes }) => nodes.includes(node));
  return await untilMayRestart(async () => {
    if (!shard?.nodes.some(({ isRunning }) => isRunning)) return true;
    const masters = await reportedMasters(runningTargets(deployment.sentinels), [shard.name]);
    return masters.length > 0 && !masters.includes(node.port);
  }, FAILOVER_TIMEOUT_MS);
}

/** A node restarts in its initial role, which a failover may have changed since. */
async function assumeCurrentRole(set: SentinelSet, node: EmbeddedNode): Promise<void> {
  const shard = set.shards.find(({ nodes }) => nodes.includes(node));
  const [port, ...others] =
    shard === undefined ? [] : await reportedMasters(runningTargets(set.sentinels), [shard.name]);
  if (port === undefined || others.length > 0) return;
  const master = port === node.port ? ["NO", "ONE"] : [node.host, port];
  await tryQuery(node.clientSettings, (link) => link.ask("REPLICAOF", ...master));
}
