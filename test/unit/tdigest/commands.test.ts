// The replies, accuracy, limits and RDB form of the t-digest.
import "../../support/debug-engine.ts";
import { beforeEach, expect, test } from "bun:test";
import { EXPIRED_ALIVE } from "../../../assembly/abi.ts";
import { BloomEngine } from "../../support/bloom/engine.ts";
import { checkFullMemory, checkMutations } from "../../support/bloom/sketch-checks.ts";
import { seeded } from "../../support/random.ts";
import { doubleField, integerField, moduleForm } from "../../support/rdb/module-forms.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import type { Plain } from "../../support/resp.ts";

const engine = new BloomEngine();
const send = (line: string): Plain => engine.reply(...line.split(" "));
const numbers = (line: string): number[] => (send(line) as Plain[]).map(Number);
const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const TAG = 2 ** -22;

function dump(key: string): Buffer {
  const { value } = engine.must("DUMP", key).reply;
  if (value.kind !== "bulk") throw new Error("not a payload");
  return value.bytes;
}

const VALID = {
  compression: 1,
  min: 1,
  max: 3,
  capacity: 16,
  merged: 3,
  unmerged: 0,
  weight: 4,
  means: [1, 2, 3],
  weights: [1, 2, 1],
};

function rdbForm(changes: Partial<typeof VALID> = {}): Buffer {
  const { compression, min, max, capacity, merged, unmerged, weight, means, weights } = {
    ...VALID,
    ...changes,
  };
  const head = [
    ...[compression, min, max].map(doubleField),
    ...[capacity, merged, unmerged, 0].map(integerField),
  ];
  return Buffer.from(
    moduleForm("TDIS-TYPE", 0, [...head, ...[weight, 0, ...means, ...weights].map(doubleField)]),
  );
}

beforeEach(() => {
  engine.must("FLUSHALL");
  engine.must("TDIGEST.CREATE", "k");
  engine.must("TDIGEST.ADD", "k", 8, 2, 4, 4, 6);
});

test.each<[string, Plain]>([
  ["TDIGEST.MIN k", "2"],
  ["TDIGEST.MAX k", "8"],
  ["TDIGEST.QUANTILE k 0 0.5 0.7 1", ["2", "4", "6", "8"]],
  ["TDIGEST.CDF k 1 2 4 5 8 9", ["0", "0.1", "0.4", "0.6", "0.9", "1"]],
  ["TDIGEST.RANK k 1 2 4 8 9", [-1, 0, 2, 4, 5]],
  ["TDIGEST.REVRANK k 1 2 4 8 9", [5, 4, 3, 0, -1]],
  ["TDIGEST.BYRANK k 0 3 5", ["2", "6", "inf"]],
  ["TDIGEST.BYREVRANK k 0 1 5", ["8", "6", "-inf"]],
  ["TDIGEST.TRIMMED_MEAN k 0.4 1", "6"],
])("%s is exact for few observations", (line, reply) => expect(send(line)).toEqual(reply));

test("a reset digest has no estimates", () => {
  send("TDIGEST.RESET k");
  const reads = ["MIN k", "QUANTILE k 1", "RANK k 1", "BYRANK k 0", "TRIMMED_MEAN k 0 1"];
  expect(reads.map((read) => send(`TDIGEST.${read}`))).toEqual(["nan", ["nan"], [-2], ["nan"], "nan"]);
});

test.each([
  ["TDIGEST.CREATE new COMPRESSION 100001", "compression exceeds the maximum of 100000"],
  ["TDIGEST.ADD k 1 inf", "val parameter needs to be a finite number"],
  ["TDIGEST.QUANTILE k 0.5 2", "quantile should be in [0,1]"],
  ["TDIGEST.TRIMMED_MEAN k 0.5 0.5", "low_cut_percentile should be lower than high_cut_percentile"],
  ["TDIGEST.MERGE new 0 k", "numkeys needs to be a positive integer"],
  ["TDIGEST.MERGE new 2 k missing", "key does not exist"],
])("%s changes nothing", (line, reason) => {
  const before = dump("k");
  expect([send(line), send("EXISTS new"), dump("k")]).toEqual([`-ERR T-Digest: ${reason}`, 0, before]);
});

test("the quantiles of merged digests are close to the true ones", () =>
  seeded((random) => {
    const values = times(6000, () => random.below(1_000_000));
    for (const part of [0, 1, 2]) {
      send(`TDIGEST.CREATE part${part}`);
      engine.must("TDIGEST.ADD", `part${part}`, ...values.slice(part * 2000, (part + 1) * 2000));
    }
    expect(send("TDIGEST.MERGE k 3 part0 part1 part2 OVERRIDE")).toBe("OK");
    for (const quantile of [0.001, 0.05, 0.5, 0.95, 0.999]) {
      const estimate = numbers(`TDIGEST.QUANTILE k ${quantile}`)[0]!;
      const fraction = values.filter((value) => value < estimate).length / values.length;
      expect(Math.abs(fraction - quantile)).toBeLessThan(0.002 + 0.1 * quantile * (1 - quantile));
      expect(numbers(`TDIGEST.CDF k ${estimate}`)[0]).toBeCloseTo(quantile, 2);
    }
  }));

