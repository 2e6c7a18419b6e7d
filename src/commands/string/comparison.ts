// Comparisons of a string with a value or a digest, and the commands DIGEST, DELEX and DELIFEQ.
import { TYPE_NONE, TYPE_STRING } from "../../../assembly/abi.ts";
import { lowerAscii } from "../../base/ascii.ts";
import type { Args } from "../../engine/args.ts";
import { LOOKUP_NO_TOUCH, LOOKUP_READ } from "../../engine/keys.ts";
import { DELEX_CONDITION, DELEX_NOT_STRING, DIGEST_LENGTH, wrongArgumentCount } from "../../resp/errors.ts";
import type { Reply, Slice } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import type { KeyFinder, Words } from "../key-finders.ts";
import { deleteKey } from "./effects.ts";

export interface Comparison {
  readonly keyword: string;
  readonly usesDigest: boolean;
  readonly wantsEqual: boolean;
}

const COMPARISONS: readonly Comparison[] = [
  { keyword: "IFEQ", usesDigest: false, wantsEqual: true },
  { keyword: "IFNE", usesDigest: false, wantsEqual: false },
  { keyword: "IFDEQ", usesDigest: true, wantsEqual: true },
  { keyword: "IFDNE", usesDigest: true, wantsEqual: false },
];
const DIGEST_DIGITS = 16;

export function comparisonAt(words: Words, index: number): Comparison | undefined {
  for (const comparison of COMPARISONS) if (words.is(index, comparison.keyword)) return comparison;
  return undefined;
}

/** Returns true if any argument from index `from` on is the keyword of a comparison. */
export function hasComparison(words: Words, from: number): boolean {
  for (let at = from; at < words.count; at++) if (comparisonAt(words, at) !== undefined) return true;
  return false;
}

/** Compares `value` with the argument at index `operand`. Throws if a digest has the wrong length. */
export function isSatisfied(
  ctx: Context,
  { usesDigest, wantsEqual }: Comparison,
  value: Slice,
  args: Args,
  operand: number,
): boolean {
  if (!usesDigest) return ctx.keys.values.areEqual(value, args.at(operand)) === wantsEqual;
  if (args.length(operand) !== DIGEST_DIGITS) throw DIGEST_LENGTH;
  return (lowerAscii(args.latin1(operand)) === digestOf(ctx, value)) === wantsEqual;
}

function digestOf(ctx: Context, value: Slice): string {
  return ctx.keys.values.xxh3(value).toString(16).padStart(DIGEST_DIGITS, "0");
}

export function digest(ctx: Context, args: Args, reply: Reply): void {
  const value = ctx.keys.string(args.at(1));
  if (value === undefined) reply.null();
  else reply.bulk(digestOf(ctx, value));
}

export const findDelexKey: KeyFinder = (words, found) => {
  found.add(1, [hasComparison(words, 2) ? "RW" : "RM", "delete"]);
  return true;
};

export function delex(ctx: Context, args: Args, reply: Reply): void {
  if (args.count !== 2 && args.count !== 4) throw wrongArgumentCount("delex");
  const isAllowed = args.count === 2 || meetsDelexCondition(ctx, args);
  reply.integer(isAllowed && deleteKey(ctx, args.at(1)) ? 1 : 0);
}

function meetsDelexCondition(ctx: Context, args: Args): boolean {
  const key = args.at(1);
  const type = ctx.keys.type(key, LOOKUP_READ);
  if (type === TYPE_NONE) return false;
  if (type !== TYPE_STRING) throw DELEX_NOT_STRING;
  const comparison = comparisonAt(args, 2);
  if (comparison === undefined) throw DELEX_CONDITION;
  return isSatisfied(ctx, comparison, ctx.keys.string(key, LOOKUP_NO_TOUCH)!, args, 3);
}

export function delifeq(ctx: Context, args: Args, reply: Reply): void {
  const key = args.at(1);
  const value = ctx.keys.string(key, LOOKUP_NO_TOUCH);
  const isEqual = value !== undefined && ctx.keys.values.areEqual(value, args.at(2));
  reply.integer(isEqual && deleteKey(ctx, key) ? 1 : 0);
}
