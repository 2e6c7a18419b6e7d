// The vectors of one field, and their documents. Each vector is a node. Nodes are numbered without gaps: the last
// node takes the number of a removed one, so a scan reads contiguous memory and removals free memory.
//
//   | VectorStore | vectors: Column | owners: Column | firstNodes: Column |
//
//   vectors     by node: the components
//   owners      by node: an `Owner`
//   firstNodes  by document: its first node + 1, or 0
import { Column } from "../columns/column";
import { alloc } from "../heap/heap";
import { distanceBetween, distancesToFour, squareOf, vectorBytesOf } from "./metrics";
import { Ring, joinRing, leaveRing, replaceInRing, startRing } from "./ring";

export const NO_NODE: u32 = 0xffffffff;
const COLUMNS: u32 = 3;
/** Receives prefetched data, so that no compiler removes the loads. */
const SINK: usize = memory.data(4, 4);

/** A node's document. The ring has that document's nodes, in order. */
@unmanaged
export class Owner extends Ring {
  doc: u32;
}

@unmanaged
export class VectorStore {
  metric: u32;
  vectorBytes: u32;
  count: u32;

  /** Returns 0 if out of memory. */
  static create(metric: u32, dimensions: u32): usize {
    const block = alloc(offsetof<VectorStore>() + COLUMNS * offsetof<Column>());
    if (block == 0) return 0;
    const created = changetype<VectorStore>(block);
    created.metric = metric;
    created.vectorBytes = vectorBytesOf(metric, dimensions);
    created.count = 0;
    created.vectors().init(created.vectorBytes);
    created.owners().init(offsetof<Owner>());
    created.firstNodes().init(sizeof<u32>());
    return block;
  }

  @inline vector(node: u32): usize {
    return this.vectors().at(node);
  }

  @inline owner(node: u32): Owner {
    return changetype<Owner>(this.owners().at(node));
  }

  /** Returns the squared length of a node's vector. */
  square(node: u32): f64 {
    return squareOf(this.metric, this.vector(node), this.vectorBytes);
  }

  /** Returns NO_NODE if the document has no vector. */
  @inline firstNode(doc: u32): u32 {
    return doc < this.firstNodes().capacity ? load<u32>(this.firstNodes().at(doc)) - 1 : NO_NODE;
  }

  /** Returns the number of a document's vectors. */
  countOf(doc: u32): u32 {
    const first = this.firstNode(doc);
    if (first == NO_NODE) return 0;
    let count: u32 = 1;
    for (let node = this.owner(first).next; node != first; node = this.owner(node).next) count++;
    return count;
  }

  /** Returns the work of comparing `count` vectors, in steps of some tens of nanoseconds. */
  @inline steps(count: u32): u32 {
    return count * (1 + (this.vectorBytes >> 8));
  }

  /** Returns the distance to the nearest vector of the document that has `member`. */
  leastDistance(target: usize, member: u32): f32 {
    let least: f32 = Infinity;
    let node = member;
    do {
      least = min(least, distanceBetween(this.metric, target, this.vector(node), this.vectorBytes));
      node = this.owner(node).next;
    } while (node != member);
    return least;
  }

  /** Writes an f32 at `distances` for each u32 at `nodes`, and further ones up to a multiple of four. */
  measure(metric: u32, target: usize, nodes: usize, count: u32, distances: usize): void {
    // The kernel reads one vector from each quarter of the list. In a scan, that gives four sequential streams,
    // which the processor prefetches. Four adjacent vectors take twice as long.
    const quarter = (count + 3) & ~3;
    const last = (count - 1) << 2;
    for (let at: u32 = 0; at < quarter; at += 4) {
      const a = this.vector(load<u32>(nodes + at));
      const b = this.vector(load<u32>(nodes + min(at + quarter, last)));
      const c = this.vector(load<u32>(nodes + min(at + 2 * quarter, last)));
      const d = this.vector(load<u32>(nodes + min(at + 3 * quarter, last)));
      const four = distancesToFour(metric, target, a, b, c, d, this.vectorBytes);
      v128.store32_lane(distances + at, four, 0);
      v128.store32_lane(distances + at + quarter, four, 1);
      v128.store32_lane(distances + at + 2 * quarter, four, 2);
      v128.store32_lane(distances + at + 3 * quarter, four, 3);
    }
  }

  /** Reads both ends of each vector, so that their cache and TLB misses overlap. WebAssembly has no prefetch. */
  prefetch(nodes: usize, count: u32): void {
    let bits: u32 = 0;
    for (let i: u32 = 0; i < count; i++) {
      const vector = this.vector(load<u32>(nodes + (i << 2)));
      bits |= load<u32>(vector) | load<u32>(vector + this.vectorBytes - 4);
    }
    store<u32>(SINK, bits);
  }

  /** Makes room for `count` further vectors of a document. Returns false if out of memory. */
  reserve(doc: u32, count: u32): bool {
    const nodes = this.count + count;
    return (
      this.vectors().reserve(nodes) && this.owners().reserve(nodes) && this.firstNodes().reserve(doc + 1)
    );
  }

  /** Adds a node to a document, after `reserve`. The caller writes its vector. */
  add(doc: u32): u32 {
    const node = this.count++;
    this.owner(node).doc = doc;
    startRing(this.owners(), node);
    if (this.firstNode(doc) == NO_NODE) this.setFirstNode(doc, node);
    else joinRing(this.owners(), node, this.firstNode(doc));
    return node;
  }

  /** Removes a node, and gives its number to the last node. */
  remove(node: u32): void {
    const owner = this.owner(node);
    if (this.firstNode(owner.doc) == node)
      this.setFirstNode(owner.doc, owner.next == node ? NO_NODE : owner.next);
    leaveRing(this.owners(), node);
    const last = --this.count;
    if (node == last) return;
    const movedDoc = this.owner(last).doc;
    memory.copy(this.vector(node), this.vector(last), this.vectorBytes);
    this.owner(node).doc = movedDoc;
    replaceInRing(this.owners(), last, node);
    if (this.firstNode(movedDoc) == last) this.setFirstNode(movedDoc, node);
  }

  /** For a store whose documents have the numbers of their only nodes: restores that after the removal of `node`. */
  renumberDocument(node: u32): void {
    if (node < this.count) {
      this.owner(node).doc = node;
      this.setFirstNode(node, node);
      this.setFirstNode(this.count, NO_NODE);
    }
    this.firstNodes().shrink(this.count);
  }

  /** Frees spare rows. An empty store keeps only its record. */
  shrink(): void {
    this.vectors().shrink(this.count);
    this.owners().shrink(this.count);
    if (this.count == 0) this.firstNodes().release();
  }

  relocateColumns(): void {
    for (let i: u32 = 0; i < COLUMNS; i++) this.column(i).relocate();
  }

  bytes(): f64 {
    return this.vectors().bytes() + this.owners().bytes() + this.firstNodes().bytes();
  }

  @inline private setFirstNode(doc: u32, node: u32): void {
    store<u32>(this.firstNodes().at(doc), node + 1);
  }

  @inline private vectors(): Column {
    return this.column(0);
  }

  @inline private owners(): Column {
    return this.column(1);
  }

  @inline private firstNodes(): Column {
    return this.column(2);
  }

  @inline private column(index: u32): Column {
    return changetype<Column>(changetype<usize>(this) + offsetof<VectorStore>() + index * offsetof<Column>());
  }
}
