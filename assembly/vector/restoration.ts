// Restores a saved HNSW graph node by node, which is much faster than inserting the nodes again. The saved graph is
// untrusted, and may have more links than this one has room for. A link is therefore only a suggestion, which is taken
// when its second node arrives. At the end, the nodes that a walk cannot reach are inserted again.
import { equal } from "../base/bytes";
import { Graph } from "./graph";
import { MAX_LEVELS, insertNode, startVertex } from "./insertion";
import { mergeRings, startRing } from "./ring";
import { NO_NODE } from "./store";

/** Adds the store's last node without links. A further twin has 0 levels. */
export function restoreNode(graph: Graph, node: u32, levels: u32): void {
  if (!startVertex(graph, node) || levels == 0) return;
  graph.addLevels(node, min(levels, MAX_LEVELS));
  if (graph.entry == NO_NODE || graph.vertex(node).levels > graph.vertex(graph.entry).levels)
    graph.entry = node;
}

/** Links the last node to an earlier one, if the graph's invariants allow that. A further twin joins the other's ring. */
export function restoreLink(graph: Graph, node: u32, earlier: u32, level: u32): void {
  const levels = min(graph.vertex(node).levels, graph.vertex(earlier).levels);
  if (level < levels) {
    const hasRoom = graph.hasRoom(node, level) && graph.hasRoom(earlier, level);
    if (hasRoom && !graph.links(node, level).has(earlier)) graph.link(node, earlier, level);
  } else if (levels == 0 && level == 0) {
    const vectors = graph.store;
    if (equal(vectors.vector(node), vectors.vector(earlier), vectors.vectorBytes))
      mergeRings(graph.vertices(), node, earlier);
  }
}

/** Returns false if the graph is invalid, because two twins have links. */
export function finishRestoration(graph: Graph): bool {
  const count = graph.store.count;
  graph.draws = count;
  if (!visitReachable(graph)) return false;
  for (let node: u32 = 0; node < count; node++) if (!graph.isVisited(node)) isolate(graph, node);
  // A narrow search limits the time that a payload without links can take.
  graph.setEfConstruction(graph.maxLinks());
  for (let node: u32 = 0; node < count; node++) {
    const vertex = graph.vertex(node);
    if (vertex.levels == 0 && vertex.next == node) insertNode(graph, node, 1);
  }
  return true;
}

/** Visits the entry's part of level 0, and the twins. The stack is a list through `documentMark`, so it needs no memory. */
function visitReachable(graph: Graph): bool {
  graph.clearMarks();
  let top = graph.entry;
  if (top == NO_NODE) return true;
  graph.visit(top);
  graph.vertex(top).documentMark = NO_NODE;
  while (top != NO_NODE) {
    const node = top;
    top = graph.vertex(node).documentMark;
    graph.vertex(node).documentMark = 0;
    for (let twin = graph.vertex(node).next; twin != node; twin = graph.vertex(twin).next) {
      if (graph.vertex(twin).levels != 0) return false;
      graph.visit(twin);
    }
    const links = graph.links(node, 0);
    for (let i: u32 = 0; i < links.count; i++) {
      if (!graph.visit(links.at(i))) continue;
      graph.vertex(links.at(i)).documentMark = top;
      top = links.at(i);
    }
  }
  return true;
}

/** The node's twins are unreachable too, so its ring needs no repair. */
function isolate(graph: Graph, node: u32): void {
  for (let level: u32 = 0; level < graph.vertex(node).levels; level++) {
    const links = graph.links(node, level);
    while (links.count != 0) graph.unlink(node, links.at(0), level);
  }
  graph.freeLevels(node);
  startRing(graph.vertices(), node);
}
