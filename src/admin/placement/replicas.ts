// Assigns replicas and spares to shards whose masters stay in place, as a minimum-cost flow:
// host -> the shard's part of a domain -> shard.
import { FlowNetwork, type UnitCost } from "./flow.ts";
import { hostKeyOf, type PlacedNode, type Shard } from "./model.ts";
import type { Inventory } from "./inventory.ts";

/** Each cost outweighs those below it. */
const COST = {
  missingCopy: 1e12,
  missingDomain: 1e9,
  sharedDomain: 1e6,
  sharedHost: 1e3,
  fullSync: 1,
} as const;

/** A node that gets a new master. */
export interface Move {
  readonly node: PlacedNode;
  readonly masterId: string;
}

/** The arc that carries a host's nodes into a shard. */
interface Assignment {
  readonly masterId: string;
  readonly arc: number;
  /** The shard's current replicas on the host. */
  readonly present: readonly PlacedNode[];
}

interface Host {
  readonly vertex: number;
  readonly key: string;
  readonly nodes: readonly PlacedNode[];
  readonly assignments: Assignment[];
}

/** Returns the fewest moves that give the best spread of copies. */
export function assignReplicas(inventory: Inventory): Move[] {
  const { shards, spares, displaced } = inventory;
  if (shards.length === 0) return [];
  const network = new FlowNetwork();
  const movable = [...displaced, ...spares, ...shards.flatMap(({ replicas }) => replicas)];
  const hosts = Array.from(Map.groupBy(movable, hostKeyOf), ([key, nodes]): Host => {
    const vertex = network.addVertex();
    network.addArc(network.source, vertex, nodes.length);
    // A spare may stay unused. A replica cannot become a spare.
    network.addArc(vertex, network.sink, nodes.filter(({ masterId }) => masterId === undefined).length);
    return { vertex, key, nodes, assignments: [] };
  });
  const domains = Map.groupBy(hosts, ({ nodes }) => nodes[0]!.domain);
  for (const shard of shards) addShard(network, shard, domains, inventory);
  network.solve();
  return hosts.flatMap((host) => movesFrom(host, network));
}

/** Rewards each unit up to `wanted`, the first ones most, so that a shortage is shared evenly. */
const rewardUpTo =
  (wanted: number, reward: number, discount = 0): UnitCost =>
  (units) =>
    units < wanted ? discount - (wanted - units) * reward : 0;

const SHARED_DOMAIN: UnitCost = (units) => (1 + units) * COST.sharedDomain;
const FIRST_ON_HOST = hostCost(0, 0);

function hostCost(masters: number, replicas: number): UnitCost {
  return (units) => (masters + units) * COST.sharedHost + (units < replicas ? 0 : COST.fullSync);
}

function addShard(
  network: FlowNetwork,
  { master, replicas }: Shard,
  domains: ReadonlyMap<string, readonly Host[]>,
  { wantedCopies, wantedDomains }: Inventory,
): void {
  const [shard, newDomains] = [network.addVertex(), network.addVertex()];
  const discount = master.hasSlots ? 0 : COST.missingCopy / 2; // in a shortage, shards with data come first
  network.addArc(shard, network.sink, Infinity, rewardUpTo(wantedCopies - 1, COST.missingCopy, discount));
  network.addArc(newDomains, shard, Infinity, rewardUpTo(wantedDomains - 1, COST.missingDomain));
  const byHost = Map.groupBy(replicas, hostKeyOf);
  const masterHost = hostKeyOf(master);
  for (const [domain, hosts] of domains) {
    const part = network.addVertex();
    if (domain !== master.domain) network.addArc(part, newDomains, 1);
    network.addArc(part, shard, Infinity, SHARED_DOMAIN);
    for (const { vertex, key, assignments } of hosts) {
      const present = byHost.get(key) ?? [];
      const masters = key === masterHost ? 1 : 0;
      const cost = masters + present.length === 0 ? FIRST_ON_HOST : hostCost(masters, present.length);
      assignments.push({ masterId: master.id, present, arc: network.addArc(vertex, part, Infinity, cost) });
    }
  }
}

/** The nodes of a host are interchangeable. Those that must move fill its openings first, then the spares. */
function movesFrom({ nodes, assignments }: Host, network: FlowNetwork): Move[] {
  const staying = new Set<PlacedNode>();
  const openings: string[] = [];
  for (const { masterId, arc, present } of assignments) {
    for (let i = 0; i < network.unitsOn(arc); i++) {
      if (i < present.length) staying.add(present[i]!);
      else openings.push(masterId);
    }
  }
  const movers = [
    ...nodes.filter((node) => node.masterId !== undefined && !staying.has(node)),
    ...nodes.filter((node) => node.masterId === undefined),
  ];
  return openings.map((masterId, i) => ({ node: movers[i]!, masterId }));
}
