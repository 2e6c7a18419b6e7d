// Generates random vector set commands for Redis 8.8. The sets are so small that every search is exact.
import type { Random } from "../../support/random.ts";
import { type Argument, printable, printRequest } from "../../support/resp.ts";
import type { Request, Step } from "../harness/step.ts";
import { linksProbe, sameInfo, sameRanking, sampleProbe, unscoredProbe } from "../harness/vector-sets.ts";

/** How the requests for a key usually describe its vectors. */
interface Layout {
  readonly key: string;
  readonly dimensions: number;
  readonly reduced?: number;
  readonly options: readonly Argument[];
}

/** Most dimensions leave a remainder after the blocks of a SIMD kernel, or after the words of a binary vector. */
const LAYOUTS: readonly Layout[] = [
  { key: "{v}default", dimensions: 3, options: [] },
  { key: "{v}q8", dimensions: 37, options: ["Q8", "M", 12] },
  { key: "{v}float", dimensions: 19, options: ["NOQUANT"] },
  { key: "{v}line", dimensions: 1, options: ["NOQUANT"] },
  { key: "{v}bits", dimensions: 70, options: ["BIN"] },
  { key: "{v}few-bits", dimensions: 5, options: ["M", 40, "BIN"] },
  { key: "{v}reduced", dimensions: 20, reduced: 6, options: [] },
  { key: "{v}reduced-float", dimensions: 9, reduced: 4, options: ["NOQUANT"] },
  { key: "{v}reduced-bits", dimensions: 8, reduced: 8, options: ["BIN"] },
];
/** Has any type, or none. */
const OTHER_KEY = "{v}other";

const ELEMENTS: readonly Argument[] = [
  "a", "ab", "abc", "b", "B", "c", "7", "-12", "007", "", "a\0b", "é", Buffer.of(255, 0), "EF", "long".repeat(80),
]; // prettier-ignore
/** None is empty, because Redis keeps an empty SETATTR of a new element, but only until it loads the set again. */
const ATTRIBUTES = [
  '{"n":1}', '{"n":2,"tag":"x"}', '{ "n": 3.5, "tag": "y" }', '{"tag":"x"}', "{}", "[1]", "not JSON", "12",
]; // prettier-ignore
/** The filter language has tests of its own. */
const FILTERS = [".n > 1", '.tag == "x"', ".n >= 1 and .n < 3", ".missing", "1", "0", ".n >", "(", ""];
const ODD_NUMBERS = ["0", "-1", "1.5", "x", "", " 1", "+1", "01", "1000001", "9223372036854775808"];
const ODD_COMPONENTS = ["x", "", " 1", "1 ", "nan", "1e999", "0x10", "+2", ".5", "1e-3", "-0"];
const WORDS =
  `FP32 VALUES ELE REDUCE CAS NOQUANT Q8 BIN EF M SETATTR WITHSCORES WITHATTRIBS COUNT EPSILON FILTER
  FILTER-EF TRUTH NOTHREAD RAW x 2`.split(/\s+/);

const SCRIPTS = ["", "redis.setresp(3) "].map(
  (start) => `${start}return redis.pcall(ARGV[1], KEYS[1], unpack(ARGV, 2))`,
);

const maybe = (random: Random, chance: number, ...args: Argument[]): Argument[] =>
  random.chance(chance) ? args : [];
const mostly = (random: Random, ...usual: Argument[]): Argument =>
  random.pick(random.chance(0.96) ? usual : ODD_NUMBERS);
const keyOf = (random: Random, { key }: Layout): string => (random.chance(0.06) ? OTHER_KEY : key);

function componentsOf(random: Random, length: number): number[] {
  const scale = random.pick([1, 1, 1, 1e-6, 250, 1e12]);
  const component = random.weighted<() => number>([
    [12, () => () => (random.unit() * 2 - 1) * scale],
    [4, () => () => random.between(-2, 2)],
    [1, () => () => 1],
    [0.5, () => () => 0],
  ]);
  return Array.from({ length }, component);
}

