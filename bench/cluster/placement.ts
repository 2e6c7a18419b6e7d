// Benchmark: the time to plan the placement of 1000 nodes on 100 hosts.
import { layoutCluster } from "../../src/admin/placement/layout.ts";
import type { Location, PlacedNode } from "../../src/admin/placement/model.ts";
import { planPlacement } from "../../src/admin/placement/planner.ts";
import { randomRoles } from "../../test/support/clusters/placements.ts";
import { Random } from "../../test/support/random.ts";
import { type Findings, median, type Options } from "../report.ts";

const NODES_PER_HOST = 10;

/** Each shard is on one host as far as it fits there, which is the worst placement. */
const packed = (locations: readonly Location[], copies: number): PlacedNode[] =>
  Array.from(locations, (location, i) => {
    const masterId = i % copies === 0 ? undefined : locations[i - (i % copies)]!.id;
    return { ...location, masterId, hasSlots: masterId === undefined, isAlive: true };
  });

/** Returns functions that plan and return the number of steps or shards. */
function scenarios(locations: readonly Location[], replicas: number): Record<string, () => number> {
  const shards = Math.floor(locations.length / (1 + replicas));
  const scattered = randomRoles(new Random(1), locations, shards, replicas);
  const withSpares = randomRoles(new Random(2), locations, Math.floor(shards * 0.9), replicas);
  const worst = packed(locations, 1 + replicas);
  return {
    "new cluster": () => layoutCluster(locations, replicas).length,
    "repair of random roles": () => planPlacement(scattered, { replicas }).length,
    "repair of one host per shard": () => planPlacement(worst, { replicas }).length,
    "repair and 10% more shards": () => planPlacement(withSpares, { replicas, addShards: true }).length,
  };
}

export function run({ isQuick, rounds }: Options): Promise<Findings> {
  const hosts = isQuick ? 10 : 100;
  const figures: Record<string, number> = {};
  const rows: (string | number)[][] = [];
  for (const domains of [hosts, 3]) {
    const locations = Array.from({ length: hosts * NODES_PER_HOST }, (_, i) => {
      const host = Math.floor(i / NODES_PER_HOST);
      return { id: `node${i}`, host: `host${host}`, domain: `zone${host % domains}` };
    });
    for (const replicas of [1, 2]) {
      for (const [name, plan] of Object.entries(scenarios(locations, replicas))) {
        let size = 0;
        const timesMs = Array.from({ length: rounds }, () => {
          const startedAtMs = performance.now();
          size = plan();
          return performance.now() - startedAtMs;
        });
        figures[`${name}, ${domains} domains, ${replicas} replicas: ms`] = median(timesMs);
        rows.push([name, domains, replicas, size, median(timesMs).toFixed(0)]);
      }
    }
  }
  const table = {
    title: `planning for ${hosts * NODES_PER_HOST} nodes on ${hosts} hosts`,
    note: `medians of ${rounds} runs`,
    columns: ["", "domains", "replicas", "shards or steps", "ms"],
    rows,
  };
  return Promise.resolve({ tables: [table], figures });
}
