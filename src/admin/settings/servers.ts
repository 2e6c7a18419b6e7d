// Connects `slotmesh config set` to every node of a cluster, or to one standalone server.
import { CommandLink } from "../../client/command-link.ts";
import { NodeReplyError } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import { ignoreStandalone, LiveCluster, LiveNode } from "../live-cluster.ts";
import type { Server } from "./node-settings.ts";
import { membersOf, Rollout, ROLLOUT_TIMEOUT_MS } from "./rollout.ts";
import { SharedChange } from "./shared.ts";

export type Credentials = Pick<Target, "username" | "password">;

export interface Servers {
  /** The reachable servers, with the replicas first. */
  readonly servers: readonly Server[];
  readonly isCluster: boolean;
  /** Undefined for a standalone server. */
  readonly reserve?: () => Promise<SharedChange>;
  /** Lists the unreachable nodes as failures. */
  readonly rollout: Rollout;
  close(): void;
}

export const isLoginFailure = (error: unknown): boolean =>
  error instanceof NodeReplyError && /^(WRONGPASS|NOAUTH|ERR AUTH)/.test(error.reply);

/** @param fallback credentials for the nodes that reject those of `entry` */
export async function openServers(entry: Target, fallback: Credentials | undefined): Promise<Servers> {
  try {
    return await openWith(entry, fallback);
  } catch (error) {
    if (fallback === undefined || !isLoginFailure(error)) throw error;
    const { username, password } = entry;
    return await openWith({ ...entry, ...fallback }, { username, password }).catch(() =>
      Promise.reject(error),
    );
  }
}

async function openWith(entry: Target, fallback: Credentials | undefined): Promise<Servers> {
  const cluster = await LiveCluster.connect(entry, ROLLOUT_TIMEOUT_MS).catch(ignoreStandalone(entry));
  if (cluster === undefined) {
    const server = await openServer(entry);
    return { servers: [server], isCluster: false, rollout: new Rollout(1), close: () => server.close() };
  }
  const lines = membersOf(cluster).toSorted((a, b) => Number(!a.masterId) - Number(!b.masterId));
  const rollout = new Rollout(lines.length);
  const servers = await rollout.tryEach(lines, "skipped", async (line) => {
    try {
      return await cluster.connectTo(line);
    } catch (error) {
      if (fallback === undefined || !isLoginFailure(error)) throw error;
      const target = { ...entry, ...fallback, host: line.ip, port: line.port };
      const node = await LiveNode.open(target, ROLLOUT_TIMEOUT_MS);
      cluster.add(node);
      if (node.id !== line.id) throw error;
      return node;
    }
  });
  const reserve = (): Promise<SharedChange> => SharedChange.reserve(servers, cluster.entry.initialView);
  return { servers, isCluster: true, reserve, rollout, close: () => cluster.close() };
}

/** Unlike `LiveNode.open`, sends no CLUSTER command. */
export const openServer = (target: Target): Promise<CommandLink> =>
  CommandLink.open(target, ROLLOUT_TIMEOUT_MS, ROLLOUT_TIMEOUT_MS);
