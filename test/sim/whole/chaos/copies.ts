// Reads from the nodes' memory which data they contain: their place in a replication stream, and a history's keys.
import { importingDatabase } from "../../../../src/engine/keyspace/staging.ts";
import type { Server } from "../server.ts";
import type { TagHistory } from "./history.ts";

/** The offset up to which a process has the stream of each replication ID. Empty while a full sync replaces its data. */
function positionsOf({ node }: Server): Map<string, number> {
  if (node?.replication.state.hasHistory !== true) return new Map();
  const { offset, state } = node.replication;
  const earlier = state.history.previousIds.map(
    ({ replId, lastOffset }) => [replId, lastOffset - 1] as const,
  );
  const ends = [...earlier, [state.history.replId, offset] as const];
  return new Map(ends.map(([replId, end]) => [replId, Math.min(end, offset)]));
}

/** Returns the offset up to which two running processes have the same stream, or -1 if they share no stream. */
export function sharedOffset(a: Server, b: Server): number {
  const others = positionsOf(b);
  return Math.max(-1, ...[...positionsOf(a)].map(([id, end]) => Math.min(end, others.get(id) ?? -1)));
}

/** Returns true if the process has keys of the history, including keys that it is still importing. */
export function hasKeysOf({ node }: Server, { database, slot, isPinned }: TagHistory): boolean {
  if (node === undefined) return false;
  const count = (each: number): number =>
    isPinned ? node.keys.databases.size(each) : node.keys.slots.countInSlot(slot, each);
  return count(database) + count(importingDatabase(database)) > 0;
}
