// The input and output of the placement planner. Nothing in the planner performs I/O, and no result depends on
// the order of the nodes, because several hosts must compute the same plan.

export interface Location {
  readonly id: string;
  /** The node's IP address. */
  readonly host: string;
  /** The failure domain: the node's `availability-zone` if it is set, otherwise the host. */
  readonly domain: string;
}

export interface PlacedNode extends Location {
  /** The ID of a replica's master. Undefined for a master. */
  readonly masterId: string | undefined;
  readonly hasSlots: boolean;
  readonly isAlive: boolean;
  /** True for a node with `cluster-replica-no-failover`, which is never promoted. Default: false. */
  readonly isBarred?: boolean;
}

/** A `failover` promotes the replica `node` in place of `master`. A `replicate` costs a full sync. */
export interface Step {
  readonly kind: "failover" | "replicate";
  readonly node: string;
  readonly master: string;
}

/** A master and its live replicas. */
export interface Shard {
  readonly master: PlacedNode;
  readonly replicas: readonly PlacedNode[];
}

export const sortedById = <T extends Location>(nodes: readonly T[]): T[] =>
  nodes.toSorted((a, b) => (a.id < b.id ? -1 : 1));

/** Returns a shard for every master, including dead and empty ones, in the order of the IDs. */
export function shardsOf(nodes: readonly PlacedNode[]): Shard[] {
  const sorted = sortedById(nodes);
  const replicas = Map.groupBy(sorted, ({ masterId, isAlive }) => (isAlive ? masterId : undefined));
  return sorted
    .filter(({ masterId }) => masterId === undefined)
    .map((master) => ({ master, replicas: replicas.get(master.id) ?? [] }));
}

/** A spare is a live master without slots and without live replicas. */
export const isSpare = ({ master, replicas }: Shard): boolean =>
  master.isAlive && !master.hasSlots && replicas.length === 0;

/** The most masters that one domain may have: the others must be a majority, to elect replacements. */
export const maxMastersPerDomain = (masters: number): number => Math.ceil(masters / 2) - 1;

/** Identifies a host within its domain. Nodes on one address may be configured with different zones. */
export const hostKeyOf = ({ domain, host }: Location): string => `${domain} ${host}`;

/** Returns the nodes as they are after the steps. */
export function applySteps(nodes: readonly PlacedNode[], steps: readonly Step[]): PlacedNode[] {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  for (const { kind, node, master } of steps) {
    if (kind === "replicate") {
      byId.set(node, { ...byId.get(node)!, masterId: master });
      continue;
    }
    for (const each of byId.values())
      if (each.id === master || each.masterId === master)
        byId.set(each.id, { ...each, masterId: node, hasSlots: false });
    byId.set(node, { ...byId.get(node)!, masterId: undefined, hasSlots: true });
  }
  return [...byId.values()];
}

/** Returns the first item with the lowest rank. Ranks are compared element by element. */
export function firstBy<T>(items: Iterable<T>, rankOf: (item: T) => readonly number[]): T | undefined {
  let best: { readonly item: T; readonly rank: readonly number[] } | undefined;
  for (const item of items) {
    const rank = rankOf(item);
    if (best === undefined || compareRanks(rank, best.rank) < 0) best = { item, rank };
  }
  return best?.item;
}

export function compareRanks(a: readonly number[], b: readonly number[]): number {
  const i = a.findIndex((value, at) => value !== b[at]);
  return i < 0 ? 0 : a[i]! - b[i]!;
}

/** Counts nodes by domain and by host. */
export class Tally {
  readonly #domains = new Map<string, number>();
  readonly #hosts = new Map<string, number>();

  constructor(nodes: Iterable<Location> = []) {
    for (const node of nodes) this.add(node);
  }

  add(node: Location, amount = 1): void {
    this.#domains.set(node.domain, this.inDomainOf(node) + amount);
    this.#hosts.set(hostKeyOf(node), this.onHostOf(node) + amount);
  }

  inDomainOf({ domain }: Location): number {
    return this.#domains.get(domain) ?? 0;
  }

  onHostOf(node: Location): number {
    return this.#hosts.get(hostKeyOf(node)) ?? 0;
  }

  /** A rank for `firstBy` that prefers the emptiest domain, and then the emptiest host. */
  rankOf(node: Location): number[] {
    return [this.inDomainOf(node), this.onHostOf(node)];
  }

  get domainCounts(): number[] {
    return [...this.#domains.values()];
  }

  get hostCounts(): number[] {
    return [...this.#hosts.values()];
  }
}
