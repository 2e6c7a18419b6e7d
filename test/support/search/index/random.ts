// Random documents and queries over a small vocabulary, so that most queries have results.
import { fromUnicode } from "../../../../src/base/byte-text.ts";
import {
  type Filter,
  type Point,
  type Query,
  type Scorer,
  SCORERS,
  type TermPattern,
} from "../../../../src/engine/search/model.ts";
import type { Random } from "../../random.ts";
import { ALL, type Content, FIELD, queryOf } from "./fixture.ts";

const LETTERS = ["a", "b", "c", fromUnicode("é"), fromUnicode("語")];
const NUMBERS = [-Infinity, -2.5, -0, 0, 1, 2, 3, 1e300, Infinity];

const times = <T>(count: number, make: () => T): T[] => Array.from({ length: count }, make);

function word(random: Random): string {
  return times(random.pick([1, 1, 1, 2, 2, 4]), () => random.pick(LETTERS)).join("");
}

const textTerm = (random: Random): string => (random.chance(0.1) ? "\x01" : "") + word(random);

/** Some tags are empty, and some differ only after many bytes. */
const tagText = (random: Random): string =>
  random.chance(0.1) ? random.pick(["", "\0", "\xff"]) : random.pick(["", "shared start "]) + word(random);

const number = (random: Random): number => (random.chance(0.5) ? random.pick(NUMBERS) : random.below(100));

/** Many points are near a pole or the antimeridian. */
function point(random: Random): Point {
  const near = (limit: number): number => random.pick([-1, 1]) * limit * (1 - random.unit() ** 6);
  return { longitude: near(179.9999), latitude: near(85) };
}

const vector = (random: Random): Float32Array => Float32Array.of(random.below(16), random.below(16));

export function randomContent(random: Random): Content {
  const some = <T>(make: (random: Random) => T): T[] =>
    times(random.pick([0, 1, 1, 1, 3]), () => make(random));
  return {
    texts: times(2, () => times(random.below(7), () => textTerm(random))),
    values: {
      tag: some(tagText),
      number: some(number),
      place: some(point),
      flat: some(vector),
      graph: some(vector),
    },
  };
}

function pattern(random: Random, exact: string): TermPattern {
  if (random.chance(0.6)) return { kind: "exact", text: exact };
  if (random.chance(0.3)) return { kind: "fuzzy", text: word(random), distance: random.between(1, 3) };
  return { kind: random.pick(["prefix", "suffix", "infix"] as const), text: word(random) };
}

function leaf(random: Random): Filter {
  const fields = random.pick([-1, -1, 1, 2]);
  const field = random.pick([FIELD.flat, FIELD.graph]);
  const alternatives = (): string[] => times(random.between(1, 3), () => textTerm(random));
  return random.weighted<Filter>([
    [1, () => ({ kind: random.pick(["all", "none"] as const) })],
    [
      6,
      () => ({
        kind: "term",
        pattern: pattern(random, textTerm(random)),
        fields,
        weight: random.pick([1, 2]),
      }),
    ],
    [2, () => ({ kind: "phrase", words: times(random.between(1, 3), alternatives), fields })],
    [4, () => ({ kind: "tag", field: FIELD.tag, pattern: pattern(random, tagText(random)) })],
    [3, () => rangeFilter(random)],
    [1, () => ({ kind: "keys", keys: times(random.pick([0, 2, 200]), () => `k${random.below(300)}`) })],
    [
      3,
      () => ({ kind: "radius", field: FIELD.place, center: point(random), meters: 3e7 * random.unit() ** 4 }),
    ],
    [1, () => ({ kind: "within", field, vector: vector(random), distance: random.below(40) })],
  ]);
}

function rangeFilter(random: Random): Filter {
  const [min, max] = [number(random), number(random)];
  const [isMinExcluded, isMaxExcluded] = [random.chance(0.3), random.chance(0.3)];
  return { kind: "range", field: FIELD.number, min, max, isMinExcluded, isMaxExcluded };
}

/** Most operands are frequent words, so that their positions decide. */
function proximityFilter(random: Random, depth: number): Filter {
  const operand = (): Filter => {
    if (random.chance(0.25)) return filter(random, depth - 1);
    const kind = random.pick(["exact", "prefix", "infix"] as const);
    return {
      kind: "term",
      pattern: { kind, text: random.pick(LETTERS) },
      fields: random.pick([-1, -1, -1, 1, 2]),
      weight: 1,
    };
  };
  const slop = random.pick([Infinity, 0, 0, 1, 2, 5]);
  return { kind: "and", children: times(random.between(2, 4), operand), slop, isInOrder: random.chance(0.5) };
}

function filter(random: Random, depth: number): Filter {
  if (depth > 0 && random.chance(0.25)) return proximityFilter(random, depth);
  if (depth === 0 || random.chance(0.3)) return leaf(random);
  const kind = random.pick(["and", "and", "or", "or", "not", "optional"] as const);
  if (kind === "not" || kind === "optional") return { kind, child: filter(random, depth - 1) };
  return { kind, children: times(random.between(2, 4), () => filter(random, depth - 1)) };
}

export function randomQuery(random: Random): Query {
  const isDescending = random.chance(0.5);
  const field = random.pick([FIELD.flat, FIELD.graph]);
  const nearest = { field, vector: vector(random), count: random.pick([0, 1, 7, 1e6]), efRuntime: 10 };
  const hasNearest = random.chance(0.2);
  return queryOf(hasNearest && random.chance(0.3) ? ALL : filter(random, 3), {
    nearest: hasNearest ? nearest : undefined,
    order: random.pick<Query["order"]>([
      { by: "score" },
      { by: "field", field: random.pick([FIELD.tag, FIELD.number]), isDescending },
      hasNearest ? { by: "distance", isDescending } : { by: "score" },
    ]),
    scorer: random.chance(0.3) ? undefined : random.pick(Object.keys(SCORERS) as Scorer[]),
    offset: random.pick([0, 0, 1, 5]),
    limit: random.pick([0, 1, 10, 1e6]),
  });
}
