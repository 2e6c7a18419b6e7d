// Compares random filters with the model: every reply, and every bit.
import "../../support/debug-engine.ts";
import { expect, test } from "bun:test";
import { BloomEngine } from "../../support/bloom/engine.ts";
import { BloomModel, EXACT_SIZE, NON_SCALING, WIDE_HASHES } from "../../support/bloom/model.ts";
import { type Random, seeded } from "../../support/random.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import { repetitions } from "../../support/repetitions.ts";

const engine = new BloomEngine();

/** Creates the key "k" by a command, or from the RDB form of an older release. */
function create(random: Random): BloomModel {
  const errorRate = random.pick([0.9, 0.25, 0.1, 0.03, 0.01, 1e-4, 1e-9]);
  const capacity = random.pick([2, 3, 7, 20, 64, 500]);
  engine.must("FLUSHALL");
  if (random.chance(0.3)) {
    const version = random.between(1, 4);
    const options = version === 1 ? 0 : random.pick([0, WIDE_HASHES, EXACT_SIZE, EXACT_SIZE | WIDE_HASHES]);
    const model = new BloomModel(errorRate, capacity, 2, options);
    for (let i = 0; i < 10; i++) model.add(random.bytes(3));
    engine.must("RESTORE", "k", 0, payload(model.rdbForm(version)));
    return model;
  }
  const expansion = random.pick([0, 1, 2, 2, 5]);
  engine.must("BF.RESERVE", "k", errorRate, capacity, "EXPANSION", expansion);
  return new BloomModel(
    errorRate,
    capacity,
    expansion,
    EXACT_SIZE | WIDE_HASHES | (expansion === 0 ? NON_SCALING : 0),
  );
}

function addAll(model: BloomModel, items: readonly Buffer[]): (number | string)[] {
  const replies = [];
  for (const item of items) {
    const result = model.add(item);
    if (result === "full") return [...replies, "-ERR non scaling filter is full"];
    replies.push(Number(result));
  }
  return replies;
}

function moveByChunks(): void {
  const chunks = engine.chunks("k");
  engine.must("DEL", "k");
  for (const chunk of chunks) engine.must("BF.LOADCHUNK", "k", ...chunk);
}

function step(random: Random, model: BloomModel, pool: readonly Buffer[]): void {
  const item = random.pick(pool);
  const items = Array.from({ length: random.between(1, 8) }, () => random.pick(pool));
  random.weighted([
    [4, () => expect(engine.reply("BF.ADD", "k", item)).toEqual(addAll(model, [item])[0]!)],
    [2, () => expect(engine.reply("BF.MADD", "k", ...items)).toEqual(addAll(model, items))],
    [1, () => expect(engine.reply("BF.INSERT", "k", "ITEMS", ...items)).toEqual(addAll(model, items))],
    [2, () => expect(engine.reply("BF.EXISTS", "k", item)).toBe(Number(model.has(item)))],
    [
      1,
      () =>
        expect(engine.reply("BF.MEXISTS", "k", ...items)).toEqual(items.map((one) => Number(model.has(one)))),
    ],
    [1, () => expect(engine.reply("BF.CARD", "k")).toBe(model.items)],
    [0.5, moveByChunks],
  ]);
}

test("random commands agree with the model", () =>
  seeded((random) => {
    for (let round = 0; round < repetitions(40, 2000); round++) {
      const model = create(random);
      const pool = Array.from({ length: 60 }, () => random.bytes(random.below(26)));
      for (let i = 0; i < 30; i++) step(random, model, pool);
      const [header, ...bitmaps] = engine.chunks("k").map(([, data]) => data);
      expect(bitmaps).toEqual(model.subFilters.map(({ bitmap }) => bitmap));
      for (const [i, filter] of model.subFilters.entries()) {
        // The runtime's logarithm may differ from the engine's in the last bit.
        const bitsPerItem = header!.readDoubleLE(20 + 53 * i + 32);
        expect(bitsPerItem).toBeCloseTo(filter.bitsPerItem, 10);
        filter.bitsPerItem = bitsPerItem;
      }
      expect(header).toEqual(model.header());
      engine.must("RESTORE", "expected", 0, payload(model.rdbForm()));
      expect(engine.must("DUMP", "k").reply.value).toEqual(engine.must("DUMP", "expected").reply.value);
    }
  }));
