// Groups nodes into shards. Each shard has a number, which decides its colour and position and survives a failover.
import type { NodeState } from "../../polling/model.ts";
import { groupsOf } from "./groups.ts";

/** Shard numbers by node ID. */
export type ShardNumbers = ReadonlyMap<string, number>;

export interface ShardView {
  readonly id: string;
  /** The master is first, if it is known. Never empty. */
  readonly nodes: readonly NodeState[];
}

/** The number of `--shard-N` properties in styles/theme.css. */
const COLOURS = 10;

export const colourProperty = (numbers: ShardNumbers, nodeId: string): string =>
  `--shard-${(numbers.get(nodeId) ?? 0) % COLOURS}`;

/** Returns the masters that have slots, ordered by their first slot. */
export function slotOwners(nodes: readonly NodeState[]): NodeState[] {
  return nodes
    .filter(({ slots }) => slots.length > 0)
    .toSorted((a, b) => a.slots[0]!.start - b.slots[0]!.start);
}

/** Gives each slot owner a distinct number. A replica gets its master's number, and keeps it when promoted. */
export function numberShards(nodes: readonly NodeState[], previous: ShardNumbers): ShardNumbers {
  const numbers = new Map(previous);
  const taken = new Set<number>();
  const unnumbered: string[] = [];
  for (const { id } of slotOwners(nodes)) {
    const number = previous.get(id);
    if (number === undefined || taken.has(number)) unnumbered.push(id);
    else taken.add(number);
  }
  let next = 0;
  for (const id of unnumbered) {
    while (taken.has(next)) next++;
    numbers.set(id, next++);
  }
  for (const { id, masterId } of nodes)
    if (masterId !== undefined && numbers.has(masterId)) numbers.set(id, numbers.get(masterId)!);
  return numbers;
}

/** Shards without slots come last. */
export function shardsOf(nodes: readonly NodeState[], numbers: ShardNumbers): ShardView[] {
  const servers = ["master", "replica"].flatMap((role) => nodes.filter((node) => node.role === role));
  const position = (shard: ShardView): number =>
    shard.nodes[0]!.slots.length > 0 ? numbers.get(shard.id)! : Number.MAX_SAFE_INTEGER;
  return groupsOf(servers, (node) => node.masterName ?? node.masterId ?? node.id)
    .map(([id, members]) => ({ id, nodes: members }))
    .toSorted((a, b) => position(a) - position(b) || a.id.localeCompare(b.id));
}

/** Matches a part of the address or master name, or the start of the node ID. */
export function matchesFilter({ id, host, port, masterName = "" }: NodeState, filter: string): boolean {
  const text = filter.trim().toLowerCase();
  return id.startsWith(text) || `${host}:${port} ${masterName}`.toLowerCase().includes(text);
}
