// Lets tests use a vector index without a search index around it.
import { DefragBudget } from "../kinds/relocation";
import { VectorIndex } from "../vector/index";
import { NO_NODE } from "../vector/store";

export { checkVectorIndex } from "../vector/check";

/** The state of the current search. Callbacks have no closures. */
let offersEnd: usize = 0;
let docModulus: u32 = 1;
let stepsLeft: f64 = 0;

export function createVectors(
  algorithm: u32,
  metric: u32,
  dimensions: u32,
  m: u32,
  efConstruction: u32,
): usize {
  return VectorIndex.create(algorithm, metric, dimensions, m, efConstruction);
}

export function setVectors(index: VectorIndex, doc: u32, vectors: usize, count: u32): bool {
  return index.set(doc, vectors, count);
}

export function removeVectors(index: VectorIndex, doc: u32): void {
  index.remove(doc);
}

export function vectorDistance(index: VectorIndex, doc: u32, query: usize): f32 {
  index.prepareQuery(query);
  return index.distance(doc, query);
}

/**
 * Searches the documents whose ids are multiples of `modulus`, and writes each offer at `offers` as a u32 and an f32.
 * Returns the number of offers, or a negative status.
 */
export function searchVectors(
  index: VectorIndex,
  query: usize,
  ef: u32,
  modulus: u32,
  maxSteps: f64,
  offers: usize,
): i32 {
  offersEnd = offers;
  docModulus = modulus;
  stepsLeft = maxSteps;
  index.prepareQuery(query);
  const status = index.search(
    query,
    ef,
    (doc: u32): bool => doc % docModulus == 0,
    writeOffer,
    (steps: u32): bool => (stepsLeft -= steps) >= 0,
  );
  return status < 0 ? status : <i32>((offersEnd - offers) >> 3);
}

function writeOffer(doc: u32, distance: f32): void {
  store<u32>(offersEnd, doc);
  store<f32>(offersEnd, distance, 4);
  offersEnd += 8;
}

/** Returns the number of linked nodes that no path on level 0 reaches. `queue` has room for a u32 per node. */
export function unreachableVectors(index: VectorIndex, queue: usize): u32 {
  const graph = index.graph();
  if (graph.entry == NO_NODE) return 0;
  graph.clearMarks();
  graph.visit(graph.entry);
  store<u32>(queue, graph.entry);
  let reached: u32 = 1;
  for (let next: u32 = 0; next < reached; next++) {
    const links = graph.links(load<u32>(queue + (next << 2)), 0);
    for (let i: u32 = 0; i < links.count; i++)
      if (graph.visit(links.at(i))) store<u32>(queue + (reached++ << 2), links.at(i));
  }
  return graph.linkedCount - reached;
}

/** Sets the number of the graph's last walk, to test its overflow. */
export function setWalkNumber(index: VectorIndex, mark: u32): void {
  index.graph().mark = mark;
}

export function relocateVectors(index: VectorIndex, cursor: u32, budget: i32): u32 {
  DefragBudget.left = budget;
  return index.relocate(cursor);
}

export function releaseVectors(index: VectorIndex, budget: u32): bool {
  return index.release(budget);
}

export function vectorBytes(index: VectorIndex): f64 {
  return index.bytes();
}
