// Parses the output of CLUSTER NODES into a view (one node's knowledge of the cluster topology), and checks
// and compares views.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { printableLine } from "../base/printable.ts";
import { rangeText, type SlotRange } from "../base/slot-bitmap.ts";
import type { Address } from "../client/address.ts";
import { OperatorError } from "../client/errors.ts";
import type { Requester } from "../client/info.ts";
import { UNFILLED } from "../cluster/slot-table.ts";
import { readClusterNodes } from "./listed-secrets.ts";

export const ALL_SLOTS: SlotRange = { start: 0, end: SLOT_COUNT - 1 };

/** One line of CLUSTER NODES. */
export interface NodeLine {
  readonly id: string;
  /** Empty if the reporting node does not know the address. */
  readonly ip: string;
  readonly port: number;
  readonly busPort: number;
  /** The announced hostname, if any. */
  readonly hostname: string | undefined;
  readonly flags: ReadonlySet<string>;
  /** The ID of a replica's master. Undefined for a master. */
  readonly masterId: string | undefined;
  readonly configEpoch: number;
  readonly connected: boolean;
  readonly slots: readonly SlotRange[];
  /** Slots in the MIGRATING or IMPORTING state. CLUSTER NODES shows them only on the `myself` line. */
  readonly openSlots: readonly number[];
  /** The open slots that are MIGRATING. */
  readonly migratingSlots: readonly { readonly slot: number; readonly targetId: string }[];
}

export interface NodeView {
  readonly myself: NodeLine;
  /** All known nodes, including `myself`. */
  readonly nodes: readonly NodeLine[];
}

/** A node, and its own view. */
export interface NodeReport {
  /** The IP address and the port at which the node has answered. */
  readonly address: Address;
  readonly view: NodeView;
}

export const idOf = ({ view }: NodeReport): string => view.myself.id;

export const knows = ({ view }: NodeReport, other: NodeReport): boolean =>
  view.nodes.some(({ id }) => id === idOf(other));

/** Parses the result of `readClusterNodes`. Throws an OperatorError that quotes a malformed line. */
export function parseView(text: string): NodeView {
  const nodes = text.split("\n").filter(Boolean).map(parseLine);
  const myself = nodes.find((node) => node.flags.has("myself"));
  if (myself === undefined) throw new OperatorError("CLUSTER NODES names no node as myself");
  return { myself, nodes };
}

function parseLine(line: string): NodeLine {
  const [id, address, flags, master, , , epoch, link, ...slots] = line.split(" ");
  const parts = /^(.*):(\d+)@(\d+)(?:,([^,]*).*)?$/.exec(address ?? "");
  if (id === undefined || flags === undefined || link === undefined || parts === null) {
    throw new OperatorError(`CLUSTER NODES has a line that cannot be read: ${printableLine(line)}`);
  }
  return {
    id,
    ip: parts[1]!,
    port: Number(parts[2]),
    busPort: Number(parts[3]),
    hostname: parts[4] === "" ? undefined : parts[4],
    flags: new Set(flags.split(",")),
    masterId: master === "-" ? undefined : master,
    configEpoch: Number(epoch),
    connected: link === "connected",
    slots: slots.filter((slot) => !slot.startsWith("[")).map(parseRange),
    openSlots: slots.filter((slot) => slot.startsWith("[")).map((slot) => parseInt(slot.slice(1), 10)),
    migratingSlots: slots.flatMap((word) => {
      const [, slot, targetId] = /^\[(\d+)->-(\w+)\]$/.exec(word) ?? [];
      return targetId === undefined ? [] : { slot: Number(slot), targetId };
    }),
  };
}

export function parseRange(text: string): SlotRange {
  const [start, end = start] = text.split("-");
  return { start: Number(start), end: Number(end) };
}

export function countSlots(ranges: readonly SlotRange[]): number {
  return ranges.reduce((sum, { start, end }) => sum + end - start + 1, 0);
}

const MAX_RANGES_SHOWN = 6;

