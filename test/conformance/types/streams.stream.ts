// Generates random stream commands (XADD, XREADGROUP and others) with all their options, on a few keys and
// IDs. The node size limits are often low, so a stream spans many listpack nodes. Some requests are mangled,
// which means that their arguments are randomly corrupted.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import { around, lengthOf, textOf } from "../harness/sizes.ts";
import { exceptIdle, exceptTimestamps } from "../harness/timestamps.ts";
import type { Probe, Step } from "../harness/step.ts";
import { integer, key as anyKey, mangle, mixCase } from "../harness/values.ts";

/** Returns one of six keys in the same slot, so that multi-key commands do not fail with CROSSSLOT. */
export const ownKey = (random: Random): string => `{x}${random.below(6)}`;
const key = (random: Random): Argument => (random.chance(0.95) ? ownKey(random) : anyKey(random));

/**
 * Returns the key of a stream whose last ID is far in the future. XADD with `*` then increments that ID and
 * does not depend on the clock.
 */
const farKey = (random: Random): string => `{x}far${random.below(3)}`;
const FAR = 9_000_000_000_000;

const EDGES = [
  "0", "0-0", "0-1", "18446744073709551615", "18446744073709551615-18446744073709551615",
  "18446744073709551615-18446744073709551614", "18446744073709551616", "9223372036854775807-9223372036854775808",
  "5-18446744073709551615", "5-*", "-", "+", "(", "(-", "(+", "(5", "(5-0", "(0-0", "(18446744073709551615", "-5", "5-", "5--5",
  "5-07", "007-1", " 7-1", "+7-1", "7-+1", "7--01", "7-1 ", "x", "", "$", ">", "7-1-1", "7\0-1", "1".repeat(128),
] as const; // prettier-ignore

const plainId = (random: Random): string =>
  random.chance(0.5) ? `${random.below(40)}-${random.below(4)}` : String(random.below(40));

export const id = (random: Random): string => (random.chance(0.97) ? plainId(random) : random.pick(EDGES));

const bound = (random: Random, end: string): string =>
  random.weighted([
    [4, () => end],
    [5, () => plainId(random)],
    [2, () => `(${plainId(random)}`],
    [0.5, () => random.pick(EDGES)],
  ]);

const FIELDS = ["a", "b", "field", "12", "-7", "f".repeat(63), "f".repeat(64)] as const;

function value(random: Random): string {
  return random.weighted([
    [6, () => `v${random.below(1000)}`],
    [3, () => integer(random)],
    [2, () => textOf(random, lengthOf(random))],
    [0.1, () => textOf(random, random.pick(around(4096, 16384)))],
  ]);
}

function fields(random: Random): Argument[] {
  const same = random.chance(0.7);
  const count = random.weighted([
    [6, () => 1],
    [4, () => 2],
    [1, () => random.between(3, 20)],
    [0.05, () => random.pick(around(128))],
  ]);
  return Array.from({ length: count }, (_, i) => [
    same ? FIELDS[i % FIELDS.length]! : random.pick(FIELDS),
    value(random),
  ]).flat();
}

const COUNTS = [
  "0",
  "1",
  "2",
  "3",
  "10",
  "100",
  "-1",
  "x",
  "99999999999999",
  "9223372036854775807",
  "9223372036854775808",
] as const;

const count = (random: Random): Argument[] =>
  random.chance(0.5) ? [mixCase(random, "count"), random.pick(COUNTS)] : [];

/** Returns a MAXLEN or MINID clause, optionally with `=`, `~` and LIMIT. */
export function trimming(random: Random, minId: (random: Random) => string): Argument[] {
  const sign = random.pick([[], ["="], ["~"], ["~"]]);
  const limit = random.chance(0.3)
    ? [mixCase(random, "limit"), random.pick(["0", "1", "3", "10", "1000", "-1", "x"])]
    : [];
  const isLength = random.chance(0.6);
  const threshold = isLength ? random.pick(["0", "1", "2", "5", "8", "20", "50", "-1", "x"]) : minId(random);
  return [mixCase(random, isLength ? "maxlen" : "minid"), ...sign, threshold, ...limit];
}

