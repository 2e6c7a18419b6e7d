// Where a request belongs, by the slots of its keys. Most are answered by one look at `RouteTable.serveHere`; `route`
// is for the rest: it knows redirections, open slots and a cluster that is down.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import type { SlotBitmap } from "./bus/message.ts";
import { isMaster, isReplica, type ClusterNode } from "./node.ts";
import { emptyBitmap, forEachSlotBeyond, hasSlot } from "./bus/slot-bitmap.ts";
import type { ClusterState } from "./state.ts";

/** The part of the cluster's state that routes a request. */
export interface RoutingState extends Pick<ClusterState, "solo" | "ok" | "options" | "myself" | "nodes"> {
  readonly slots: Pick<ClusterState["slots"], "owner" | "migrating" | "importing"> & {
    readonly leaving: { has(slot: number): boolean };
  };
}

/** Returns a copy that keeps the slot owners, the open slots and the cluster's health as they are now. */
export function copyRoutingState({ solo, ok, options, myself, nodes, slots }: RoutingState): RoutingState {
  const owners = Array.from({ length: SLOT_COUNT }, (_, slot) => slots.owner(slot));
  const leaving = new Set([...owners.keys()].filter((slot) => slots.leaving.has(slot)));
  const [migrating, importing] = [new Map(slots.migrating), new Map(slots.importing)];
  return {
    solo,
    ok,
    options,
    myself,
    nodes,
    slots: { owner: (slot) => owners[slot], migrating, importing, leaving },
  };
}

/** What routing has to know of a request. */
export interface RouteRequest {
  /** Slot of the first key. */
  readonly slot: number;
  /** Another key is in another slot. */
  readonly crossSlot: boolean;
  /** There are at least two different keys. */
  readonly multipleKeys: boolean;
  /** It writes; for EXEC, when any queued command does. */
  readonly write: boolean;
  /** The client sent ASKING just before, or the command implies it (RESTORE-ASKING). */
  readonly asking: boolean;
  /** The client sent READONLY. */
  readonly readonly: boolean;
  /** MIGRATE, which moves keys of open slots and so is never redirected while one is open. */
  readonly migrate: boolean;
  /** SSUBSCRIBE, SUNSUBSCRIBE, SPUBLISH. */
  readonly shardPubsub: boolean;
  /** How many of its keys are in the keyspace, and how many are not; asked for only in an open slot. */
  countKeys(): { readonly present: number; readonly missing: number };
}

export type Verdict =
  | { readonly type: "here" }
  | { readonly type: "moved" | "ask"; readonly slot: number; readonly host: string; readonly port: number }
  | { readonly type: "tryAgain" | "crossSlot" | "unbound" | "down" | "downForWrites" }
  /** The slot changes hands at this moment: the request waits, and is routed anew. */
  | { readonly type: "held" };

/** What is known at once. */
export type Settled = Exclude<Verdict, { type: "held" }>;

const HERE: Settled = { type: "here" };

export function route(state: RoutingState, request: RouteRequest): Verdict {
  const { slot } = request;
  if (state.solo) return HERE;
  const owner = state.slots.owner(slot);
  if (owner === undefined) return { type: "unbound" };
  if (request.crossSlot) return { type: "crossSlot" };
  const down = reasonDown(state, request);
  if (down !== undefined) return down;
  return routeOpen(state, owner, request) ?? routeSettled(state, owner, request);
}

function reasonDown(state: RoutingState, request: RouteRequest): Verdict | undefined {
  if (state.ok) return undefined;
  const { options } = state;
  if (request.shardPubsub) return options.allowPubsubShardWhenDown ? undefined : { type: "down" };
  if (!options.allowReadsWhenDown) return { type: "down" };
  return request.write ? { type: "downForWrites" } : undefined;
}

/**
 * A slot that moves.
 * 1. MIGRATE acts on what is here.
 * 2. We hand it over: serve what is still all here, send on what is all gone; keys in both places must wait.
 * 3. We take it over: only whoever was sent on by the other side, and only if all of several keys have arrived.
 * @returns undefined = as if the slot were settled
 */
function routeOpen(state: RoutingState, owner: ClusterNode, request: RouteRequest): Verdict | undefined {
  const { migrating, importing } = state.slots;
  const { slot } = request;
  if (owner === state.myself && state.slots.leaving.has(slot)) return { type: "held" };
  const target = owner === state.myself ? migrating.get(slot) : undefined;
  const isImporting = target === undefined && importing.has(slot);
  if (target === undefined && !isImporting) return undefined;
  if (request.migrate) return HERE;
  if (target !== undefined) {
    const { present, missing } = request.shardPubsub ? { present: 0, missing: 0 } : request.countKeys();
    if (missing === 0) return undefined;
    if (present > 0) return { type: "tryAgain" };
    const node = state.nodes.get(target);
    return node === undefined ? undefined : redirect(state, "ask", slot, node);
  }
  if (!request.asking) return undefined;
  if (request.multipleKeys && request.countKeys().missing > 0) return { type: "tryAgain" };
  return HERE;
}

