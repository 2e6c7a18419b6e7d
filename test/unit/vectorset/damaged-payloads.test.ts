// A damaged payload with a correct checksum is refused, or loads as a set on which every command works.
import { expect, test } from "bun:test";
import { RDB_PAYLOAD_FOOTER } from "../../../assembly/rdb/format.ts";
import { BloomEngine } from "../../support/bloom/engine.ts";
import { checkMutations } from "../../support/bloom/sketch-checks.ts";
import { pickSeed, type Random, seeded } from "../../support/random.ts";
import { moduleForm, textField } from "../../support/rdb/module-forms.ts";
import { recordedPayloads } from "../../support/rdb/peer-data.ts";
import { payload, string } from "../../support/rdb/rdbforms.ts";
import { repetitions } from "../../support/repetitions.ts";
import type { Argument, Plain } from "../../support/resp.ts";
import { leavesOf } from "../../support/vector-sets/contents.ts";

const OPTIONS: Readonly<Record<string, string>> = { int8: "Q8", f32: "NOQUANT", bin: "BIN" };
const CREATIONS = [
  "VALUES 3 # 1 -2 e# SETATTR {}",
  "VALUES 3 # 1 -2 e# NOQUANT M 4",
  "VALUES 3 # 1 -2 # BIN",
  "REDUCE 2 VALUES 3 # 1 -2 e#",
];

/** Returns the payload of "k" without its footer. */
function dumpOf(engine: BloomEngine): Buffer {
  const { value } = engine.must("DUMP", "k").reply;
  if (value.kind !== "bulk") throw new Error("the key is missing");
  return value.bytes.subarray(0, -RDB_PAYLOAD_FOOTER);
}

function validValues(): Buffer[] {
  const engine = new BloomEngine();
  const own = CREATIONS.map((template) => {
    engine.must("DEL", "k");
    for (let i = -3; i < 4; i++) engine.must("VADD", "k", ...template.replaceAll("#", String(i)).split(" "));
    return dumpOf(engine);
  });
  const recorded = ["redis-8.6", "redis-8.8"].map((release) =>
    Buffer.from(recordedPayloads(release).newerTypes["vectors"]!, "hex").subarray(0, -RDB_PAYLOAD_FOOTER),
  );
  return [...own, ...recorded];
}

const restore = (engine: BloomEngine, key: string, value: ArrayLike<number>): Plain =>
  engine.reply("RESTORE", key, 0, payload(value), "REPLACE");

/** Runs every command on the set "k", and then empties it. */
function use(engine: BloomEngine): void {
  const info = engine.reply("VINFO", "k") as Plain[];
  const field = (name: string) => info[info.indexOf(name) + 1] as string | number;
  const elements = leavesOf(engine.must("VRANGE", "k", "-", "+").reply.value).flatMap((leaf) =>
    "bytes" in leaf ? [leaf.bytes] : [],
  );
  expect(new Set(elements.map((element) => element.toString("hex"))).size).toBe(Number(field("size")));
  expect([restore(engine, "copy", dumpOf(engine)), engine.reply("DEL", "copy")]).toEqual(["OK", 1]);

  const input = Number(field("projection-input-dim"));
  const vector = ["FP32", Buffer.from(new Float32Array(input || Number(field("vector-dim"))).fill(1).buffer)];
  const reduction = input === 0 ? [] : ["REDUCE", field("vector-dim")];
  const settings = [OPTIONS[field("quant-type")]!, "M", field("hnsw-m")];
  const add = (element: Argument) => engine.reply("VADD", "k", ...reduction, ...vector, element, ...settings);
  expect(add("a new element")).toBe(1);
  engine.must("VSIM", "k", ...vector, "WITHSCORES", "WITHATTRIBS", "FILTER", ".n or 1");
  engine.must("VRANDMEMBER", "k", -3);
  for (const [i, element] of elements.entries()) {
    engine.must("VSIM", "k", "ELE", element);
    engine.must("VLINKS", "k", element, "WITHSCORES");
    engine.must("VEMB", "k", element);
    engine.must("VSETATTR", "k", element, '{"n":1}');
    if (i % 2 === 0) expect(add(element)).toBe(0);
    expect(engine.reply("VREM", "k", element)).toBe(1);
  }
  expect([engine.reply("VREM", "k", "a new element"), engine.reply("EXISTS", "k")]).toEqual([1, 0]);
}

