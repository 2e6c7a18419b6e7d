// What one node says of its cluster, read from the text of CLUSTER NODES, and when several nodes say the same.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { rangeText, type SlotRange } from "../cluster/bus/slot-bitmap.ts";
import { printableLine } from "../resp/printable.ts";
import { OperatorError } from "./command-line/operator-error.ts";

/** One line of CLUSTER NODES. */
export interface NodeLine {
  readonly id: string;
  readonly ip: string;
  readonly port: number;
  readonly busPort: number;
  /** Announced. */
  readonly hostname: string | undefined;
  readonly flags: ReadonlySet<string>;
  /** Of a replica. */
  readonly masterId: string | undefined;
  readonly configEpoch: number;
  readonly connected: boolean;
  /** All it owns. */
  readonly slots: readonly SlotRange[];
  /** Those that are open, as MIGRATING or IMPORTING. A node tells its own alone. */
  readonly openSlots: readonly number[];
}

export interface NodeView {
  readonly myself: NodeLine;
  /** All of them, the node that speaks among them. */
  readonly nodes: readonly NodeLine[];
}

/** Throws an OperatorError naming the line that cannot be read. */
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
  };
}

function parseRange(text: string): SlotRange {
  const [start, end = start] = text.split("-");
  return { start: Number(start), end: Number(end) };
}

export function countSlots(ranges: readonly SlotRange[]): number {
  return ranges.reduce((sum, { start, end }) => sum + end - start + 1, 0);
}

/**
 * Slots cut into equal runs, in the way redis-cli cuts them: 3 masters get 0-5460, 5461-10922 and 10923-16383.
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

/** What a node that was never part of a cluster looks like. */
export function isBlank({ myself, nodes }: NodeView): boolean {
  return nodes.length === 1 && myself.slots.length === 0 && myself.configEpoch === 0;
}

/** Flags of nodes that do not count as settled. */
const UNSETTLED = ["fail", "fail?", "handshake", "noaddr"];

const unsettledFlagOf = (node: NodeLine): string | undefined =>
  UNSETTLED.find((name) => node.flags.has(name));

/** Whether the node that speaks cannot reach this one. */
export const isAway = (node: NodeLine): boolean => !node.connected || unsettledFlagOf(node) !== undefined;

/**
 * What keeps a node's own view from being that of a whole cluster; undefined = nothing.
 * @param ids of nodes that must be there and well; it may know others, which have joined later
 */
export function flawIn({ myself, nodes }: NodeView, ids: ReadonlySet<string>): string | undefined {
  const who = `${myself.ip}:${myself.port}`;
  const known = nodes.filter(({ id }) => ids.has(id));
  if (known.length !== ids.size) return `${who} knows ${known.length} of ${ids.size} nodes`;
  for (const node of nodes) {
    // One that is only just being met may turn out to be any of them.
    if (!ids.has(node.id) && !node.flags.has("handshake")) continue;
    const flag = unsettledFlagOf(node);
    if (flag !== undefined) return `${who} sees ${node.ip}:${node.port} as ${flag}`;
    if (!node.connected) return `${who} has no link to ${node.ip}:${node.port}`;
  }
  const slots = nodes.reduce((sum, node) => sum + countSlots(node.slots), 0);
  return slots === SLOT_COUNT ? undefined : `${who} sees ${slots} of ${SLOT_COUNT} slots served`;
}

/** The part of a view all nodes must share: who is there, in which role, with which slots. */
export function signatureOf({ nodes }: NodeView): string {
  const line = ({ id, masterId, slots }: NodeLine): string =>
    [id, masterId ?? "master", ...slots.map(rangeText)].join(" ");
  return nodes.map(line).toSorted().join("\n");
}
