// The storage of a hierarchical navigable small world graph (Malkov and Yashunin, 2018) over the nodes of a
// `VectorStore`. It differs from the paper in three ways:
//
// - Every link has a reverse link, so a removal finds all references to a node without a search or an allocation.
// - Of equal vectors ("twins"), only one has links. Many copies would otherwise fill each other's links.
// - Links are chosen by L2 distance under every metric. For IP, it is the distance between the inverted vectors
//   x / |x|², which links the long vectors that IP prefers to each other. For normalized vectors, these distances
//   have the order of COSINE and IP.
//
//   | Graph | vertices: Column | baseLinks: Column | marks: Column |
//
//   vertices   by node: a `Vertex`
//   baseLinks  by node: the `Links` of level 0
//   marks      by node: the number of the last walk that visited it
import { VECTOR_IP } from "../abi";
import { Column } from "../columns/column";
import { alloc, free, sizeOf } from "../heap/heap";
import { Links, MAX_M } from "./links";
import { distanceBetween, l2MetricOf } from "./metrics";
import { Ring, replaceInRing } from "./ring";
import { NO_NODE, VectorStore } from "./store";

/** With fewer links, a graph falls apart. */
const MIN_M: u32 = 4;
const MAX_EF_CONSTRUCTION: u32 = 1024;
const COLUMNS: u32 = 3;

/** A node's place in the graph. The ring has the node's twins. */
@unmanaged
export class Vertex extends Ring {
  /** The number of levels on which the node has links. 0 for a further twin, and for a vector that is not finite. */
  levels: u32;
  /** A block with the `Links` of the levels from 1 on, or 0. */
  upperLinks: usize;
  /** In a document's first node: the number of the last walk that found the document. */
  documentMark: u32;
  /** 1 / |x|², limited to a finite positive number. */
  inversion: f32;
}

@unmanaged
export class Graph {
  store: VectorStore;
  linkMetric: u32;
  m: u32;
  efConstruction: u32;
  /** The node on the top level at which walks start, or NO_NODE. */
  entry: u32;
  /** The number of nodes that have levels. */
  linkedCount: u32;
  /** The number of the current walk. */
  mark: u32;
  /** The number of levels drawn so far, which seeds the next draw. */
  draws: u32;
  upperBytes: u32;

  /** Returns 0 if out of memory. */
  static create(vectors: VectorStore, m: u32, efConstruction: u32): usize {
    const block = alloc(offsetof<Graph>() + COLUMNS * offsetof<Column>());
    if (block == 0) return 0;
    memory.fill(block, 0, offsetof<Graph>());
    const graph = changetype<Graph>(block);
    graph.store = vectors;
    graph.linkMetric = l2MetricOf(vectors.metric);
    graph.m = min(max(m, MIN_M), MAX_M);
    graph.setEfConstruction(efConstruction);
    graph.entry = NO_NODE;
    graph.vertices().init(offsetof<Vertex>());
    graph.baseLinks().init(graph.linksBytes());
    graph.marks().init(sizeof<u32>());
    return block;
  }

  setEfConstruction(ef: u32): void {
    this.efConstruction = min(max(ef, this.m), MAX_EF_CONSTRUCTION);
  }

  @inline vertex(node: u32): Vertex {
    return changetype<Vertex>(this.vertices().at(node));
  }

  @inline links(node: u32, level: u32): Links {
    assert(level < this.vertex(node).levels, "a link leads to a node below its level");
    if (level == 0) return changetype<Links>(this.baseLinks().at(node));
    return changetype<Links>(this.vertex(node).upperLinks + (level - 1) * this.linksBytes());
  }

  @inline maxLinks(): u32 {
    return 2 * this.m;
  }

  /** A node with fewer links gets further ones, even if the heuristic considers them redundant. */
  @inline minLinks(): u32 {
    return this.m >> 1;
  }

  @inline hasRoom(node: u32, level: u32): bool {
    return this.links(node, level).count < this.maxLinks();
  }

  /** Returns the length of a link between two nodes. */
  distance(a: u32, b: u32): f32 {
    const vectors = this.store;
    const distance = distanceBetween(
      this.linkMetric,
      vectors.vector(a),
      vectors.vector(b),
      vectors.vectorBytes,
    );
    return vectors.metric == VECTOR_IP ? this.invert(distance, a, b) : distance;
  }

  /** Like `distance` for each u32 at `nodes`. Writes the results like `VectorStore.measure`. */
  measure(from: u32, nodes: usize, count: u32, distances: usize): void {
    this.store.measure(this.linkMetric, this.store.vector(from), nodes, count, distances);
    if (this.store.metric != VECTOR_IP) return;
    for (let at: u32 = 0; at < count << 2; at += 4)
      store<f32>(distances + at, this.invert(load<f32>(distances + at), from, load<u32>(nodes + at)));
  }

