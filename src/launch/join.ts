// Forms a cluster from running nodes by sending them commands, like `redis-cli --cluster create`. Used by
// `slotmesh cluster` and by embedded clusters. In this file, a link is a client connection to a node, and a
// view is a node's parsed CLUSTER NODES reply.
//
// The steps are ordered so that the nodes converge quickly:
// 1. Give each node a distinct configEpoch, which avoids epoch collisions.
// 2. Assign the slots.
// 3. Have one node MEET all other nodes; gossip then introduces them to each other.
// 4. Attach the replicas to their masters.
//
// Each step checks the current state first, so an existing cluster is left unchanged and a partly formed
// cluster is completed.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { nowMs, pause } from "../io/clock.ts";
import { infoFields } from "../resp/info-fields.ts";
import { healthOf, isInSync } from "../admin/health/health.ts";
import { type CommandLink, isErrorReply, retryOn } from "../client/command-link.ts";
import {
  countSlots,
  checkView,
  isUnreachable,
  isBlank,
  type NodeLine,
  viewOf,
  signatureOf,
  splitSlots,
  type NodeView,
} from "../admin/node-view.ts";

export interface JoinOptions {
  readonly masters: number;
  /** Number of replicas per master. */
  readonly replicas: number;
  /** Timeout for the whole join. Closing the links aborts it earlier. */
  readonly timeoutMs: number;
}

export interface JoinedCluster {
  /** The topology that all nodes agree on. */
  readonly view: NodeView;
  /**
   * Nodes in the view to which the caller has no link, because they were added to the cluster later and are
   * managed externally. These nodes may be unreachable.
   */
  readonly externalNodes: readonly NodeLine[];
  /** False if the nodes already formed a cluster. */
  readonly created: boolean;
}

/** Initial polling interval. It grows up to `MAX_POLL_MS`, because polling slows the nodes down. */
const POLL_MS = 5;
const MAX_POLL_MS = 50;
const LOADING = "LOADING ";
/**
 * How long to wait for externally managed nodes once all other nodes are ready. The wait is short, because
 * their operator may start them only later.
 */
const EXTERNAL_NODE_WAIT_MS = 2000;

/**
 * Forms the cluster if necessary, and waits until it is ready. On timeout, rejects with an Error that
 * describes the unmet condition.
 * @param links one connection per node, the intended masters first
 */
export async function join(links: readonly CommandLink[], options: JoinOptions): Promise<JoinedCluster> {
  const deadlineMs = nowMs() + options.timeoutMs;
  const { views, members, joined } = await membersAmong(links, deadlineMs);
  const created = !isFormed(members);
  if (created) {
    await form(links, views, options, deadlineMs);
    return { ...(await untilAgreed(links, idsOf(views), deadlineMs)), created };
  }
  await reintroduce(joined, members, deadlineMs);
  return { ...(await untilAgreed(joined, idsOf(members), deadlineMs)), created };
}

/** Waits until the nodes of an existing cluster agree again. Rejects like `join`. */
export async function untilHealthy(links: readonly CommandLink[], timeoutMs: number): Promise<void> {
  const deadlineMs = nowMs() + timeoutMs;
  const { members, joined } = await membersAmong(links, deadlineMs);
  await untilAgreed(joined, idsOf(members), deadlineMs);
}

/** Returns the views of all nodes, plus the views and links of the nodes that are still cluster members. */
async function membersAmong(links: readonly CommandLink[], deadlineMs: number) {
  const views = await Promise.all(links.map((link) => retryOn(LOADING, deadlineMs, () => viewOf(link))));
  const members = views.filter((view) => isMember(view, views));
  return { views, members, joined: links.filter((_, i) => members.includes(views[i]!)) };
}

const idsOf = (views: readonly NodeView[]): ReadonlySet<string> =>
  new Set(views.map(({ myself }) => myself.id));

/**
 * Returns true if the node is a member of the cluster: another node lists it, and none of the nodes that it
 * lists has forgotten it.
 *
 * The second condition detects a node that `slotmesh drain` has removed, because a removed node keeps its old
 * list of nodes. For example, if A is removed and later B, then A still lists B. The first condition alone
 * would count B as a member.
 */
function isMember({ myself, nodes }: NodeView, views: readonly NodeView[]): boolean {
  if (views.length === 1) return true;
  const others = views.filter((other) => other.myself !== myself);
  const knowsThisNode = (other: NodeView): boolean => other.nodes.some(({ id }) => id === myself.id);
  const isForgotten = others.some(
    (other) => !knowsThisNode(other) && nodes.some(({ id }) => id === other.myself.id),
  );
  return !isForgotten && others.some(knowsThisNode);
}

