// Generates random write commands of every type, on few keys, so that the commands often depend on each other.
// Unlike the generators of the conformance tests, it produces few errors and no reads.
import type { Random } from "../random.ts";
import type { Argument } from "../resp.ts";
import type { Request } from "./keyed-client.ts";

/** The longest of the expiries that pass during a test. All others are hours away. */
export const SHORT_TTL_MS = 60;
export const KINDS = [
  "string",
  "number",
  "bits",
  "hll",
  "list",
  "set",
  "zset",
  "geo",
  "hash",
  "stream",
] as const;
export const KEYS_PER_KIND = 3;
type Kind = (typeof KINDS)[number];

export interface Features {
  readonly hasShortExpiries: boolean;
  readonly hasFieldExpiries: boolean;
  /** MSETEX, which Redis 7.0 lacks. */
  readonly hasMsetex: boolean;
  /** XADD … IDMP and LMOVEM. No peer has both. */
  readonly isSlotmesh: boolean;
  /** MOVE and COPY choose among these databases. */
  readonly databases: readonly number[];
}

/** Keys of the kind "string" contain binary bytes. */
export function keyNamed(kind: Kind, tag: string, index: number): Buffer {
  return Buffer.from(`${kind}:{${tag}}${index}${kind === "string" ? "\0\xff\r\n" : ""}`, "latin1");
}

/** @param tag returns the hash tag of each key */
export function randomCommand(random: Random, features: Features, tag: () => string): Request {
  const key = (kind: Kind = random.pick(KINDS)): Buffer => keyNamed(kind, tag(), random.below(KEYS_PER_KIND));
  const small = (): number => random.below(8);
  const member = (): string => `m${small()}`;
  const value = (): Argument =>
    random.chance(0.2) ? random.bytes(random.below(200)) : `v${random.below(99)}`;
  const side = (): string => random.pick(["LEFT", "RIGHT"]);
  const ttl = (): number =>
    features.hasShortExpiries && random.chance(0.5)
      ? random.between(1, SHORT_TTL_MS)
      : random.between(10, 99) * 3_600_000;
  const pairs = (): Argument[] => [key("string"), value(), key("string"), value()];
  const id = (): string => `${random.between(1, 12)}-0`;
  const group = (): string => `g${random.below(2)}`;
  const kind = random.pick(KINDS);
  const commands: (() => Request)[] = [
    () => ["SET", key("string"), value(), ...random.pick([[], ["NX"], ["XX"], ["KEEPTTL"], ["PX", ttl()]])],
    () => ["APPEND", key("string"), value()],
    () => ["SETRANGE", key("string"), small(), value()],
    () => ["GETEX", key("string"), ...random.pick([["PERSIST"], ["PX", ttl()]])],
    () => ["GETDEL", key("string")],
    () => [random.pick(["MSET", "MSETNX"]), ...pairs()],
    () => [random.pick(["INCRBY", "INCRBYFLOAT"]), key("number"), small()],
    () => ["SETBIT", key("bits"), random.below(200), random.below(2)],
    () => ["BITFIELD", key("bits"), "INCRBY", "u8", small(), 77],
    () => ["BITOP", random.pick(["OR", "XOR"]), key("bits"), key("bits"), key("bits")],
    () => ["PFADD", key("hll"), member(), value()],
    () => ["PFMERGE", key("hll"), key("hll")],
    () => [random.pick(["LPUSH", "RPUSH"]), key("list"), member(), value(), value()],
    () => [random.pick(["LPOP", "RPOP"]), key("list")],
    () => ["LSET", key("list"), small(), value()],
    () => ["LTRIM", key("list"), 0, 20],
    () => ["LMOVE", key("list"), key("list"), side(), side()],
    () => ["BLMOVE", key("list"), key("list"), side(), side(), 0.001],
    () => ["SORT", key("set"), "ALPHA", "STORE", key("list")],
    () => ["SADD", key("set"), member(), member(), small()],
    () => ["SPOP", key("set"), random.between(1, 2)],
    () => ["SMOVE", key("set"), key("set"), member()],
    () => [random.pick(["SUNIONSTORE", "SINTERSTORE", "SDIFFSTORE"]), key("set"), key("set"), key("set")],
    () => ["ZADD", key("zset"), small() / 3, member(), small(), member()],
    () => ["ZINCRBY", key("zset"), 0.25, member()],
    () => [random.pick(["ZPOPMIN", "ZPOPMAX"]), key("zset")],
    () => [random.pick(["ZUNIONSTORE", "ZDIFFSTORE"]), key("zset"), 2, key("zset"), key("set")],
    () => ["ZRANGESTORE", key("zset"), key("zset"), 0, 3],
    () => ["GEOADD", key("geo"), small(), small(), member()],
    () => ["GEOSEARCHSTORE", key("geo"), key("geo"), "FROMLONLAT", 3, 3, "BYRADIUS", 400, "km"],
    () => ["HSET", key("hash"), member(), value(), member(), small()],
    () => [random.pick(["HINCRBY", "HINCRBYFLOAT", "HSETNX"]), key("hash"), member(), small()],
    () => ["HDEL", key("hash"), member()],
    () => [
      "XADD",
      key("stream"),
      ...random.pick([[], ["MAXLEN", 9]]),
      random.pick([id(), id(), "*"]),
      "f",
      value(),
    ],
    () => ["XDEL", key("stream"), id()],
    () => ["XGROUP", "CREATE", key("stream"), group(), 0, "MKSTREAM"],
    () => ["XREADGROUP", "GROUP", group(), member(), "COUNT", 2, "STREAMS", key("stream"), ">"],
    () => ["XACK", key("stream"), group(), id(), id()],
    () => ["PEXPIRE", key(), ttl()],
    () => ["PEXPIRE", key(), ttl(), random.pick(["NX", "XX", "GT", "LT"])],
    () => ["PERSIST", key()],
    () => [random.pick(["DEL", "UNLINK"]), key(), key()],
    () => [random.pick(["RENAME", "RENAMENX"]), key(kind), key(kind)],
    () => ["COPY", key(kind), key(kind), "REPLACE"],
  ];
  if (features.hasMsetex) commands.push(() => ["MSETEX", 2, ...pairs(), "PX", ttl()]);
  if (features.isSlotmesh)
    commands.push(
      () => ["XADD", key("stream"), "IDMP", "producer", random.below(2), "*", "f", value()],
      () => ["LMOVEM", key("list"), key("list"), side(), side(), "COUNT", 3, random.pick(["OBO", "BULK"])],
    );
  if (features.hasFieldExpiries)
    commands.push(
      () => ["HPEXPIRE", key("hash"), ttl(), "FIELDS", 2, member(), member()],
      () => ["HSETEX", key("hash"), "PX", ttl(), "FIELDS", 1, member(), value()],
      () => ["HPERSIST", key("hash"), "FIELDS", 2, member(), member()],
    );
  if (features.databases.length > 1)
    commands.push(
      () => ["MOVE", key(), random.pick(features.databases)],
      () => ["COPY", key(kind), key(kind), "DB", random.pick(features.databases), "REPLACE"],
    );
  return random.pick(commands)();
}