  link(a: u32, b: u32, level: u32): void {
    assert(a != b && this.hasRoom(a, level) && this.hasRoom(b, level) && !this.links(a, level).has(b));
    this.links(a, level).add(b);
    this.links(b, level).add(a);
  }

  unlink(a: u32, b: u32, level: u32): void {
    this.links(a, level).remove(b);
    this.links(b, level).remove(a);
  }

  /** Makes all nodes unvisited. */
  clearMarks(): void {
    if (++this.mark != 0) return;
    for (let node: u32 = 0; node < this.marks().capacity; node++) store<u32>(this.marks().at(node), 0);
    for (let node: u32 = 0; node < this.store.count; node++) this.vertex(node).documentMark = 0;
    this.mark = 1;
  }

  @inline isVisited(node: u32): bool {
    return load<u32>(this.marks().at(node)) == this.mark;
  }

  /** Marks a node as visited. Returns false if it was already. */
  @inline visit(node: u32): bool {
    const at = this.marks().at(node);
    const isNew = load<u32>(at) != this.mark;
    store<u32>(at, this.mark);
    return isNew;
  }

  /** Gives a node empty levels: `levels` of them, or only one if out of memory. */
  addLevels(node: u32, levels: u32): void {
    const vertex = this.vertex(node);
    vertex.upperLinks = levels > 1 ? alloc((levels - 1) * this.linksBytes()) : 0;
    vertex.levels = vertex.upperLinks == 0 ? 1 : levels;
    if (vertex.upperLinks != 0) this.upperBytes += sizeOf(vertex.upperLinks);
    for (let level: u32 = 0; level < vertex.levels; level++) this.links(node, level).count = 0;
    this.linkedCount++;
  }

  /** Frees a node's levels. The reverse links are the caller's concern. */
  freeLevels(node: u32): void {
    const vertex = this.vertex(node);
    if (vertex.levels != 0) this.linkedCount--;
    if (vertex.upperLinks != 0) {
      this.upperBytes -= sizeOf(vertex.upperLinks);
      free(vertex.upperLinks);
    }
    vertex.levels = 0;
    vertex.upperLinks = 0;
  }

  /** Moves all links of `from` to `to`, which has no levels. */
  transferLevels(from: u32, to: u32): void {
    const source = this.vertex(from);
    const target = this.vertex(to);
    target.levels = source.levels;
    target.upperLinks = source.upperLinks;
    source.levels = 0;
    source.upperLinks = 0;
    memory.copy(this.baseLinks().at(to), this.baseLinks().at(from), this.linksBytes());
    for (let level: u32 = 0; level < target.levels; level++) {
      const links = this.links(to, level);
      for (let i: u32 = 0; i < links.count; i++) this.links(links.at(i), level).replace(from, to);
    }
    if (this.entry == from) this.entry = to;
  }

  /** Gives node `from` the number of the removed node `to`. */
  renumber(from: u32, to: u32): void {
    this.transferLevels(from, to);
    this.vertex(to).inversion = this.vertex(from).inversion;
    replaceInRing(this.vertices(), from, to);
  }

  /** Returns false if out of memory. */
  reserve(nodes: u32): bool {
    return this.vertices().reserve(nodes) && this.baseLinks().reserve(nodes) && this.marks().reserve(nodes);
  }

  /** Frees spare rows. An empty graph keeps only its record. */
  shrink(): void {
    for (let i: u32 = 0; i < COLUMNS; i++) this.column(i).shrink(this.store.count);
  }

  relocateColumns(): void {
    for (let i: u32 = 0; i < COLUMNS; i++) this.column(i).relocate();
  }

  bytes(): f64 {
    return this.vertices().bytes() + this.baseLinks().bytes() + this.marks().bytes() + this.upperBytes;
  }

  @inline vertices(): Column {
    return this.column(0);
  }

  /** Converts the squared distance between two nodes to that between their inverted vectors. */
  @inline private invert(distance: f32, a: u32, b: u32): f32 {
    return <f32>(<f64>distance * this.vertex(a).inversion * this.vertex(b).inversion);
  }

  @inline private baseLinks(): Column {
    return this.column(1);
  }

  @inline private marks(): Column {
    return this.column(2);
  }

  @inline private linksBytes(): u32 {
    return offsetof<Links>() + (this.maxLinks() << 2);
  }

  @inline private column(index: u32): Column {
    return changetype<Column>(changetype<usize>(this) + offsetof<Graph>() + index * offsetof<Column>());
  }
}
