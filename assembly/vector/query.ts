// Finds the documents near a query vector, by an exact scan or by a walk through an HNSW graph.
import { Graph } from "./graph";
import { Links } from "./links";
import { Candidate, Candidates } from "../heap/queue";
import { NO_NODE, VectorStore } from "./store";
import { Walk } from "./walk";

export const VECTOR_DONE = 0;
export const VECTOR_NO_MEMORY = -1;
export const VECTOR_OVERDUE = -2;
/** A walk has offered nothing, because a scan is cheaper or finds more. */
const NEEDS_SCAN = 1;

export type Accepts = (doc: u32) => bool;
export type Offer = (doc: u32, distance: f32) => void;
/** Accounts for steps of work (`VectorStore.steps`). Returns false if the search must stop. */
export type Spend = (steps: u32) => bool;

/** Up to this number of vectors, a search is exact. */
const MAX_SCANNED_VECTORS: u32 = 1000;
const BATCH_NODES: u32 = 256;
const BATCH: usize = memory.data(offsetof<Links>() + (BATCH_NODES << 2), 4);
const DISTANCES: usize = memory.data(BATCH_NODES << 2, 16);

/** Offers every accepted document. */
export function scanStore(
  vectors: VectorStore,
  query: usize,
  accepts: Accepts,
  offer: Offer,
  spend: Spend,
): i32 {
  const batch = changetype<Links>(BATCH);
  batch.count = 0;
  for (let node: u32 = 0; node < vectors.count; node++) {
    const owner = vectors.owner(node);
    if (owner.next == node) {
      if (accepts(owner.doc)) batch.add(node);
      if (batch.count == BATCH_NODES) offerBatch(vectors, query, batch, offer);
    } else if (vectors.firstNode(owner.doc) == node && accepts(owner.doc)) {
      offer(owner.doc, vectors.leastDistance(query, node));
      if (!spend(vectors.steps(vectors.countOf(owner.doc)))) return VECTOR_OVERDUE;
    }
    if ((node + 1) % BATCH_NODES == 0 && !spend(vectors.steps(BATCH_NODES))) return VECTOR_OVERDUE;
  }
  offerBatch(vectors, query, batch, offer);
  return VECTOR_DONE;
}

function offerBatch(vectors: VectorStore, query: usize, batch: Links, offer: Offer): void {
  vectors.measure(vectors.metric, query, batch.nodes(), batch.count, DISTANCES);
  for (let i: u32 = 0; i < batch.count; i++)
    offer(vectors.owner(batch.at(i)).doc, load<f32>(DISTANCES + (i << 2)));
  batch.count = 0;
}

/** Offers the `ef` nearest accepted documents that a walk finds, or else all accepted documents. */
export function searchGraph(
  graph: Graph,
  query: usize,
  ef: u32,
  accepts: Accepts,
  offer: Offer,
  spend: Spend,
): i32 {
  const vectors = graph.store;
  if (vectors.count > MAX_SCANNED_VECTORS && ef < vectors.count >> 3 && graph.entry != NO_NODE) {
    const walk = Walk.towards(graph, query, NO_NODE);
    const status = findDocuments(walk, max(ef, 1), accepts, spend);
    for (let i: u32 = 0; status == VECTOR_DONE && i < walk.resultCount(); i++)
      offer(Candidates.id(walk.result(i)), Candidates.distance(walk.result(i)));
    walk.end();
    if (status != NEEDS_SCAN) return status;
  }
  return scanStore(vectors, query, accepts, offer, spend);
}

/** The walk passes through the nodes of rejected documents, so a filter cannot cut the graph into pieces. */
function findDocuments(walk: Walk, ef: u32, accepts: Accepts, spend: Spend): i32 {
  const maxVisits = walk.graph.store.count >> 1;
  let paidVisits: u32 = 0;
  walk.begin(0, ef);
  do {
    for (let i: u32 = 0; i < walk.stepCount; i++) {
      const candidate = walk.visited(i);
      if (!walk.isNear(candidate)) continue;
      walk.follow(candidate);
      keepTwins(walk, candidate, accepts);
    }
    if (walk.isOutOfMemory) return VECTOR_NO_MEMORY;
    if (!spend(walk.graph.store.steps(walk.visits - paidVisits))) return VECTOR_OVERDUE;
    paidVisits = walk.visits;
    if (walk.visits > maxVisits) return NEEDS_SCAN;
  } while (walk.step());
  return walk.isFull() ? VECTOR_DONE : NEEDS_SCAN;
}

/** Keeps the documents of a node and of its twins, for as long as they are near enough. */
function keepTwins(walk: Walk, candidate: Candidate, accepts: Accepts): void {
  const first = Candidates.id(candidate);
  let node = first;
  while (true) {
    keepDocument(walk, node, Candidates.distance(candidate), accepts);
    // Most graphs have no twins, and the test saves a cache miss.
    if (walk.graph.linkedCount == walk.graph.store.count) return;
    node = walk.graph.vertex(node).next;
    if (node == first || !walk.isNear(candidate)) return;
    walk.visits++;
  }
}

function keepDocument(walk: Walk, node: u32, distance: f32, accepts: Accepts): void {
  const graph = walk.graph;
  const owner = graph.store.owner(node);
  const hasSeveral = owner.next != node;
  if (hasSeveral) {
    const vertex = graph.vertex(graph.store.firstNode(owner.doc));
    if (vertex.documentMark == graph.mark) return;
    vertex.documentMark = graph.mark;
  }
  if (!accepts(owner.doc)) return;
  if (hasSeveral) walk.visits += graph.store.countOf(owner.doc);
  walk.keep(Candidates.of(hasSeveral ? graph.store.leastDistance(walk.target, node) : distance, owner.doc));
}