test.each<[string, (i: number) => number]>([
  ["equal values", () => 7],
  ["values that rise and fall", (i) => Math.min(i, 60_000 - i)],
  ["the largest doubles", (i) => (i % 2 === 0 ? 1 : -1) * Number.MAX_VALUE],
])("a large buffer of %s gives finite, ordered quantiles", (_, valueAt) => {
  send("TDIGEST.CREATE large COMPRESSION 10000");
  const values = times(60_000, valueAt);
  while (values.length > 0) engine.must("TDIGEST.ADD", "large", ...values.splice(0, 10_000));
  const estimates = numbers(`TDIGEST.QUANTILE large ${times(201, (i) => i / 200).join(" ")}`);
  expect(estimates.filter(Number.isFinite).toSorted((a, b) => a - b)).toEqual(estimates);
});

test("a restored digest stays equal to its original", () =>
  seeded((random) => {
    send("TDIGEST.MERGE k 1 k COMPRESSION 5");
    for (let step = 0; step < 200; step++) {
      if (step % 5 === 0) engine.must("RESTORE", "copy", 0, dump("k"), "REPLACE");
      const add = `TDIGEST.ADD # ${times(1 + random.below(30), () => random.below(9)).join(" ")}`;
      const line = random.pick([
        add,
        add,
        add,
        "TDIGEST.QUANTILE # 0.3 0.6",
        "TDIGEST.INFO #",
        "TDIGEST.MERGE # 1 #",
      ]);
      expect(send(line.replaceAll("#", "copy"))).toEqual(send(line.replaceAll("#", "k")));
      expect(dump("copy")).toEqual(dump("k"));
    }
  }));

test("an estimate changes nothing, and equals a replayed estimate, which compresses the digest", () =>
  seeded((random) => {
    send("TDIGEST.MERGE k 1 k COMPRESSION 5");
    for (let step = 0; step < 100; step++) {
      engine.must("TDIGEST.ADD", "k", ...times(1 + random.below(9), () => random.below(99)));
      const before = dump("k");
      engine.must("RESTORE", "copy", 0, before, "REPLACE");
      const replayed = engine.memory.withExpired(EXPIRED_ALIVE, () => send("TDIGEST.QUANTILE copy 0.3 0.6"));
      expect(times(2, () => send("TDIGEST.QUANTILE k 0.3 0.6"))).toEqual([replayed, replayed]);
      expect(dump("k")).toEqual(before);
      expect(dump("copy")).not.toEqual(before);
    }
  }));

test("a digest that doubles up to the weight limit can always be restored", () => {
  send("TDIGEST.MERGE k 1 k COMPRESSION 1");
  let doublings = 0;
  for (; send("TDIGEST.MERGE k 1 k") === "OK"; doublings++) {
    engine.must("RESTORE", "copy", 0, dump("k"), "REPLACE");
    expect(send("TDIGEST.INFO copy")).toEqual(send("TDIGEST.INFO k"));
  }
  expect([doublings, send("TDIGEST.MERGE k 1 k")]).toEqual([48, "-ERR T-Digest: overflow detected"]);
});

test("a buffer is saved as sorted centroids, with its order in the fractions of the weights", () => {
  send("TDIGEST.CREATE small COMPRESSION 1");
  send("TDIGEST.ADD small 3 1 2");
  const form = rdbForm({ weight: 3, weights: [1 + 3 * TAG, 1 + 5 * TAG, 1 + TAG] });
  expect(dump("small").subarray(0, form.length)).toEqual(form);
});

test("a single observation that was saved without its node is recovered", () => {
  engine.must(
    "RESTORE",
    "new",
    0,
    payload(rdbForm({ max: 1, merged: 0, unmerged: 1, weight: 1, means: [], weights: [] })),
  );
  send("TDIGEST.ADD new 5");
  expect(send("TDIGEST.TRIMMED_MEAN new 0 1")).toBe("3");
});

test.each<Partial<typeof VALID>>([
  { compression: Number.NaN },
  { capacity: 17 },
  { merged: 16 },
  { merged: 2 },
  { weight: 5 },
  { means: [1, Infinity, 3] },
  { weights: [1, 3, 0] },
  { weights: [1 + TAG, 2 + TAG, 1] },
  { weights: [1 + 7 * TAG, 2 + 2 * TAG, 1] },
])("a payload with %j is refused", (damage) => {
  expect(engine.reply("RESTORE", "new", 0, payload(rdbForm(damage)))).toBe("-ERR Bad data format");
});

test("mutated RDB values neither trap nor leak", () =>
  seeded(({ seed }) =>
    checkMutations(seed, [rdbForm(), rdbForm({ weights: [1 + 5 * TAG, 2, 1 + 3 * TAG] })], (small, input) => {
      if (small.reply("RESTORE", "k", 0, payload(input)) !== "OK") return false;
      if (small.reply("TYPE", "k") !== "TDIS-TYPE") return false;
      for (const read of ["QUANTILE", "CDF", "RANK"])
        expect(small.reply(`TDIGEST.${read}`, "k", 0.5, 1)).toHaveLength(2);
      expect(small.reply("TDIGEST.ADD", "k", ...times(20, String))).toBe("OK");
      return true;
    }),
  ));

test("a write that runs out of memory changes nothing", () =>
  seeded((random) =>
    checkFullMemory(random, ["TDIGEST.CREATE", "k"], (step) =>
      random.pick([
        ["TDIGEST.ADD", "k", step, 1],
        ["TDIGEST.MERGE", `new${step}`, 1, "k"],
        ["TDIGEST.MERGE", "k", 1, "k", "COMPRESSION", 1 + step],
      ]),
    ),
  ));
