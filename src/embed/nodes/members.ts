// Starts the nodes of an embedded cluster (a cluster that runs in the caller's process). All nodes are
// constructed before the first node starts. The nodes of a new cluster get generated nodes.conf files that
// already list all nodes and slots, so they need no CLUSTER MEET.
import { BUS_OFFSET } from "../../cluster/options.ts";
import type { Config } from "../../config/config.ts";
import { withMemoryAdvice } from "../../config/start.ts";
import { dropSpareMemories, prepareMemories } from "../../engine/instances.ts";
import { absolute, exists, isVersionOf, listDirectory, remove, replaceFile } from "../../io/disk.ts";
import { randomFraction } from "../../io/random.ts";
import { listenOnAll } from "../../io/serving/listen.ts";
import { PortInUseError } from "../../io/serving/start-error.ts";
import { newNodesConfs } from "../../local-cluster/new-cluster.ts";
import { reachableHost } from "../../local-cluster/node-address.ts";
import type { Node } from "../../server/node.ts";
import type { ClusterOptions, Directives } from "../api.ts";
import { configOf } from "./node-config.ts";
import { makeNode, nodeConfig, type SharedOptions, startNode } from "./node-start.ts";
import { EmbeddedNode } from "./node.ts";
import { claimPort, LOWEST_PORT, MAX_PORT_ATTEMPTS, type PortClaim } from "./ports.ts";

export interface Members {
  readonly nodes: readonly EmbeddedNode[];
  /**
   * True if the nodes start for the first time, from generated nodes.conf files. They then only have to
   * connect to each other.
   */
  readonly areNew: boolean;
}

type MemberOptions = ClusterOptions & SharedOptions;

const memberDirectives = ({ config = {} }: ClusterOptions): Directives => ({
  ...config,
  "cluster-enabled": true,
});

/**
 * Starts an additional node that has not met any other node yet. Rejects with a StartError if it cannot
 * start.
 */
export const startUnjoinedNode = (
  dir: string,
  port: number | undefined,
  options: MemberOptions,
): Promise<EmbeddedNode> =>
  startNode({
    ...options,
    port,
    dir,
    config: memberDirectives(options),
    isTemporary: options.dir === undefined,
  });

/**
 * Starts all nodes. If any node cannot start, stops the remaining nodes and rejects with a StartError.
 * @param dirs one directory per node, masters first
 */
export async function startMembers(
  dirs: readonly string[],
  masters: number,
  options: MemberOptions,
): Promise<Members> {
  const { port } = options;
  const config = memberDirectives(options);
  const bind = port === undefined ? configOf({ ...config, port: LOWEST_PORT }, false).value("bind") : [];
  for (let attempt = 1; ; attempt++) {
    const claims: PortClaim[] = [];
    try {
      for (const i of dirs.keys())
        claims.push(
          await (port === undefined
            ? claimFreePort(bind.slice(0, 1))
            : claimPort(port + i, options.interception !== undefined)),
        );
      return await startOnPorts(claims, dirs, masters, { ...options, config });
    } catch (error) {
      for (const claim of claims) claim.release();
      // Another program may have taken a randomly chosen port, so retry with new ports. A retry cannot help
      // if the port was set in the options or the configuration.
      const isRandomPort =
        error instanceof PortInUseError && claims.some((claim) => portsOf(claim).includes(error.port));
      if (!isRandomPort || port !== undefined || attempt === MAX_PORT_ATTEMPTS) throw error;
    }
  }
}

async function startOnPorts(
  claims: readonly PortClaim[],
  dirs: readonly string[],
  masters: number,
  options: MemberOptions,
): Promise<Members> {
  const isDurable = options.dir !== undefined;
  const configure = (i: number): Config => nodeConfig(options, claims[i]!.port, dirs[i]!, isDurable);
  const configs = dirs.map((_, i) => configure(i));
  const files = configs.map(nodesFile);
  const areNew = areUnused(dirs, files);
  try {
    if (areNew) writeInitialNodesConfs(configs, masters, isDurable);
    return { nodes: await startAll(configs, configure, claims, dirs, options), areNew };
  } catch (error) {
    // Remove the generated files: the next start may request a different topology.
    if (areNew) for (const file of files) remove(file);
    throw error;
  }
}

/**
 * Returns true if no node has run in these directories. An interrupted start may have written nodes.conf for
 * only some nodes. Such an incomplete set cannot form a cluster, so it also counts as unused.
 * @param files the path of each node's nodes.conf
 */
function areUnused(dirs: readonly string[], files: readonly string[]): boolean {
  const isUnused = (dir: string, file: string): boolean =>
    listDirectory(dir).every((name) => isVersionOf(file, absolute(name, dir)));
  return !files.every(exists) && dirs.every((dir, i) => isUnused(dir, files[i]!));
}

/** Returns the path of a node's nodes.conf. `cluster-config-file` can put it outside the node's directory. */
const nodesFile = (config: Config): string =>
  absolute(config.path("cluster-config-file"), config.path("dir"));

/** Returns a client port and its default cluster bus port. */
const portsOf = ({ port }: PortClaim): readonly number[] => [port, port + BUS_OFFSET];

/** Claims a client port that is currently free and whose cluster bus port is free too. */
async function claimFreePort(bind: readonly string[]): Promise<PortClaim> {
  for (let attempt = 1; ; attempt++) {
    const claim = await claimPort();
    try {
      for (const port of portsOf(claim))
        for (const listener of await listenOnAll(bind, port)) listener.stop();
      return claim;
    } catch (error) {
      claim.release();
      if (!(error instanceof PortInUseError) || attempt === MAX_PORT_ATTEMPTS) throw error;
    }
  }
}

/** Writes the initial nodes.conf of each node of a new cluster. */
function writeInitialNodesConfs(configs: readonly Config[], masters: number, isDurable: boolean): void {
  const addresses = configs.map((config) => ({
    ip: reachableHost(config),
    port: config.clusterPort,
    otherPort: 0,
    busPort: config.busPort,
  }));
  for (const [i, text] of newNodesConfs(addresses, masters, randomFraction).entries())
    replaceFile(nodesFile(configs[i]!), text, isDurable);
}

/**
 * Constructs all nodes, then starts them. If any node fails, kills all nodes and rejects.
 * @param configure creates a fresh configuration for a node, for use when the node restarts
 */
async function startAll(
  configs: readonly Config[],
  configure: (index: number) => Config,
  claims: readonly PortClaim[],
  dirs: readonly string[],
  options: MemberOptions,
): Promise<readonly EmbeddedNode[]> {
  const isDurable = options.dir !== undefined;
  const nodes: EmbeddedNode[] = [];
  try {
    withMemoryAdvice(() => prepareMemories(configs.length));
    for (const [i, config] of configs.entries()) {
      const remake = (): Node => makeNode(configure(i), isDurable);
      nodes.push(
        new EmbeddedNode(makeNode(config, isDurable), remake, {
          ...options,
          dir: dirs[i]!,
          claim: claims[i]!,
        }),
      );
    }
  } catch (error) {
    await killAll(nodes);
    throw error;
  } finally {
    dropSpareMemories();
  }
  const results = await Promise.allSettled(nodes.map((node) => node.start()));
  const failed = results.find((result) => result.status === "rejected");
  if (failed === undefined) return nodes;
  await killAll(nodes);
  throw failed.reason;
}

/** Kills the nodes without saving. Some may not have loaded their data yet, and a save would overwrite it. */
async function killAll(nodes: readonly EmbeddedNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.kill()));
  await Promise.all(nodes.map((node) => node.stopPermanently()));
}
