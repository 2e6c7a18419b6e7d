// Runs a request without keys on a cluster. The command's tips decide whether it runs on all nodes, on all masters
// or on one master.
import { byteText } from "../../base/byte-text.ts";
import { bitmapsEqual, countSlots, emptyBitmap, slotRanges, unionOf } from "../../base/slot-bitmap.ts";
import { isReplica } from "../../cluster/node.ts";
import { coversKeyspace } from "../../commands/row.ts";
import type { Row } from "../../commands/table.ts";
import { monotonicMs, pause } from "../../io/clock.ts";
import { type FanOut, fanOutOf, isAdditive } from "../../proxy/routing/tips.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { INVALID_CURSOR, repeatedKey, SLOTS_KEEP_MOVING } from "../../resp/errors.ts";
import type { CommandReply } from "../api.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import { masterOfSlot } from "../placement.ts";
import { decodeReply, mergeReplies } from "./reply.ts";
import type { Request } from "./request.ts";

/** A request is retried for about 3 seconds while a slot is changing its owner. */
export const MAX_ATTEMPTS = 300;
export const RETRY_MS = 10;

/** How the replies are merged. "found" is the first reply that is not null. */
type Combination = NonNullable<FanOut["merge"]> | "found";

/** The tips of these commands define no merge. */
const BY_NAME: Readonly<Record<string, Combination>> = {
  randomkey: "found",
  "slowlog|get": "joined",
  "commandlog|get": "joined",
};
/** These commands change state that is not replicated. The table has Redis 7.0's tips, which omit them. */
const ON_ALL_NODES = /^(acl\|(setuser|deluser|load|save)|config\|(resetstat|rewrite))$/;

export const runsOnSeveralNodes = (row: Row): boolean => planOf(row) !== undefined;

export async function runWithoutKeys(
  request: Request,
  nodes: readonly EmbeddedNode[],
): Promise<CommandReply> {
  if (request.row === undefined || !coversKeyspace(request.row.command)) return await runOnce(request, nodes);
  const countsKeys = isAdditive(fanOutOf(request.row.command)?.merge);
  // Listing a large slot makes each attempt slow.
  const endMs = monotonicMs() + MAX_ATTEMPTS * RETRY_MS;
  for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
    const masters = shardMastersOf(nodes);
    // The last attempt returns the error of a master that is still recovering.
    const mustWait = attempt < MAX_ATTEMPTS && masters.some(({ isRecovering }) => isRecovering);
    const repeatedSlot = countsKeys ? findRepeatedSlot(masters) : undefined;
    if (repeatedSlot !== undefined && (attempt === MAX_ATTEMPTS || monotonicMs() >= endMs))
      throw repeatedKey(repeatedSlot);
    const isCurrent = mustWait || repeatedSlot !== undefined ? undefined : takeCensus(masters);
    const reply = isCurrent && (await runOnce(request, nodes));
    if (isCurrent?.()) return reply!;
    request.listener.onRetry();
    await pause(RETRY_MS);
  }
  throw SLOTS_KEEP_MOVING;
}

/** Returns a slot that has a key on two masters, because MIGRATE is waiting for the target or has timed out. */
function findRepeatedSlot(masters: readonly EmbeddedNode[]): number | undefined {
  const running = masters.filter(({ isRunning }) => isRunning);
  for (const target of running)
    for (const [slot, sourceId] of target.cluster.state.slots.importing) {
      const source = running.find(({ cluster }) => cluster.id === sourceId);
      if (source === undefined) continue;
      const arrived = keysInSlot(target, slot);
      if (arrived.size > 0 && !arrived.isDisjointFrom(keysInSlot(source, slot))) return slot;
    }
  return undefined;
}

function keysInSlot({ latest }: EmbeddedNode, slot: number): Set<string> {
  const { keys, memory } = latest.layers.base;
  const names = new Set<string>();
  const selected = memory.database; // may be a pinned database
  memory.database = 0;
  try {
    keys.slots.keysInSlot(slot, Infinity, (key) => names.add(byteText(memory.copy(key))));
  } finally {
    memory.database = selected;
  }
  return names;
}

/**
 * Returns a function that is true while no master's slots have changed, and no key has migrated. Returns undefined if two
 * masters have a slot's keys: the source of a migration shows them until shortly after it has learned that the target
 * has taken over.
 */