/** Returns true if the engine accepts the value. */
function loadAndUse(engine: BloomEngine, value: ArrayLike<number>): boolean {
  if (restore(engine, "k", value) !== "OK") return false;
  if (engine.reply("TYPE", "k") === "vectorset") use(engine);
  return true;
}

test("every truncated payload is refused", () => {
  const engine = new BloomEngine();
  for (const value of validValues()) {
    expect(loadAndUse(engine, value)).toBe(true);
    for (let length = 1; length < value.length; length++)
      expect(restore(engine, "k", value.subarray(0, length))).toStartWith("-ERR");
  }
  engine.emptyBytes();
});

test("payloads with damaged bytes", () => {
  const seed = pickSeed();
  return seeded(() => checkMutations(seed, validValues(), loadAndUse), seed);
});

type Field = bigint | number[];

const ODD_INTEGERS = [
  0,
  1,
  2,
  3,
  7,
  17,
  255,
  4097,
  65_537,
  2 ** 24,
  2 ** 24 + 255,
  2 ** 31,
  2 ** 32 - 1,
  2 ** 32,
]
  .map(BigInt)
  .concat(2n ** 64n - 1n, 0x7fc0_0000_7fc0_0000n, 0x7f80_0000_7f80_0000n, 0xbf80_0000_bf80_0000n);
const ODD_FLOATS = [NaN, Infinity, 0, 3e38, 1e-44];

const floatsField = (floats: readonly number[]): number[] => [
  5,
  ...string([...new Uint8Array(Float32Array.from(floats).buffer)]),
];

/** Returns the fields of a NOQUANT set in Redis's format. Its elements form a ring on each of their levels. */
function ringFields(size: number, levels: number): Field[] {
  const fields: Field[] = [2n, BigInt(size), 4n << 8n, 0n];
  for (let i = 0; i < size; i++) {
    const links = [(i + 1) % size, (i + size - 1) % size].map((other) => BigInt(other + 1));
    const layers = Array.from({ length: levels }, () => [2n, 8n, ...links, 0n]).flat();
    const parameters = [BigInt(i + 1), BigInt(2 ** 24 + levels - 1), ...layers, 0x3f80_0000n];
    fields.push(
      textField(`e${i}`),
      floatsField([Math.cos(i), Math.sin(i)]),
      BigInt(parameters.length),
      ...parameters,
    );
  }
  return fields;
}

function formOf(fields: readonly Field[]): number[] {
  const encode = (field: Field): number[] =>
    typeof field === "bigint"
      ? [2, 0x81, ...Buffer.from(field.toString(16).padStart(16, "0"), "hex")]
      : field;
  return moduleForm("vectorset", 0, fields.map(encode));
}

/** Keeps the type of a field, so that the damage reaches the checks of counts, names, IDs, levels and links. */
function damaged(random: Random, fields: readonly Field[]): Field[] {
  const at = random.below(fields.length);
  const twin = random.pick(fields.filter((field) => typeof field === typeof fields[at]));
  const odd =
    typeof fields[at] === "bigint"
      ? random.pick(ODD_INTEGERS)
      : floatsField([random.pick(ODD_FLOATS), random.pick(ODD_FLOATS)]);
  return fields.with(at, random.chance(0.5) ? twin : odd);
}

test("payloads with damaged fields", () =>
  seeded((random) => {
    const engine = new BloomEngine();
    expect(loadAndUse(engine, formOf(ringFields(5, 2)))).toBe(true);
    for (let i = 0; i < repetitions(1500, 100_000); i++) {
      let fields = ringFields(random.between(3, 6), random.between(1, 3));
      for (let left = random.between(1, 3); left > 0; left--) fields = damaged(random, fields);
      loadAndUse(engine, formOf(fields));
    }
    engine.emptyBytes();
  }));

test("a large graph with damaged links", () =>
  seeded((random) => {
    // VSIM does not use the graph of a set with up to 1000 elements.
    const [size, engine] = [1050, new BloomEngine()];
    const fields = ringFields(size, 1);
    const perElement = (fields.length - 4) / size;
    for (let i = 0; i < size / 10; i++) {
      const firstLink = 4 + perElement * random.below(size) + 7;
      fields[firstLink + random.below(2)] = BigInt(random.between(1, size));
    }
    loadAndUse(engine, formOf(fields));
    engine.emptyBytes();
  }));
