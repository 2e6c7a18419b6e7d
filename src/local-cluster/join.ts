// Forms a local cluster from running nodes, and waits until it is ready. Used by `slotmesh cluster` and by
// embedded clusters. In this file, a link is a client connection to a node.
//
// The requests come from admin/formation/plan.ts, and depend on the nodes' current state. So an existing cluster
// is left unchanged, and a partly formed cluster is completed. The slots are assigned before the nodes meet, so
// that the first heartbeats already carry them.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import {
  epochRequests,
  meetRequest,
  planLocalShards,
  replicaRequests,
  type Request,
  slotRequests,
} from "../admin/formation/plan.ts";
import { countOnline, healthOf, isInSync } from "../admin/health/health.ts";
import {
  checkView,
  countSlots,
  hasNoRole,
  idOf,
  isUnreachable,
  knows,
  type NodeLine,
  type NodeReport,
  type NodeView,
  signatureOf,
  viewOf,
} from "../admin/node-view.ts";
import { type CommandLink, retryOn } from "../client/command-link.ts";
import { ignoreLoading } from "../client/errors.ts";
import { readInfo, readClusterInfo } from "../client/info.ts";
import { steadyMs } from "../io/clock.ts";
import { backoff, pollUntil } from "../io/time/polling.ts";
import { type Info, isClusterOk } from "../resp/info-fields.ts";

export interface JoinOptions {
  readonly masters: number;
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

/** The interval grows, because polling slows the nodes down. */
const POLL_INTERVAL_MS = backoff(5, 1.3, 50);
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
  const deadlineMs = steadyMs() + options.timeoutMs;
  const nodes = await readNodes(links, deadlineMs);
  const members = nodes.filter((node) => isMember(node, nodes));
  const created = !isFormed(members);
  for (const requests of created ? planFormation(nodes, options.masters) : [planReintroduction(members)])
    await Promise.all(requests.map((request) => send(request, links, deadlineMs)));
  return { ...(await untilAgreed(created ? nodes : members, deadlineMs)), created };
}

/** Waits until the nodes of an existing cluster agree again. Rejects like `join`. */
export async function untilHealthy(links: readonly CommandLink[], timeoutMs: number): Promise<void> {
  const deadlineMs = steadyMs() + timeoutMs;
  const nodes = await readNodes(links, deadlineMs);
  const members = nodes.filter((node) => isMember(node, nodes));
  await untilAgreed(members, deadlineMs);
}

interface LinkedNode extends NodeReport {
  readonly link: CommandLink;
}

function readNodes(links: readonly CommandLink[], deadlineMs: number): Promise<LinkedNode[]> {
  const read = async (link: CommandLink): Promise<LinkedNode> => ({
    link,
    address: link.target,
    view: await viewOf(link),
  });
  return Promise.all(links.map((link) => retryOn(LOADING, deadlineMs, () => read(link))));
}

/** A replica knows its master only after gossip has introduced them. */
function send(
  { address, words }: Request,
  links: readonly CommandLink[],
  deadlineMs: number,
): Promise<unknown> {
  const link = links.find(({ target }) => target === address)!;
  return retryOn(words.includes("REPLICATE") ? "ERR Unknown node" : LOADING, deadlineMs, () =>
    link.ask(...words),
  );
}

/**
 * Returns true if the node is a member of the cluster: another node lists it, and none of the nodes that it
 * lists has forgotten it.
 *
 * The second condition detects a node that `slotmesh drain` has removed, because a removed node keeps its old
 * list of nodes. For example, if A is removed and later B, then A still lists B. The first condition alone
 * would count B as a member.
 */
function isMember(node: NodeReport, nodes: readonly NodeReport[]): boolean {
  const others = nodes.filter((other) => other !== node);
  const isForgotten = others.some((other) => knows(node, other) && !knows(other, node));
  return others.length === 0 || (!isForgotten && others.some((other) => knows(other, node)));
}

/**
 * Returns true if the nodes already form a cluster: they know each other, every master among them owns slots,
 * and all slots have an owner. Nodes that were added later count as owners too.
 */
function isFormed(nodes: readonly NodeReport[]): boolean {
  const ids = new Set(nodes.map(idOf));
  const known = nodes.every(({ view }) => view.nodes.filter(({ id }) => ids.has(id)).length === ids.size);
  const externalNodes = (nodes[0]?.view.nodes ?? []).filter(({ id }) => !ids.has(id));
  const own = nodes.map(({ view }) => view.myself);
  const slotCount = countSlots([...own, ...externalNodes].flatMap(({ slots }) => slots));
  // The slot count can exceed SLOT_COUNT: after a failover, two restarted nodes may both claim the same
  // slots. The nodes resolve that conflict themselves.
  return known && slotCount >= SLOT_COUNT && !own.some(hasNoRole);
}

