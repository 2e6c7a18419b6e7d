// Runs a request of `command()` on a cluster: on the owner of its keys, in one part per key, or on several nodes.
import { parseRedirect } from "../../client/redirect.ts";
import { findKeys, KeyPositions } from "../../commands/getkeys.ts";
import type { Row } from "../../commands/table.ts";
import { pinnedSlotOf } from "../../engine/pinned-slots.ts";
import { pause } from "../../io/clock.ts";
import { canBeSplit, type KeyRun, keyRunOf } from "../../proxy/routing/key-run.ts";
import type { Merge } from "../../proxy/routing/merge.ts";
import { routeOf } from "../../proxy/routing/route.ts";
import { errorText, isError } from "../../proxy/upstream/reply-collector.ts";
import { encodeRequest } from "../../resp/encode.ts";
import type { CommandReply } from "../api.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import { masterOfSlot, slotOfKey } from "../placement.ts";
import { MAX_ATTEMPTS, RETRY_MS, runsOnSeveralNodes, runWithoutKeys, scanAll } from "./fan-out.ts";
import { decodeReply, mergeReplies } from "./reply.ts";
import type { Request } from "./request.ts";

const isTransient = (reply: Uint8Array): boolean =>
  isError(reply) && /^(MOVED|ASK|TRYAGAIN|CLUSTERDOWN|LOADING) /.test(errorText(reply));

const keys = new KeyPositions();

export async function runOnCluster(request: Request, nodes: readonly EmbeddedNode[]): Promise<CommandReply> {
  const { args, row, table } = request;
  const pinnedSlot = pinnedSlotOf(request.database);
  if (pinnedSlot !== undefined && row !== undefined && followsPinnedDatabase(row)) {
    if (row.fullName === "scan") return await scanAll(request, [ownerOf(pinnedSlot, nodes)]);
    return decodeReply(await runOnOwner(request, nodes, pinnedSlot));
  }
  if (row === undefined || !findKeys(table, row.id, args, keys) || keys.count === 0)
    return await runWithoutKeys(request, nodes);
  const slot = slotOfKey(args.view(keys.position(0)));
  const route = routeOf(row.command);
  const canSplit = route.type === "split" && keys.count > 1 && canBeSplit(table, row.id);
  const run = canSplit ? keyRunOf(table, row.id, args) : undefined;
  if (!canSplit || run === undefined) return decodeReply(await runOnOwner(request, nodes, slot));
  const slots = new Set(Array.from({ length: keys.count }, (_, n) => slotOfKey(args.view(keys.position(n)))));
  if (slots.size === 1) {
    const reply = await request.runOn(ownerOf(slot, nodes));
    if (!isTransient(reply)) return decodeReply(reply);
  }
  for (const each of slots) void ownerOf(each, nodes).responsive; // fail before any part runs
  return await runPerKey(request, nodes, run, route.merge);
}

/** False for a command with a shard channel, and for one that covers the cluster, such as CONFIG SET or FLUSHALL. */
function followsPinnedDatabase(row: Row): boolean {
  if (row.command.keys?.length) return row.group !== "pubsub";
  return row.command.usesDatabase === true || !runsOnSeveralNodes(row);
}

/**
 * Runs a command such as MGET once per key, so that it also succeeds while a migration has moved only some keys of a
 * slot. The parts are sent in one step, and no other client runs between them unless a part must be retried.
 */
async function runPerKey(
  request: Request,
  nodes: readonly EmbeddedNode[],
  { first, end, step, isCounted }: KeyRun,
  merge: Merge,
): Promise<CommandReply> {
  const { args } = request;
  const words = (from: number, to: number): Uint8Array[] =>
    Array.from({ length: to - from }, (_, i) => args.view(from + i));
  const [head, options] = [[args.view(0), ...(isCounted ? [1] : [])], words(end, args.count)];
  const replies = Array.from({ length: (end - first) / step }, (_, n) => {
    const own = words(first + n * step, first + (n + 1) * step);
    return runOnOwner(request, nodes, slotOfKey(own[0]!), encodeRequest([...head, ...own, ...options]));
  });
  return mergeReplies(await Promise.all(replies), merge);
}

async function runOnOwner(
  request: Request,
  nodes: readonly EmbeddedNode[],
  slot: number,
  encoded?: Uint8Array,
): Promise<Uint8Array> {
  for (let attempt = 1; ; attempt++) {
    let reply = await request.runOn(ownerOf(slot, nodes), {}, encoded);
    if (request.hasRunScript) return reply;
    const redirect = isError(reply) ? parseRedirect(errorText(reply)) : undefined;
    const target = nodes.find(({ port }) => port === redirect?.port);
    if (target?.isRunning) reply = await request.runOn(target, { asking: redirect?.kind === "ASK" }, encoded);
    if (attempt === MAX_ATTEMPTS || request.hasRunScript || !isTransient(reply)) return reply;
    request.listener.onRetry();
    await pause(RETRY_MS);
  }
}

/** If no running node knows an owner in its own shard, returns any running node, whose error explains why. */
function ownerOf(slot: number, nodes: readonly EmbeddedNode[]): EmbeddedNode {
  const running = nodes.find(({ isRunning }) => isRunning) ?? nodes[0]!;
  const master = masterOfSlot(slot, nodes) ?? running.cluster.state.slots.owner(slot);
  return nodes.find(({ cluster }) => cluster.id === master?.id) ?? running;
}
