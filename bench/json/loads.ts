// The loads of `bun bench json`, each with its baseline.
import type { Argument } from "../../test/support/resp.ts";
import { numbered } from "../feed.ts";
import { RANDOM } from "../generator/tracks.ts";
import { padded } from "../load.ts";
import { type Driver, generator } from "../peers/driver.ts";
import { redisBenchmark } from "../peers/redis-benchmark.ts";
import { LONGER_NAME, NAME, ORDER, POINTS, RECORDS, records, WIDE_MEMBERS, wideObject } from "./documents.ts";

const ORDERS = 10_000;
const TEXT = JSON.stringify(ORDER);
const OK = "+OK\r\n";

type Requests = () => Iterable<readonly Argument[]>;

interface Side {
  readonly create: Requests;
  readonly driver: Driver;
}

export interface Load {
  readonly name: string;
  /** The range of the random numbers in the requests. */
  readonly range: number;
  readonly commandsPerRequest: number;
  readonly subject: Side;
  readonly baseline: Side & { readonly command: string };
  /** The budget is a multiple of the best peer's baseline, or slotmesh's baseline plus the time of a function. */
  readonly budget: number | { readonly name: string; readonly run: () => unknown };
}

const bulk = (text: string): string => `$${Buffer.byteLength(text)}\r\n${text}\r\n`;
/** An array index in a path cannot have leading zeros. */
const sending = (reply: string, ...commands: string[][]): Driver =>
  generator({ commands, reply, padding: commands.join().includes(`[${RANDOM}]`) ? " " : "0" });
const orders =
  (command: string, ...args: Argument[]): Requests =>
  () =>
    numbered(ORDERS, (i) => [command, `${command}:${padded(i)}`, ...args]);

function wholeLoads(): Load[] {
  const [document, string] = [`JSON.SET:${RANDOM}`, `SET:${RANDOM}`];
  const [documents, strings] = [orders("JSON.SET", "$", TEXT), orders("SET", TEXT)];
  const parsed: unknown = JSON.parse(TEXT);
  const shared = { range: ORDERS, commandsPerRequest: 1 };
  return [
    {
      ...shared,
      name: "JSON.SET, whole 1 KB order",
      subject: { create: documents, driver: sending(OK, ["JSON.SET", document, "$", TEXT]) },
      baseline: { command: "SET", create: strings, driver: sending(OK, ["SET", string, TEXT]) },
      budget: { name: "JSON.parse", run: () => JSON.parse(TEXT) },
    },
    {
      ...shared,
      name: "JSON.GET, whole 1 KB order",
      subject: { create: documents, driver: sending(bulk(`[${TEXT}]`), ["JSON.GET", document, "$"]) },
      baseline: { command: "GET", create: strings, driver: sending(bulk(TEXT), ["GET", string]) },
      budget: { name: "JSON.stringify", run: () => JSON.stringify(parsed) },
    },
  ];
}

/** Documents with the members `name` and `points`, and hashes with the same fields. */
interface Fields {
  readonly name: string;
  readonly range: number;
  readonly documents: Requests;
  readonly hashes: Requests;
  /** Returns a key and a path. */
  readonly member: (name: string) => string[];
  /** Returns a key and a field. */
  readonly field: (name: string) => string[];
}

function large(name: string, range: number, make: () => unknown, pathOf: (name: string) => string): Fields {
  return {
    name,
    range,
    documents: () => [["JSON.SET", "document", "$", JSON.stringify(make())]],
    hashes: () =>
      numbered(range, (i) => ["HSET", "hash", `name${padded(i)}`, NAME, `points${padded(i)}`, POINTS]),
    member: (member) => ["document", pathOf(member)],
    field: (field) => ["hash", `${field}${RANDOM}`],
  };
}

const FIELDS: readonly Fields[] = [
  {
    name: "1 KB order",
    range: ORDERS,
    documents: orders("JSON.SET", "$", TEXT),
    hashes: orders("HSET", ...Object.entries(ORDER.customer).flat().map(String)),
    member: (name) => [`JSON.SET:${RANDOM}`, `$.customer.${name}`],
    field: (name) => [`HSET:${RANDOM}`, name],
  },
  large("1 MB object", WIDE_MEMBERS, wideObject, (name) => `$.${name}${RANDOM}`),
  large("1 MB array of records", RECORDS, records, (name) => `$[${RANDOM}].${name}`),
];

/** A write is followed by the write that undoes it, so that every reply is known. */
function fieldLoads({ name, range, documents, hashes, member, field }: Fields): Load[] {
  const load = (title: string, command: string, subject: Driver, baseline: Driver): Load => ({
    name: `${title}, ${name}`,
    range,
    commandsPerRequest: command === "HGET" ? 1 : 2,
    subject: { create: documents, driver: subject },
    baseline: { command, create: hashes, driver: baseline },
    budget: 2,
  });
  const hset = (target: string, values: readonly Argument[]): Driver =>
    sending(":0\r\n:0\r\n", ...values.map((value) => ["HSET", ...field(target), String(value)]));
  const [names, sums] = [[LONGER_NAME, NAME], [POINTS + 1, POINTS]]; // prettier-ignore
  return [
    load(
      "JSON.GET of a field",
      "HGET",
      sending(bulk(`["${NAME}"]`), ["JSON.GET", ...member("name")]),
      sending(bulk(NAME), ["HGET", ...field("name")]),
    ),
    load(
      "JSON.SET of a string",
      "HSET",
      sending(OK + OK, ...Array.from(names, (each) => ["JSON.SET", ...member("name"), `"${each}"`])),
      hset("name", names),
    ),
    load(
      "JSON.NUMINCRBY",
      "HSET",
      sending(
        sums.map((sum) => bulk(`[${sum}]`)).join(""),
        ["JSON.NUMINCRBY", ...member("points"), "1"],
        ["JSON.NUMINCRBY", ...member("points"), "-1"],
      ),
      hset("points", sums),
    ),
  ];
}

/** Whether an item is new is random, so these loads check only that no reply is an error. */
const filterLoad = (name: string, create: Requests): Load => ({
  name: `BF.ADD, ${name}`,
  range: 1_000_000,
  commandsPerRequest: 1,
  subject: { create, driver: redisBenchmark("BF.ADD", "filter", `item:${RANDOM}`) },
  baseline: { command: "SADD", create: () => [], driver: redisBenchmark("SADD", "set", `item:${RANDOM}`) },
  budget: 1,
});

export const LOADS: readonly Load[] = [
  ...wholeLoads(),
  ...FIELDS.flatMap(fieldLoads),
  filterLoad("reserved for a million items", () => [["BF.RESERVE", "filter", 0.01, 1_000_000]]),
  filterLoad("scaling from 100 items", () => []),
];