/** Returns the requests of each stage. The first node meets the others, and gossip introduces those to each other. */
function planFormation(nodes: readonly NodeReport[], masters: number): Request[][] {
  const shards = planLocalShards(nodes, masters);
  const lines = nodes.flatMap(({ view }) => view.nodes);
  return [
    [...epochRequests(nodes), ...slotRequests(shards, lines)],
    nodes.slice(1).map((node) => meetRequest(nodes[0]!, node)),
    replicaRequests(shards),
  ];
}

/**
 * If any node restarted at a different address than its peers remember, makes every node MEET every other node.
 * Gossip alone updates the address of a known node only after that node is suspected to have failed.
 */
function planReintroduction(nodes: readonly NodeReport[]): Request[] {
  const byId = new Map(nodes.map((node) => [idOf(node), node]));
  const isCurrent = ({ view }: NodeReport): boolean =>
    view.nodes.every(({ id, ip, port, busPort }) => {
      const node = byId.get(id);
      if (node?.address.port !== port || node.view.myself.busPort !== busPort) return false;
      return node.address.host === ip || id === view.myself.id;
    });
  if (nodes.every(isCurrent)) return [];
  return nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => meetRequest(from, to)));
}

type Agreement = Pick<JoinedCluster, "view" | "externalNodes">;

/**
 * Waits until all nodes report the same complete topology and every replica is in sync with its master. On
 * timeout, rejects with an Error that describes the unmet condition.
 */
async function untilAgreed(nodes: readonly LinkedNode[], deadlineMs: number): Promise<Agreement> {
  let externalDeadlineMs = Infinity;
  const check = async (): Promise<Agreement | false> => {
    const found = await checkAgreement(nodes);
    if (typeof found !== "string") {
      externalDeadlineMs = Math.min(externalDeadlineMs, steadyMs() + EXTERNAL_NODE_WAIT_MS);
      return (!found.externalNodes.some(isUnreachable) || steadyMs() > externalDeadlineMs) && found;
    }
    if (steadyMs() > deadlineMs) throw new Error(`the cluster is not ready: ${found}`);
    return false;
  };
  return (await pollUntil(check, { intervalMs: POLL_INTERVAL_MS }))!;
}

/**
 * Checks whether all nodes are ready and agree. Queries the nodes in batches of one, two, four and so on, and
 * stops at the first node that is not ready. Fewer requests leave the nodes more CPU time to converge.
 * @returns the agreed topology, or a description of the unmet condition
 */
async function checkAgreement(nodes: readonly LinkedNode[]): Promise<Agreement | string> {
  const ids = new Set(nodes.map(idOf));
  let first: NodeView | undefined;
  for (let at = 0; at < nodes.length; at = 2 * at + 1) {
    const batch = nodes.slice(at, 2 * at + 1);
    // A replica replies with LOADING during a full sync.
    const reports = await Promise.all(batch.map(({ link }) => queryNode(link).catch(ignoreLoading)));
    for (const [i, found] of reports.entries()) {
      if (found === undefined) return `port ${batch[i]!.address.port} is loading its dataset`;
      first ??= found.view;
      const problem = checkNodeReady(found, first, ids);
      if (problem !== undefined) return problem;
    }
  }
  if (first === undefined) return "there are no nodes";
  return { view: first, externalNodes: first.nodes.filter(({ id }) => !ids.has(id)) };
}

interface NodeState {
  readonly view: NodeView;
  readonly isOk: boolean;
  readonly replication: Info;
  /** The reply to CLUSTER SLOTS, as JSON text. */
  readonly slots: string;
}

async function queryNode(link: CommandLink): Promise<NodeState> {
  const [view, isOk] = await Promise.all([viewOf(link), readClusterInfo(link).then(isClusterOk)]);
  const hasReplicas = view.nodes.some(({ masterId }) => masterId !== undefined);
  if (!hasReplicas) return { view, isOk, replication: new Map(), slots: "" };
  const [replication, slots] = await Promise.all([
    readInfo(link, "replication"),
    link.ask("CLUSTER", "SLOTS"),
  ]);
  return { view, isOk, replication, slots: JSON.stringify(slots) };
}

/**
 * Returns the reason why a node is not ready, or undefined. Ignores conditions that depend on an unreachable,
 * externally managed node.
 * @param first the first node's view, which every node must agree with
 */
function checkNodeReady(
  { view, isOk, replication, slots }: NodeState,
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
  if (unreachable.size === 0 && !isOk) return `${nodeName} reports cluster_state:fail`;
  const replicas = nodes.filter(({ id, masterId }) => masterId !== undefined && !unreachable.has(id));
  if (myself.masterId === undefined) {
    const wanted = replicas.filter(({ masterId }) => masterId === myself.id).length;
    const online = countOnline(replication);
    if (online < wanted) return `${nodeName} has ${online} of ${wanted} replicas online`;
  } else if (!unreachable.has(myself.masterId)) {
    const health = healthOf(replication);
    if (!isInSync(health)) return `${nodeName} ${health.problem!.text}`;
  }
  const unlisted = replicas.find(({ id, masterId }) => !unreachable.has(masterId!) && !slots.includes(id));
  return unlisted && `${nodeName} does not list port ${unlisted.port} in CLUSTER SLOTS`;
}
