// A best-first search on one level of an HNSW graph (SEARCH-LAYER in the paper). The caller decides what is a
// result: an insertion keeps nodes, and a query keeps the documents that its filter accepts. The queues are static,
// so only one walk exists at a time.
import { Scratch } from "../heap/scratch";
import { Graph } from "./graph";
import { MAX_LINKS } from "./links";
import { Candidate, Candidates, Queue } from "../heap/queue";
import { NO_NODE } from "./store";

/** The paper's greedy descent, of width 1, ends in a wrong cluster too often for a narrow search to recover. */
const DESCENT_WIDTH: u32 = 4;

/** The nodes whose links the walk has yet to follow. */
const frontier = changetype<Queue>(Scratch.at(memory.data(8192, 8), 8192));
/** The complements of the results, so that the farthest result is the least item. */
const results = changetype<Queue>(Scratch.at(memory.data(4096, 8), 4096));
/** The nodes that the last step visited, and their distances. */
const NODES: usize = memory.data(MAX_LINKS << 2, 16);
const DISTANCES: usize = memory.data(MAX_LINKS << 2, 16);

@unmanaged
export class Walk {
  graph: Graph;
  target: usize;
  /** In an insertion, the target's node: the walk then measures the lengths of links. In a query, NO_NODE. */
  targetNode: u32;
  level: u32;
  /** The number of results to keep. */
  width: u32;
  /** Once there are `width` results, the farthest one. */
  bound: Candidate;
  /** The number of nodes that the last step visited, and that all steps visited. */
  stepCount: u32;
  visits: u32;
  /** True if a queue could not grow, and has dropped an item. */
  isOutOfMemory: bool;

  /** Returns the walk for a target vector. The graph must have an entry. Call `end` afterwards. */
  static towards(graph: Graph, target: usize, targetNode: u32): Walk {
    const walk = changetype<Walk>(memory.data(offsetof<Walk>(), 8));
    walk.graph = graph;
    walk.target = target;
    walk.targetNode = targetNode;
    walk.visits = 0;
    walk.isOutOfMemory = false;
    return walk;
  }

  /** Descends to `level`, and makes the nearest node on the way the only node of the first step. */
  begin(level: u32, width: u32): void {
    const entry = this.graph.entry;
    store<u32>(NODES, entry);
    this.measure(1);
    let start = this.visited(0);
    for (let upper = this.graph.vertex(entry).levels - 1; upper > level; upper--) {
      this.restart(start, upper, DESCENT_WIDTH);
      this.findNodes(u32.MAX_VALUE);
      start = this.result(0);
    }
    this.restart(start, level, width);
  }

  /** Completes the walk with nodes as its results: at least one, nearest first. */
  findNodes(maxVisits: u32): void {
    do {
      for (let i: u32 = 0; i < this.stepCount; i++) {
        const candidate = this.visited(i);
        if (!this.isNear(candidate)) continue;
        this.follow(candidate);
        this.keep(candidate);
      }
    } while (this.visits < maxVisits && this.step());
    results.sort();
  }

  /** Visits the neighbours of the frontier's nearest node. Returns false if the walk is complete. */
  step(): bool {
    if (frontier.length == 0 || !this.isWithinBound(frontier.item(0))) return false;
    this.visitNeighbours(Candidates.id(frontier.takeLeast()));
    return true;
  }

  /** Returns a node of the last step. */
  @inline visited(index: u32): Candidate {
    return Candidates.of(load<f32>(DISTANCES + (index << 2)), load<u32>(NODES + (index << 2)));
  }

  /** True if a candidate is nearer than the farthest result, or if results are missing. */
  @inline isNear(candidate: Candidate): bool {
    return candidate >> 32 < this.bound >> 32;
  }

  /** Adds a node to the frontier. */
  @inline follow(node: Candidate): void {
    if (!frontier.insert(node)) this.isOutOfMemory = true;
  }

  /** Adds a result for which `isNear` is true, and drops the farthest one if there are too many. */
  keep(result: Candidate): void {
    if (this.isFull()) results.replaceLeast(~result);
    else if (!results.insert(~result)) this.isOutOfMemory = true;
    if (this.isFull()) this.bound = ~results.item(0);
  }

  @inline isFull(): bool {
    return results.count() == this.width;
  }

  @inline resultCount(): u32 {
    return results.count();
  }

  @inline result(index: u32): Candidate {
    return ~results.item(index);
  }

  end(): void {
    frontier.clear();
    results.clear();
  }

  @inline private isWithinBound(candidate: Candidate): bool {
    return candidate >> 32 <= this.bound >> 32;
  }

  private restart(start: Candidate, level: u32, width: u32): void {
    this.graph.clearMarks();
    this.graph.visit(Candidates.id(start));
    store<u32>(NODES, Candidates.id(start));
    store<f32>(DISTANCES, Candidates.distance(start));
    this.stepCount = 1;
    this.level = level;
    this.width = width;
    this.bound = u64.MAX_VALUE;
    frontier.length = results.length = 0;
  }

  private visitNeighbours(node: u32): void {
    const graph = this.graph;
    const links = graph.links(node, this.level);
    let count: u32 = 0;
    for (let i: u32 = 0; i < links.count; i++) {
      const neighbour = links.at(i);
      store<u32>(NODES + (count << 2), neighbour);
      count += u32(graph.visit(neighbour));
    }
    this.measure(count);
  }

  /** Makes the first `count` of NODES the last step. */
  private measure(count: u32): void {
    const vectors = this.graph.store;
    vectors.prefetch(NODES, count);
    if (this.targetNode == NO_NODE) vectors.measure(vectors.metric, this.target, NODES, count, DISTANCES);
    else this.graph.measure(this.targetNode, NODES, count, DISTANCES);
    this.stepCount = count;
    this.visits += count;
  }
}
