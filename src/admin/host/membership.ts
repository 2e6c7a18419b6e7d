// Makes a host's nodes members of the cluster. Each step surveys the nodes and sends the requests that are still
// missing, so a host can crash at any point. A host never assigns slots once it has seen a cluster: slots whose
// data is lost stay down until an operator decides.
import { type Address, addressText } from "../../client/address.ts";
import type { Ask } from "../../client/link-pool.ts";
import { fieldsOf } from "../../resp/reply-reader.ts";
import { sendAll } from "../formation/candidates.ts";
import { coversAllSlots } from "../formation/plan.ts";
import { mayContainAny } from "../listed-hosts.ts";
import { idOf, isUnreachable, knows, type NodeLine, type NodeReport, type NodeView } from "../node-view.ts";
import { canAnnounce, meetingOf, planAddressRepair } from "./addresses.ts";
import { advanceFormation, initialReplicas, MEETING } from "./formation.ts";
import type { HostLog, HostSettings, RecordStore } from "./host.ts";
import { findPredecessors, findUnlistedLostHost, planForgetting } from "./replacement.ts";
import type { SharedState } from "./shared-state.ts";
import { type Network, type PeerReport, seesSlots, survey, type HostSurvey, tryReport } from "./survey.ts";
import { PINNED_DIRECTIVE } from "../pinned/databases.ts";

/** A member queries this many peers in a step, in rotation. */
const PEERS_PER_STEP = 5;

export type MembershipStatus =
  | { readonly kind: "waiting"; readonly reason: string }
  /** `joining`: the cluster knows the nodes, but the new ones among them have no roles yet. */
  | { readonly kind: "joining" | "member"; readonly nodes: readonly NodeReport[] };

interface MembershipParts {
  readonly settings: HostSettings;
  readonly network: Network;
  readonly record: RecordStore;
  readonly state: SharedState;
  readonly log: HostLog;
}

const waiting = (reason: string): MembershipStatus => ({ kind: "waiting", reason });
const STARTING = waiting("waiting for the nodes of this host to start");

export class Membership {
  /** The ports of the nodes that the cluster has forgotten. */
  removedPorts: ReadonlySet<number> = new Set();
  #nextPeer = 0;
  #hasCheckedSeed = false;

  constructor(private readonly parts: MembershipParts) {}

  /** Rejects with an OperatorError if a request fails, or with a DiskError. */
  async step(): Promise<MembershipStatus> {
    const { settings, network, record, state } = this.parts;
    const listed = this.#peersToQuery();
    const found = await survey(network, settings, listed);
    const isComplete = found.own.length === settings.ports.length && listed === settings.peers;
    const isJoining = found.own.some((node) => !this.#hasJoined(node));
    if (found.own.length === 0 || (!isComplete && record.current.joinedIds.length === 0)) return STARTING;
    await this.#announceOwnName(found);
    if (!record.current.hasSeenCluster) {
      if (!hasCluster(found))
        return waiting(await advanceFormation({ ...this.parts, ask: network.ask }, found, state.current));
      record.update({ hasSeenCluster: true, replicas: replicasOfCluster(settings, found) });
    }
    await this.#findRemoved(found);
    const nodes = found.own.filter(({ address }) => !this.removedPorts.has(address.port));
    const phase = nodes.length === 0 ? "removed" : isJoining ? "joining" : "member";
    await state.change({ phase, replicas: settings.replicas ?? record.current.replicas });
    if (phase === "removed")
      return waiting("the cluster has removed this host: stop it, or move its directory aside to join again");
    await sendAll(network.ask, planAddressRepair(nodes, found.peers));
    await this.#forgetAgain([...nodes, ...found.peers]);
    await sendAll(network.ask, planForgetting(nodes, found.peers.filter(isMember)));
    if (phase === "member") return { kind: "member", nodes };
    if (!isComplete) return STARTING;
    const reason = await this.#join(found, nodes);
    return reason === undefined ? { kind: "joining", nodes } : waiting(reason);
  }

  #hasJoined(node: NodeReport): boolean {
    return this.parts.record.current.joinedIds.includes(idOf(node));
  }

  #peersToQuery(): readonly Address[] {
    const { peers } = this.parts.settings;
    if (this.parts.state.current.phase !== "member" || peers.length <= PEERS_PER_STEP) return peers;
    return Array.from({ length: PEERS_PER_STEP }, () => peers[this.#nextPeer++ % peers.length]!);
  }

  /** A host that is listed by name announces that name, so that the nodes can follow it to a new address. */
  async #announceOwnName({ self, own }: HostSurvey): Promise<void> {
    const hostname = self?.listed.host;
    if (hostname === undefined || !canAnnounce(hostname)) return;
    const unnamed = own.filter(({ view }) => view.myself.hostname === undefined);
    if (unnamed.length === 0) return;
    this.parts.record.update({ hostname });
    const words = ["CONFIG", "SET", "cluster-announce-hostname", hostname];
    await sendAll(
      this.parts.network.ask,
      unnamed.map(({ address }) => ({ address, words })),
    );
  }

