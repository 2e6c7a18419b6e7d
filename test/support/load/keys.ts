// The keys of the self-checking test workload (cluster-load.ts). Each value encodes a version number that
// increases with every write. The encodings are chosen so that a partial, duplicated or misdirected write
// produces an invalid value.
import type { Value } from "../resp.ts";
import { slotOf } from "./slots.ts";

export interface LoadKey {
  readonly name: string;
  readonly slot: number;
  readonly kind: KeyKind;
  /** The last acknowledged version, or 0 before the first write. */
  acked: number;
  /** The last version sent. Greater than `acked` while the outcome of that write is unknown. */
  attempted: number;
}

interface Shape {
  /** Returns a request to send before the client's first regular write. */
  begin?(name: string): readonly string[];
  /** Returns the request that advances the key from the previous version to `version`. */
  write(name: string, version: number): readonly string[];
  /** True if repeating the write has no further effect. */
  readonly isIdempotent: boolean;
  read(name: string): readonly string[];
  /** Parses the reply to `read`. Returns the version, ABSENT or INVALID. */
  version(name: string, reply: Value): number;
  /**
   * Returns a request that shrinks the value without changing its version, or undefined if the value needs no
   * trimming yet.
   */
  trim?(name: string, version: number): readonly string[] | undefined;
}

export const ABSENT = 0;
export const INVALID = -1;

const VALUE_BYTES = 200;
/** Number of hash fields in addition to the two that hold the version. */
const FIELDS = 8;
/**
 * Number of elements read from the tail of a list. The list is trimmed to this length every LIST_WRITES
 * writes.
 */
const LIST_END = 4;
const LIST_WRITES = 64;
const PARTS = ["a", "b", "c"] as const;

const stringOf = (name: string, version: number): string => `${version}:${name}:`.padEnd(VALUE_BYTES, "x");

function readString(name: string, reply: Value): number {
  if (reply.kind === "null") return ABSENT;
  if (reply.kind !== "bulk") return INVALID;
  const text = reply.bytes.toString("latin1");
  const version = Number(text.slice(0, text.indexOf(":")));
  return text === stringOf(name, version) ? version : INVALID;
}

function readNumber(reply: Value): number {
  if (reply.kind === "null") return ABSENT;
  return reply.kind === "bulk" ? Number(reply.bytes.toString("latin1")) : INVALID;
}

/**
 * Returns the version that all items of an array reply share, or INVALID if they differ. One request wrote
 * all the items, so they must agree.
 */
function common(reply: Value, read: (item: Value, index: number) => number): number {
  if (reply.kind !== "array") return INVALID;
  const versions = reply.items.map(read);
  const [first = INVALID] = versions;
  return Number.isInteger(first) && versions.every((version) => version === first) ? first : INVALID;
}

const SHAPES = {
  string: {
    write: (name, version) => ["SET", name, stringOf(name, version)],
    isIdempotent: true,
    read: (name) => ["GET", name],
    version: readString,
  },
  hash: {
    write: (name, version) => {
      const text = String(version);
      return ["HSET", name, "version", text, `field:${version % FIELDS}`, text, "copy", text];
    },
    isIdempotent: true,
    read: (name) => ["HMGET", name, "version", "copy"],
    version: (_, reply) => common(reply, readNumber),
  },
  zset: {
    write: (name, version) => ["ZADD", name, String(version), "version", String(version), "copy"],
    isIdempotent: true,
    read: (name) => ["ZMSCORE", name, "version", "copy"],
    version: (_, reply) => common(reply, readNumber),
  },
  /** A duplicated or missing push breaks the sequence at the tail of the list. */
  list: {
    write: (name, version) => ["RPUSH", name, String(version)],
    isIdempotent: false,
    read: (name) => ["LRANGE", name, String(-LIST_END), "-1"],
    version: (_, reply) => {
      if (reply.kind !== "array") return INVALID;
      const versions = reply.items.map(readNumber);
      const last = versions.at(-1) ?? ABSENT;
      const follows = versions.every((version, i) => version === last - (versions.length - 1 - i));
      return follows ? last : INVALID;
    },
    trim: (name, version) =>
      version % LIST_WRITES === 0 ? ["LTRIM", name, String(-LIST_END), "-1"] : undefined,
  },
  /** Three string keys in one slot, written with one MSET and read with one MGET. */
  group: {
    // redis-cli migrates a slot's keys in the order in which redis-server lists them, which is creation
    // order. `begin` creates the group's first key long before the other two, so that the first key also
    // migrates earlier. For part of a migration, the group is then split between the source and the target.
    begin: (name) => ["SET", `${name}:a`, stringOf(`${name}:a`, 1)],
    write: (name, version) => [
      "MSET",
      ...PARTS.flatMap((part) => [`${name}:${part}`, stringOf(`${name}:${part}`, version)]),
    ],
    isIdempotent: true,
    read: (name) => ["MGET", ...PARTS.map((part) => `${name}:${part}`)],
    version: (name, reply) => common(reply, (item, i) => readString(`${name}:${PARTS[i] ?? ""}`, item)),
  },
} satisfies Record<string, Shape>;

export type KeyKind = keyof typeof SHAPES;

const KINDS: readonly KeyKind[] = ["string", "group", "hash", "string", "list", "group", "zset", "string"];

export function shapeOf(key: LoadKey): Shape {
  return SHAPES[key.kind];
}

/**
 * Creates the keys of one client.
 * @param tags hash tags that half of the keys use in rotation. Each of the remaining keys has its own hash
 * tag.
 */
export function makeKeys(client: number, count: number, tags: readonly string[]): readonly LoadKey[] {
  return Array.from({ length: count }, (_, i) => {
    const kind = KINDS[i % KINDS.length] ?? "string";
    const isTagged = tags.length > 0 && (i >> 3) % 2 === 0;
    const tag = isTagged ? (tags[(client * count + i) % tags.length] ?? "") : `load:${client}:${i}`;
    const name = `{${tag}}:${client}:${i}:${kind}`;
    return { name, slot: slotOf(name), kind, acked: 0, attempted: 0 };
  });
}

/**
 * One actual Redis key. A `LoadKey` of kind "group" consists of three pieces, and a node may have only some
 * of them. Every other `LoadKey` is a single piece.
 */
export interface Piece {
  readonly name: string;
  readonly read: readonly string[];
  version(reply: Value): number;
}

export function piecesOf({ name, kind }: LoadKey): readonly Piece[] {
  const names = kind === "group" ? PARTS.map((part) => `${name}:${part}`) : [name];
  const shape: Shape = SHAPES[kind === "group" ? "string" : kind];
  return names.map((piece) => ({
    name: piece,
    read: shape.read(piece),
    version: (reply) => shape.version(piece, reply),
  }));
}
