// Adds a node to an HNSW graph. An insertion never disconnects a level, and never fails: without memory for a queue
// or for upper levels, the node only gets worse links.
import { equal } from "../base/bytes";
import { murmur64 } from "../base/murmur";
import { Graph, Vertex } from "./graph";
import { Links, MAX_LINKS } from "./links";
import { Candidate, Candidates } from "../heap/queue";
import { isNormalized } from "./metrics";
import { joinRing, startRing } from "./ring";
import { NO_NODE } from "./store";
import { Walk } from "./walk";

export const MAX_LEVELS: u32 = 12;
/** An insertion stops searching a level after it has compared this many bytes of vectors. */
const MAX_COMPARED_BYTES: u32 = 1 << 27;
/** The same limit for all vectors of a document together, because a write cannot be interrupted. */
const MAX_DOCUMENT_BYTES: u32 = 1 << 31;
/** A visit to a short vector takes as long as comparing this many bytes. */
const MIN_VISIT_BYTES: u32 = 512;
/**
 * Level 0 prunes less, which gives the same recall in fewer visits. The upper levels prune strictly,
 * to keep the long links between clusters.
 */
const BASE_SLACK: f32 = 1.1;
/** The distances from a node to its neighbours. */
const LENGTHS: usize = memory.data(MAX_LINKS << 2, 16);

/** Gives a node a vertex without levels or twins. Returns false if the node gets no links, because its vector is not finite. */
export function startVertex(graph: Graph, node: u32): bool {
  memory.fill(changetype<usize>(graph.vertex(node)), 0, offsetof<Vertex>());
  startRing(graph.vertices(), node);
  const square = graph.store.square(node);
  if (!isFinite(square)) return false;
  graph.vertex(node).inversion = <f32>min(max(1 / square, 1e-30), 1e30);
  return true;
}

/** Adds a node whose vector is in the store, and whose rows are reserved. Its document has `count` vectors. */
export function insertNode(graph: Graph, node: u32, count: u32): void {
  if (!startVertex(graph, node)) return;
  const vector = graph.store.vector(node);
  if (graph.entry == NO_NODE) {
    graph.addLevels(node, 1);
    graph.entry = node;
    return;
  }
  const walk = Walk.towards(graph, vector, node);
  const maxVisits =
    min(MAX_COMPARED_BYTES, MAX_DOCUMENT_BYTES / count) / max(graph.store.vectorBytes, MIN_VISIT_BYTES);
  findCandidates(walk, 0, maxVisits);
  const nearest = Candidates.id(walk.result(0));
  if (equal(vector, graph.store.vector(nearest), graph.store.vectorBytes))
    joinRing(graph.vertices(), node, nearest);
  else linkAllLevels(walk, node, maxVisits);
  walk.end();
}

/** Links from the bottom up, so that no descent meets the node itself. The walk has the candidates of level 0. */
function linkAllLevels(walk: Walk, node: u32, maxVisits: u32): void {
  const graph = walk.graph;
  const graphLevels = graph.vertex(graph.entry).levels;
  graph.addLevels(node, drawLevels(graph));
  const levels = graph.vertex(node).levels;
  for (let level: u32 = 0; level < min(levels, graphLevels); level++) {
    if (level != 0) findCandidates(walk, level, maxVisits);
    linkToCandidates(walk, node, level);
  }
  if (levels > graphLevels) graph.entry = node;
}

/** Each level has one in M nodes of the level below. The same writes give the same levels. */
function drawLevels(graph: Graph): u32 {
  graph.draws++;
  let bits = murmur64(changetype<usize>(graph) + offsetof<Graph>("draws"), sizeof<u32>(), 0);
  let levels: u32 = 1;
  for (; levels < MAX_LEVELS && bits % graph.m == 0; bits /= graph.m) levels++;
  return levels;
}