/** Whether a request of one key of this slot is served here after ASKING; what is served in another way is not told. */
export function servesAsking({ ok, slots, myself }: RoutingState, slot: number): boolean {
  if (!ok || !slots.importing.has(slot)) return false;
  const owner = slots.owner(slot);
  return owner !== undefined && owner !== myself;
}

function routeSettled(state: RoutingState, owner: ClusterNode, request: RouteRequest): Verdict {
  if (owner === state.myself) return HERE;
  const mayRead = (request.readonly || request.shardPubsub) && !request.write;
  return mayRead && copies(state, owner) ? HERE : redirect(state, "moved", request.slot, owner);
}

/** Whether this node is a replica of that one. */
function copies({ myself }: RoutingState, { id }: ClusterNode): boolean {
  return isReplica(myself) && myself.masterId === id;
}

/** What routing has to know of a client that waits for a key. */
export interface WaitingRequest {
  readonly slot: number;
  /** Another key of its request is in another slot: it came while the node was alone. */
  readonly crossSlot: boolean;
  /** It said READONLY, and waits to read. */
  readonly mayRead: boolean;
}

/** Where whoever waits for a key belongs: here as long as it may still come to be here. */
export function routeWaiting(state: ClusterState, { slot, crossSlot, mayRead }: WaitingRequest): Settled {
  if (state.solo) return HERE;
  if (crossSlot) return { type: "crossSlot" };
  if (!state.ok) return { type: "down" };
  const owner = state.slots.owner(slot);
  if (owner === state.myself || state.slots.importing.has(slot)) return HERE;
  if (owner === undefined) return { type: "unbound" };
  return mayRead && copies(state, owner) ? HERE : redirect(state, "moved", slot, owner);
}

function redirect(state: RoutingState, type: "moved" | "ask", slot: number, node: ClusterNode): Settled {
  return { type, slot, host: preferredEndpoint(state, node) ?? "", port: node.port };
}

/** What clients are told to connect to; undefined = where they reach the node they are talking to. */
export function preferredEndpoint(state: RoutingState, node: ClusterNode): string | undefined {
  const hostname = node === state.myself ? state.options.hostname : node.hostname;
  switch (state.options.preferredEndpoint) {
    case "ip":
      return node.ip;
    case "hostname":
      return hostname === "" ? "?" : hostname;
    case "unknown-endpoint":
      return undefined;
    default:
      return state.options.preferredEndpoint satisfies never;
  }
}

const REFUSALS = {
  tryAgain: "TRYAGAIN Multiple keys request during rehashing of slot",
  crossSlot: "CROSSSLOT Keys in request don't hash to the same slot",
  unbound: "CLUSTERDOWN Hash slot not served",
  down: "CLUSTERDOWN The cluster is down",
  downForWrites: "CLUSTERDOWN The cluster is down and only accepts read commands",
} as const;

/** The error a client gets; undefined = run it here. */
export function refusalText(verdict: Settled): string | undefined {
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

/** The hot path's view: for each slot, may any request be run here without asking `route`? */
export class RouteTable {
  /** 1 = serve here. Always this same array. */
  readonly serveHere = new Uint8Array(SLOT_COUNT);
  /** Slots the table showed as served, those being handed over by and by among them. */
  readonly #served = emptyBitmap();
  /** Slots it shows as not served because they are being handed over by and by. */
  #open: readonly number[] = [];

  /** Costs what changed since it was called last: slots move one by one. */
  refresh(state: ClusterState): void {
    const { serveHere } = this;
    const served = servedSlots(state);
    for (const slot of this.#open) serveHere[slot] = hasSlot(this.#served, slot) ? 1 : 0;
    forEachSlotBeyond(this.#served, served, (slot) => void (serveHere[slot] = 0));
    forEachSlotBeyond(served, this.#served, (slot) => void (serveHere[slot] = 1));
    this.#served.set(served);
    this.#open = state.solo ? [] : [...state.slots.migrating.keys()];
    for (const slot of this.#open) serveHere[slot] = 0;
  }
}

const ALL_SLOTS: SlotBitmap = emptyBitmap().fill(255);
const NO_SLOTS: SlotBitmap = emptyBitmap();

function servedSlots({ ok, myself, slots, solo }: ClusterState): SlotBitmap {
  if (solo) return ALL_SLOTS;
  if (!ok || !isMaster(myself)) return NO_SLOTS;
  const { leaving } = slots;
  return leaving.size === 0 ? myself.slots : myself.slots.map((bits, i) => bits & ~leaving.bits[i]!);
}