function vectorOf(random: Random, dimensions: number): Argument[] {
  const length = random.chance(0.95) ? dimensions : random.between(0, 7);
  const components = componentsOf(random, length);
  if (random.chance(0.5)) {
    const bytes = Buffer.from(Float32Array.from(components).buffer);
    return [random.pick(["FP32", "fp32"]), random.chance(0.98) ? bytes : bytes.subarray(1)];
  }
  const texts = components.map((each, i) =>
    i === 0 && random.chance(0.06) ? random.pick(ODD_COMPONENTS) : each,
  );
  return [random.pick(["VALUES", "values"]), mostly(random, length), ...texts];
}

function addition(random: Random, layout: Layout): Argument[] {
  const { dimensions, reduced } = layout;
  const options = [
    random.chance(0.95) ? layout.options : [],
    maybe(random, 0.03, random.pick(["noquant", "q8", "bin"])),
    maybe(random, 0.03, "M", random.pick([3, 16, 32, 4096, 4097, ...ODD_NUMBERS])),
    maybe(random, 0.15, "CAS"),
    maybe(random, 0.15, "EF", mostly(random, 50, 300)),
    maybe(random, 0.5, "SETATTR", random.pick(ATTRIBUTES)),
  ];
  return [
    "VADD",
    keyOf(random, layout),
    ...maybe(random, reduced === undefined ? 0.01 : 0.95, "REDUCE", mostly(random, reduced ?? 2)),
    ...vectorOf(random, dimensions),
    random.pick(ELEMENTS),
    ...random.shuffle(options).flat(),
  ];
}

function search(random: Random, layout: Layout): Argument[] {
  const query = random.chance(0.35)
    ? [random.pick(["ELE", "ele"]), random.pick(ELEMENTS)]
    : vectorOf(random, random.chance(0.2) ? (layout.reduced ?? layout.dimensions) : layout.dimensions);
  const options = [
    maybe(random, 0.7, "WITHSCORES"),
    maybe(random, 0.3, "withattribs"),
    maybe(random, 0.5, "COUNT", mostly(random, 1, 2, 5, 100, "9007199254740993")),
    // Few vectors are at exactly these distances, where a rounding error would decide.
    maybe(random, 0.2, "EPSILON", mostly(random, 0.0137, 0.3183, 0.5772, 7, "inf")),
    maybe(random, 0.2, "EF", mostly(random, 50, 1_000_000)),
    maybe(random, 0.25, "FILTER", random.pick(FILTERS)),
    maybe(random, 0.1, "FILTER-EF", mostly(random, 500)),
    maybe(random, 0.2, "TRUTH"),
    maybe(random, 0.3, "NOTHREAD"),
  ];
  return ["VSIM", keyOf(random, layout), ...query, ...random.shuffle(options).flat()];
}

function boundOf(random: Random, infinite: string): Argument {
  const withElement = (mark: string) => (): Argument =>
    Buffer.concat([Buffer.from(mark), Buffer.from(random.pick(ELEMENTS) as string)]);
  return random.weighted<Argument>([
    [5, () => infinite],
    [4, withElement("[")],
    [4, withElement("(")],
    [1, () => random.pick(["-", "+", "", "a", "-a", "[aa"])],
  ]);
}

/** Returns a request whose reply is the same on every server. */
function exactRequest(random: Random, layout: Layout): Argument[] {
  const [key, element] = [keyOf(random, layout), random.pick(ELEMENTS)];
  const range = (): Argument[] => [boundOf(random, "-"), boundOf(random, "+")];
  return random.weighted<Argument[]>([
    [16, () => addition(random, layout)],
    [3, () => ["VREM", key, element]],
    [3, () => ["VSETATTR", key, element, random.pick(["", "", ...ATTRIBUTES])]],
    [3, () => [random.pick(["VGETATTR", "VISMEMBER"]), key, element]],
    [2, () => [random.pick(["VCARD", "VDIM"]), key]],
    [5, () => ["VEMB", key, element, ...maybe(random, 0.5, random.pick(["RAW", "raw"]))]],
    [4, () => ["VRANGE", key, ...range(), ...maybe(random, 0.5, mostly(random, -1, 0, 1, 3, 100))]],
  ]);
}

