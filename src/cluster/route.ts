// Decides, from the slot of a request's keys, whether to serve, redirect or reject the request. One lookup in
// `RouteTable.serveHere` settles most requests. `route` handles the rest: redirections, migrating and
// importing slots, and a cluster that is down.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { emptyBitmap, forEachSlotNotIn, fullBitmap, hasSlot, type SlotBitmap } from "../base/slot-bitmap.ts";
import { SLOT_IS_OPEN } from "../resp/bound-connection.ts";
import { isMaster, isReplica, type ClusterNode } from "./node.ts";
import { type ClientOrigin, hostFor, portFor } from "./requests/client-address.ts";
import { UNFILLED } from "./slot-table.ts";
import type { ClusterState } from "./state.ts";

/** The part of the cluster state that routing reads. */
export interface RoutingState extends Pick<
  ClusterState,
  "solo" | "ok" | "isCurrent" | "options" | "myself" | "nodes" | "status" | "areInOneShard"
> {
  readonly slots: Pick<ClusterState["slots"], "owner" | "migrating" | "importing"> & {
    readonly leaving: { has(slot: number): boolean };
  };
}

/**
 * Returns a snapshot of the routing state. Later changes to slot owners, migrating and importing slots, and
 * cluster_state do not affect the snapshot.
 */
export function copyRoutingState(state: RoutingState): RoutingState {
  const { solo, ok, isCurrent, options, myself, nodes, status, slots } = state;
  const owners = Array.from({ length: SLOT_COUNT }, (_, slot) => slots.owner(slot));
  const leaving = new Set([...owners.keys()].filter((slot) => slots.leaving.has(slot)));
  const [migrating, importing] = [new Map(slots.migrating), new Map(slots.importing)];
  return {
    solo,
    ok,
    isCurrent,
    options,
    myself,
    nodes,
    status,
    areInOneShard: (a, b) => state.areInOneShard(a, b),
    slots: { owner: (slot) => owners[slot], migrating, importing, leaving },
  };
}

interface Redirectable {
  /** Slot of the first key. */
  readonly slot: number;
  readonly client?: ClientOrigin;
  /** True if the request uses the slot's pinned database, which is never split between two nodes. */
  readonly isPinned?: boolean;
}

/** The properties of a request that affect routing. */
export interface RouteRequest extends Redirectable {
  /** True if another key is in a different slot. */
  readonly crossSlot: boolean;
  /** True if there are at least two different keys. */
  readonly multipleKeys: boolean;
  /** True if the command writes. For EXEC, true if any queued command writes. */
  readonly write: boolean;
  /** True if the client sent ASKING just before, or the command implies it (RESTORE-ASKING). */
  readonly asking: boolean;
  /** True if the client sent CLUSTER RECOVER FILL. */
  readonly fills?: boolean;
  /** True if the client sent READONLY. */
  readonly readonly: boolean;
  /** True if the replication stream shows that some keys of the slot may be on another shard. Default on a master: true. */
  readonly isSplit?: boolean;
  /** True for MIGRATE, which is never redirected while its slot is migrating or importing. */
  readonly migrate: boolean;
  /** True for SSUBSCRIBE, SUNSUBSCRIBE and SPUBLISH. */
  readonly shardPubsub: boolean;
  /** True for Pub/Sub and INFO on a bound connection, which need the owner of a pinned database but no keys. */
  readonly needsOnlyOwner?: boolean;
  /**
   * Counts the request's keys that exist and that are missing. Called only for a migrating or importing slot.
   */
  countKeys(): { readonly present: number; readonly missing: number };
}

export type Verdict =
  | { readonly type: "here" }
  | { readonly type: "moved" | "ask"; readonly slot: number; readonly host: string; readonly port: number }
  | { readonly type: "tryAgain" | "pinnedOpen" | "crossSlot" | "unbound" | "down" | "downForWrites" }
  /**
   * The slot is changing owner at the end of an atomic slot migration. The request is postponed and routed
   * again later.
   */
  | { readonly type: "postponed" };

/** A verdict that can be acted on immediately. */
export type FinalVerdict = Exclude<Verdict, { type: "postponed" }>;

