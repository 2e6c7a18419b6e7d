// Chooses the host of each shard's master, as a minimum-cost flow: shard -> host -> domain.
import { FlowNetwork } from "./flow.ts";
import { hostKeyOf, maxMastersPerDomain, type PlacedNode, type Shard, Tally } from "./model.ts";
import type { Inventory } from "./inventory.ts";

/** Each cost outweighs those below it. A full sync is therefore spent on safety, but never on evenness. */
const COST = {
  halfOfMasters: 1e13,
  fullSync: 1e11,
  /** Added to a full sync for a shard that needs no further copy, and again if the node is not a spare. */
  laterSync: 1e10,
  unevenDomains: 1e6,
  unevenHosts: 1e3,
  failover: 1,
} as const;

export interface MasterChoice {
  /** Replicas that replace their masters. */
  readonly promoted: readonly PlacedNode[];
  /** Shards whose next master is not yet their replica, each with the key of the host that supplies it. */
  readonly imported: readonly { readonly shard: Shard; readonly hostKey: string }[];
  /** False if a domain still has half or more of the masters. */
  readonly isSafe: boolean;
}

export function chooseMasters(inventory: Inventory): MasterChoice {
  const byFailover = solve(inventory, false);
  if (byFailover.isSafe) return byFailover;
  const bySync = solve(inventory, true);
  return bySync.isSafe ? bySync : byFailover;
}

/** @param maySync if false, only a shard whose nodes are all leaving gets a master from outside */
function solve(inventory: Inventory, maySync: boolean): MasterChoice {
  const { fixedMasters, spares, displaced, leaving, wantedDomains } = inventory;
  const shards = inventory.shards.filter(({ master }) => master.hasSlots);
  const copiesOf = ({ master, replicas }: Shard): readonly PlacedNode[] => [
    ...(leaving.has(master.id) ? [] : [master]),
    ...replicas.filter(({ isBarred }) => !isBarred),
  ];
  const unassigned = [...spares, ...displaced].filter(({ isBarred }) => !isBarred);
  const [fixed, free] = [new Tally(fixedMasters), new Tally(unassigned)];
  const limit = maxMastersPerDomain(shards.length + fixedMasters.length);
  const network = new FlowNetwork();
  const outside = network.addVertex();
  const hostVertices = new Map<string, number>();
  const supplies: { readonly hostKey: string; readonly arc: number }[] = [];
  const domainArcs: { readonly arc: number; readonly room: number }[] = [];

  for (const inDomain of Map.groupBy(
    [...shards.flatMap(copiesOf), ...unassigned],
    ({ domain }) => domain,
  ).values()) {
    const domain = network.addVertex();
    const before = fixed.inDomainOf(inDomain[0]!);
    const arc = network.addArc(
      domain,
      network.sink,
      Infinity,
      (units) => (before + units) * COST.unevenDomains + (before + units < limit ? 0 : COST.halfOfMasters),
    );
    domainArcs.push({ arc, room: Math.max(0, limit - before) });
    for (const [hostKey, onHost] of Map.groupBy(inDomain, hostKeyOf)) {
      const host = network.addVertex();
      const [fixedHere, freeHere] = [fixed.onHostOf(onHost[0]!), free.onHostOf(onHost[0]!)];
      hostVertices.set(hostKey, host);
      network.addArc(host, domain, onHost.length, (units) => (fixedHere + units) * COST.unevenHosts);
      const supply = network.addArc(outside, host, Infinity, (units) =>
        units < freeHere ? 0 : COST.laterSync,
      );
      supplies.push({ hostKey, arc: supply });
    }
  }
  const choices = shards.map((shard) => {
    const vertex = network.addVertex();
    const copies = copiesOf(shard);
    network.addArc(network.source, vertex, 1);
    const arcs = copies.map((node) =>
      network.addArc(vertex, hostVertices.get(hostKeyOf(node))!, 1, () =>
        node === shard.master ? 0 : COST.failover,
      ),
    );
    const isComplete = new Tally(copies).domainCounts.length >= wantedDomains;
    const cost = COST.fullSync + (isComplete ? COST.laterSync : 0);
    const importArc = network.addArc(vertex, outside, maySync || copies.length === 0 ? 1 : 0, () => cost);
    return { shard, copies, arcs, importArc };
  });
  network.solve();

  const hostKeys = supplies.flatMap(({ hostKey, arc }) => Array<string>(network.unitsOn(arc)).fill(hostKey));
  return {
    promoted: choices.flatMap(({ shard, copies, arcs }) =>
      copies.filter((node, i) => node !== shard.master && network.unitsOn(arcs[i]!) > 0),
    ),
    imported: choices
      .filter(({ importArc }) => network.unitsOn(importArc) > 0)
      .map(({ shard }, i) => ({ shard, hostKey: hostKeys[i]! })),
    isSafe: domainArcs.every(({ arc, room }) => network.unitsOn(arc) <= room),
  };
}
