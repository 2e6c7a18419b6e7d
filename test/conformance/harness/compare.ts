// Reply comparators. Besides exact equality, they cover replies that may differ between two correct servers:
// unordered replies, and replies that depend on time or randomness. `theirs` is Redis's reply and `ours` is
// slotmesh's.
import { plain, type Plain, printable, type Reply, type Value } from "../../support/resp.ts";
import type { Compare } from "./step.ts";

export const sameBytes: Compare = (theirs, ours) =>
  theirs.raw.equals(ours.raw) ? undefined : "the bytes differ";

/**
 * Accepts integers that differ by at most `tolerance`. Negative values have special meanings (as in TTL) and
 * must be equal.
 */
export function near(tolerance: number): Compare {
  return (theirs, ours) => {
    const [a, b] = [theirs.value, ours.value];
    if (a.kind !== "integer" || b.kind !== "integer") return sameBytes(theirs, ours);
    const [x, y] = [Number(a.text), Number(b.text)];
    if (x < 0 || y < 0) return sameBytes(theirs, ours);
    return Math.abs(x - y) <= tolerance ? undefined : `the integers differ by more than ${tolerance}`;
  };
}

/**
 * Accepts one distance that is rounded the other way in its fourth decimal. Two math libraries differ by
 * nanometres, which can put a distance on either side of a rounding boundary.
 */
export const nearDistances: Compare = (theirs, ours) => {
  const [a, b] = [theirs, ours].map(({ raw }) => raw.toString("latin1").split("\r\n")) as [
    string[],
    string[],
  ];
  const units = (line: string): number => (/^\d+\.\d{4}$/.test(line) ? Number(line.replace(".", "")) : NaN);
  const isNear = (line: string, i: number): boolean =>
    line === b[i] || Math.abs(units(line) - units(b[i]!)) === 1;
  const differing = new Set(a.filter((line, i) => line !== b[i])); // members may share a position
  return a.length === b.length && differing.size <= 1 && a.every(isNear)
    ? undefined
    : sameBytes(theirs, ours);
};

/** Compares DEBUG OBJECT replies, ignoring the value's address, LRU clock and idle time. */
export const sameObject: Compare = (theirs, ours) => {
  const [a, b] = [theirs, ours].map(({ raw }) =>
    raw.toString().replace(/(at:0x|lru:|idle:)[0-9a-f]+/g, "$1"),
  );
  return a === b ? undefined : "the DEBUG OBJECT fields differ";
};

/** Accepts the same members in any order. */
export const unordered: Compare = (theirs, ours) => {
  const [a, b] = [membersOf(theirs.value), membersOf(ours.value)];
  if (a === undefined || b === undefined) return sameBytes(theirs, ours);
  if (theirs.value.kind !== ours.value.kind) return "the reply types differ";
  if (a.length !== b.length) return `expected ${a.length} members, got ${b.length}`;
  return a.every((member, i) => member === b[i]) ? undefined : "the members differ";
};

/** Accepts the same pairs in any order, in a map or in a flat array of names and values. */
export const unorderedPairs: Compare = (theirs, ours) => {
  const [a, b] = [pairsOf(theirs.value), pairsOf(ours.value)];
  if (a === undefined || b === undefined) return sameBytes(theirs, ours);
  if (theirs.value.kind !== ours.value.kind) return "the reply types differ";
  if (a.length !== b.length) return `expected ${a.length} pairs, got ${b.length}`;
  return a.every((pair, i) => pair === b[i]) ? undefined : "the pairs differ";
};

/** Accepts any members, as long as both replies have the same number of them. */
export const sameCount: Compare = (theirs, ours) => {
  const [a, b] = [membersOf(theirs.value), membersOf(ours.value)];
  if (a === undefined || b === undefined) return sameBytes(theirs, ours);
  return a.length === b.length ? undefined : `expected ${a.length} members, got ${b.length}`;
};

/**
 * Accepts replies with the same structure and RESP types at every level. Leaf values may differ, but errors
 * must be equal.
 */
export const sameShape: Compare = (theirs, ours) => {
  if (theirs.value.kind === "error") return sameBytes(theirs, ours);
  const [a, b] = [shapeOf(theirs.value), shapeOf(ours.value)];
  return a === b ? undefined : `expected shape ${a}, got ${b}`;
};

/** Returns a comparator that ignores the values of the named fields, in a map or in a flat array of pairs. */
export function exceptFields(...names: readonly string[]): Compare {
  return (theirs, ours) => {
    const [a, b] = [maskFields(theirs, names), maskFields(ours, names)];
    return a === b ? undefined : "the fields differ";
  };
}

function maskFields(reply: Reply, names: readonly string[]): string {
  const { value } = reply;
  const isNamed = (field: Value): boolean => names.includes(String(plain(field)));
  if (value.kind === "map") {
    return JSON.stringify(
      value.pairs.map(([field, item]) => [plain(field), isNamed(field) ? "*" : plain(item)]),
    );
  }
  if (value.kind === "array") {
    return JSON.stringify(
      value.items.map((item, i): Plain => {
        const before = value.items[i - 1];
        return i % 2 === 1 && before !== undefined && isNamed(before) ? "*" : plain(item);
      }),
    );
  }
  return printable(reply.raw, Infinity);
}

function membersOf(value: Value): string[] | undefined {
  if (value.kind !== "array" && value.kind !== "set") return undefined;
  return value.items.map(fingerprint).toSorted();
}

function pairsOf(value: Value): string[] | undefined {
  if (value.kind === "map")
    return value.pairs.map(([name, item]) => `${fingerprint(name)}=${fingerprint(item)}`).toSorted();
  if (value.kind !== "array" || value.items.length % 2 !== 0) return undefined;
  const fingerprints = value.items.map(fingerprint);
  return fingerprints
    .flatMap((name, i) => (i % 2 === 0 ? [`${name}=${fingerprints[i + 1]}`] : []))
    .toSorted();
}

function fingerprint(value: Value): string {
  if (value.kind === "bulk") return `$${value.bytes.toString("latin1")}`;
  return JSON.stringify(plain(value));
}

function shapeOf(value: Value): string {
  switch (value.kind) {
    case "array":
    case "set":
    case "push":
      return `${value.kind}(${value.items.map(shapeOf).join(",")})`;
    case "map":
    case "attribute":
      return `${value.kind}(${value.pairs.map(([field, item]) => `${shapeOf(field)}:${shapeOf(item)}`).join(",")})`;
    default:
      return value.kind;
  }
}
