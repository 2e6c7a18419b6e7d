// Declares the scale-out and scale-in tests. Two clusters run the scenario in growing-scenario.ts
// concurrently, and their results are compared after each step.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../cleanup.ts";
import type { Kind } from "./growing.ts";
import {
  expectNothingLost,
  kinds,
  STEPS,
  type ScenarioResult,
  tables,
  runScenario,
} from "./growing-scenario.ts";

/** Two clusters to compare, with the server implementation of each of their eight nodes. */
interface Pair {
  readonly name: string;
  readonly clusters: readonly [readonly Kind[], readonly Kind[]];
}

export const PURE: Pair = {
  name: "a Redis cluster and a slotmesh cluster",
  clusters: [kinds("redis", "redis", "redis"), kinds("subject", "subject", "subject")],
};
export const MIXED: Pair = {
  name: "mixed clusters, where the seventh node is the other implementation",
  clusters: [kinds("redis", "subject", "redis"), kinds("subject", "redis", "subject")],
};

/** Declares the tests for a pair of clusters. `movingSlots` must be a multiple of three, plus one. */
export function describeGrowingCluster(movingSlots: number, { name, clusters }: Pair): void {
  describe(`${movingSlots} slots to a seventh node and back: ${name}`, () => {
    const scope = fileScope();
    const timeoutMs = 600_000 + movingSlots * 300;
    let results: readonly ScenarioResult[];

    beforeAll(async () => {
      results = await Promise.all(clusters.map((each) => runScenario(scope, each, movingSlots)));
    }, timeoutMs);

    test.each(STEPS)("%s: both clusters have the expected slots, roles and epochs", (step) => {
      const table = tables(movingSlots)[step];
      expect(results.map(({ steps }) => steps[step].table)).toEqual([table, table]);
    });

    test.each(STEPS)("%s: redis-cli prints the same output for both clusters", (step) => {
      const [cliOutput, otherCliOutput] = results.map(({ steps }) => steps[step].cliOutput);
      expect(otherCliOutput).toEqual(cliOutput!);
      expect(otherCliOutput!.join("\n")).not.toMatch(/ERR|WARNING\] (?!Some slaves)/);
    });

    test("no key is lost or changed on masters or replicas, including keys written during the reshard", () => {
      for (const result of results) expectNothingLost(result);
    });
  });
}