/** Formats slot ranges as `4096-5460 7000`. A long list is truncated. */
export function rangesText(ranges: readonly SlotRange[], separator = " "): string {
  const shown = ranges.slice(0, MAX_RANGES_SHOWN).map(rangeText).join(separator);
  return ranges.length > MAX_RANGES_SHOWN
    ? `${shown} and ${ranges.length - MAX_RANGES_SHOWN} more ranges`
    : shown;
}

/**
 * Divides the slots into equal ranges, like redis-cli: 3 masters get 0-5460, 5461-10922 and 10923-16383.
 * @param masters 1 to 16384
 */
export function splitSlots(masters: number): SlotRange[] {
  const share = SLOT_COUNT / masters;
  let start = 0;
  return Array.from({ length: masters }, (_, i) => {
    const end = i === masters - 1 ? SLOT_COUNT - 1 : Math.round((i + 1) * share - 1);
    const range = { start, end };
    start = end + 1;
    return range;
  });
}

/** Returns true if the node has never been part of a cluster. */
export function isBlank({ myself, nodes }: NodeView): boolean {
  return nodes.length === 1 && myself.slots.length === 0 && myself.configEpoch === 0;
}

/** True if the node has neither slots nor a master. */
export const hasNoRole = ({ masterId, slots }: NodeLine): boolean =>
  masterId === undefined && slots.length === 0;

/** Returns the slots that a node has taken in an unfinished recovery, and does not serve yet. */
export const unfilledSlotsOf = ({ migratingSlots }: Pick<NodeLine, "migratingSlots">): number[] =>
  migratingSlots.flatMap(({ slot, targetId }) => (targetId === UNFILLED ? slot : []));

/** Throws an OperatorError if the node's own line shows an unfinished recovery. */
export function requireFilled(myself: NodeLine): void {
  if (unfilledSlotsOf(myself).length > 0)
    throw new OperatorError(
      "a recovery of the cluster has not finished: wait for slotmesh recover, or run it again",
    );
}

const UNHEALTHY_FLAGS = ["fail", "fail?", "handshake", "noaddr"];

const unhealthyFlagOf = (node: NodeLine): string | undefined =>
  UNHEALTHY_FLAGS.find((name) => node.flags.has(name));

/** Returns true if the viewing node has no bus link to `node`, or flags it as unhealthy. */
export const isUnreachable = (node: NodeLine): boolean =>
  !node.connected || unhealthyFlagOf(node) !== undefined;

/**
 * Returns the reason why a view does not show a healthy cluster, or undefined if the cluster is healthy.
 * @param ids the nodes that must be present and healthy; the view may also contain nodes that were added
 * later
 */
export function checkView({ myself, nodes }: NodeView, ids: ReadonlySet<string>): string | undefined {
  const address = `${myself.ip}:${myself.port}`;
  const known = nodes.filter(({ id }) => ids.has(id));
  if (known.length !== ids.size) return `${address} knows ${known.length} of ${ids.size} nodes`;
  for (const node of nodes) {
    // A node in handshake has a temporary ID, so it could be any of the required nodes.
    if (!ids.has(node.id) && !node.flags.has("handshake")) continue;
    const flag = unhealthyFlagOf(node);
    if (flag !== undefined) return `${address} sees ${node.ip}:${node.port} as ${flag}`;
    if (!node.connected) return `${address} has no link to ${node.ip}:${node.port}`;
  }
  const slots = nodes.reduce((sum, node) => sum + countSlots(node.slots), 0);
  return slots === SLOT_COUNT ? undefined : `${address} sees ${slots} of ${SLOT_COUNT} slots served`;
}

/** Serializes the part of a view that all nodes must agree on: the node IDs, their roles and their slots. */
export function signatureOf({ nodes }: NodeView): string {
  const line = ({ id, masterId, slots }: NodeLine): string =>
    [id, masterId ?? "master", ...slots.map(rangeText)].join(" ");
  return nodes.map(line).toSorted().join("\n");
}

/** Asks a node for its view of the cluster. */
export const viewOf = async (node: Requester): Promise<NodeView> => parseView(await readClusterNodes(node));

/** True if the node has neither slots nor peers. */
export const isUnjoined = ({ myself, nodes }: NodeView): boolean =>
  nodes.length === 1 && myself.slots.length === 0;
