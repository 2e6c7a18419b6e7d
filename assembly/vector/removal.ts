// Removes a node from an HNSW graph, and repairs each level by linking the node's former neighbours to each other.
// A removal never disconnects a level, allocates nothing, and computes at most 2 × (2M)² distances per level.
import { Graph } from "./graph";
import { Links, MAX_LINKS } from "./links";
import { leaveRing } from "./ring";
import { NO_NODE } from "./store";

/** By former neighbour: its group. The members of a group are connected without the removed node. */
const GROUPS: usize = memory.data(MAX_LINKS);
/** By former neighbour: whether it has got a new link. */
const RELINKED: usize = memory.data(MAX_LINKS);
/** The former neighbours from which a partner is chosen, and their distances. */
const PARTNERS: usize = memory.data(offsetof<Links>() + (MAX_LINKS << 2), 4);
const DISTANCES: usize = memory.data(MAX_LINKS << 2, 16);

/** What a new link must achieve. */
const enum Goal {
  JoinGroups,
  ReplaceTwoLinks,
  AddLink,
}

/** Leaves the node without levels, and in no ring. */
export function removeNode(graph: Graph, node: u32): void {
  const vertex = graph.vertex(node);
  const twin = vertex.next;
  leaveRing(graph.vertices(), node);
  if (vertex.levels == 0) return;
  if (twin != node) return graph.transferLevels(node, twin);
  if (graph.entry == node) graph.entry = nextEntry(graph, node);
  for (let level: u32 = 0; level < vertex.levels; level++) {
    const orphans = graph.links(node, level);
    for (let i: u32 = 0; i < orphans.count; i++) graph.links(orphans.at(i), level).remove(node);
    repair(graph, orphans, level);
  }
  graph.freeLevels(node);
}

function nextEntry(graph: Graph, entry: u32): u32 {
  for (let level = graph.vertex(entry).levels; level-- != 0;) {
    const links = graph.links(entry, level);
    if (links.count != 0) return links.at(0);
  }
  return NO_NODE;
}

/** Reconnects the orphans, and then gives each about one link for the one it lost, which keeps the mean degree. */
function repair(graph: Graph, orphans: Links, level: u32): void {
  findGroups(graph, orphans, level);
  memory.fill(RELINKED, 0, orphans.count);
  for (let i: u32 = 0; i < orphans.count; i++) linkToNearest(graph, orphans, i, level, Goal.JoinGroups);
  for (let i: u32 = 1; i < orphans.count; i++) joinFirstGroup(graph, orphans, i, level);
  for (let i: u32 = 0; i < orphans.count; i++) {
    if (graph.links(orphans.at(i), level).count < graph.minLinks())
      linkToNearest(graph, orphans, i, level, Goal.AddLink);
    else if (!load<bool>(RELINKED + i)) linkToNearest(graph, orphans, i, level, Goal.ReplaceTwoLinks);
  }
}

function findGroups(graph: Graph, orphans: Links, level: u32): void {
  graph.clearMarks();
  for (let i: u32 = 0; i < orphans.count; i++) {
    store<u8>(GROUPS + i, <u8>i);
    graph.visit(orphans.at(i));
  }
  for (let i: u32 = 0; i < orphans.count; i++) {
    const links = graph.links(orphans.at(i), level);
    for (let j: u32 = 0; j < links.count; j++)
      if (graph.isVisited(links.at(j))) mergeGroups(orphans.count, i, orphans.indexOf(links.at(j)));
  }
}

function mergeGroups(count: u32, a: u32, b: u32): void {
  const kept = load<u8>(GROUPS + a);
  const merged = load<u8>(GROUPS + b);
  if (kept == merged) return;
  for (let at = GROUPS; at < GROUPS + count; at++) if (load<u8>(at) == merged) store<u8>(at, kept);
}

/** Joins the groups that remain because their orphans have no room. */
function joinFirstGroup(graph: Graph, orphans: Links, index: u32, level: u32): void {
  if (!meetsGoal(Goal.JoinGroups, 0, index)) return;
  const a = findRoom(graph, orphans.at(0), level);
  const b = findRoom(graph, orphans.at(index), level);
  if (a != b && !graph.links(a, level).has(b)) graph.link(a, b, level);
  mergeGroups(orphans.count, 0, index);
}

/** Follows a path from `start` to a node that has room for a link, and returns that node. */
function findRoom(graph: Graph, start: u32, level: u32): u32 {
  graph.clearMarks();
  let node = start;
  while (!graph.hasRoom(node, level)) {
    graph.visit(node);
    const links = graph.links(node, level);
    let i: u32 = 0;
    while (i < links.count && graph.isVisited(links.at(i))) i++;
    if (i < links.count) node = links.at(i);
    // All neighbours are on the path, so each link is part of a cycle.
    else graph.unlink(node, links.at(0), level);
  }
  return node;
}

/** Links the orphan at `index` to the nearest orphan that has room and meets the goal, if there is one. */
function linkToNearest(graph: Graph, orphans: Links, index: u32, level: u32, goal: Goal): void {
  const node = orphans.at(index);
  if (!graph.hasRoom(node, level)) return;
  const partners = changetype<Links>(PARTNERS);
  partners.count = 0;
  for (let i: u32 = 0; i < orphans.count; i++) {
    if (i == index || !meetsGoal(goal, index, i)) continue;
    const other = orphans.at(i);
    if (graph.hasRoom(other, level) && !graph.links(node, level).has(other)) partners.add(other);
  }
  if (partners.count == 0) return;
  graph.measure(node, partners.nodes(), partners.count, DISTANCES);
  const partner = partners.nearest(DISTANCES);
  graph.link(node, partner, level);
  const partnerIndex = orphans.indexOf(partner);
  mergeGroups(orphans.count, index, partnerIndex);
  store<bool>(RELINKED + index, true);
  store<bool>(RELINKED + partnerIndex, true);
}

function meetsGoal(goal: Goal, index: u32, partnerIndex: u32): bool {
  if (goal == Goal.JoinGroups) return load<u8>(GROUPS + index) != load<u8>(GROUPS + partnerIndex);
  return goal == Goal.AddLink || !load<bool>(RELINKED + partnerIndex);
}
