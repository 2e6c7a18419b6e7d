// Finds the places where the loss of one failure domain would hurt a cluster.
import { maxMastersPerDomain, type PlacedNode, shardsOf } from "./model.ts";

export type Violation =
  /** `one-domain`: the domain has all live copies of a shard. `shared-domain`: it has several, but not all. */
  | {
      readonly kind: "one-domain" | "shared-domain";
      readonly domain: string;
      readonly master: string;
      /** The shard's live nodes in the domain. */
      readonly nodes: readonly string[];
    }
  /** The domain has half or more of the masters with slots, so the others cannot elect replacements. */
  | {
      readonly kind: "majority";
      readonly domain: string;
      readonly masters: readonly string[];
      readonly totalMasters: number;
    };

/** A shard that spans this many domains, and every domain there is, cannot be placed better. */
const AMPLE_DOMAINS = 3;

/** A shard with a single live copy lacks replicas, which is not a violation of placement. */
export function findViolations(nodes: readonly PlacedNode[]): Violation[] {
  const shards = shardsOf(nodes).filter(({ master }) => master.hasSlots);
  const liveDomains = new Set(nodes.filter(({ isAlive }) => isAlive).map(({ domain }) => domain));
  const violations: Violation[] = [];
  for (const { master, replicas } of shards) {
    const domains = Map.groupBy(master.isAlive ? [master, ...replicas] : replicas, ({ domain }) => domain);
    if (domains.size >= Math.max(AMPLE_DOMAINS, liveDomains.size)) continue;
    const kind = domains.size === 1 ? "one-domain" : "shared-domain";
    for (const [domain, copies] of domains)
      if (copies.length > 1)
        violations.push({ kind, domain, master: master.id, nodes: copies.map(({ id }) => id) });
  }
  for (const [domain, inDomain] of Map.groupBy(shards, ({ master }) => master.domain)) {
    if (inDomain.length <= maxMastersPerDomain(shards.length)) continue;
    const masters = inDomain.map(({ master }) => master.id);
    violations.push({ kind: "majority", domain, masters, totalMasters: shards.length });
  }
  return violations;
}
