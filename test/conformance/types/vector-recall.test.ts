// Compares the recall of VSIM with that of Redis 8.8, on the same vectors and queries.
import { describe, expect, test } from "bun:test";
import type { Client } from "../../support/client.ts";
import { seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import type { Argument } from "../../support/resp.ts";
import { ModelSet, VARIANTS } from "../../support/vector-sets/model.ts";
import { useServerPair } from "../harness/server-pair.ts";

/** More than 1000 elements must remain after the removals, or slotmesh would not use its graph. */
const SIZE = repetitions(3000, 10_000);
/** Two graphs of Redis itself differ by up to half as much. */
const MARGIN = 0.06;

type Measure = (set: ModelSet, client: Client) => Promise<number>;

const MEASURES: Readonly<Record<string, Measure>> = {
  exact: (set, client) => set.recall(client, ["TRUTH"]),
  default: (set, client) => set.recall(client),
  graph: (set, client) => set.graphRecall(client),
  "graph, EF 40": (set, client) => set.graphRecall(client, ["EF", 40]),
};
const FILTERED_MEASURES: Readonly<Record<string, Measure>> = {
  "half of the elements": (set, client) => set.recall(client, [], 10),
  "one element in 21": (set, client) => set.recall(client, [], 1),
  "one element in 21, FILTER-EF 100000": (set, client) => set.recall(client, ["FILTER-EF", 100_000], 1),
};

describe("the recall is that of Redis 8.8", () => {
  const pair = useServerPair("alone");

  test.each([...VARIANTS])("$name", (variant) =>
    seeded(async (random) => {
      const [theirs, ours] = [await pair.servers.theirs.connect(), await pair.servers.ours.connect()];
      const set = new ModelSet(random, variant);
      const measures = Object.entries({ ...MEASURES, ...(variant.hasAttributes && FILTERED_MEASURES) });
      const shortfalls: string[] = [];
      const compareAfter = async (stage: string, writes: readonly Argument[][]): Promise<void> => {
        await Promise.all([theirs.mustAll(writes), ours.mustAll(writes)]);
        expect(await ours.must("VCARD", set.key)).toBe(set.size);
        for (const [name, measure] of measures) {
          const [expected, found] = await Promise.all([measure(set, theirs), measure(set, ours)]);
          if (found < expected - MARGIN) shortfalls.push(`${stage}, ${name}: ${found} against ${expected}`);
        }
      };
      await compareAfter("additions", set.add(SIZE));
      await compareAfter("updates", [...set.update(SIZE / 4), ...set.remove(SIZE / 4), ...set.add(SIZE / 4)]);
      await compareAfter("removals", set.remove(SIZE - 1100));
      expect(shortfalls).toEqual([]);
    }),
  );
});