/** Leaves at least one node in the walk's results, nearest first. */
function findCandidates(walk: Walk, level: u32, maxVisits: u32): void {
  walk.begin(level, walk.graph.efConstruction);
  walk.findNodes(walk.visits + maxVisits);
}

/** SELECT-NEIGHBORS-HEURISTIC in the paper. Pruned candidates fill up to the minimum number of links. */
function linkToCandidates(walk: Walk, node: u32, level: u32): void {
  const graph = walk.graph;
  const links = graph.links(node, level);
  // Asking a full node for room costs a distance per link, so the number of attempts is limited.
  let attempts = graph.maxLinks();
  for (let i: u32 = 0; i < walk.resultCount() && links.count < graph.m && attempts != 0; i++) {
    if (isOccluded(graph, links, walk.result(i), level == 0 ? BASE_SLACK : 1)) continue;
    if (lacksDirection(graph, Candidates.id(walk.result(i)))) continue;
    tryLink(graph, node, walk.result(i), level);
    attempts--;
  }
  for (let i: u32 = 0; i < min(walk.resultCount(), graph.m) && links.count < graph.minLinks(); i++)
    if (!links.has(Candidates.id(walk.result(i)))) tryLink(graph, node, walk.result(i), level);
}

/** True if one of the node's neighbours is nearer to the candidate than the node is, by a factor of `slack`. */
function isOccluded(graph: Graph, links: Links, candidate: Candidate, slack: f32): bool {
  for (let i: u32 = 0; i < links.count; i++)
    if (slack * graph.distance(links.at(i), Candidates.id(candidate)) <= Candidates.distance(candidate))
      return true;
  return false;
}

/** A zero vector is nearer to a unit vector than most other unit vectors are, so a link to it would occlude them all. */
function lacksDirection(graph: Graph, node: u32): bool {
  return isNormalized(graph.store.metric) && graph.vertex(node).inversion > 2;
}

/** Links a node to a candidate, unless the candidate is full of better links. A node's first link always succeeds. */
function tryLink(graph: Graph, node: u32, candidate: Candidate, level: u32): void {
  const other = Candidates.id(candidate);
  if (!graph.hasRoom(other, level)) {
    const links = graph.links(other, level);
    graph.measure(other, links.nodes(), links.count, LENGTHS);
    const redundant = longestRedundantLink(graph, links, level, Candidates.distance(candidate));
    if (redundant != NO_NODE) graph.unlink(other, redundant, level);
    else if (graph.links(node, level).count == 0) divertShortestLink(graph, other, node, level);
    else return;
  }
  graph.link(node, other, level);
}

/**
 * Returns the farthest neighbour beyond `minLength` that can spare a link, and that stays reachable through another
 * neighbour. Returns NO_NODE if there is none. Expects `LENGTHS`.
 */
function longestRedundantLink(graph: Graph, links: Links, level: u32, minLength: f32): u32 {
  graph.clearMarks();
  for (let i: u32 = 0; i < links.count; i++) graph.visit(links.at(i));
  let longest = NO_NODE;
  let length = minLength;
  for (let i: u32 = 0; i < links.count; i++) {
    if (load<f32>(LENGTHS + (i << 2)) <= length) continue;
    const theirs = graph.links(links.at(i), level);
    if (theirs.count <= graph.minLinks() || !hasVisitedNode(graph, theirs)) continue;
    longest = links.at(i);
    length = load<f32>(LENGTHS + (i << 2));
  }
  return longest;
}

function hasVisitedNode(graph: Graph, links: Links): bool {
  for (let i: u32 = 0; i < links.count; i++) if (graph.isVisited(links.at(i))) return true;
  return false;
}

/** Links the nearest neighbour of `full` to `node` instead. Expects `LENGTHS`. */
function divertShortestLink(graph: Graph, full: u32, node: u32, level: u32): void {
  const neighbour = graph.links(full, level).nearest(LENGTHS);
  graph.unlink(full, neighbour, level);
  graph.link(node, neighbour, level);
}