function add(random: Random): Argument[] {
  const options = [
    ...(random.chance(0.2) ? [mixCase(random, "nomkstream")] : []),
    ...(random.chance(0.2) ? trimming(random, id) : []),
  ];
  return [
    "XADD",
    key(random),
    ...options,
    random.chance(0.2) ? `${random.below(40)}-*` : id(random),
    ...fields(random),
  ];
}

function addFar(random: Random): Argument[] {
  if (random.chance(0.3))
    return ["XADD", farKey(random), `${FAR + random.below(20)}-${random.below(3)}`, ...fields(random)];
  const trims = random.chance(0.2) ? trimming(random, () => String(FAR + random.below(20))) : [];
  return ["XADD", farKey(random), "NOMKSTREAM", ...trims, "*", ...fields(random)];
}

const anyStream = (random: Random): Argument => (random.chance(0.7) ? key(random) : farKey(random));

function range(random: Random): Argument[] {
  const ends = [bound(random, "-"), bound(random, "+")];
  const isBackward = random.chance(0.4);
  return [
    isBackward ? "XREVRANGE" : "XRANGE",
    anyStream(random),
    ...(isBackward ? ends.toReversed() : ends),
    ...count(random),
  ];
}

function read(random: Random): Argument[] {
  const keys = Array.from({ length: random.pick([1, 1, 1, 2, 3]) }, () => ownKey(random));
  const ids = keys.map(() => (random.chance(0.1) ? random.pick(["$", ">"]) : id(random)));
  if (random.chance(0.03)) ids.pop();
  const options = random.shuffle([
    count(random),
    random.chance(0.1) ? [mixCase(random, "block"), random.pick(["1", "2", "-1", "x"])] : [],
    random.chance(0.02) ? [random.pick(["NOACK", "GROUP"])] : [],
  ]);
  return ["XREAD", ...options.flat(), mixCase(random, "streams"), ...keys, ...ids];
}

function setId(random: Random): Argument[] {
  const more = random.weighted<Argument[]>([
    [3, () => []],
    [2, () => [mixCase(random, "entriesadded"), random.pick(["0", "1", "100", "-1", "x"])]],
    [2, () => [mixCase(random, "maxdeletedid"), id(random)]],
    [1, () => ["ENTRIESADDED", "100", "MAXDELETEDID", id(random)]],
    [0.1, () => ["ENTRIESADDED"]],
  ]);
  // Never lower the last ID to an earlier value: Redis can then read freed memory.
  return ["XSETID", key(random), random.pick(["60-0", "60-0", "x", "+"]), ...more];
}

const group = (random: Random): string => random.pick(["g", "g", "h", "group", ""]);
export const consumer = (random: Random): string => random.pick(["ann", "ann", "bob", "c\0d", "bo", "ç"]);

function readGroup(random: Random): Argument[] {
  const keys = Array.from({ length: random.pick([1, 1, 1, 2]) }, () => ownKey(random));
  const ids = keys.map(() =>
    random.weighted<string>([
      [20, () => ">"],
      [1, () => "18446744073709551615-18446744073709551615"], // Redis treats the maximum ID like ">"
      [1, () => "$"],
      [9, () => random.pick(["0", id(random)])],
    ]),
  );
  const options = random.shuffle([
    count(random),
    random.chance(0.1) ? [mixCase(random, "block"), random.pick(["1", "2"])] : [],
    random.chance(0.15) ? [mixCase(random, "noack")] : [],
  ]);
  const consumerArgs = random.chance(0.98) ? [mixCase(random, "group"), group(random), consumer(random)] : [];
  return ["XREADGROUP", ...consumerArgs, ...options.flat(), "STREAMS", ...keys, ...ids];
}

const position = (random: Random): string =>
  random.chance(0.3) ? "$" : random.chance(0.4) ? "0" : id(random);

