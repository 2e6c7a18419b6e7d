// KEYS, SCAN and RANDOMKEY: commands that enumerate the keyspace.
import { TYPE_NONE } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import { INVALID_CURSOR, NOVALUES_OUTSIDE_HSCAN, SYNTAX } from "../../resp/errors.ts";
import type { Reply, Slice } from "../../resp/reply.ts";
import { roundedIntegerAt } from "../arguments.ts";
import type { Context } from "../context.ts";
import { slotAt } from "../../engine/keyspace/databases.ts";

/** Returns the pattern at `index`, or undefined if all keys match. Unlike other patterns, `*` matches the empty key. */
const filterAt = (args: Args, index: number | undefined): Slice | undefined =>
  index === undefined || args.equals(index, "*") ? undefined : args.at(index);

export function keys(ctx: Context, args: Args): void {
  ctx.keys.databases.replyKeys(filterAt(args, 1));
}

const MAX_CURSOR = 2n ** 64n - 1n;
/** Matches what C's `strtoul` parses completely, up to a NUL byte. A negative number wraps around. */
const CURSOR = /^[ \t-\r]*([+-])?(\d+)(?:\0|$)/;

/** Parses a SCAN cursor. Throws a ReplyError if it is invalid. */
export function cursorAt(args: Args, index: number): bigint {
  const match = CURSOR.exec(args.latin1(index));
  if (match === null) throw INVALID_CURSOR;
  const value = BigInt(match[2] ?? "0");
  if (value > MAX_CURSOR) throw INVALID_CURSOR;
  // Redis rejects a negative number only if it is a canonical 64-bit integer.
  if (/^-[1-9]/.test(match[0]) && value <= 2n ** 63n) throw INVALID_CURSOR;
  return match[1] === "-" ? BigInt.asUintN(64, -value) : value;
}

export interface ScanOptions {
  /** The argument index of the MATCH pattern. */
  readonly patternAt: number | undefined;
  readonly count: number;
  /** The TYPE filter in lower case. It is not checked against the known types. */
  readonly type: string | undefined;
}

/** Parses the options that follow the SCAN cursor. Throws a ReplyError if they are invalid. */
export function readOptions(args: Args): ScanOptions {
  return readScanOptions(args, (index) => {
    throw args.is(index, "NOVALUES") ? NOVALUES_OUTSIDE_HSCAN : SYNTAX;
  });
}

/** @param readOther reads or rejects any other option and its value */
export function readScanOptions(args: Args, readOther: (index: number) => void): ScanOptions {
  let patternAt: number | undefined;
  let count = 10;
  let type: string | undefined;
  for (let i = 2; i < args.count; i += 2) {
    const hasValue = i + 1 < args.count;
    if (args.is(i, "COUNT") && hasValue) {
      count = roundedIntegerAt(args, i + 1);
      if (count < 1) throw SYNTAX;
    } else if (args.is(i, "MATCH") && hasValue) patternAt = i + 1;
    else if (args.is(i, "TYPE") && hasValue) type = args.latin1(i + 1).toLowerCase();
    else readOther(i);
  }
  return { patternAt, count, type };
}

/** On a bound connection, a cursor is the engine's cursor * TAG_RANGE + the tag of the process. */
const TAG_RANGE = 0x1_0000n;

/** Every process scans the hash slots in the same order, so a foreign cursor restarts only its current slot. */
const untag = (cursor: bigint, tag: bigint): bigint =>
  cursor % TAG_RANGE === tag ? cursor / TAG_RANGE : BigInt(slotAt(cursor / TAG_RANGE));

function engineCursorOf(args: Args, tag: bigint | undefined): number {
  const plain = args.number(1);
  if (tag === undefined && plain !== undefined && plain >= 0) return plain;
  const cursor = cursorAt(args, 1);
  return Number(BigInt.asUintN(53, tag === undefined ? cursor : untag(cursor, tag)));
}

/**
 * SCAN. COUNT limits the work per call, not the number of results: keys that the filters reject count too.
 * Expired keys that match the pattern are deleted.
 */
export function scan(ctx: Context, args: Args, reply: Reply): void {
  const { databases, inspection } = ctx.keys;
  const tag = ctx.client.boundDatabase === 0 ? undefined : ctx.server.bindings.scanTag;
  const cursor = engineCursorOf(args, tag);
  const { patternAt, count, type } = readOptions(args);
  const wanted = type === undefined ? undefined : (inspection.typeNamed(type) ?? TYPE_NONE);
  const next = databases.listKeys(cursor, count, true);
  reply.array(2);
  reply.bulkLatin1(String(tag === undefined || next === 0 ? next : BigInt(next) * TAG_RANGE + tag));
  withNestedExpiry(ctx, () => databases.replyScanned(filterAt(args, patternAt), wanted));
}

/** With `lazyexpire-nested-arbitrary-keys no`, a transaction or a script deletes no expired key that it does not name. */
function withNestedExpiry<T>(ctx: Context, work: () => T): T {
  const keepsExpired =
    ctx.client.isExecuting && ctx.server.admin.config.text("lazyexpire-nested-arbitrary-keys") === "no";
  return keepsExpired ? ctx.keys.hidingExpired(work) : work();
}

export function randomkey(ctx: Context, _args: Args, reply: Reply): void {
  const key = withNestedExpiry(ctx, () => ctx.keys.databases.random());
  if (key === undefined) reply.null();
  else reply.bulk(key);
}
