// The nodes of a cluster inside the caller's process. All are made before any of them runs, and those of a new cluster know each
// other from the start: their nodes.conf says what it would say had they met before.
import { absolute, exists, isVersionOf, listDirectory, remove, replaceFile } from "../io/disk.ts";
import { randomFraction } from "../io/random.ts";
import { BUS_OFFSET } from "../cluster/options.ts";
import { dropSpareMemories, prepareMemories } from "../engine/instances.ts";
import { reachableHost } from "../launch/cluster-plan.ts";
import { newNodesConfs } from "../launch/new-cluster.ts";
import { listenOnAll } from "../server/client/listen.ts";
import type { Config } from "../server/config/config.ts";
import { PortTaken } from "../server/config/start-error.ts";
import type { Node } from "../server/node/node.ts";
import type { ClusterOptions, Directives } from "./api.ts";
import { ATTEMPTS, configOf, forReplication, makeNode, randomPort, startNode } from "./node-start.ts";
import { EmbeddedNode } from "./node.ts";

export interface Members {
  readonly nodes: readonly EmbeddedNode[];
  /** They had not run before: all that is left to do for them is to connect. */
  readonly areNew: boolean;
}

const forMember = ({ config = {} }: ClusterOptions): Directives => ({
  "cluster-solo": false,
  ...forReplication(config),
  "cluster-enabled": true,
});

/** Starts one more, which knows nobody yet. Rejects with a StartError when it cannot start. */
export const startStranger = (dir: string, options: ClusterOptions): Promise<EmbeddedNode> =>
  startNode({
    dir,
    config: forMember(options),
    isTemporary: options.dir === undefined,
    onCrash: options.onCrash,
  });

/**
 * Starts all of them. Rejects with a StartError when one cannot start; none runs then.
 * @param dirs of the nodes, the masters' first
 */
export async function startMembers(
  dirs: readonly string[],
  masters: number,
  options: ClusterOptions,
): Promise<Members> {
  const { port } = options;
  const isLasting = options.dir !== undefined;
  const directives = forMember(options);
  for (let attempt = 1; ; attempt++) {
    const ports =
      port === undefined ? await freePorts(dirs.length, directives) : dirs.map((_, i) => port + i);
    const configure = (i: number): Config =>
      configOf({ ...directives, port: ports[i]!, dir: dirs[i]! }, isLasting);
    const configs = dirs.map((_, i) => configure(i));
    const files = configs.map(nodesFile);
    const areNew = areUnused(dirs, files);
    try {
      if (areNew) introduce(configs, masters, isLasting);
      return { nodes: await startAll(configs, configure, dirs, options), areNew };
    } catch (error) {
      // The next start may ask for another cluster.
      if (areNew) for (const file of files) remove(file);
      // Somebody else was faster: other ports may do, unless it is one that the configuration gives to all nodes.
      const isDrawn = error instanceof PortTaken && ports.flatMap(portsOf).includes(error.port);
      if (!isDrawn || port !== undefined || attempt === ATTEMPTS) throw error;
    }
  }
}

/**
 * Whether no node has run here. A start that was cut short may have left the nodes.conf of some of them, which no cluster comes of.
 * @param files the nodes.conf of each
 */
function areUnused(dirs: readonly string[], files: readonly string[]): boolean {
  const isUnused = (dir: string, file: string): boolean =>
    listDirectory(dir).every((name) => isVersionOf(file, absolute(name, dir)));
  return !files.every(exists) && dirs.every((dir, i) => isUnused(dir, files[i]!));
}

/** Where a node keeps what it knows of the cluster; not in its directory if the configuration says so. */
const nodesFile = (config: Config): string =>
  absolute(config.path("cluster-config-file"), config.path("dir"));

/** A node's own port and its bus port, unless the configuration gives it another. */
const portsOf = (port: number): readonly number[] => [port, port + BUS_OFFSET];

/** Ports that nobody uses at this moment, nor the bus ports that go with them. */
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
    if (error instanceof PortTaken) return false;
    throw error;
  }
}

/** Has the nodes of a new cluster remember each other. */
function introduce(configs: readonly Config[], masters: number, isLasting: boolean): void {
  const addresses = configs.map((config) => ({
    ip: reachableHost(config),
    port: config.number("port"),
    otherPort: 0,
    busPort: config.busPort,
  }));
  for (const [i, text] of newNodesConfs(addresses, masters, randomFraction).entries())
    replaceFile(nodesFile(configs[i]!), text, isLasting);
}

/** @param configure makes the configuration of one anew, for its next start */
async function startAll(
  configs: readonly Config[],
  configure: (index: number) => Config,
  dirs: readonly string[],
  { dir, onCrash }: ClusterOptions,
): Promise<readonly EmbeddedNode[]> {
  const isLasting = dir !== undefined;
  const nodes: EmbeddedNode[] = [];
  try {
    prepareMemories(configs.length);
    for (const [i, config] of configs.entries()) {
      const remake = (): Node => makeNode(configure(i), isLasting);
      nodes.push(new EmbeddedNode(makeNode(config, isLasting), remake, dirs[i]!, false, onCrash));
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

/** Some have yet to load what their files hold: none may save. */
async function killAll(nodes: readonly EmbeddedNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.kill()));
}
