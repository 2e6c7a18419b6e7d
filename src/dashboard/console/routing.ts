// Chooses the nodes that receive a console command, or whose data the pool needs for it.
import { bytesOf } from "../../base/byte-text.ts";
import { OperatorError } from "../../client/errors.ts";
import { slotOf } from "../../client/slots.ts";
import { coversAllShards } from "../../proxy/routing/route.ts";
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

/** Returns the slots that a line of a cluster needs. The pool runs a script without keys on the owner of slot 0. */
export function slotsOf({ row, keys, words }: CommandLine): readonly number[] {
  if (row?.command.runs !== undefined && keys.length === 0) return [0];
  // The first argument of an unknown command is usually its key. If it is not, the node redirects the request.
  const names = row === undefined ? words.slice(1, 2) : keys.map(({ name }) => name);
  return names.map((name) => slotOf(bytesOf(name), 0, name.length));
}

export const ownersOf = (slots: readonly number[], nodes: Nodes): Nodes =>
  nodes.filter(
    (node) =>
      servesKeys(node) &&
      node.slots.some(({ start, end }) => slots.some((slot) => start <= slot && slot <= end)),
  );

function clusterNodes(line: CommandLine, nodes: Nodes): Nodes {
  const { row } = line;
  const masters = nodes.filter(servesKeys);
  const owners = ownersOf(slotsOf(line), nodes);
  if (owners.length > 0) return owners;
  if (row !== undefined && coversAllShards(row) && masters.length > 0) return masters;
  const targets = fanOutOf(row?.command)?.targets;
  if (targets === "nodes") return nodes;
  if (targets === "masters" && masters.length > 0) return masters;
  return anyOf([...masters, ...nodes]);
}

const anyOf = (nodes: Nodes): Nodes => [...nodes.filter(isHealthy), ...nodes].slice(0, 1);