  /** A removed node keeps its old view, so only other nodes can show that it was removed. */
  async #findRemoved({ own, peers }: HostSurvey): Promise<void> {
    const members = peers.filter(isMember);
    const owners = own.filter(({ view }) => view.myself.slots.length > 0);
    const witnesses = this.parts.settings.peers.length > 1 ? members : [...members, ...owners];
    const isRemoved = async (node: NodeReport): Promise<boolean> => {
      const known = witnesses.filter((witness) => knows(node, witness));
      if (known.length === 0) return !seesSlots(node) || this.removedPorts.has(node.address.port);
      if (known.every((witness) => knows(witness, node))) return false;
      // Hosts that a recovery has removed together still know each other, so the masters are asked too.
      return isUnknownToMost(node, known) || isUnknownToMost(node, await this.#askMasters(node));
    };
    const verdicts = await Promise.all(own.map((node) => this.#hasJoined(node) && isRemoved(node)));
    this.removedPorts = new Set(own.filter((_, i) => verdicts[i]).map(({ address }) => address.port));
  }

  /** Returns the reports of the masters with slots that the node can reach. */
  async #askMasters({ address, view }: NodeReport): Promise<NodeReport[]> {
    const masters = view.nodes.filter((line) => line.slots.length > 0 && !isUnreachable(line));
    const reports = masters.map(({ ip, port }) =>
      tryReport(this.parts.network.ask, { host: ip || address.host, port }),
    );
    return (await Promise.all(reports)).flatMap((report, i) =>
      report && idOf(report) === masters[i]!.id ? report : [],
    );
  }

  /** Introduces the new nodes and removes the nodes that they replace. Returns what the host waits for. */
  async #join(found: HostSurvey, nodes: readonly NodeReport[]): Promise<string | undefined> {
    const { network, record } = this.parts;
    const seed = chooseSeed(found, nodes);
    if (typeof seed === "string") return seed;
    const outside = nodes.filter(
      (node) => !this.#hasJoined(node) && !(knows(node, seed) && knows(seed, node)),
    );
    const mismatch = outside[0] && (await findWeakerSetting(network.ask, outside[0], seed));
    if (mismatch !== undefined) return mismatch;
    if (outside.length > 0) this.#checkSeed(seed, found);
    await sendAll(
      network.ask,
      outside.map((node) => meetingOf(node, seed)),
    );
    if (outside.length > 0) return `joining the cluster of ${addressText(seed.address)}: ${MEETING}`;
    const replaced = this.#findReplaced(seed.view, found);
    if (replaced.length === 0) return undefined;
    const owner = replaced.find(({ slots }) => slots.length > 0);
    if (owner !== undefined) return describeLostMaster(owner, seed.view);
    // A seed that has joined after the loss does not know which of the lost nodes own slots.
    if (!coversAllSlots(seed.view)) return "some slots have no running master: see slotmesh recover";
    const replacedIds = [
      ...new Set([...(record.current.replacedIds ?? []), ...replaced.map(({ id }) => id)]),
    ];
    record.update({ replacedIds });
    await this.#forget(replaced, seed);
    return "replacing a lost host";
  }

  /** Only warns, because the silent peers may be new hosts that have not started yet. */
  #checkSeed(seed: NodeReport, { own, peers, self, silentPeers }: HostSurvey): void {
    if (this.#hasCheckedSeed) return;
    this.#hasCheckedSeed = true;
    if (silentPeers.length === 0 || [...own, ...peers].filter(seesSlots).length > 1) return;
    const others = [...silentPeers, ...peers, ...(self === undefined ? [] : [self])];
    const absent = others.filter((peer) => peer !== seed).map(({ address, listed }) => address ?? listed);
    if (mayContainAny(seed.view, seed.address, absent)) return;
    this.parts.log.warn(
      `Joining the cluster of ${addressText(seed.address)}, which lists no other host in --peers as a member. ` +
        "Unless those hosts are new, it may be another cluster: check it with slotmesh status.",
    );
  }

