// Starts the nodes of an embedded cluster (a cluster that runs in the caller's process). All nodes are
// constructed before the first node starts. The nodes of a new cluster get generated nodes.conf files that
// already list all nodes and slots, so they need no CLUSTER MEET.
import { absolute, exists, isVersionOf, listDirectory, remove, replaceFile } from "../../io/disk.ts";
import { randomFraction } from "../../io/random.ts";
import { BUS_OFFSET } from "../../cluster/options.ts";
import { dropSpareMemories, prepareMemories } from "../../engine/instances.ts";
import { reachableHost } from "../../admin/node-address.ts";
import { newNodesConfs } from "../../admin/new-cluster.ts";
import { listenOnAll } from "../../io/serving/listen.ts";
import type { Config } from "../../config/config.ts";
import { PortInUseError } from "../../io/serving/start-error.ts";
import type { Node } from "../../server/node.ts";
import type { ClusterOptions, Directives } from "../api.ts";
import {
  MAX_PORT_ATTEMPTS,
  configOf,
  makeNode,
  nodeConfig,
  type SharedOptions,
  randomPort,
  startNode,
} from "./node-start.ts";
import { EmbeddedNode } from "./node.ts";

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
  "cluster-solo": false,
  ...config,
  "cluster-enabled": true,
});

/**
 * Starts an additional node that has not met any other node yet. Rejects with a StartError if it cannot
 * start.
 */
export const startUnjoinedNode = (dir: string, options: MemberOptions): Promise<EmbeddedNode> =>
  startNode({
    ...options,
    port: undefined,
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
  const isDurable = options.dir !== undefined;
  const directives = memberDirectives(options);
  for (let attempt = 1; ; attempt++) {
    const ports =
      port === undefined ? await freePorts(dirs.length, directives) : dirs.map((_, i) => port + i);
    const configure = (i: number): Config =>
      nodeConfig({ ...options, config: directives }, ports[i]!, dirs[i]!, isDurable);
    const configs = dirs.map((_, i) => configure(i));
    const files = configs.map(nodesFile);
    const areNew = areUnused(dirs, files);
    try {
      if (areNew) writeInitialNodesConfs(configs, masters, isDurable);
      return { nodes: await startAll(configs, configure, dirs, options), areNew };
    } catch (error) {
      // Remove the generated files: the next start may request a different topology.
      if (areNew) for (const file of files) remove(file);
      // Another process may have taken a randomly chosen port, so retry with new ports. A retry cannot help
      // if the port was set in the options or the configuration.
      const isRandomPort = error instanceof PortInUseError && ports.flatMap(portsOf).includes(error.port);
      if (!isRandomPort || port !== undefined || attempt === MAX_PORT_ATTEMPTS) throw error;
    }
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
const portsOf = (port: number): readonly number[] => [port, port + BUS_OFFSET];

/** Returns `count` client ports that are currently free and whose cluster bus ports are free too. */
async function freePorts(count: number, directives: Directives): Promise<readonly number[]> {
  const bind = configOf({ ...directives, port: randomPort() }, false)
    .value("bind")
    .slice(0, 1);
  const taken = new Set<number>();
  const ports: number[] = [];
  while (ports.length < count) {
    const port = randomPort();
    const both = portsOf(port);
    if (both.some((one) => taken.has(one))) continue;
    for (const one of both) taken.add(one);
    const free = await Promise.all(both.map((one) => isFree(bind, one)));
    if (!free.includes(false)) ports.push(port);
  }
  return ports;
}

async function isFree(bind: readonly string[], port: number): Promise<boolean> {
  try {
    for (const listener of await listenOnAll(bind, port)) listener.stop();
    return true;
  } catch (error) {
    if (error instanceof PortInUseError) return false;
    throw error;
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
  dirs: readonly string[],
  { dir, onCrash }: ClusterOptions,
): Promise<readonly EmbeddedNode[]> {
  const isDurable = dir !== undefined;
  const nodes: EmbeddedNode[] = [];
  try {
    prepareMemories(configs.length);
    for (const [i, config] of configs.entries()) {
      const remake = (): Node => makeNode(configure(i), isDurable);
      nodes.push(new EmbeddedNode(makeNode(config, isDurable), remake, dirs[i]!, false, onCrash));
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
}