function genericRequest(random: Random, { key }: Layout): Argument[] {
  return random.weighted<Argument[]>([
    [3, () => [random.pick(["TYPE", "EXISTS", "PERSIST", "TOUCH", "EXPIRETIME"]), key]],
    [1, () => ["OBJECT", random.pick(["ENCODING", "REFCOUNT"]), key]],
    [1, () => ["EXPIREAT", key, 9_000_000_000]],
    [1, () => ["COPY", key, OTHER_KEY, ...maybe(random, 0.5, "REPLACE")]],
    [1, () => [random.pick(["GET", "LLEN", "SCARD", "ZCARD", "HLEN", "SORT"]), key]],
    [0.3, () => [random.pick(["RENAME", "RENAMENX"]), key, OTHER_KEY]],
    [0.5, () => [random.pick(["DEL", "UNLINK"]), key]],
    [1, () => ["DEL", OTHER_KEY]],
    [1, () => [random.pick(["SET", "SADD"]), OTHER_KEY, "a"]],
  ]);
}

/** Rarely removes, inserts or appends an argument after the key. */
function disturbed(random: Random, args: Argument[]): Argument[] {
  const at = random.between(2, args.length);
  return random.weighted([
    [90, () => args],
    [4, () => args.slice(0, at - 1)],
    [2, () => args.toSpliced(at, 0, random.pick(WORDS))],
    [4, () => [...args, random.pick(WORDS)]],
  ]);
}

/** Returns a write or a read whose reply is the same on every server. */
export function vectorSetRequest(random: Random): Request {
  const layout = random.pick(LAYOUTS);
  if (random.chance(0.1)) return { args: genericRequest(random, layout) };
  const args = disturbed(random, exactRequest(random, layout));
  // Redis 8.8 does not count the attributes that arrive with CAS, and may then fail to save them.
  return { args: args.includes("SETATTR") ? args.filter((arg) => arg !== "CAS") : args };
}

function searchStep(random: Random, layout: Layout): Step {
  const args = disturbed(random, search(random, layout));
  // Without its key, VSIM ignores the options. Otherwise a misplaced WITHSCORES causes an error.
  return args.includes("WITHSCORES") ? { args, compare: sameRanking(args) } : unscoredProbe(args);
}

function transaction(random: Random): Step {
  const requests = Array.from({ length: random.between(1, 4) }, () => vectorSetRequest(random).args);
  return {
    name: `MULTI of ${requests.map(printRequest).join("; ")}`,
    async find(client) {
      const replies = await client.pipeline([["MULTI"], ...requests, ["EXEC"]]);
      return printable(Buffer.concat(replies.map(({ raw }) => raw)), Infinity);
    },
  };
}

function script(random: Random, layout: Layout): Step {
  const [command, key, ...args] = exactRequest(random, layout);
  return {
    args: [random.pick(["EVAL", "EVAL", "EVAL_RO"]), random.pick(SCRIPTS), 1, key!, command!, ...args],
  };
}

const scanProbe: Step = {
  name: "SCAN TYPE vectorset",
  async find(client) {
    const keys = new Set<string>();
    let cursor = "0";
    do {
      const reply = (await client.must("SCAN", cursor, "COUNT", 1e5, "TYPE", "vectorset")) as [
        string,
        string[],
      ];
      for (const key of reply[1]) keys.add(key);
      [cursor] = reply;
    } while (cursor !== "0");
    return [...keys].toSorted().join(" ");
  },
};

export function vectorSetStep(random: Random): Step {
  const layout = random.pick(LAYOUTS);
  const key = keyOf(random, layout);
  const links = (): Argument[] => ["VLINKS", key, random.pick(ELEMENTS), ...maybe(random, 0.5, "WITHSCORES")];
  const count = (): Argument[] => maybe(random, 0.7, mostly(random, 1, 2, 5, 100, -3, -40));
  return random.weighted<Step>([
    [60, () => vectorSetRequest(random)],
    [22, () => searchStep(random, layout)],
    [4, () => ({ args: disturbed(random, ["VINFO", key]), compare: sameInfo })],
    [4, () => linksProbe(disturbed(random, links()))],
    [4, () => sampleProbe(disturbed(random, ["VRANDMEMBER", key, ...count()]))],
    [3, () => transaction(random)],
    [3, () => script(random, layout)],
    [0.3, () => scanProbe],
  ]);
}

/** Also saves and loads the sets. */
export const reloadedVectorSetStep = (random: Random): Step =>
  random.chance(0.01) ? { args: ["DEBUG", "RELOAD"] } : vectorSetStep(random);
