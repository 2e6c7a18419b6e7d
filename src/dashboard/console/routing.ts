// Chooses the nodes that receive a console command.
import { bytesOf } from "../../base/byte-text.ts";
import { isSameAddress } from "../../client/address.ts";
import { OperatorError } from "../../client/errors.ts";
import type { Redirect } from "../../client/redirect.ts";
import { slotOf } from "../../client/slots.ts";
import { fanOutOf } from "../../proxy/routing/tips.ts";
import type { Snapshot } from "../polling/model.ts";
import type { ConnectableNode } from "../polling/monitor.ts";
import { isHealthy, servesKeys, pinnedOwnerOf } from "../polling/snapshot.ts";
import type { CommandLine } from "./command-line.ts";

type Nodes = readonly ConnectableNode[];

/** Returns at least one node, or throws an OperatorError. */
export function route(
  line: CommandLine,
  kind: Snapshot["kind"],
  nodes: Nodes,
  nodeId?: string,
  database = 0,
): Nodes {
  const owner = pinnedOwnerOf(nodes, database);
  if (nodeId === undefined && owner !== undefined && usesDatabase(line)) return [owner];
  const chosen =
    nodeId === undefined ? defaultNodes(line, kind, nodes) : nodes.filter(({ id }) => id === nodeId);
  if (chosen.length > 0) return chosen;
  throw new OperatorError(
    `${nodeId === undefined ? "no master is known" : "that node has left"}: choose a node`,
  );
}

/** True if the command reads or writes the selected database. An unknown command usually does. */
export const usesDatabase = ({ row, keys }: CommandLine): boolean =>
  row === undefined ||
  keys.some(({ flags }) => !flags.includes("not_key")) ||
  row.command.usesDatabase === true;

function defaultNodes(line: CommandLine, kind: Snapshot["kind"], nodes: Nodes): Nodes {
  if (kind === "cluster") return clusterNodes(line, nodes);
  const masters = nodes.filter(servesKeys);
  if (kind === "standalone") {
    if (masters.length > 1) throw new OperatorError("there are several masters: choose a node");
    return masters;
  }
  if (line.row?.group === "sentinel") return anyOf(nodes.filter(({ role }) => role === "sentinel"));
  return masters.toSorted((a, b) => (a.masterName! < b.masterName! ? -1 : 1)).slice(0, 1);
}

function clusterNodes({ row, keys, words }: CommandLine, nodes: Nodes): Nodes {
  const masters = nodes.filter(servesKeys);
  // The first argument of an unknown command is usually its key. If it is not, the node redirects the request.
  const key = row === undefined ? words[1] : keys[0]?.name;
  if (key !== undefined) {
    const slot = slotOf(bytesOf(key), 0, key.length);
    const owner = masters.find(({ slots }) => slots.some(({ start, end }) => start <= slot && slot <= end));
    if (owner !== undefined) return [owner];
  }
  const targets = fanOutOf(row?.command)?.targets;
  if (targets === "nodes") return nodes;
  if (targets === "masters" && masters.length > 0) return masters;
  return anyOf([...masters, ...nodes]);
}

const anyOf = (nodes: Nodes): Nodes => [...nodes.filter(isHealthy), ...nodes].slice(0, 1);

/** Returns only a member, so that no other address receives credentials. */
export function redirectTarget(
  { host, port }: Redirect,
  from: ConnectableNode,
  nodes: Nodes,
): ConnectableNode | undefined {
  const address = { host: host || from.host, port };
  const exact = nodes.find((node) => isSameAddress(address, node) || isSameAddress(address, node.target));
  // A node may be announced by a hostname that the monitor does not use.
  const onPort = nodes.filter((node) => node.port === port);
  return exact ?? (onPort.length === 1 ? onPort[0] : undefined);
}
