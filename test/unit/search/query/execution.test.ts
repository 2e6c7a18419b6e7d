// Parsed queries on an index in the engine: seeded fuzzing of the parser, weights, and the largest queries.
import { expect, test } from "bun:test";
import { bytesOf } from "../../../../src/base/byte-text.ts";
import { EngineIndex } from "../../../../src/engine/search/index.ts";
import type { Hits, Query } from "../../../../src/engine/search/model.ts";
import { ReplyError } from "../../../../src/resp/errors.ts";
import { MAX_NESTING, MAX_QUERY_BYTES, MAX_TERMS } from "../../../../src/search/query/limits.ts";
import { parseSearch } from "../../../../src/search/query/parse.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { Documents } from "../../../support/search/documents.ts";
import { parse, SHOP_OPTIONS, VECTOR } from "../../../support/search/parsed-queries.ts";

const DOCUMENT_COUNT = 24;
const WORDS = ["cup", "Cups", "tea", "knight", "night", "the", "12", "cr\xc3\xa8me", "\xff\xfe", "a\\-b"];
const NUMBERS = ["0", "-1.5", "7", "(3", "1e308", "-inf", "+inf", "$n"];
const COUNTS = ["0", "1", "5", "1000000", "4294967296", "99999999999999999999999"];
const VALUES = ["", "3", "-0", "(2", "inf", "nan", "cup", "\x01cup", "\x02", "\xc3", "a\r\nb", ...COUNTS];
const VECTORS = [VECTOR, "\0\0\0\0", "\0\0\xc0\x7f", "\0\0\x80\xff"];
const FRAGMENTS = [...`()[]{}|-~*%"'@$:;\\ .,+<>=\0\r\n`, "=>", "w'", "inf", "KNN", "AS"];

function createShop(): (query: Query) => Hits {
  const documents = new Documents(SHOP_OPTIONS);
  const index = new EngineIndex(documents.engine.memory, documents.definition.fields);
  for (let n = 0; n < DOCUMENT_COUNT; n++) {
    const text = bytesOf(WORDS.filter((_, at) => (n + 1) % (at + 1) < 2).join(" "));
    const vector = new Uint8Array(Float32Array.of(n).buffer);
    const fields = {
      name: text,
      code: text,
      owner: text,
      color: "cup,tea",
      size: n,
      shop: `${n},7`,
      flat: vector,
      graph: vector,
    };
    documents.engine.must(
      "HSET",
      `item:${n}`,
      ...Object.entries(fields)
        .filter((_, at) => at !== n % 10)
        .flat(),
    );
    expect(index.put(`item:${n}`, documents.document(`item:${n}`), 0)).toBe(true);
  }
  return (query) => index.search(query, { slots: undefined, keyPatterns: undefined }, () => false);
}

function randomExpression(random: Random, depth: number): string {
  const word = (): string => random.pick([...WORDS, "$w"]);
  const number = (): string => random.pick(NUMBERS);
  const inner = (): string => randomExpression(random, depth - 1);
  const leaves = [
    word,
    () => random.pick([`${word()}*`, `*${word()}`, `*${word()}*`, `%${word()}%`, `%%%${word()}%%%`]),
    () => `"${word()} ${word()}"`,
    () => `@${random.pick(["name", "code", "owner", "name|note"])}:${word()}`,
    () => `@color:{${word()}|${word()}*}`,
    () => random.pick([`@size:[${number()} ${number()}]`, `@size>${number()}`]),
    () => `@shop:[${number()} 7 ${number()} km]`,
    () => `@${random.pick(["flat", "graph"])}:[VECTOR_RANGE ${number()} $v]`,
  ];
  const branches = [
    () => `${inner()} ${inner()}`,
    () => `(${inner()}) | (${inner()})`,
    () => `${random.pick(["-", "~", ""])}(${inner()})`,
    () => `(${inner()})=>{$weight: ${random.pick(["0", "2", "1e308", "$n"])}}`,
  ];
  return random.pick(depth > 0 && random.chance(0.7) ? branches : leaves)();
}

