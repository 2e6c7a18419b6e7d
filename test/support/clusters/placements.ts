// Builds inputs for the placement planner, and judges placements independently of it.
import type { Location, PlacedNode } from "../../../src/admin/placement/model.ts";
import type { Random } from "../random.ts";

/**
 * Builds a cluster from words such as `ABC`: a shard with its master on host A and replicas on B and C. A
 * lower-case letter is a dead node. A word that starts with `-` has no slots, so `-D` is a spare. The nodes of
 * host A are named A1, A2 and so on.
 */
export function placed(text: string): PlacedNode[] {
  const nodes: PlacedNode[] = [];
  for (const word of text.split(" ")) {
    let masterId: string | undefined;
    for (const letter of word.replace("-", "")) {
      const host = letter.toUpperCase();
      const id = `${host}${nodes.filter((node) => node.host === host).length + 1}`;
      const hasSlots = masterId === undefined && !word.startsWith("-");
      nodes.push({ id, host, domain: host, masterId, hasSlots, isAlive: letter === host });
      masterId ??= id;
    }
  }
  return nodes;
}

/** Returns the live nodes of each shard that has slots, with the master first. */
export const copiesOf = (nodes: readonly PlacedNode[]): PlacedNode[][] =>
  nodes
    .filter(({ hasSlots, isAlive }) => hasSlots && isAlive)
    .map((master) =>
      [master].concat(nodes.filter(({ masterId, isAlive }) => masterId === master.id && isAlive)),
    );

export const countDomains = (nodes: readonly Location[]): number =>
  new Set(nodes.map(({ domain }) => domain)).size;

export const hasSafeMajority = (masters: readonly Location[]): boolean =>
  masters.every(
    (master) => 2 * masters.filter(({ domain }) => domain === master.domain).length < masters.length,
  );

/** Hosts of unequal sizes. In half of the results, several hosts share a zone. */
export function randomLocations(random: Random, count: number, maxHosts: number): Location[] {
  const zones = random.chance(0.5) ? random.between(1, 4) : maxHosts;
  const hosts = random.between(1, maxHosts);
  return Array.from({ length: count }, (_, i) => {
    const host = random.chance(0.5) ? i % hosts : random.below(hosts);
    return { id: `${random.below(1000)}-${i}`, host: `host${host}`, domain: `zone${host % zones}` };
  });
}

/** Assigns roles without regard to domains. The nodes beyond `shards * (1 + replicas)` are spares. */
export function randomRoles(
  random: Random,
  locations: readonly Location[],
  shards: number,
  replicas: number,
): PlacedNode[] {
  const order = random.shuffle(locations);
  const isEven = random.chance(0.7);
  return Array.from(order, (location, i) => {
    const isReplica = i >= shards && i < shards * (1 + replicas);
    const masterId = isReplica ? order[isEven ? i % shards : random.below(shards)]!.id : undefined;
    return { ...location, masterId, hasSlots: i < shards, isAlive: true };
  });
}

/** Searches exhaustively for shards of `1 + replicas` nodes in different domains, with a safe majority. */
export function canBeSafe(locations: readonly Location[], shards: number, replicas: number): boolean {
  const left = [...Map.groupBy(locations, ({ domain }) => domain).values()].map(({ length }) => length);
  const masters = left.map(() => 0);
  const search = (position: number, used: readonly number[]): boolean => {
    if (position === shards * (1 + replicas)) return true;
    const isMaster = position % (1 + replicas) === 0;
    const taken = isMaster ? [] : used;
    return left.some((count, domain) => {
      if (count === 0 || taken.includes(domain)) return false;
      if (isMaster ? 2 * (masters[domain]! + 1) >= shards : taken.length > 1 && domain < taken.at(-1)!)
        return false;
      left[domain]!--;
      masters[domain]! += Number(isMaster);
      const isFound = search(position + 1, [...taken, domain]);
      left[domain]!++;
      masters[domain]! -= Number(isMaster);
      return isFound;
    });
  };
  return search(0, []);
}
