// Untrusted filters, as RDB values and as headers of CF.LOADCHUNK. The debug engine traps on a broken invariant.
import "../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { BloomEngine } from "../../support/bloom/engine.ts";
import { checkMutations } from "../../support/bloom/sketch-checks.ts";
import { seeded } from "../../support/random.ts";
import { integerField, moduleForm, textField } from "../../support/rdb/module-forms.ts";
import { payload } from "../../support/rdb/rdbforms.ts";

const VALID = {
  count: 2,
  buckets: 4,
  items: 9,
  deletions: 1,
  bucketSize: 2,
  maxIterations: 20,
  expansion: 2,
};
type Shape = typeof VALID;

function rdbForm(shape: Shape): Buffer {
  const subFilters = [4, 8].flatMap((buckets) => [integerField(buckets), textField("a\0".repeat(buckets))]);
  return Buffer.from(moduleForm("MBbloomCF", 4, [...Object.values(shape).map(integerField), ...subFilters]));
}

function header({ items, buckets, deletions, count, bucketSize, maxIterations, expansion }: Shape): Buffer {
  const wide = BigUint64Array.from([items, buckets, deletions, count], BigInt);
  const narrow = Uint16Array.of(bucketSize, maxIterations, expansion);
  return Buffer.concat([Buffer.from(wide.buffer), Buffer.from(narrow.buffer)]);
}

const shared = new BloomEngine();

test.each<Partial<Shape>>([
  { count: 0 },
  { buckets: 0 },
  { buckets: 3 },
  { bucketSize: 0 },
  { bucketSize: 256 },
  { maxIterations: 0 },
  { expansion: 0 },
  { expansion: 3 },
])("a filter with %j is refused", (damage) => {
  const shape = { ...VALID, ...damage };
  expect(shared.reply("RESTORE", "k", 0, payload(rdbForm(shape)))).toBe("-ERR Bad data format");
  expect(shared.reply("CF.LOADCHUNK", "k", 1, header(shape))).toBe("-Couldn't create filter!");
});

test.each<[Partial<Shape>, string]>([
  [{ buckets: 2 ** 62 }, "-ERR cuckoo filter would exceed"],
  [{ count: 4096, expansion: 32_768 }, "-ERR cuckoo filter would exceed"],
  [{ count: 4097, expansion: 1 }, "-Maximum expansions reached"],
  [{ count: 1, buckets: 2 ** 30 }, "-OOM"],
])("a header with %j is too large", (sizes, error) => {
  expect(shared.reply("CF.LOADCHUNK", "k", 1, header({ ...VALID, ...sizes }))).toStartWith(error);
});

test.each([
  ["RDB values", rdbForm(VALID), (input: Uint8Array) => ["RESTORE", "k", 0, payload(input)]],
  ["headers", header(VALID), (input: Uint8Array) => ["CF.LOADCHUNK", "k", 1, input]],
])("mutated %s neither trap nor leak", (_, valid, requestOf) =>
  seeded(({ seed }) =>
    checkMutations(seed, [valid], (engine, input) => {
      if (engine.reply(...requestOf(input)) !== "OK" || engine.reply("TYPE", "k") !== "MBbloomCF")
        return false;
      if (engine.reply("CF.ADD", "k", "item") === 1) expect(engine.reply("CF.DEL", "k", "item")).toBe(1);
      engine.must("CF.INFO", "k");
      return true;
    }),
  ),
);