function takeCensus(masters: readonly EmbeddedNode[]): (() => boolean) | undefined {
  const clusters = masters.filter(({ isRunning }) => isRunning).map(({ cluster }) => cluster);
  if (clusters.some(({ showsLostKeys }) => showsLostKeys)) return undefined;
  const selves = clusters.map(({ state }) => state.myself);
  const claims = selves.map(({ slots }) => slots.slice());
  const claimCount = selves.reduce((sum, { slotCount }) => sum + slotCount, 0);
  if (claimCount > countSlots(claims.reduce(unionOf, emptyBitmap()))) return undefined;
  const migrated = masters.map(countMigratedKeys).join();
  return () =>
    masters.map(countMigratedKeys).join() === migrated &&
    selves.every(({ slots }, i) => bitmapsEqual(slots, claims[i]!));
}

/** Returns the number of keys that MIGRATE has sent to the node. */
function countMigratedKeys({ latest }: EmbeddedNode): number {
  const { stats, table } = latest.layers.base;
  return stats.calls[table.rows.findIndex(({ fullName }) => fullName === "restore-asking")] ?? 0;
}

async function runOnce(request: Request, nodes: readonly EmbeddedNode[]): Promise<CommandReply> {
  if (request.row?.fullName === "scan") return await scanAll(request, shardMastersOf(nodes));
  const plan = request.row && planOf(request.row);
  if (plan === undefined) return decodeReply(await request.runOn(anyMasterOf(nodes)));
  const targets = plan.hasReplicas ? nodes.filter(({ isRunning }) => isRunning) : shardMastersOf(nodes);
  for (const node of targets) void node.responsive; // fail before the request runs anywhere
  const replies = await Promise.all(targets.map((node) => request.runOn(node)));
  switch (plan.combination) {
    case "found":
      return replies.map(decodeReply).find((reply) => reply !== null) ?? null;
    case "least":
      return replies.map(decodeReply).reduce(least);
    default:
      return mergeReplies(replies, plan.combination);
  }
}

function planOf({ command, fullName }: Row): { combination: Combination; hasReplicas: boolean } | undefined {
  if (ON_ALL_NODES.test(fullName)) return { combination: "any", hasReplicas: true };
  const { targets, merge } = fanOutOf(command) ?? {};
  const combination = BY_NAME[fullName] ?? merge;
  if (combination === undefined || command.keys?.length) return undefined;
  return { combination, hasReplicas: targets === "nodes" };
}

const least = (a: CommandReply, b: CommandReply): CommandReply =>
  Array.isArray(a) && Array.isArray(b)
    ? a.map((each, i) => least(each, b[i]!))
    : Math.min(Number(a), Number(b));

/** Runs a whole iteration in one call, so that no cursor has to survive a failover or a migration. */
export async function scanAll(request: Request, masters: readonly EmbeddedNode[]): Promise<CommandReply> {
  const { args } = request;
  if (args.latin1(1) !== "0") throw INVALID_CURSOR;
  const options = Array.from({ length: args.count - 2 }, (_, i) => args.view(i + 2));
  const pages: CommandReply[][] = [];
  for (const master of masters) {
    let cursor = "0";
    do {
      const reply = await request.runOn(master, {}, encodeRequest([args.view(0), cursor, ...options]));
      [cursor, pages[pages.length]] = decodeReply(reply) as [string, CommandReply[]];
    } while (cursor !== "0");
  }
  return ["0", pages.flat()];
}

/** Returns the masters. Includes a stopped master that owns slots, because a result would be partial without it. */
function shardMastersOf(nodes: readonly EmbeddedNode[]): readonly EmbeddedNode[] {
  return nodes.filter(({ cluster, isRunning }) => {
    const { myself } = cluster.state;
    if (isReplica(myself)) return false;
    if (myself.slotCount === 0) return isRunning;
    // A master may not know yet that it was failed over.
    for (const { start, end } of slotRanges(myself.slots))
      for (let slot = start; slot <= end; slot++)
        if ((masterOfSlot(slot, nodes)?.id ?? myself.id) === myself.id) return true;
    return false;
  });
}

function anyMasterOf(nodes: readonly EmbeddedNode[]): EmbeddedNode {
  const masters = shardMastersOf(nodes);
  return masters.find(({ isRunning, domain }) => isRunning && !domain.isPaused) ?? masters[0] ?? nodes[0]!;
}