  /** A host that has a place in the cluster, its own or a predecessor's, does not take that of an unlisted host too. */
  #findReplaced(view: NodeView, found: HostSurvey): NodeLine[] {
    const { settings, record } = this.parts;
    const predecessors = findPredecessors(view, settings, found);
    if (predecessors.length > 0 && !record.current.hasPredecessor) record.update({ hasPredecessor: true });
    const hasPlace = record.current.hasPredecessor === true || record.current.joinedIds.length > 0;
    return hasPlace ? predecessors : findUnlistedLostHost(view, found);
  }

  /** A node that was down during a replacement still knows the lost nodes, and its gossip brings them back. */
  async #forgetAgain(reports: readonly NodeReport[]): Promise<void> {
    const { replacedIds = [] } = this.parts.record.current;
    for (const report of reports) {
      const lost = report.view.nodes.filter(
        (line) => replacedIds.includes(line.id) && isUnreachable(line) && line.slots.length === 0,
      );
      // A replica refuses to forget its master. The next step tries again.
      if (lost.length > 0) return await this.#forget(lost, report).catch(() => {});
    }
  }

  /** The seed forgets the nodes last, because its view decides whether this step is repeated. */
  async #forget(replaced: readonly NodeLine[], seed: NodeReport): Promise<void> {
    const { network, log } = this.parts;
    const others = seed.view.nodes.filter((line) => line.id !== idOf(seed) && !isUnreachable(line));
    for (const { id } of replaced) {
      await Promise.allSettled(
        others.map(({ ip, port }) => network.ask({ host: ip, port }, "CLUSTER", "FORGET", id)),
      );
      await sendAll(network.ask, [{ address: seed.address, words: ["CLUSTER", "FORGET", id] }]);
      log.notice(`Removed the lost node ${id} from the cluster.`);
    }
  }
}

const isUnknownToMost = (node: NodeReport, witnesses: readonly NodeReport[]): boolean =>
  2 * witnesses.filter((witness) => knows(witness, node)).length < witnesses.length;

const isMember = (peer: PeerReport): boolean =>
  seesSlots(peer) && (peer.state?.phase ?? "member") === "member";

function hasCluster({ own, peers }: HostSurvey): boolean {
  const hasSeen = peers.some((peer) =>
    peer.state === undefined ? seesSlots(peer) : peer.state.phase !== "new",
  );
  return hasSeen || [...own, ...peers].some(({ view }) => coversAllSlots(view));
}

/** Returns undefined if no host has chosen a number, as on a single host or in a cluster that other tools have formed. */
function replicasOfCluster(settings: HostSettings, { peers }: HostSurvey): number | undefined {
  const known = peers.find(({ state }) => state?.phase !== "new" && state?.replicas !== undefined);
  const hasDefault = settings.peers.length > 1 && peers.every(({ state }) => state !== undefined);
  return settings.replicas ?? known?.state?.replicas ?? (hasDefault ? initialReplicas(settings) : undefined);
}

/** Returns the node through which the new nodes join, or the reason why there is none. */
function chooseSeed({ peers }: HostSurvey, own: readonly NodeReport[]): NodeReport | string {
  const usable = peers.filter(({ state }) => state?.phase !== "removed");
  const members = usable.filter(({ state }) => state?.phase === "member");
  const candidates = [...members, ...usable, ...own].filter(seesSlots);
  const [seed] = candidates;
  if (seed === undefined) return "waiting for a peer that belongs to the cluster";
  const ids = new Set(seed.view.nodes.map(({ id }) => id));
  const foreign = candidates.find(({ view }) => !view.nodes.some(({ id }) => ids.has(id)));
  if (foreign === undefined) return seed;
  return `${addressText(seed.address)} and ${addressText(foreign.address)} belong to different clusters: check --peers and --dir`;
}

/** The cluster may have a value that is neither in this host's file nor cluster state. */
async function findWeakerSetting(ask: Ask, node: NodeReport, seed: NodeReport): Promise<string | undefined> {
  const names = ["async-replication", "cluster-write-acks", PINNED_DIRECTIVE, "databases"];
  const read = async ({ address }: NodeReport): Promise<ReadonlyMap<string, unknown>> =>
    fieldsOf(await ask(address, "CONFIG", "GET", ...names));
  const [own, wanted] = await Promise.all([read(node), read(seed)]);
  const name = names
    .filter((each) => each !== "databases" || wanted.get(PINNED_DIRECTIVE) === "yes")
    .find((each) => strengthOf(each, own.get(each)) < strengthOf(each, wanted.get(each)));
  return (
    name &&
    `the cluster has ${name} ${wanted.get(name)}, but this host has ${own.get(name)}: set it in the file`
  );
}

const strengthOf = (name: string, value: unknown): number =>
  value === (name === "async-replication" ? "no" : "yes") ? 1 : Number(value) || 0;

function describeLostMaster({ id }: NodeLine, { nodes }: NodeView): string {
  return nodes.some((line) => line.masterId === id && !isUnreachable(line))
    ? `waiting for a replica to replace the lost master ${id}, which needs a majority of the masters and a replica of its in-sync list; otherwise run slotmesh recover`
    : `the lost master ${id} has no running replica, and an empty node does not take its slots: see slotmesh recover`;
}
