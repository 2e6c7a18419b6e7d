// Profiles, explanations and the default dialect across three shards.
import { expect } from "bun:test";
import type { Plain } from "../../../../support/resp.ts";
import { valueIn } from "../../../../support/search/bare-node.ts";
import { scenario } from "../../steps.ts";
import { attempt, KEYS, mastersOf, run, startWithIndex } from "./steps.ts";

scenario("a profile has the whole result, and the counts of each shard", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1 });
  for (const server of cluster.servers)
    for (const kind of ["SEARCH", "AGGREGATE"]) {
      const [result, profile] = (await run(server, `FT.PROFILE i ${kind} QUERY * LIMIT 0 2`)) as Plain[];
      expect(result).toEqual(await run(server, `FT.${kind} i * LIMIT 0 2`));
      const shards = valueIn(profile!, "Shards") as Plain[];
      expect(new Set(shards.map((shard) => valueIn(shard, "Shard ID"))).size).toBe(3);
      for (const shard of shards)
        expect((shard as Plain[]).slice(2)).toEqual(["Total results", KEYS.length / 3, "Returned rows", 2]);
      expect(Number(valueIn(valueIn(profile!, "Coordinator")!, "Fan-out time"))).toBeGreaterThan(0);
    }
});

scenario("every node explains and profiles a query through a new alias", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1 });
  await run(mastersOf(cluster)[0], "FT.ALIASADD live i");
  for (const server of cluster.servers.toReversed()) {
    expect(await run(server, "FT.EXPLAIN live *")).toBe("<WILDCARD>\n");
    expect(await run(server, "FT.PROFILE live SEARCH QUERY * LIMIT 0 0")).toContainEqual([KEYS.length]);
  }
});

scenario("all shards use the default dialect of the node that receives the query", async (sim) => {
  const [first, second] = mastersOf(await startWithIndex(sim));
  await run(first, "FT.CONFIG SET DEFAULT_DIALECT 2");
  // Only dialect 2 has comparisons.
  expect(await run(first, "FT.SEARCH i @n>=4 LIMIT 0 0")).toEqual([KEYS.length - 4]);
  expect(await attempt(second, "FT.SEARCH i @n>=4 LIMIT 0 0")).toStartWith("-Syntax error");
});
