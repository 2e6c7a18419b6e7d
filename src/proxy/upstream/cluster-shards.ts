// The shards of a Redis Cluster, discovered with CLUSTER SLOTS. The proxy's clients need no cluster support.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { type Address, addressText } from "../../client/address.ts";
import { parseRedirect } from "../../client/redirect.ts";
import { slotOf, type SlotOwners } from "../../client/slots.ts";
import { pinnedSlotOf } from "../../engine/pinned-slots.ts";
import { after, monotonicMs, nowMs, steadyMs, type Timer } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import type { Log } from "../../io/serving/log.ts";
import { MAX_HANDOVER_WAIT_MS } from "../../resp/bound-connection.ts";
import type { PoolSettings } from "../config/settings.ts";
import { ClusterIdentity } from "./cluster-identity.ts";
import { RETIRED_MS } from "./fixed-shards.ts";
import type { ShardLink } from "./link.ts";
import { Pinning } from "./pinning.ts";
import { type ConnectionProfile, DEFAULT_PROFILE, keyOf } from "./profile.ts";
import { hasChanged } from "./reload.ts";
import { isScript } from "./script-guard.ts";
import { errorWithoutScript, type RedirectOrigin, UnconfirmedNode } from "./script-redirects.ts";
import { ShardClock } from "./shard-clock.ts";
import type { ClusterSlots, Links, MasterWatcher, Redirects, RedirectTarget, ShardSet } from "./shard-set.ts";
import { ProxyShard } from "./shard.ts";
import { SlotMapQueries } from "./slot-map-queries.ts";

/** For this long after a slot has moved, notifications from its former master may still be in transit. */
const FORMER_MASTER_MS = 1000;

interface NewMaster {
  redirectedAtMs: number;
  /** Undefined once the watchers have subscribed. */
  subscribed: Promise<void> | undefined;
}

