// Plans the formation of a new cluster from the state of its nodes. The plan has stages, and each call returns
// only the requests of the first unfinished stage, so planning again resumes an interrupted formation:
//
// 1. Each node gets a distinct configEpoch, which avoids epoch collisions.
// 2. The nodes meet.
// 3. The replicas attach to their masters, and sync.
// 4. The masters get their slots. This comes last, so that no slot accepts a write without its replicas.
//
// A local cluster has no clients yet, so local-cluster/join.ts sends the same requests in a faster order.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import {
  addRanges,
  differenceOf,
  emptyBitmap,
  rangeWords,
  type SlotRange,
  slotRanges,
} from "../../base/slot-bitmap.ts";
import { type Address, addressText } from "../../client/address.ts";
import {
  countSlots,
  hasNoRole,
  idOf,
  isBlank,
  type NodeLine,
  type NodeReport,
  type NodeView,
  splitSlots,
} from "../node-view.ts";

export interface Candidate extends NodeReport {
  readonly domain: string;
  readonly hasKeys: boolean;
  /** True if the node is a replica whose link to its master is up. */
  readonly isLinked: boolean;
}

export interface PlannedShard<Node = Candidate> {
  readonly master: Node;
  readonly replicas: readonly Node[];
  readonly slots: SlotRange;
}

export interface Request {
  readonly address: Address;
  readonly words: readonly (string | number)[];
}

export type FormationStage =
  | { readonly kind: "send"; readonly requests: readonly Request[] }
  | { readonly kind: "wait"; readonly reason: string }
  /** The nodes have a state that this formation would not have given them. */
  | { readonly kind: "conflict"; readonly reason: string }
  | { readonly kind: "done" };

const nameOf = ({ address }: Candidate): string => addressText(address);

/** The layout on one machine: the first nodes are the masters, and the others replicate them round-robin. */
export function planLocalShards<Node>(nodes: readonly Node[], masters: number): PlannedShard<Node>[] {
  const ranges = splitSlots(masters);
  return nodes.slice(0, masters).map((master, i) => ({
    master,
    replicas: nodes.slice(masters).filter((_, j) => j % masters === i),
    slots: ranges[i]!,
  }));
}

export function nextStage(candidates: readonly Candidate[], shards: readonly PlannedShard[]): FormationStage {
  const reason = findConflict(candidates, shards);
  if (reason !== undefined) return { kind: "conflict", reason };
  const ordered = candidates.toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  return send(epochRequests(ordered)) ?? meet(ordered) ?? attach(ordered, shards) ?? assign(ordered, shards);
}

function findConflict(candidates: readonly Candidate[], shards: readonly PlannedShard[]): string | undefined {
  const byId = new Map(candidates.map((each) => [idOf(each), each]));
  const ranges = new Map(shards.map(({ master, slots }) => [idOf(master), slots]));
  const masters = new Map(
    shards.flatMap(({ master, replicas }) => replicas.map((r) => [idOf(r), idOf(master)])),
  );
  for (const candidate of candidates) {
    if (candidate.hasKeys && hasNoRole(candidate.view.myself)) return `${nameOf(candidate)} contains keys`;
    for (const { id, slots, masterId } of knownTo(candidate)) {
      const node = byId.get(id);
      const range = ranges.get(id);
      if (node === undefined) return `${nameOf(candidate)} belongs to a cluster with other nodes`;
      if (slots.length > 0 && (range === undefined || !isSameRange(slots, range)))
        return `${nameOf(node)} already owns other slots`;
      if (masterId !== undefined && masterId !== masters.get(id))
        return `${nameOf(node)} is already a replica of another master`;
    }
  }
  return undefined;
}

const isSameRange = ([first, ...others]: readonly SlotRange[], { start, end }: SlotRange): boolean =>
  first?.start === start && first.end === end && others.length === 0;

/** A node in handshake has a temporary ID. */
const knownTo = ({ view }: Candidate): NodeLine[] =>
  view.nodes.filter(({ flags }) => !flags.has("handshake"));

const requestFor = ({ address }: NodeReport, ...words: Request["words"]): Request => ({
  address,
  words: ["CLUSTER", ...words],
});