const entriesRead = (random: Random): Argument[] =>
  random.chance(0.2) ? [mixCase(random, "entriesread"), random.pick(["0", "1", "5", "-1", "-2", "x"])] : [];

function changeGroup(random: Random): Argument[] {
  const start = [key(random), group(random)];
  return random.weighted<Argument[]>([
    [8, () => ["XGROUP", mixCase(random, "create"), ...start, position(random), ...(random.chance(0.3) ? ["MKSTREAM"] : []), ...entriesRead(random)]],
    [2, () => ["XGROUP", "SETID", ...start, position(random), ...entriesRead(random)]],
    [1, () => ["XGROUP", "DESTROY", ...start]],
    [2, () => ["XGROUP", "CREATECONSUMER", ...start, consumer(random)]],
    [2, () => ["XGROUP", "DELCONSUMER", ...start, consumer(random)]],
  ]); // prettier-ignore
}

const IDLES = ["0", "0", "0", "-5", "100000000", "x"] as const;

function claim(random: Random): Argument[] {
  const ids = Array.from({ length: random.pick([1, 1, 2, 5]) }, () => id(random));
  const options = random.shuffle([
    random.chance(0.3) ? [mixCase(random, "force")] : [],
    random.chance(0.3) ? [mixCase(random, "justid")] : [],
    random.chance(0.1) ? ["IDLE", random.pick(["0", "1000", "-1000", "x"])] : [],
    random.chance(0.1) ? ["TIME", random.pick(["1000", "-1", "9223372036854775807"])] : [],
    random.chance(0.2) ? ["RETRYCOUNT", random.pick(["0", "3", "-1", "9223372036854775807"])] : [],
    random.chance(0.1) ? ["LASTID", id(random)] : [],
    random.chance(0.02) ? ["IDLE"] : [],
  ]);
  return [
    "XCLAIM",
    key(random),
    group(random),
    consumer(random),
    random.pick(IDLES),
    ...ids,
    ...options.flat(),
  ];
}

function claimMany(random: Random): Argument[] {
  const options = [...count(random), ...(random.chance(0.4) ? [mixCase(random, "justid")] : [])];
  return [
    "XAUTOCLAIM",
    key(random),
    group(random),
    consumer(random),
    random.pick(IDLES),
    bound(random, "-"),
    ...options,
  ];
}

function pending(random: Random): Argument[] {
  const start = ["XPENDING", key(random), group(random)];
  if (random.chance(0.4)) return start;
  const idle = random.chance(0.3) ? [mixCase(random, "idle"), random.pick(["0", "100000000", "x"])] : [];
  const consumerArgs = random.chance(0.3) ? [consumer(random)] : [];
  return [...start, ...idle, bound(random, "-"), bound(random, "+"), random.pick(COUNTS), ...consumerArgs];
}

/**
 * Returns true if the request may auto-generate an ID. After mangling, such a request could create an ID from
 * the clock, which would differ between the servers.
 */
const autoGeneratesId = (args: readonly Argument[]): boolean => args.includes("*");

/** Returns true if a mangled request could block for more than a few milliseconds, or forever. */
const waitsLong = (args: readonly Argument[]): boolean =>
  args.some((arg, i) => /^block$/i.test(String(args[i - 1])) && !["1", "2", "-1", "x"].includes(String(arg)));

/** Returns true if a mangled XCLAIM has a min-idle-time that makes its result depend on timing. */
const claimsByAge = (args: readonly Argument[]): boolean =>
  /^xclaim$/i.test(String(args[0])) && Number(args[4]) > 0 && !IDLES.some((idle) => idle === args[4]);

/**
 * Generates an XPENDING or XINFO request whose reply contains times, with a comparison that ignores those
 * times.
 */
