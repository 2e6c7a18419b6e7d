// The library's entry point. Starts a server, a cluster, or sentinels with their masters and replicas inside
// the caller's process. api.ts documents the public API.
//
//   const cluster = await startCluster({ masters: 3, replicas: 1 });
//   const redis = new Redis.Cluster(cluster.ports.map((port) => ({ host: cluster.host, port })));
//   ...
//   await cluster.stop();
import { absolute, makeDirectory, removeDirectory } from "../io/disk.ts";
import { CommandLink, withLinks } from "../client/command-link.ts";
import { causeOf } from "../client/errors.ts";
import { join, type JoinOptions } from "../launch/join.ts";
import { makeNodeDirectories, nodeDirectory } from "../launch/node-directories.ts";
import { checkTricksSetting } from "../io/runtime-tricks.ts";
import { StartError } from "../io/serving/start-error.ts";
import type {
  ClusterOptions,
  EmbeddedCluster,
  EmbeddedSentinels,
  EmbeddedServer,
  SentinelsOptions,
  ServerOptions,
} from "./api.ts";
import { createMember, type Member } from "./member.ts";
import { ArgumentError } from "./validation/arguments.ts";
import { warn } from "./validation/warnings.ts";
import { resumeClock, withClock } from "./nodes/clock.ts";
import { createClusterHandle } from "./cluster-handle.ts";
import { Cluster } from "./cluster.ts";
import { rethrowWithPath } from "./handle.ts";
import { certificatesFor, makeWorkDirectory, startNode } from "./nodes/node-start.ts";
import { untilStopped, type EmbeddedNode } from "./nodes/node.ts";
import { type Members, startMembers, startUnjoinedNode } from "./nodes/members.ts";
import { READY_TIMEOUT_MS, untilHealthy } from "./nodes/readiness.ts";
import { createSentinelsHandle, startSentinelDeployment } from "./sentinels.ts";
import { createServerHandle } from "./server-handle.ts";
import { readClusterOptions, readSentinelsOptions, readServerOptions } from "./start-options.ts";
import { withPeerAccess } from "./nodes/users.ts";

export { StartError } from "../io/serving/start-error.ts";
export type * from "./api.ts";

export function startServer(options: ServerOptions = {}): Promise<EmbeddedServer> {
  return start(() => launchServer(readServerOptions(options)));
}

export function startCluster(options: ClusterOptions = {}): Promise<EmbeddedCluster> {
  return start(() => launchCluster(withPeerAccess(readClusterOptions(options))));
}

export function startSentinels(options: SentinelsOptions = {}): Promise<EmbeddedSentinels> {
  return start(() => launchSentinels(withPeerAccess(readSentinelsOptions(options))));
}

/** Runs `launch`, and reports an invalid option or an unusable path as a StartError. */
async function start<Handle>(launch: () => Promise<Handle>): Promise<Handle> {
  checkTricksSetting();
  try {
    return await withClock(launch);
  } catch (error) {
    if (error instanceof ArgumentError) throw new StartError(error.message);
    return rethrowWithPath(causeOf(error));
  }
}

async function launchServer(options: ServerOptions): Promise<EmbeddedServer> {
  const isTemporary = options.dir === undefined;
  const dir = isTemporary ? makeWorkDirectory() : absolute(options.dir);
  let node: EmbeddedNode | undefined;
  try {
    makeDirectory(dir);
    resumeClock(dir); // before the certificates are written, while a new directory is still empty
    const certificates = await certificatesFor(options, dir);
    node = await startNode({
      ...options,
      certificates,
      port: options.port,
      dir,
      isTemporary,
      ownsDir: isTemporary,
      isSingle: true,
    });
    // Do not authenticate: `users` may have disabled the default user.
    const link = await CommandLink.open(
      { ...node.target, password: undefined },
      options.timeoutMs ?? READY_TIMEOUT_MS,
    );
    link.close();
    return createServerHandle(node, certificates?.access);
  } catch (error) {
    await node?.close();
    if (isTemporary) removeDirectory(dir);
    throw error;
  }
}

async function launchCluster(options: ClusterOptions): Promise<EmbeddedCluster> {
  const { masters = 3, replicas = 1, timeoutMs = READY_TIMEOUT_MS } = options;
  const isTemporary = options.dir === undefined;
  const dir = isTemporary ? makeWorkDirectory() : absolute(options.dir);
  const nodes: EmbeddedNode[] = [];
  /** Nodes added by `addNode`, including those that are still starting. */
  const added: Promise<Member>[] = [];
  const stop = async (): Promise<void> => {
    await Promise.allSettled(added);
    await closeAll(nodes, isTemporary ? dir : undefined);
  };
  try {
    const dirs = makeNodeDirectories(dir, masters * (1 + replicas));
    for (const each of dirs) resumeClock(each);
    const shared = { ...options, certificates: await certificatesFor(options, dir) };
    const started = await startMembers(dirs, masters, shared);
    nodes.push(...started.nodes);
    await untilJoined(started, { masters, timeoutMs });
    const found = nodes.filter(({ cluster }) => cluster.isMaster).length;
    if (found !== masters && !started.areNew && (options.masters ?? options.replicas) !== undefined)
      warn(
        `startCluster ignores 'masters' and 'replicas', because 'dir' contains a cluster with ${found} masters`,
      );
    const startExtraNode = (): Promise<Member> => {
      const member = startUnjoinedNode(nodeDirectory(dir, dirs.length + added.length), shared).then(
        (node) => {
          nodes.push(node);
          return createMember(node);
        },
      );
      added.push(member);
      return member;
    };
    const cluster = new Cluster(nodes.map(createMember), startExtraNode, stop);
    return createClusterHandle(cluster, shared.certificates?.access);
  } catch (error) {
    await stop().catch(() => {}); // report the start error, not a cleanup error
    throw error;
  }
}

async function launchSentinels(options: SentinelsOptions): Promise<EmbeddedSentinels> {
  const { masters = 1, replicas = 1, sentinels = 3, timeoutMs = READY_TIMEOUT_MS } = options;
  const dir = makeWorkDirectory();
  const nodes: EmbeddedNode[] = [];
  const stop = (): Promise<void> => closeAll(nodes.toReversed(), dir); // sentinels stop first
  try {
    const dirs = makeNodeDirectories(dir, masters * (1 + replicas) + sentinels);
    const shape = { masters, replicas, sentinels, timeoutMs };
    const certificates = await certificatesFor(options, dir);
    const watched = await startSentinelDeployment(nodes, dirs, { ...options, ...shape, certificates });
    return createSentinelsHandle(watched, certificates?.access, stop);
  } catch (error) {
    await stop().catch(() => {}); // report the start error, not a cleanup error
    throw error;
  }
}

/**
 * Stops the nodes permanently. The shutdowns start in the given order and run concurrently. Rejects if a node
 * could not save its data.
 * @param dir a temporary directory to remove afterwards
 */
async function closeAll(nodes: readonly EmbeddedNode[], dir: string | undefined): Promise<void> {
  const problems = await Promise.all(nodes.map((node) => node.close()));
  if (dir !== undefined) removeDirectory(dir);
  await untilStopped(problems);
}

async function untilJoined({ nodes, areNew }: Members, shape: JoinOptions): Promise<void> {
  if (areNew) return untilHealthy(nodes, shape.timeoutMs);
  const openings = nodes.map(({ target }) => CommandLink.open(target, shape.timeoutMs));
  await withLinks(openings, (links) => join(links, shape));
}
