// Handler for SORT and SORT_RO. request.ts parses the arguments, order.ts sorts the elements, and pattern.ts
// resolves the BY and GET patterns.
import { EVENT_DEL, EVENT_SORTSTORE, TYPE_SET } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import type { Elements } from "../../engine/elements.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { SORT_BY_IN_CLUSTER, SORT_GET_IN_CLUSTER } from "../../resp/errors.ts";
import type { Reply, Slice } from "../../resp/reply.ts";
import { sortPatternDenied } from "../acl/denials.ts";
import type { Context } from "../context.ts";
import { inGivenOrder, sortElements } from "./order.ts";
import { hasFixedSlot, lookUp, readPattern } from "./pattern.ts";
import { byBytes, readSort, type SortRequest } from "./request.ts";

export function sort(ctx: Context, args: Args, reply: Reply, canStore: boolean): void {
  // A replayed write has already succeeded once, possibly on a server with other rules.
  const isReplayed = canStore && ctx.server.keepsExpired;
  // False if some replica could not repeat the sort.
  let isPortable = true;
  const request = readSort(args, canStore, (option, index, isFirst) => {
    // A pattern can name any key. That key may be on another node, or outside the user's key patterns.
    if (ctx.server.requiresSameSlot && !isReplayed && !isAllowedInCluster(ctx, args, index))
      throw option === "BY" ? SORT_BY_IN_CLUSTER : SORT_GET_IN_CLUSTER;
    if (isFirst && !canReadAllKeys(ctx, args)) throw sortPatternDenied(option);
    // A replica may read other values: it treats expired data as alive, and may encode a HyperLogLog differently.
    // The order of equal weights also depends on the sorting algorithm, and on the iteration order of a set.
    isPortable = false;
  });
  const key = args.at(1);
  const { type, count } = ctx.keys.values.collection(key);
  // A set's iteration order differs between master and replica. A result that is stored or returned to a
  // script must be deterministic. In these cases a set is sorted even if BY asks for no sorting.
  const mustBeDeterministic = request.store !== undefined || ctx.client.isInScript;
  const sortOrder =
    request.isUnsorted && type === TYPE_SET && mustBeDeterministic ? byBytes(request) : request;
  const from = Math.min(Math.max(request.offset, 0), count);
  const wanted = request.limit < 0 ? count - from : Math.min(request.limit, count - from);
  const isBackwards = sortOrder.isUnsorted && type !== TYPE_SET && sortOrder.isDescending;
  // If no sorting is needed, read only the elements within LIMIT.
  const first = sortOrder.isUnsorted ? (isBackwards ? count - from - wanted : from) : 0;
  ctx.keys.values.withElements(key, first, sortOrder.isUnsorted ? wanted : count, (elements) => {
    const all = sortOrder.isUnsorted
      ? inGivenOrder(elements, isBackwards)
      : sortElements(ctx, sortOrder, elements, () => (isPortable = false));
    const order = wanted === all.length ? all : all.slice(from, from + wanted);
    if (request.store === undefined) write(ctx, request, elements, order, reply);
    else store(ctx, request.store, copyValues(ctx, request, elements, order), isPortable, reply);
  });
}

/** A cluster allows only the patterns that stay in the slot of the sorted key. */
function isAllowedInCluster(ctx: Context, args: Args, index: number): boolean {
  if (readPattern(args, index) === "element") return true;
  const pattern = args.bytes(index);
  return hasFixedSlot(pattern) && ctx.keys.slotOf(pattern) === ctx.keys.slotOf(args.at(1));
}

function canReadAllKeys({ client: { user, database }, server }: Context, args: Args): boolean {
  return (
    !user.isRestricted ||
    server.acl.permissions.canReadAllKeys(user, database, server.table.resolveArgs(args), args)
  );
}

/**
 * Visits the output values: each element, or the results of its GET patterns (undefined for a missing value).
 */
function visitValues(
  ctx: Context,
  { gets }: SortRequest,
  elements: Elements,
  order: Uint32Array,
  visit: (value: Slice | undefined) => void,
): void {
  for (let i = 0; i < order.length; i++) {
    const element = elements.at(order[i]!);
    if (gets.length === 0) visit(element);
    for (const pattern of gets) visit(lookUp(ctx, pattern, element));
  }
}

function write(
  ctx: Context,
  request: SortRequest,
  elements: Elements,
  order: Uint32Array,
  reply: Reply,
): void {
  reply.array(order.length * Math.max(request.gets.length, 1));
  visitValues(ctx, request, elements, order, (value) =>
    value === undefined ? reply.null() : reply.bulk(value),
  );
}

const NOTHING = new Uint8Array(0);
const ELEMENTS_PER_RECORD = 1024;

function copyValues(
  ctx: Context,
  request: SortRequest,
  elements: Elements,
  order: Uint32Array,
): Uint8Array[] {
  const copies: Uint8Array[] = [];
  visitValues(ctx, request, elements, order, (value) =>
    copies.push(value === undefined ? NOTHING : ctx.keys.bytesOf(value)),
  );
  return copies;
}

function store(
  ctx: Context,
  key: Slice,
  copies: readonly Uint8Array[],
  isPortable: boolean,
  reply: Reply,
): void {
  if (copies.length > 0) {
    const oldType = ctx.typeToOverwrite(key);
    ctx.keys.values.setList(key, copies);
    ctx.notifyOverwrite(oldType, key);
  } else if (!ctx.keys.delete(key)) return reply.integer(0);
  if (isPortable) ctx.changed();
  else propagateList(ctx, ctx.keys.bytesOf(key), copies);
  // Each further element counts as one more change.
  ctx.changed(Math.max(copies.length - 1, 0));
  ctx.notify(copies.length > 0 ? EVENT_SORTSTORE : EVENT_DEL, key);
  reply.integer(copies.length);
}

function propagateList(ctx: Context, key: Uint8Array, elements: readonly Uint8Array[]): void {
  const requests = [encodeRequest(["DEL", key])];
  for (let at = 0; at < elements.length; at += ELEMENTS_PER_RECORD)
    requests.push(encodeRequest(["RPUSH", key, ...elements.slice(at, at + ELEMENTS_PER_RECORD)]));
  ctx.propagateEncoded(requests);
}