function randomRequest(random: Random): string[] {
  let query = random.chance(0.05) ? "*" : randomExpression(random, random.below(4));
  if (random.chance(0.2)) {
    const field = random.pick(["@flat $v", "@graph $v", `@graph $v EF_RUNTIME ${random.pick(COUNTS)}`]);
    query = `(${query})=>[KNN ${random.pick(COUNTS)} ${field} AS gap]`;
  }
  while (random.chance(0.3)) {
    const at = random.below(query.length + 1);
    const inserted = random.chance(0.8) ? random.pick(FRAGMENTS) : random.bytes(2).toString("latin1");
    query = query.slice(0, at) + inserted + query.slice(at + random.below(3));
  }
  const options = [
    ["DIALECT", random.pick(["1", "2", "2", "2"])],
    ["PARAMS", "6", "w", random.pick(VALUES), "n", random.pick(VALUES), "v", random.pick(VECTORS)],
    ...[
      ["WITHSCORES"],
      ["NOSTOPWORDS"],
      ["INFIELDS", "1", "code"],
      ["LIMIT", random.pick(COUNTS), random.pick(COUNTS)],
      ["SORTBY", random.pick(["size", "gap"]), "DESC"],
      ["RETURN", "3", "name", "AS", "label"],
    ].filter(() => random.chance(0.2)),
  ];
  const words = random.shuffle(options).flat();
  if (random.chance(0.1)) words.splice(random.below(words.length), random.below(2), random.pick(VALUES));
  return [query, ...words];
}

test("a request is refused with a one-line error, or splits the documents with its negation", () =>
  seeded((random) => {
    const search = createShop();
    const { definition } = new Documents(SHOP_OPTIONS);
    let acceptedCount = 0;
    for (let run = 0; run < repetitions(4000, 400_000); run++) {
      const words = randomRequest(random);
      let query: Query;
      try {
        query = parseSearch(definition, words);
      } catch (error) {
        if (error instanceof ReplyError && !/[\r\n]/.test(error.message)) continue;
        throw new Error(`cannot parse ${JSON.stringify(words)}`, { cause: error });
      }
      acceptedCount++;
      const { total, hits } = search(query);
      expect(hits.filter(({ score }) => !Number.isFinite(score))).toEqual([]);
      const others = search({ ...parse("*"), filter: { kind: "not", child: query.filter } }).total;
      if (query.nearest === undefined) expect(total + others, JSON.stringify(words)).toBe(DOCUMENT_COUNT);
      else expect(total).toBeLessThanOrEqual(Math.min(query.nearest.count, DOCUMENT_COUNT - others));
    }
    expect(acceptedCount).toBeGreaterThan(500);
  }));

test.each(["cups", "cu*", '"cup cups"', "@color:{tea}"])("$weight multiplies the score of %s", (query) => {
  const search = createShop();
  const best = (text: string): number => search(parse(text, "DIALECT 2")).hits[0]!.score;
  expect(best(`(${query})=>{$weight: 3}`) / best(query)).toBeCloseTo(3);
});

test("the engine runs the largest queries that the parser accepts", () => {
  const search = createShop();
  const total = (query: string): number => search(parse(query, "DIALECT 2")).total;
  const deepest = `${"(@size:[99 99] | cup ".repeat(MAX_NESTING)}cup${")=>{$weight: 2}".repeat(MAX_NESTING)}`;
  expect(total(deepest)).toBe(total("cup"));
  expect(total("knights ".repeat(MAX_TERMS))).toBe(total("knights"));
  expect(total("%%cup%%|".repeat(MAX_TERMS - 1) + "cup")).toBe(total("%%cup%%"));
  expect(total(`"${"cup tea ".repeat(MAX_TERMS / 2)}"`)).toBe(0);
  for (const mark of ["", "*", "%%%"]) expect(total(mark + "x".repeat(MAX_QUERY_BYTES - 6) + mark)).toBe(0);
});
