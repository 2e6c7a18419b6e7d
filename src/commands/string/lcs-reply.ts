// Handler for LCS. It replies with the longest common subsequence, its length or its positions in both
// strings. The algorithm is in lcs.ts.
import { STRING_LIMIT, TYPE_NONE, TYPE_STRING } from "../../../assembly/abi.ts";
import type { Args } from "../../engine/args.ts";
import { LOOKUP_READ, LOOKUP_NO_TOUCH } from "../../engine/keys.ts";
import { LCS_AMBIGUOUS, LCS_NOT_STRINGS, LCS_TOO_LARGE, SYNTAX } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { integerAt } from "../arguments.ts";
import type { Context } from "../context.ts";
import { commonLength, commonSubsequence, type Match, type Subsequence, tableBytes } from "./lcs.ts";

interface LcsOptions {
  readonly indexes: boolean;
  readonly length: boolean;
  readonly minMatchLength: bigint;
  readonly withMatchLength: boolean;
}

function readOptions(args: Args): LcsOptions {
  let indexes = false;
  let length = false;
  let minMatchLength = 0n;
  let withMatchLength = false;
  for (let i = 3; i < args.count; i++) {
    if (args.is(i, "IDX")) indexes = true;
    else if (args.is(i, "LEN")) length = true;
    else if (args.is(i, "WITHMATCHLEN")) withMatchLength = true;
    else if (args.is(i, "MINMATCHLEN") && i + 1 < args.count) {
      minMatchLength = integerAt(args, ++i);
    } else throw SYNTAX;
  }
  if (indexes && length) throw LCS_AMBIGUOUS;
  return { indexes, length, minMatchLength, withMatchLength };
}

/**
 * Returns a copy of a key's string, because the next key lookup may move the original in memory. A missing
 * key counts as an empty string.
 */
function stringAt(ctx: Context, args: Args, index: number): Uint8Array {
  const value = ctx.keys.string(args.at(index), LOOKUP_NO_TOUCH);
  return value === undefined ? new Uint8Array(0) : ctx.keys.bytesOf(value);
}

export function lcs(ctx: Context, args: Args, reply: Reply): void {
  // Both keys count as accessed, even if the command fails.
  const types = [ctx.keys.type(args.at(1), LOOKUP_READ), ctx.keys.type(args.at(2), LOOKUP_READ)];
  if (types.some((type) => type !== TYPE_NONE && type !== TYPE_STRING)) throw LCS_NOT_STRINGS;
  const options = readOptions(args);
  const longest = Math.min(STRING_LIMIT, ctx.keys.values.maxStringBytes);
  const a = stringAt(ctx, args, 1);
  const b = stringAt(ctx, args, 2);
  if (tableBytes(a, b) > longest) throw LCS_TOO_LARGE;
  if (options.length) return reply.integer(commonLength(a, b));
  const found = commonSubsequence(a, b);
  if (options.indexes) writeIndexes(found, options, reply);
  else reply.bulk(found.bytes);
}

function lengthOf({ aStart, aEnd }: Match): number {
  return aEnd - aStart + 1;
}

function writeIndexes({ bytes, matches }: Subsequence, options: LcsOptions, reply: Reply): void {
  const longMatches = matches.filter((match) => BigInt(lengthOf(match)) >= options.minMatchLength);
  reply.map(2);
  reply.bulk("matches");
  reply.array(longMatches.length);
  for (const match of longMatches) {
    reply.array(options.withMatchLength ? 3 : 2);
    reply.array(2);
    reply.integer(match.aStart);
    reply.integer(match.aEnd);
    reply.array(2);
    reply.integer(match.bStart);
    reply.integer(match.bEnd);
    if (options.withMatchLength) reply.integer(lengthOf(match));
  }
  reply.bulk("len");
  reply.integer(bytes.length);
}