const HERE: FinalVerdict = { type: "here" };

export function route(state: RoutingState, request: RouteRequest): Verdict {
  const { slot } = request;
  if (state.solo) return HERE;
  if (request.crossSlot) return { type: "crossSlot" };
  const owner = state.slots.owner(slot);
  if (owner === undefined) return { type: "unbound" };
  if (state.slots.migrating.get(slot) === UNFILLED)
    return request.fills === true ? HERE : { type: "unbound" };
  const down = reasonDown(state, request);
  if (down !== undefined) return down;
  return routeOpen(state, owner, request) ?? routeStable(state, owner, request);
}

function reasonDown(state: RoutingState, request: RouteRequest): Verdict | undefined {
  if (state.ok) return undefined;
  const { options } = state;
  if (request.needsOnlyOwner === true) return state.isCurrent ? undefined : { type: "down" };
  if (request.shardPubsub) return options.allowPubsubShardWhenDown ? undefined : { type: "down" };
  if (!options.allowReadsWhenDown) return { type: "down" };
  return request.write ? { type: "downForWrites" } : undefined;
}

/**
 * Routes a request for a slot that is being migrated. While an atomic slot migration is handing the slot over
 * to its target, every request is postponed. In a key-by-key migration (SETSLOT and MIGRATE):
 * 1. MIGRATE always runs locally.
 * 2. The source serves the request if all keys are present. It replies ASK if no key is present, and TRYAGAIN
 *    if only some keys are.
 * 3. The target serves the request only after ASKING, and a multi-key request only if all its keys have
 *    arrived.
 * 4. The source does not serve the slot's pinned database, which was empty at the start and must stay so.
 *    The target refuses writes to it.
 * @returns undefined to route the request as for a stable slot
 */
function routeOpen(state: RoutingState, owner: ClusterNode, request: RouteRequest): Verdict | undefined {
  const { migrating, importing } = state.slots;
  const { slot } = request;
  if (owner === state.myself && state.slots.leaving.has(slot)) return { type: "postponed" };
  if (request.needsOnlyOwner === true) return undefined;
  const target = owner === state.myself ? migrating.get(slot) : undefined;
  const isImporting = target === undefined && importing.has(slot);
  if (target === undefined && !isImporting) return undefined;
  if (request.migrate) return HERE;
  if (target !== undefined) {
    if (request.isPinned === true) return { type: "pinnedOpen" };
    const { present, missing } = request.shardPubsub ? { present: 0, missing: 0 } : request.countKeys();
    if (missing === 0) return undefined;
    // A promoted replica would not know of a key that a client creates on the target before the stream has the mark.
    if (present > 0 || request.isSplit === false) return { type: "tryAgain" };
    const node = state.nodes.get(target);
    return node === undefined ? undefined : redirect(state, "ask", request, node);
  }
  if (!request.asking || (request.isPinned === true && request.write)) return undefined;
  if (request.multipleKeys && request.countKeys().missing > 0) return { type: "tryAgain" };
  return HERE;
}

/**
 * Returns true if this node serves a single-key request for the slot after ASKING, because it is importing
 * the slot from another node. Returns false for a slot that this node owns.
 */
export function servesAsking({ ok, slots, myself }: RoutingState, slot: number): boolean {
  if (!ok || !slots.importing.has(slot)) return false;
  const owner = slots.owner(slot);
  return owner !== undefined && owner !== myself;
}

function routeStable(state: RoutingState, owner: ClusterNode, request: RouteRequest): Verdict {
  if (owner === state.myself) return HERE;
  const mayRead =
    (request.readonly || request.shardPubsub) && !request.write && request.needsOnlyOwner !== true;
  if (!mayRead || !isReplicaOf(state, owner)) return redirect(state, "moved", request, owner);
  const mayHaveMoved = request.isSplit === true && request.isPinned !== true && !request.shardPubsub;
  // Only the master knows where the key is now. After MOVED, a client could choose this replica again.
  return mayHaveMoved && request.countKeys().missing > 0 ? redirect(state, "ask", request, owner) : HERE;
}

