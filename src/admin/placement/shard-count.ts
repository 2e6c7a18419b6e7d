// Decides how many shards a set of nodes can safely form.
import { type Location, maxMastersPerDomain, Tally } from "./model.ts";

/** With fewer masters, the loss of one leaves no majority. */
export const MIN_SAFE_SHARDS = 3;

const sumUpTo = (counts: readonly number[], limit: number): number =>
  counts.reduce((sum, count) => sum + Math.min(count, limit), 0);

/** Returns true if domains with these node counts can share the masters so that none has half of them. */
const canSpreadMasters = (counts: readonly number[], masters: number): boolean =>
  sumUpTo(counts, maxMastersPerDomain(masters)) >= masters;

/**
 * Returns the largest number of shards whose copies can be spread over the domains, or over the hosts if there
 * is one domain. The number is lower if that keeps every domain below half of the masters: three domains get
 * three shards rather than four.
 */
export function countShards(nodes: readonly Location[], replicas: number): number {
  const { domainCounts, hostCounts } = new Tally(nodes);
  const counts = domainCounts.length > 1 ? domainCounts : hostCounts;
  const copies = 1 + replicas;
  const most = Math.floor(nodes.length / copies);
  const copiesPerDomain = Math.ceil(copies / counts.length);
  let spread = most;
  while (spread > 0 && sumUpTo(counts, spread * copiesPerDomain) < spread * copies) spread--;
  for (let shards = spread; shards >= MIN_SAFE_SHARDS; shards--)
    if (canSpreadMasters(counts, shards)) return shards;
  // Three shards that span only two domains each still survive the loss of a domain. Two shards do not.
  const canSpanTwo = nodes.length - Math.max(...counts) >= MIN_SAFE_SHARDS;
  if (most >= MIN_SAFE_SHARDS && canSpanTwo && canSpreadMasters(counts, MIN_SAFE_SHARDS))
    return MIN_SAFE_SHARDS;
  return Math.max(spread, Math.min(most, 1));
}
