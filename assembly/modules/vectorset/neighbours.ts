// The graph as VLINKS and the RDB form show it. Redis expects links at every node, so each ring of twins
// (vector/graph.ts) appears as a chain on level 0, which starts at the twin that has the links.
import { Graph } from "../../vector/graph";

/**
 * Redis starts its searches at the first node with the most levels. If node 0 has no links, because its vector is not
 * finite, the entry therefore shows at least two levels.
 */
export function levelsOf(graph: Graph, node: u32): u32 {
  return max(graph.vertex(node).levels, node == graph.entry && !isFinite(graph.store.square(0)) ? 2 : 1);
}

export function neighbourCount(graph: Graph, node: u32, level: u32): u32 {
  const vertex = graph.vertex(node);
  const isChained = vertex.next != node && graph.vertex(vertex.next).levels == 0;
  return ownCount(graph, node, level) + u32(level == 0 && isChained);
}

export function neighbourAt(graph: Graph, node: u32, level: u32, index: u32): u32 {
  const vertex = graph.vertex(node);
  if (index == ownCount(graph, node, level)) return vertex.next;
  return vertex.levels == 0 ? vertex.previous : graph.links(node, level).at(index);
}

/** Returns the number of neighbours without the next twin. */
function ownCount(graph: Graph, node: u32, level: u32): u32 {
  const vertex = graph.vertex(node);
  if (vertex.levels == 0) return u32(vertex.previous != node);
  return level < vertex.levels ? graph.links(node, level).count : 0;
}