export const epochRequests = (nodes: readonly NodeReport[]): Request[] =>
  nodes.flatMap((node, i) => (isBlank(node.view) ? requestFor(node, "SET-CONFIG-EPOCH", i + 1) : []));

export const meetRequest = (from: NodeReport, { address, view }: NodeReport): Request =>
  requestFor(from, "MEET", address.host, address.port, view.myself.busPort);

/** Attaches each planned replica that has no role yet. A planned master may have become a replica itself. */
export const replicaRequests = (shards: readonly PlannedShard<NodeReport>[]): Request[] =>
  shards.flatMap(({ master, replicas }) =>
    replicas
      .filter(({ view }) => hasNoRole(view.myself))
      .map((replica) => requestFor(replica, "REPLICATE", master.view.myself.masterId ?? idOf(master))),
  );

/** Gives each planned master the slots of its range that none of the `owners` has. */
export function slotRequests(
  shards: readonly PlannedShard<NodeReport>[],
  owners: readonly NodeLine[],
): Request[] {
  const taken = emptyBitmap();
  for (const { slots } of owners) addRanges(taken, slots);
  return shards.flatMap(({ master, slots }) => {
    const planned = emptyBitmap();
    addRanges(planned, [slots]);
    const free = slotRanges(differenceOf(planned, taken));
    const isMaster = master.view.myself.masterId === undefined;
    return isMaster && free.length > 0 ? requestFor(master, "ADDSLOTSRANGE", ...rangeWords(free)) : [];
  });
}

const send = (requests: readonly Request[]): FormationStage | undefined =>
  requests.length === 0 ? undefined : { kind: "send", requests };

const waitFor = (candidate: Candidate | undefined, reason: string): FormationStage | undefined =>
  candidate && { kind: "wait", reason: `${nameOf(candidate)} ${reason}` };

/** The first node meets all others, and gossip introduces those to each other. */
function meet(candidates: readonly Candidate[]): FormationStage | undefined {
  const [first, ...others] = candidates as readonly [Candidate, ...Candidate[]];
  const hasAddress = ({ view }: Candidate, node: Candidate): boolean =>
    view.nodes.some(({ id, connected }) => id === idOf(node) && connected);
  const requests = others.flatMap((node) => {
    if (!hasAddress(first, node)) return meetRequest(first, node);
    return hasAddress(node, first) ? [] : meetRequest(node, first);
  });
  const behind = candidates.find((each) => knownTo(each).length < candidates.length);
  return send(requests) ?? waitFor(behind, "does not know all other nodes yet");
}

function attach(
  candidates: readonly Candidate[],
  shards: readonly PlannedShard[],
): FormationStage | undefined {
  const replicas = shards.flatMap((shard) => shard.replicas);
  const countReplicas = ({ view }: Candidate): number =>
    view.nodes.filter(({ masterId }) => masterId !== undefined).length;
  // A node without `cluster-announce-ip` is known by the source address of its connections.
  const misplaced = shards.find(({ master, replicas: own }) =>
    own.some(
      ({ isLinked, view }) =>
        !isLinked && view.nodes.some(({ id, ip }) => id === idOf(master) && ip !== master.address.host),
    ),
  );
  return (
    send(replicaRequests(shards)) ??
    waitFor(misplaced?.master, "is known to its replica by another address: set its cluster-announce-ip") ??
    waitFor(
      replicas.find(({ isLinked }) => !isLinked),
      "has not synchronized with its master yet",
    ) ??
    waitFor(
      candidates.find((each) => countReplicas(each) < replicas.length),
      "does not know all replicas yet",
    )
  );
}

function assign(candidates: readonly Candidate[], shards: readonly PlannedShard[]): FormationStage {
  const requests = slotRequests(
    shards,
    candidates.map(({ view }) => view.myself),
  );
  const behind = candidates.find(({ view }) => !coversAllSlots(view));
  return send(requests) ?? waitFor(behind, "does not know all slot owners yet") ?? { kind: "done" };
}

export const coversAllSlots = ({ nodes }: NodeView): boolean =>
  countSlots(nodes.flatMap(({ slots }) => slots)) === SLOT_COUNT;
