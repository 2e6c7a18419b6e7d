// A cluster with pinned databases behind a proxy. The second shard starts as the owner of database 2.
import { pinnedSlotOf } from "../../../../../src/engine/pinned-slots.ts";
import type { Simulation } from "../../../io/simulation.ts";
import { type PoolOptions, ProxyServer } from "../../proxy.ts";
import { startCluster, untilLinked } from "../../steps.ts";

export const SLOT = pinnedSlotOf(2)!;
const directives = { "cluster-pinned-databases": "yes", "cluster-require-full-coverage": "no" };

export async function startBoth(sim: Simulation, options: PoolOptions = {}, replicas = 0, more = {}) {
  const cluster = await startCluster(sim, { replicas, directives: { ...directives, ...more } });
  await untilLinked(sim, cluster.servers);
  const proxy = await ProxyServer.start(sim, cluster.servers, options);
  const owner = (await cluster.ownerOf(SLOT))!;
  const replica = cluster.shardOf(owner).find(({ isMaster }) => !isMaster)!;
  return { cluster, proxy, owner, replica, other: cluster.servers[0]! };
}