export class ClusterShards implements ShardSet, Redirects {
  shards: readonly ProxyShard[] = [];
  revision = 0;
  readonly redirects = this;
  readonly slots: ClusterSlots = {
    masterOf: (slot) => {
      const master = this.shardAt(slot);
      return master === this.#unassigned ? undefined : master;
    },
    movedAtMs: new Float64Array(SLOT_COUNT),
    movedAtSteadyMs: new Float64Array(SLOT_COUNT),
  };
  readonly pinning = new Pinning(
    () => this.shards,
    () => void (this.isLocated && this.revision++),
  );
  readonly watchers = new Set<MasterWatcher>();
  readonly #newMasters = new Map<ProxyShard, NewMaster>();
  /** By slot: the master before the last move. */
  readonly #formerMasters: (ProxyShard | undefined)[] = Array.from({ length: SLOT_COUNT });
  /** All nodes, by address. */
  readonly #nodes = new Map<string, ProxyShard>();
  /** The targets of scripts' redirects that are not in `#nodes`, by address. */
  readonly #unconfirmed = new Map<string, UnconfirmedNode>();
  /** By slot: the master, then its replicas. */
  #owners: readonly (readonly ProxyShard[])[];
  /**
   * A placeholder for the master of unassigned slots. It connects to a node that has supplied a slot map, which
   * redirects the requests if the slots have an owner by now.
   */
  readonly #unassigned: ProxyShard;
  readonly #links = new Map<string, Links>();
  /** The removed nodes whose pending requests may still complete, and the timers that close them. */
  readonly #retired = new Map<ProxyShard, Timer>();
  readonly #clock = new ShardClock(() => this.#tick());
  /** `#handleSlots` in the pool's fault domain, which is no longer current after an `await`. */
  readonly #onSlots = contained((ranges: readonly SlotOwners[], sender: ProxyShard) =>
    this.#handleSlots(ranges, sender),
  );
  readonly #identity: ClusterIdentity<ProxyShard> = new ClusterIdentity<ProxyShard>({
    servingNodes: () => this.servingNodes,
    nowMs: () => this.#clock.nowMs,
    refresh: (from) => this.refreshTopology(from),
    onForeign: (node) => node.onForeign(),
    onAdopted: ({ name }) =>
      this.log.warn(
        `Pool ${this.settings.name}: the node IDs have changed, now using the cluster of ${name}`,
      ),
  });
  readonly #queries: SlotMapQueries;
  #hasStopped = false;
  /** The latest accepted slot map as text. Most refreshes repeat it. */
  #appliedMap = "";
  /** Number of consecutive CLUSTER SLOTS replies that `#handleSlots` has not accepted. */
  #suspectReplyCount = 0;

  /** @param changed called when the slot map changes */
  constructor(
    public settings: PoolSettings,
    private readonly log: Log,
    private readonly changed: () => void,
  ) {
    const beforeQuery = (node: ProxyShard): void => {
      if (this.settings.database !== 0 || this.pinning.wasOn) this.pinning.learnFrom(node);
    };
    this.#queries = new SlotMapQueries(
      {
        nodes: () => this.nodes,
        beforeQuery,
        onSlots: (ranges, sender) => this.#onRefreshed(ranges, sender),
      },
      log,
    );
    this.#unassigned = this.#create("for this slot", undefined);
    this.#owners = Array.from({ length: SLOT_COUNT }, () => [this.#unassigned]);
    this.shards = settings.cluster.map((address) => this.#node(address));
    this.refreshTopology();
  }

  get nodes(): readonly ProxyShard[] {
    return [...this.#nodes.values()];
  }

  get servingNodes(): readonly ProxyShard[] {
    return [...new Set([...new Set(this.#owners)].flat())].filter((node) => node !== this.#unassigned);
  }

  get newMasters(): readonly ProxyShard[] {
    return [...this.#newMasters.keys()].filter((node) => !this.shards.includes(node));
  }

  get subscribed(): Promise<void> | undefined {
    return [...this.#newMasters.values()].find(({ subscribed }) => subscribed !== undefined)?.subscribed;
  }

  subscribedOn(shard: ProxyShard): Promise<void> | undefined {
    return this.#newMasters.get(shard)?.subscribed;
  }

  get #destinations(): readonly ProxyShard[] {
    return [...this.nodes, this.#unassigned];
  }

  get refusedCount(): number {
    return this.#destinations.reduce((sum, { counts }) => sum + counts.refused, 0);
  }

  get isLocated(): boolean {
    return this.revision > 0;
  }

  partitionOf(bytes: Uint8Array, from: number, to: number): number {
    return slotOf(bytes, from, to);
  }

  shardAt(partition: number): ProxyShard {
    return this.#owners[partition]![0]!;
  }

  isServedBy(slot: number, shard: ProxyShard, atMs: number): boolean {
    const nodes = this.#owners[slot]!;
    // A redirect to a replica means a failover. The former master then repeats the new master's notifications.
    if (nodes[0] === shard) return !nodes.some((node) => node !== shard && this.#isWatchedNewMaster(node));
    const sinceMoveMs = atMs - this.slots.movedAtSteadyMs[slot]!;
    // The masters before the former one are unknown.
    return sinceMoveMs < 0 || (sinceMoveMs < FORMER_MASTER_MS && this.#formerMasters[slot] === shard);
  }

  #isWatchedNewMaster(node: ProxyShard): boolean {
    return this.#newMasters.has(node) && this.subscribedOn(node) === undefined;
  }

  linksOf(profile: ConnectionProfile, n: number): Links {
    const connectionIndex = n % this.settings.connectionCount;
    const key = `${keyOf(profile)} ${connectionIndex} ${this.settings.readFrom === "any" ? n % 3 : 0}`;
    const known = this.#links.get(key);
    if (known !== undefined) return known;
    const linkTo = (node: ProxyShard): ShardLink => node.link(profile, connectionIndex);
    const readProfile = { ...profile, readsReplicas: true } as const;
    const writes = this.#bySlot(([master]) => linkTo(master!));
    const reads =
      this.settings.readFrom === "master"
        ? writes
        : this.#bySlot((nodes) => this.#chooseReadNode(nodes, n).link(readProfile, connectionIndex));
    const links = { writes, reads, all: this.shards.map(linkTo) };
    this.#links.set(key, links);
    return links;
  }

  /** Calls `choose` once for each range of slots. */
  #bySlot(choose: (nodes: readonly ProxyShard[]) => ShardLink): readonly ShardLink[] {
    let link: ShardLink;
    return this.#owners.map((nodes, slot, all) =>
      slot > 0 && nodes === all[slot - 1] ? link : (link = choose(nodes)),
    );
  }

  release(profile: ConnectionProfile): void {
    for (const node of this.#destinations) node.release(profile);
    for (const key of this.#links.keys()) if (key.startsWith(`${keyOf(profile)} `)) this.#links.delete(key);
  }

  followRedirect(error: string, origin?: RedirectOrigin): RedirectTarget | undefined {
    const redirect = parseRedirect(error);
    if (redirect === undefined) return undefined;
    const { kind, host, port } = redirect;
    const address = { host: host || (this.shards[0]?.address?.host ?? ""), port };
    const needsCheck =
      origin !== undefined && !this.#nodes.has(addressText(address)) && isScript(origin.request);
    const shard = needsCheck ? this.#unconfirmedNode(address, origin) : this.#node(address);
    if (kind === "MOVED") this.refreshTopology();
    if (!needsCheck && !this.shards.includes(shard)) this.#addNewMaster(shard);
    return { shard, isAsking: kind === "ASK", subscribed: this.subscribedOn(shard) };
  }

  #addNewMaster(shard: ProxyShard): void {
    if (this.watchers.size === 0) return;
    const known = this.#newMasters.get(shard);
    if (known !== undefined) {
      known.redirectedAtMs = monotonicMs();
      return;
    }
    const added: NewMaster = { redirectedAtMs: monotonicMs(), subscribed: undefined };
    this.#newMasters.set(shard, added);
    this.changed();
    added.subscribed = Promise.all([...this.watchers].map((watcher) => watcher.untilSubscribed(shard))).then(
      () => (added.subscribed = undefined),
    );
  }

  async syncMasters(): Promise<void> {
    const { shards } = this;
    const views = await Promise.all(
      shards.map(
        (node) => new Promise<readonly SlotOwners[] | undefined>((done) => this.#queries.query(node, done)),
      ),
    );
    if (this.#hasStopped) return;
    const silent = shards.filter((_, i) => views[i] === undefined);
    for (const [i, node] of shards.entries()) {
      // A node may lag behind about the slots of other nodes, so that part counts only if they do not reply.
      const hasMoved = ({ first, last, nodes: [master] }: SlotOwners): boolean =>
        [node, ...silent].some(
          (former) =>
            master !== undefined &&
            addressText(master) !== former.name &&
            this.#owners.slice(first, last + 1).some((nodes) => nodes[0] === former),
        );
      const view = views[i];
      if (view !== undefined && (!this.isLocated || view.some(hasMoved))) this.#onSlots(view, node);
    }
  }

  /** Returns true if the seeds are unchanged, or if one of them is a member. */
  isNamedBy(settings: PoolSettings): boolean {
    const seeds = new Set(settings.cluster.map(addressText));
    const isSeed = (node: ProxyShard): boolean => seeds.has(node.name) && !this.#identity.isForeign(node);
    return !hasChanged(this.settings, settings, "cluster") || this.servingNodes.some(isSeed);
  }

  /** Called on a new set for the same cluster, whose seeds may have changed hands by now. */
  continueFrom(before: ClusterShards): void {
    this.#identity.continueFrom(before.#identity);
    for (const { address } of before.servingNodes) this.#node(address!);
  }

  reconfigure(settings: PoolSettings): void {
    if (hasChanged(this.settings, settings, "readFrom", "connectionCount")) {
      this.#links.clear();
      if (this.isLocated) this.revision++;
    }
    this.settings = settings;
    for (const address of settings.cluster) this.#node(address);
    const unconfirmed = [...this.#unconfirmed.values()].map(({ shard }) => shard);
    for (const node of [...this.#destinations, ...this.#retired.keys(), ...unconfirmed]) node.pool = settings;
  }

  retire(): void {
    this.#queries.stop(); // the credentials may be obsolete
    for (const node of this.#destinations) node.retire();
    after(RETIRED_MS, () => this.stop(), false);
  }

  stop(): void {
    this.#hasStopped = true;
    this.#clock.stop();
    this.#queries.stop();
    for (const node of this.#destinations) node.close();
    for (const node of this.#retired.keys()) this.#closeRetired(node);
  }

  #tick(): void {
    const handoverMs = MAX_HANDOVER_WAIT_MS + this.settings.timeoutMs;
    const isInHandover = ({ profile }: ShardLink): boolean =>
      profile.isPinned === true &&
      steadyMs() - this.slots.movedAtSteadyMs[pinnedSlotOf(profile.database)!]! < handoverMs;
    for (const node of this.#destinations) node.checkTimeout(isInHandover);
    this.#queries.tick(this.watchers.size > 0);
  }

  #chooseReadNode(nodes: readonly ProxyShard[], n: number): ProxyShard {
    const [master, ...replicas] = nodes;
    const readers = this.settings.readFrom === "any" || replicas.length === 0 ? nodes : replicas;
    return readers[n % readers.length] ?? master!;
  }

  /** Returns the node at an address that the cluster or the configuration has supplied. */
  #node(address: Address): ProxyShard {
    const name = addressText(address);
    let node = this.#nodes.get(name);
    if (node === undefined) {
      node = this.#unconfirmed.get(name)?.confirm() ?? this.#create(name, address);
      this.#unconfirmed.delete(name);
      this.#nodes.set(name, node);
    }
    return node;
  }

  /** Returns the node at an address that a script may have supplied, and checks whether the cluster redirects there. */
  #unconfirmedNode(address: Address, origin: RedirectOrigin): ProxyShard {
    const name = addressText(address);
    const node = this.#unconfirmed.getOrInsertComputed(
      name,
      () => new UnconfirmedNode(this.#create(name, address)),
    );
    node.checkCount++;
    void errorWithoutScript(origin).then((error) => {
      this.followRedirect(error); // confirms its target
      if (--node.checkCount > 0 || this.#unconfirmed.get(name) !== node) return;
      this.#unconfirmed.delete(name);
      node.reject();
    });
    return node.shard;
  }

  #create(name: string, address: Address | undefined): ProxyShard {
    const now = (): number => this.#clock.nowMs;
    return new ProxyShard(
      { name, weight: 1, address },
      this.settings,
      this.log,
      now,
      () => this.refreshTopology(),
      this.#identity,
    );
  }

  refreshTopology(from?: ProxyShard): void {
    this.#queries.refresh(from);
  }

  /** A node that lags or is cut off still names a slot's former master, so such a map needs confirmation. */
  #onRefreshed(ranges: readonly SlotOwners[], sender: ProxyShard): void {
    const { revision } = this;
    for (const { first, last, nodes } of ranges) {
      const name = nodes[0] === undefined ? "" : addressText(nodes[0]);
      for (let slot = first; slot <= last; slot++) {
        if (this.#formerMasters[slot]?.name !== name || this.shardAt(slot) === sender) continue;
        return this.#queries.confirmLoss(slot, this.shardAt(slot), this.shards, () => {
          if (this.revision === revision) this.#onSlots(ranges, sender);
          else this.refreshTopology();
        });
      }
    }
    this.#onSlots(ranges, sender);
  }

  /**
   * A node that was removed from the cluster or has lost its files claims all slots. A node that is joining knows
   * only some masters. Such a reply is accepted only if no other node contradicts it.
   */
  #handleSlots(ranges: readonly SlotOwners[], sender: ProxyShard): void {
    const listed = new Set(ranges.flatMap(({ nodes }) => nodes.map(addressText)));
    const isAlone = [...listed].every((name) => name === sender.name);
    const assignedCount = this.#owners.filter(([master]) => master !== this.#unassigned).length;
    const isPartial = ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0) < assignedCount;
    const omitsMaster = this.shards.some((shard) => shard !== sender && !listed.has(shard.name));
    const isSuspect = this.isLocated && omitsMaster && (isAlone || isPartial);
    this.#suspectReplyCount = isSuspect ? this.#suspectReplyCount + 1 : 0;
    if (this.#suspectReplyCount > this.#nodes.size) this.#suspectReplyCount = 0;
    if (this.#suspectReplyCount > 0) return this.refreshTopology();
    this.#unassigned.address = sender.address;
    this.#identity.learn(ranges);
    const text = JSON.stringify(ranges);
    if (text !== this.#appliedMap) this.#applySlots(ranges);
    this.#appliedMap = text;
    this.#removeUnusedNodes();
  }

  /** Removes the nodes that serve no slot, except the configured seed nodes and the recent targets of redirects. */
  #removeUnusedNodes(): void {
    for (const [node, { redirectedAtMs, subscribed }] of this.#newMasters) {
      const isObsolete = this.shards.includes(node) || monotonicMs() - redirectedAtMs > RETIRED_MS;
      if (!isObsolete || subscribed !== undefined) continue;
      this.#newMasters.delete(node);
      this.changed();
    }
    const used = new Set([...this.servingNodes, ...this.#newMasters.keys()]);
    for (const address of this.settings.cluster) used.add(this.#node(address));
    for (const [name, node] of this.#nodes) {
      if (used.has(node)) continue;
      this.#nodes.delete(name);
      node.retire();
      this.#retired.set(
        node,
        after(RETIRED_MS, () => this.#closeRetired(node)),
      );
    }
  }

  #closeRetired(node: ProxyShard): void {
    this.#retired.get(node)?.stop();
    this.#retired.delete(node);
    node.close();
  }

  #applySlots(ranges: readonly SlotOwners[]): void {
    const owners: (readonly ProxyShard[])[] = Array.from({ length: SLOT_COUNT }, () => [this.#unassigned]);
    const masters = new Set<ProxyShard>();
    for (const { first, last, nodes } of ranges) {
      const known = nodes.map((address) => this.#node(address));
      for (const [i, node] of known.entries()) node.nodeId = nodes[i]!.id;
      if (known.length === 0) continue;
      masters.add(known[0]!);
      owners.fill(known, first, last + 1);
    }
    const isSame = owners.every((nodes, slot) => {
      const before = this.#owners[slot]!;
      return nodes.length === before.length && nodes.every((node, i) => node === before[i]);
    });
    if (isSame || masters.size === 0) return;
    const [movedAtMs, movedAtSteadyMs] = [nowMs(), steadyMs()];
    for (const [slot, [master]] of owners.entries()) {
      if (master === this.shardAt(slot)) continue;
      this.slots.movedAtMs[slot] = movedAtMs;
      this.slots.movedAtSteadyMs[slot] = movedAtSteadyMs;
      this.#formerMasters[slot] = this.shardAt(slot);
    }
    const serving = new Set(owners.flat());
    for (const node of new Set(this.#owners.flat()))
      if (!serving.has(node) || (this.shards.includes(node) && !masters.has(node))) node.onDemoted();
    this.#owners = owners;
    const added = [...masters].filter((master) => !this.shards.includes(master));
    this.shards = [...masters];
    this.#links.clear();
    if (this.settings.preconnects) for (const master of masters) master.link(DEFAULT_PROFILE, 0).open();
    this.revision++;
    this.changed();
    for (const master of added) this.#addNewMaster(master);
  }
}
