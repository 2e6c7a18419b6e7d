// Spreads the shards of a new cluster over its failure domains.
import { addressText } from "../../client/address.ts";
import { splitSlots } from "../node-view.ts";
import { layoutCluster } from "../placement/layout.ts";
import type { Candidate, PlannedShard } from "./plan.ts";

/** The result depends only on the addresses and the domains. It is empty if there are too few nodes. */
export function planShards(candidates: readonly Candidate[], replicas: number): PlannedShard[] {
  const byName = new Map(candidates.map((each) => [addressText(each.address), each]));
  const locations = candidates.map((each) => ({
    id: addressText(each.address),
    host: each.address.host,
    domain: each.domain,
  }));
  const layout = layoutCluster(locations, replicas);
  const ranges = splitSlots(layout.length);
  return layout.map((shard, i) => ({
    master: byName.get(shard.master)!,
    replicas: shard.replicas.map((name) => byName.get(name)!),
    slots: ranges[i]!,
  }));
}