function isReplicaOf({ myself }: RoutingState, { id }: ClusterNode): boolean {
  return isReplica(myself) && myself.masterId === id;
}

/** The properties of a blocked client's request that affect routing. */
export interface BlockedRequest extends Redirectable {
  /**
   * True if the keys are in different slots. Possible only if the client blocked before the node joined a
   * cluster (solo mode, see solo.ts).
   */
  readonly crossSlot: boolean;
  /** True if the client sent READONLY and the blocked command only reads. */
  readonly mayRead: boolean;
}

/**
 * Routes a blocked client after a topology change. The client stays blocked as long as its key can still
 * appear on this node.
 */
export function routeBlocked(state: ClusterState, request: BlockedRequest): FinalVerdict {
  const { slot, crossSlot, mayRead } = request;
  if (state.solo) return HERE;
  if (crossSlot) return { type: "crossSlot" };
  if (!state.ok) return { type: "down" };
  const owner = state.slots.owner(slot);
  if (owner === state.myself || (state.slots.importing.has(slot) && request.isPinned !== true)) return HERE;
  if (owner === undefined) return { type: "unbound" };
  return mayRead && isReplicaOf(state, owner) ? HERE : redirect(state, "moved", request, owner);
}

export function redirect(
  state: RoutingState,
  type: "moved" | "ask",
  { slot, client }: Redirectable,
  node: ClusterNode,
): FinalVerdict {
  return {
    type,
    slot,
    host: hostFor(state.options, node, client) ?? "",
    port: portFor(state.options, node, client),
  };
}

const REFUSALS = {
  tryAgain: "TRYAGAIN Multiple keys request during rehashing of slot",
  pinnedOpen: SLOT_IS_OPEN.message,
  crossSlot: "CROSSSLOT Keys in request don't hash to the same slot",
  unbound: "CLUSTERDOWN Hash slot not served",
  down: "CLUSTERDOWN The cluster is down",
  downForWrites: "CLUSTERDOWN The cluster is down and only accepts read commands",
} as const;

/** Returns the error reply for a verdict, or undefined if the request runs locally. */
export function refusalText(verdict: FinalVerdict): string | undefined {
  switch (verdict.type) {
    case "here":
      return undefined;
    case "moved":
    case "ask":
      return `${verdict.type === "ask" ? "ASK" : "MOVED"} ${verdict.slot} ${verdict.host}:${verdict.port}`;
    default:
      return REFUSALS[verdict.type];
  }
}

/**
 * Lookup table for the hot path: for each slot, whether any request can run locally without calling `route`.
 */
export class RouteTable {
  /** One entry per slot: 1 = serve locally. The array is updated in place. */
  readonly serveHere = new Uint8Array(SLOT_COUNT);
  /** The slots served at the last refresh, including migrating slots. */
  readonly #served = emptyBitmap();
  /** The migrating slots at the last refresh, whose entries are 0 so that `route` is called. */
  #open: readonly number[] = [];

  /** Updates only the entries that changed since the last call, because slots often move one at a time. */
  refresh(state: ClusterState): void {
    const { serveHere } = this;
    const served = servedSlots(state);
    for (const slot of this.#open) serveHere[slot] = hasSlot(this.#served, slot) ? 1 : 0;
    forEachSlotNotIn(this.#served, served, (slot) => void (serveHere[slot] = 0));
    if (state.solo) serveHere.fill(1);
    else forEachSlotNotIn(served, this.#served, (slot) => void (serveHere[slot] = 1));
    this.#served.set(served);
    this.#open = state.solo ? [] : [...state.slots.migrating.keys()];
    for (const slot of this.#open) serveHere[slot] = 0;
  }
}

const ALL_SLOTS: SlotBitmap = fullBitmap();
const NO_SLOTS: SlotBitmap = emptyBitmap();

function servedSlots({ ok, myself, slots, solo }: ClusterState): SlotBitmap {
  if (solo) return ALL_SLOTS;
  if (!ok || !isMaster(myself)) return NO_SLOTS;
  const { leaving } = slots;
  return leaving.size === 0 ? myself.slots : myself.slots.map((bits, i) => bits & ~leaving.bits[i]!);
}
