// Implements `startCluster()`.
import { CommandLink, withLinks } from "../client/command-link.ts";
import { absolute } from "../io/disk.ts";
import { join, type JoinOptions } from "../local-cluster/join.ts";
import { makeNodeDirectories, nodeDirectory } from "../local-cluster/node-directories.ts";
import { PINNED_DIRECTIVE, recordPinned, wasPinned } from "../local-cluster/pinned-marker.ts";
import type { ClusterOptions, EmbeddedCluster } from "./api.ts";
import { createClusterHandle } from "./cluster-handle.ts";
import { Cluster } from "./cluster.ts";
import { createMember, type Member } from "./member.ts";
import { resumeClock } from "./nodes/clock.ts";
import type { Interception } from "./nodes/interception.ts";
import { type Members, startMembers, startUnjoinedNode } from "./nodes/members.ts";
import { certificatesFor, makeWorkDirectory } from "./nodes/node-start.ts";
import { closeAll, type EmbeddedNode } from "./nodes/node.ts";
import { READY_TIMEOUT_MS, untilHealthy } from "./nodes/readiness.ts";
import { warn } from "./validation/warnings.ts";

export async function launchCluster(
  options: ClusterOptions & Record<"masters" | "replicas", number>,
  isShapeGiven: boolean,
  interception: Interception | undefined,
): Promise<EmbeddedCluster> {
  const { masters, replicas, timeoutMs = READY_TIMEOUT_MS } = options;
  const isTemporary = options.dir === undefined;
  const dir = isTemporary ? makeWorkDirectory() : absolute(options.dir);
  const nodes: EmbeddedNode[] = [];
  /** Nodes added by `addNode`, including those that are still starting. */
  const added: Promise<Member>[] = [];
  const stop = async (toDisable?: Interception): Promise<void> => {
    await Promise.allSettled(added);
    await closeAll(nodes, isTemporary ? dir : undefined, toDisable);
  };
  try {
    const dirs = makeNodeDirectories(dir, masters * (1 + replicas));
    for (const each of dirs) resumeClock(each);
    const port = interception?.first.port ?? options.port;
    const config = { ...(wasPinned(dir) && { [PINNED_DIRECTIVE]: true }), ...options.config };
    const shared = {
      ...options,
      config,
      port,
      interception,
      certificates: await certificatesFor(options, dir),
    };
    const started = await startMembers(dirs, masters, shared);
    nodes.push(...started.nodes);
    await untilJoined(started, { masters, timeoutMs });
    if (!isTemporary) recordPinned(dir, nodes[0]!.running.config.flag(PINNED_DIRECTIVE));
    const found = nodes.filter(({ cluster }) => cluster.isMaster).length;
    if (found !== masters && !started.areNew && isShapeGiven)
      warn(
        `startCluster ignores 'masters' and 'replicas', because 'dir' contains a cluster with ${found} masters`,
      );
    const startExtraNode = (): Promise<Member> => {
      const index = dirs.length + added.length;
      interception?.enable(index + 1);
      const ownPort = interception && interception.first.port + index;
      const member = startUnjoinedNode(nodeDirectory(dir, index), ownPort, shared).then((node) => {
        nodes.push(node);
        return createMember(node);
      });
      added.push(member);
      return member;
    };
    const cluster = new Cluster(nodes.map(createMember), startExtraNode, () => stop(interception));
    return createClusterHandle(cluster, shared.certificates?.access);
  } catch (error) {
    await stop().catch(() => {}); // report the start error, not a cleanup error
    throw error;
  }
}

async function untilJoined({ nodes, areNew }: Members, shape: JoinOptions): Promise<void> {
  if (areNew) return untilHealthy(nodes, shape.timeoutMs);
  const openings = nodes.map(({ target }) => CommandLink.open(target, shape.timeoutMs));
  await withLinks(openings, (links) => join(links, shape));
}