/**
 * Returns true if the nodes already form a cluster: they know each other, every master among them owns slots,
 * and all slots have an owner. Nodes that were added later count as owners too.
 */
function isFormed(views: readonly NodeView[]): boolean {
  const ids = idsOf(views);
  const known = views.every(({ nodes }) => nodes.filter(({ id }) => ids.has(id)).length === ids.size);
  const externalNodes = (views[0]?.nodes ?? []).filter(({ id }) => !ids.has(id));
  const own = views.map(({ myself }) => myself);
  const slots = [...own, ...externalNodes].reduce((sum, node) => sum + countSlots(node.slots), 0);
  const isIdle = own.some((node) => node.masterId === undefined && node.slots.length === 0);
  // The slot count can exceed SLOT_COUNT: after a failover, two restarted nodes may both claim the same
  // slots. The nodes resolve that conflict themselves.
  return known && slots >= SLOT_COUNT && !isIdle;
}

async function form(
  links: readonly CommandLink[],
  views: readonly NodeView[],
  { masters }: JoinOptions,
  deadlineMs: number,
): Promise<void> {
  const taken = ownedSlots(views);
  const ranges = splitSlots(masters);
  await Promise.all(
    links.map(async (link, i) => {
      const view = views[i]!;
      if (isBlank(view)) await link.ask("CLUSTER", "SET-CONFIG-EPOCH", i + 1);
      const range = ranges[i];
      if (range === undefined || view.myself.masterId !== undefined) return;
      const free = unassignedRanges(taken, range.start, range.end);
      if (free.length > 0) await link.ask("CLUSTER", "ADDSLOTSRANGE", ...free);
    }),
  );
  await meetOthers(links, views, 0, deadlineMs); // gossip introduces the other nodes to each other
  await Promise.all(
    links.slice(masters).map(async (link, i) => {
      const master = views[i % masters]!.myself;
      const { myself } = views[masters + i]!;
      if (myself.masterId !== undefined || myself.slots.length > 0) return;
      // The replica knows its master only after gossip has introduced them.
      const id = master.masterId ?? master.id;
      await retryOn("ERR Unknown node", deadlineMs, () => link.ask("CLUSTER", "REPLICATE", id));
    }),
  );
}

function ownedSlots(views: readonly NodeView[]): Uint8Array {
  const taken = new Uint8Array(SLOT_COUNT);
  for (const { nodes } of views) {
    for (const { slots } of nodes) for (const { start, end } of slots) taken.fill(1, start, end + 1);
  }
  return taken;
}

/** Returns the unassigned slot ranges between `start` and `end`, as a flat list `start end start end ...`. */
function unassignedRanges(taken: Uint8Array, start: number, end: number): number[] {
  const runs: number[] = [];
  for (let slot = start; slot <= end; slot++) {
    if (taken[slot] !== 0) continue;
    const first = slot;
    while (slot < end && taken[slot + 1] === 0) slot++;
    runs.push(first, slot);
  }
  return runs;
}

/**
 * If any node restarted on a different port than its peers remember, makes every node MEET every other node.
 * Gossip alone updates the address of a known node only after that node is suspected to have failed.
 */
async function reintroduce(
  links: readonly CommandLink[],
  views: readonly NodeView[],
  deadlineMs: number,
): Promise<void> {
  const portOf = new Map(links.map((link, i) => [views[i]!.myself.id, link.target.port]));
  const moved = views.some(({ nodes }) => nodes.some(({ id, port }) => portOf.get(id) !== port));
  if (moved) await Promise.all(links.map((_, i) => meetOthers(links, views, i, deadlineMs)));
}

/** Sends CLUSTER MEET for every other node to the node at index `from`. */
async function meetOthers(
  links: readonly CommandLink[],
  views: readonly NodeView[],
  from: number,
  deadlineMs: number,
): Promise<void> {
  const meetings = links.map(async ({ target: { host, port } }, i) => {
    if (i === from) return;
    const { busPort } = views[i]!.myself;
    await retryOn(LOADING, deadlineMs, () => links[from]!.ask("CLUSTER", "MEET", host, port, busPort));
  });
  await Promise.all(meetings);
}

type Agreement = Pick<JoinedCluster, "view" | "externalNodes">;

/**
 * Waits until all nodes report the same complete topology and every replica is in sync with its master. On
 * timeout, rejects with an Error that describes the unmet condition.
 * @param ids the node IDs that correspond to `links`
 */
