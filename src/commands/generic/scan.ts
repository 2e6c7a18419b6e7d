// KEYS, SCAN and RANDOMKEY: commands that enumerate the keyspace.
import { TYPE_NONE } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import type { TypeCode } from "../../engine/keyspace/value-types.ts";
import type { CompatVersion } from "../../resp/compatibility.ts";
import { INVALID_CURSOR, NOVALUES_OUTSIDE_HSCAN, SYNTAX } from "../../resp/errors.ts";
import type { Reply, Slice } from "../../resp/reply.ts";
import { integerAt } from "../arguments.ts";
import type { Context } from "../context.ts";
import { Glob } from "../../resp/glob.ts";
import { slotAt } from "../../engine/keyspace/databases.ts";

/** Collects matching keys as address-length pairs, to avoid allocating an object per key. */
class Found {
  #pairs: number[] = [];

  add(key: Slice): void {
    this.#pairs.push(key.ptr, key.length);
  }

  /**
   * Writes the keys as an array of bulk strings. The addresses are still valid because the keyspace has not
   * changed since `add`.
   */
  write(reply: Reply): void {
    const pairs = this.#pairs;
    reply.array(pairs.length / 2);
    for (let i = 0; i < pairs.length; i += 2) reply.bulk({ ptr: pairs[i]!, length: pairs[i + 1]! });
  }
}

export function keys(ctx: Context, args: Args, reply: Reply): void {
  const glob = new Glob(args.bytes(1));
  const found = new Found();
  ctx.keys.databases.keys((key) => {
    if (glob.matchesAll || glob.matches(ctx.keys.linear, key.ptr, key.length)) found.add(key);
  });
  found.write(reply);
}

const MAX_CURSOR = 2n ** 64n - 1n;
/** Matches what C's `strtoul` parses completely, up to a NUL byte. A negative number wraps around. */
const CURSOR = /^(?:([+-])?(\d+))?(?:\0|$)/;
/** Redis 8 needs a digit, and skips leading white space. */
const CURSOR_8 = /^[ \t-\r]*([+-])?(\d+)(?:\0|$)/;

/** Parses a SCAN cursor. Throws a ReplyError if it is invalid. */
export function cursorAt(args: Args, index: number, version: CompatVersion): bigint {
  const match = (version === "8" ? CURSOR_8 : CURSOR).exec(args.latin1(index));
  if (match === null) throw INVALID_CURSOR;
  const value = BigInt(match[2] ?? "0");
  if (value > MAX_CURSOR) throw INVALID_CURSOR;
  // Redis 8 rejects a negative number only if it is a canonical 64-bit integer.
  if (version === "8" && /^-[1-9]/.test(match[0]) && value <= 2n ** 63n) throw INVALID_CURSOR;
  return match[1] === "-" ? BigInt.asUintN(64, -value) : value;
}

export interface ScanOptions {
  readonly pattern: Uint8Array | undefined;
  readonly glob: Glob | undefined;
  readonly count: number;
  /** The TYPE filter in lower case. It is not checked against the known types. */
  readonly type: string | undefined;
}

/** Parses the options that follow the SCAN cursor. Throws a ReplyError if they are invalid. */
export function readOptions(args: Args, version: CompatVersion): ScanOptions {
  return readScanOptions(args, (index) => {
    throw version === "8" && args.is(index, "NOVALUES") ? NOVALUES_OUTSIDE_HSCAN : SYNTAX;
  });
}

/** @param readOther reads or rejects any other option and its value */
export function readScanOptions(args: Args, readOther: (index: number) => void): ScanOptions {
  let pattern: Uint8Array | undefined;
  let count = 10;
  let type: string | undefined;
  for (let i = 2; i < args.count; i += 2) {
    const hasValue = i + 1 < args.count;
    if (args.is(i, "COUNT") && hasValue) {
      const given = integerAt(args, i + 1);
      if (given < 1n) throw SYNTAX;
      count = Number(given);
    } else if (args.is(i, "MATCH") && hasValue) pattern = args.bytes(i + 1);
    else if (args.is(i, "TYPE") && hasValue) type = args.latin1(i + 1).toLowerCase();
    else readOther(i);
  }
  return { pattern, glob: pattern && new Glob(pattern), count, type };
}

/** On a bound connection, a cursor is the engine's cursor * TAG_RANGE + the tag of the process. */
const TAG_RANGE = 0x1_0000n;

/** Every process scans the hash slots in the same order, so a foreign cursor restarts only its current slot. */
const untag = (cursor: bigint, tag: bigint): bigint =>
  cursor % TAG_RANGE === tag ? cursor / TAG_RANGE : BigInt(slotAt(cursor / TAG_RANGE));

/**
 * SCAN. COUNT limits the work per call, not the number of results: keys that the filters reject count too.
 * Expired keys that match the pattern are deleted.
 */
export function scan(ctx: Context, args: Args, reply: Reply): void {
  const cursor = cursorAt(args, 1, ctx.server.compatVersion);
  const { glob, count, type } = readOptions(args, ctx.server.compatVersion);
  const found = new Found();
  const expired: Uint8Array[] = [];
  const wanted = type === undefined ? undefined : ctx.keys.inspection.typeNamed(type);
  let lookups = 0;
  const visit = (key: Slice, code: TypeCode): void => {
    if (glob !== undefined && !glob.matchesAll && !glob.matches(ctx.keys.linear, key.ptr, key.length)) return;
    if (code === TYPE_NONE) return void expired.push(ctx.keys.bytesOf(key));
    if (type !== undefined) {
      lookups++;
      if (code !== wanted) return;
    }
    found.add(key);
  };
  const tag = ctx.client.boundDatabase === 0 ? undefined : ctx.server.bindings.scanTag;
  const next = ctx.keys.databases.scan(tag === undefined ? cursor : untag(cursor, tag), count, visit, true);
  // Redis looks up each key for the TYPE filter, which counts as a keyspace hit.
  ctx.keys.databases.noteHits(lookups);
  reply.array(2);
  reply.bulk(String(tag === undefined || next === 0n ? next : next * TAG_RANGE + tag));
  found.write(reply);
  for (const key of expired) ctx.keys.has(key);
}

export function randomkey(ctx: Context, _args: Args, reply: Reply): void {
  const key = ctx.keys.databases.random();
  if (key === undefined) reply.null();
  else reply.bulk(key);
}