function timeDependentStep(random: Random): Step {
  return random.weighted<Step>([
    [3, () => ({ args: pending(random), compare: exceptIdle })],
    [2, () => ({ args: ["XINFO", "CONSUMERS", key(random), group(random)], compare: exceptTimestamps("idle", "inactive") })],
    [2, () => ({ args: ["XINFO", "STREAM", key(random), mixCase(random, "full"), ...count(random)], compare: exceptTimestamps() })],
  ]); // prettier-ignore
}

/**
 * Returns a test step that changes stream-node-max-bytes. If the limit shrinks, the step runs FLUSHALL first,
 * because Redis can otherwise crash:
 *
 * 1. Redis preallocates stream-node-max-bytes for each listpack node. When XADD finds the last node full, it
 *    reallocates that node to its exact size, but keeps the old address in a variable.
 * 2. The same XADD creates a new node. If the new node has to grow, it may be reallocated to the old address.
 * 3. XADD compares the two addresses, concludes that the node has not moved, and does not update the stream.
 *    The stream keeps pointing to the new node's first allocation, which has been freed.
 *
 * This cannot happen as long as new nodes are preallocated at least as large as earlier nodes.
 */
function resizeNodes(random: Random): Probe {
  const bytes = random.pick([1, 60, 200, 4096, 4096, 0]);
  const preallocatedBytes = (limit: number): number => (limit === 0 ? 4096 : limit);
  return {
    name: `CONFIG SET stream-node-max-bytes ${bytes}`,
    find: async (client) => {
      const { raw } = await client.reply("CONFIG", "GET", "stream-node-max-bytes");
      const before = Number(/(\d+)\r\n$/.exec(raw.toString())?.[1]);
      if (preallocatedBytes(bytes) < preallocatedBytes(before)) await client.ok("FLUSHALL");
      return String(await client.ask("CONFIG", "SET", "stream-node-max-bytes", bytes));
    },
  };
}

export function streamStep(random: Random): Step {
  if (random.chance(0.003)) return resizeNodes(random);
  if (random.chance(0.08)) return timeDependentStep(random);
  const args = random.weighted<Argument[]>([
    [30, () => add(random)],
    [10, () => addFar(random)],
    [10, () => ["XDEL", anyStream(random), ...Array.from({ length: random.pick([1, 1, 2, 5]) }, () => id(random))]],
    [4, () => ["XTRIM", key(random), ...trimming(random, id)]],
    [14, () => range(random)],
    [3, () => ["XRANGE", anyStream(random), "-", "+"]],
    [10, () => read(random)],
    [4, () => ["XLEN", anyStream(random)]],
    [3, () => setId(random)],
    [6, () => ["XINFO", mixCase(random, "stream"), anyStream(random)]],
    [2, () => ["DUMP", farKey(random)]],
    [10, () => changeGroup(random)],
    [18, () => readGroup(random)],
    [7, () => ["XACK", key(random), group(random), ...Array.from({ length: random.pick([1, 1, 3]) }, () => id(random))]],
    [6, () => claim(random)],
    [4, () => claimMany(random)],
    [4, () => ["XINFO", "GROUPS", key(random)]],
    [1, () => ["TYPE", key(random)]],
    [1, () => ["OBJECT", "ENCODING", key(random)]],
    [1, () => ["COPY", ownKey(random), ownKey(random), "REPLACE"]],
    [0.6, () => ["RENAME", ownKey(random), ownKey(random)]],
    [0.6, () => ["DEL", anyStream(random)]],
    [0.3, () => ["SET", ownKey(random), "text"]],
    [0.5, () => ["CONFIG", "SET", "stream-node-max-entries", random.pick(["1", "2", "5", "5", "10", "100", "0"])]],
  ]); // prettier-ignore
  // Do not mangle DUMP. A mangled DUMP could name a set, whose payload has a different member order on each
  // server.
  if (args[0] === "CONFIG" || args[0] === "DUMP" || autoGeneratesId(args)) return { args };
  const mangled = mangle(random, args);
  return {
    args: [autoGeneratesId, waitsLong, claimsByAge].some((isExcluded) => isExcluded(mangled))
      ? args
      : mangled,
  };
}