async function untilAgreed(
  links: readonly CommandLink[],
  ids: ReadonlySet<string>,
  deadlineMs: number,
): Promise<Agreement> {
  let externalDeadlineMs = Infinity;
  for (let waitMs = POLL_MS; ; waitMs = Math.min(waitMs * 1.3, MAX_POLL_MS)) {
    const found = await checkAgreement(links, ids);
    const ms = nowMs();
    if (typeof found !== "string") {
      externalDeadlineMs = Math.min(externalDeadlineMs, ms + EXTERNAL_NODE_WAIT_MS);
      if (!found.externalNodes.some(isUnreachable) || ms > externalDeadlineMs) return found;
    } else if (ms > deadlineMs) throw new Error(`the cluster is not ready: ${found}`);
    await pause(waitMs);
  }
}

/**
 * Checks whether all nodes are ready and agree. Queries the nodes in batches of one, two, four and so on, and
 * stops at the first node that is not ready. Fewer requests leave the nodes more CPU time to converge.
 * @returns the agreed topology, or a description of the unmet condition
 */
async function checkAgreement(
  links: readonly CommandLink[],
  ids: ReadonlySet<string>,
): Promise<Agreement | string> {
  let first: NodeView | undefined;
  for (let at = 0; at < links.length; at = 2 * at + 1) {
    const batch = links.slice(at, 2 * at + 1);
    const reports = await Promise.all(batch.map(queryUnlessLoading));
    for (const [i, found] of reports.entries()) {
      if (found === undefined) return `port ${batch[i]!.target.port} is loading its dataset`;
      first ??= found.view;
      const problem = checkNodeReady(found, first, ids);
      if (problem !== undefined) return problem;
    }
  }
  if (first === undefined) return "there are no nodes";
  return { view: first, externalNodes: first.nodes.filter(({ id }) => !ids.has(id)) };
}

interface NodeReport {
  readonly view: NodeView;
  readonly info: string;
  readonly replication: string;
  /** The reply to CLUSTER SLOTS, as JSON text. */
  readonly slots: string;
}

/** Queries a node. Returns undefined if it replies with LOADING, as a replica does during a full sync. */
async function queryUnlessLoading(link: CommandLink): Promise<NodeReport | undefined> {
  try {
    return await queryNode(link);
  } catch (reason) {
    if (isErrorReply(reason, LOADING)) return undefined;
    throw reason;
  }
}

async function queryNode(link: CommandLink): Promise<NodeReport> {
  const [view, info] = await Promise.all([viewOf(link), link.text("CLUSTER", "INFO")]);
  const hasReplicas = view.nodes.some(({ masterId }) => masterId !== undefined);
  if (!hasReplicas) return { view, info, replication: "", slots: "" };
  const [replication, slots] = await Promise.all([
    link.text("INFO", "replication"),
    link.ask("CLUSTER", "SLOTS"),
  ]);
  return { view, info, replication, slots: JSON.stringify(slots) };
}

/**
 * Returns the reason why a node is not ready, or undefined. Ignores conditions that depend on an unreachable,
 * externally managed node.
 * @param first the first node's view, which every node must agree with
 */
function checkNodeReady(
  { view, info, replication, slots }: NodeReport,
  first: NodeView,
  ids: ReadonlySet<string>,
): string | undefined {
  const { myself, nodes } = view;
  const nodeName = `port ${myself.port}`;
  const problem = checkView(view, ids);
  if (problem !== undefined) return problem;
  if (signatureOf(view) !== signatureOf(first))
    return `${nodeName} disagrees with the others about roles or slots`;
  const unreachable = new Set(
    nodes.filter((node) => !ids.has(node.id) && isUnreachable(node)).map(({ id }) => id),
  );
  if (unreachable.size === 0 && !info.includes("cluster_state:ok"))
    return `${nodeName} reports cluster_state:fail`;
  const replicas = nodes.filter(({ id, masterId }) => masterId !== undefined && !unreachable.has(id));
  if (myself.masterId === undefined) {
    const wanted = replicas.filter(({ masterId }) => masterId === myself.id).length;
    const online = replication.match(/^slave\d+:.*state=online/gm)?.length ?? 0;
    if (online < wanted) return `${nodeName} has ${online} of ${wanted} replicas online`;
  } else if (!unreachable.has(myself.masterId) && !isInSync(healthOf(infoFields(replication)))) {
    return `${nodeName} is not in sync with its master`;
  }
  const unlisted = replicas.find(({ id, masterId }) => !unreachable.has(masterId!) && !slots.includes(id));
  return unlisted && `${nodeName} does not list port ${unlisted.port} in CLUSTER SLOTS`;
}
