// Tests the engine's hash commands against a Map model, in the listpack and hashtable encodings.
import { expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import * as codes from "../../../assembly/status.ts";
import { MEMORY_CEILING } from "../../../src/engine/ceiling.ts";
import { OUT_OF_MEMORY } from "../../../src/resp/errors.ts";
import { Keyspace } from "../../support/engine/keyspace.ts";
import { seeded, type Random } from "../../support/random.ts";
import { plain, ReplyReader } from "../../support/resp.ts";

/** A memory limit, in bytes, that is too small for the hashes of a test. */
const TIGHT_LIMIT_BYTES = 6 * 2 ** 20;

type Model = Map<string, Map<string, string>>;

function createKeyspace(
  seed: number,
  limits: readonly [entries: number, value: number],
  bytes?: number,
): Keyspace {
  const space = new Keyspace(seed, bytes);
  space.memory.setU32(abi.STATE_HASH_MAX_ENTRIES, limits[0]);
  space.memory.setU32(abi.STATE_HASH_MAX_VALUE, limits[1]);
  return space;
}

/** Runs a command and returns its array reply as strings. */
function texts(space: Keyspace, ...[name, ...args]: Parameters<Keyspace["run"]>): string[] {
  const raw = space.run(name, ...args);
  if (typeof raw === "number") throw new Error(`the command failed with code ${raw}`);
  const reader = new ReplyReader();
  reader.feed(Buffer.from(raw, "latin1"));
  const { value } = reader.next()!;
  if (value.kind !== "array") throw new Error("the reply is not an array");
  return value.items.map((item) =>
    item.kind === "bulk" ? item.bytes.toString("latin1") : String(plain(item)),
  );
}

function fieldsOf(space: Keyspace, key: string): Map<string, string> {
  const flat = texts(space, "hgetall", key);
  return new Map(flat.flatMap((field, i) => (i % 2 === 0 ? [[field, flat[i + 1]!] as const] : [])));
}

function someValue(random: Random): string {
  return random.weighted([
    [6, () => String(random.between(-5, 70_000))],
    [6, () => "v".repeat(random.below(80))],
    [1, () => "w".repeat(random.pick([254, 255, 256, 5000, 40_000]))],
  ]);
}

/**
 * Runs a command like `Keyspace.run`. If the request itself does not fit in memory, returns the out-of-memory
 * code instead of throwing.
 */
function run(space: Keyspace, ...[name, ...args]: Parameters<Keyspace["run"]>): string | number {
  try {
    return space.run(name, ...args);
  } catch (error) {
    if (error !== OUT_OF_MEMORY) throw error;
    return codes.REFUSED_OUT_OF_MEMORY;
  }
}

/**
 * Applies a random HSET or HDEL to the engine and the model. Returns false, without changing the model, if
 * the engine is out of memory.
 */
function change(space: Keyspace, random: Random, model: Model): boolean {
  const key = `h${random.below(20)}`;
  const fields = Array.from({ length: random.between(1, 8) }, () =>
    random.chance(0.02) ? "f".repeat(300) : `f${random.below(60)}`,
  );
  if (random.chance(0.35)) {
    const reply = run(space, "hdel", key, ...fields);
    if (reply === codes.REFUSED_OUT_OF_MEMORY) return false;
    const hash = model.get(key);
    let removed = 0;
    for (const field of fields) removed += hash?.delete(field) === true ? 1 : 0;
    if (hash?.size === 0) model.delete(key);
    expect(reply).toBe(`:${removed}\r\n`);
    return true;
  }
  const pairs = fields.map((field) => [field, someValue(random)] as const);
  const reply = run(space, "hset", key, ...pairs.flat());
  if (reply === codes.REFUSED_OUT_OF_MEMORY) return false;
  const hash = model.get(key) ?? new Map<string, string>();
  model.set(key, hash);
  const before = hash.size;
  for (const [field, value] of pairs) hash.set(field, value);
  expect(reply).toBe(`:${hash.size - before}\r\n`);
  return true;
}

function check(space: Keyspace, model: Model): void {
  expect(space.keys.databases.size()).toBe(model.size);
  for (const [key, fields] of model) expect(fieldsOf(space, key)).toEqual(fields);
}

test.each([
  ["in both encodings", [8, 64], undefined],
  ["as listpacks", [1000, 100_000], undefined],
  ["in both encodings, under a memory limit", [8, 64], TIGHT_LIMIT_BYTES],
  ["as listpacks, under a memory limit", [1000, 100_000], TIGHT_LIMIT_BYTES],
] as const)("hashes match a Map model %s", async (_, limits, bytes) => {
  await seeded((random) => {
    const space = createKeyspace(random.seed, limits, bytes);
    const model: Model = new Map();
    let rejected = 0;
    for (let i = 0; i < 4000; i++) {
      rejected += change(space, random, model) ? 0 : 1;
      if (i % 500 === 0 && bytes === undefined) check(space, model);
    }
    expect(rejected > 0).toBe(bytes !== undefined);
    space.memory.setF64(abi.STATE_MEMORY_LIMIT, MEMORY_CEILING);
    check(space, model);
    for (const [key, fields] of model) space.must("hdel", key, ...fields.keys());
    expect(space.keys.databases.size()).toBe(0);
  });
});

test("deleting the last field of a hash frees all of its memory", () => {
  const space = createKeyspace(1, [128, 64]);
  const measure = (): number => {
    space.must("hset", "h", "last", "1");
    space.request("hget", "h", "last");
    space.arena.reset();
    return space.memory.usedBytes;
  };
  const before = measure();
  const names = Array.from({ length: 5000 }, (_, i) => `field:${i}`);
  for (const name of names) space.must("hset", "h", name, "x".repeat(name.length));
  for (const name of names) space.must("hset", "h", name, "y".repeat(100));
  for (const name of names) space.must("hdel", "h", name);
  space.must("hdel", "h", "last");
  expect(measure()).toBe(before);
});

test.each([
  ["a listpack", 100, 128],
  ["a hashtable, taking a small fraction", 600, 0],
  ["a hashtable, taking most fields", 100, 0],
])("HRANDFIELD samples uniformly from %s", (_, size, entries) => {
  const space = createKeyspace(2, [entries, 64]);
  for (let i = 0; i < size; i++) space.must("hset", "h", `f${i}`, `v${i}`);
  const drawn = new Map<string, number>();
  const rounds = size * 5;
  const taken = 60;
  for (let i = 0; i < rounds; i++) {
    const distinct = texts(space, "hrandfield", "h", String(taken), "withvalues");
    const names = distinct.filter((__, at) => at % 2 === 0);
    expect(new Set(names).size).toBe(taken);
    for (const [at, name] of names.entries()) {
      if (distinct[at * 2 + 1] !== name.replace("f", "v"))
        throw new Error(`${name} was returned with another field's value`);
      drawn.set(name, (drawn.get(name) ?? 0) + 1);
    }
  }
  // Each field is expected `mean` times, with a standard deviation of at most sqrt(mean).
  const mean = (rounds * taken) / size;
  const tolerance = 6 * Math.sqrt(mean);
  expect(drawn.size).toBe(size);
  for (const count of drawn.values()) expect(Math.abs(count - mean)).toBeLessThan(tolerance);
});

test("HRANDFIELD fails immediately if the count is too large for any reply", () => {
  const space = createKeyspace(3, [128, 64]);
  space.must("hset", "h", "f", "v");
  expect(space.run("hrandfield", "h", "-9223372036854775807")).toBe(codes.REFUSED_OUT_OF_MEMORY);
  expect(space.run("hrandfield", "h", "9223372036854775807")).toBe("*1\r\n$1\r\nf\r\n");
});
