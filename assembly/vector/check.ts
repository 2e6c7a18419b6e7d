// Consistency checks of a vector index.
import { equal } from "../base/bytes";
import { Graph } from "./graph";
import { VectorIndex } from "./index";
import { NO_NODE, VectorStore } from "./store";

export function checkVectorIndex(index: VectorIndex): void {
  checkOwners(index.store);
  if (index.hasGraph()) checkGraph(index.graph());
}

function checkOwners(vectors: VectorStore): void {
  for (let node: u32 = 0; node < vectors.count; node++) {
    const owner = vectors.owner(node);
    assert(owner.next < vectors.count && vectors.owner(owner.next).previous == node, "broken ring of nodes");
    assert(vectors.owner(owner.next).doc == owner.doc, "a ring has nodes of two documents");
    const first = vectors.firstNode(owner.doc);
    assert(first < vectors.count && vectors.owner(first).doc == owner.doc, "wrong first node");
  }
}

function checkGraph(graph: Graph): void {
  const vectors = graph.store;
  let linked: u32 = 0;
  let findable: u32 = 0;
  for (let node: u32 = 0; node < vectors.count; node++) {
    const vertex = graph.vertex(node);
    assert(vertex.next < vectors.count && graph.vertex(vertex.next).previous == node, "broken ring of twins");
    assert((vertex.upperLinks != 0) == vertex.levels > 1, "wrong upper links");
    if (!isFinite(vectors.square(node))) findable++;
    if (vertex.levels == 0) continue;
    linked++;
    findable += 1 + countTwins(graph, node);
    for (let level: u32 = 0; level < vertex.levels; level++) checkLinks(graph, node, level);
  }
  assert(linked == graph.linkedCount, "wrong number of linked nodes");
  assert(findable == vectors.count, "a node has neither links nor a linked twin");
  if (linked == 0) assert(graph.entry == NO_NODE, "an empty graph has an entry");
  else assert(graph.entry < vectors.count && graph.vertex(graph.entry).levels != 0, "wrong entry");
}

function countTwins(graph: Graph, node: u32): u32 {
  const vectors = graph.store;
  let count: u32 = 0;
  for (let twin = graph.vertex(node).next; twin != node; twin = graph.vertex(twin).next) {
    assert(graph.vertex(twin).levels == 0, "two twins have links");
    assert(equal(vectors.vector(node), vectors.vector(twin), vectors.vectorBytes), "twins differ");
    count++;
  }
  return count;
}

function checkLinks(graph: Graph, node: u32, level: u32): void {
  const links = graph.links(node, level);
  assert(links.count <= graph.maxLinks(), "too many links");
  for (let i: u32 = 0; i < links.count; i++) {
    const other = links.at(i);
    assert(other < graph.store.count && other != node && links.indexOf(other) == i, "invalid link");
    assert(graph.links(other, level).has(node), "a link has no reverse link");
  }
}
