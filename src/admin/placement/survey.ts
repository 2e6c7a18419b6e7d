// Reads the failure domains of a running cluster.
import { printableLine } from "../../base/printable.ts";
import { ignoreNodeFailure } from "../../client/errors.ts";
import { readInfo } from "../../client/info.ts";
import { nodeFieldIn } from "../../client/replies.ts";
import type { ReplyValue } from "../../resp/reply-reader.ts";
import { isAlive, type LiveCluster, type LiveNode } from "../live-cluster.ts";
import type { NodeLine } from "../node-view.ts";
import type { PlacedNode } from "./model.ts";

/**
 * Returns the nodes with their domains. One node's CLUSTER SHARDS has the zones of all nodes, even dead ones. A
 * live node for which it has no zone is asked itself. A node that is unreachable, or that denies the request,
 * counts as having no zone.
 */
export async function readPlacement(cluster: LiveCluster, nodes: readonly NodeLine[]): Promise<PlacedNode[]> {
  const live = nodes.filter(isAlive);
  const reporter = live.find(({ flags }) => flags.has("myself")) ?? live[0];
  const ask = <T>(line: NodeLine, read: (node: LiveNode) => Promise<T>): Promise<T | undefined> =>
    cluster.connectTo(line).then(read).catch(ignoreNodeFailure);
  const zones = zonesIn(reporter && (await ask(reporter, (node) => node.ask("CLUSTER", "SHARDS"))));
  const unknown = live.filter(({ id, flags }) => !zones.has(id) && !flags.has("fail?"));
  await Promise.all(
    unknown.map(async (line) => {
      const zone = (await ask(line, (node) => readInfo(node, "server")))?.get("availability_zone");
      if (zone) zones.set(line.id, zone);
    }),
  );
  return placeNodes(nodes, zones, cluster.entry.target.host);
}

/**
 * Converts a view to the planner's input. Nodes in handshake are omitted, because their IDs are temporary.
 * @param zones by node ID
 * @param defaultHost for a node that does not know its own address yet
 */
export function placeNodes(
  nodes: readonly NodeLine[],
  zones: ReadonlyMap<string, string>,
  defaultHost = "",
): PlacedNode[] {
  return nodes
    .filter(({ flags }) => !flags.has("handshake"))
    .map((line) => {
      const { id, ip, masterId, slots, flags } = line;
      const host = ip === "" && isAlive(line) ? defaultHost : ip;
      const domain = zones.get(id) ?? host;
      return {
        id,
        host,
        domain,
        masterId,
        hasSlots: slots.length > 0,
        isAlive: isAlive(line),
        isBarred: flags.has("nofailover"),
      };
    });
}

/** Returns the zones by node ID from a reply to CLUSTER SHARDS. */
export const zonesIn = (shards: ReplyValue | undefined): Map<string, string> =>
  nodeFieldIn(shards, "availability-zone");

/** Maps domains to printable names: the zone, or else the host's announced hostname or its IP address. */
export function domainNamesOf(nodes: readonly NodeLine[]): (domain: string) => string {
  const sorted = nodes.toSorted((a, b) => b.port - a.port);
  const hostnames = new Map(
    sorted.flatMap(({ ip, hostname }) => (hostname === undefined ? [] : [[ip, hostname]])),
  );
  return (domain) => printableLine(hostnames.get(domain) ?? domain);
}
