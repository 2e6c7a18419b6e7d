// Parses and resolves the BY and GET patterns of SORT. A pattern maps each element to a weight or to an
// output value:
//
//   prefix*suffix          the string at that key, with the element substituted for the star
//   prefix*suffix->field   a field of the hash at that key
//   #                      the element itself (GET)
import { byteText } from "../../base/byte-text.ts";
import type { Args } from "../../engine/args.ts";
import type { SortKeyPattern } from "../../engine/keyspace/values.ts";
import type { Slice } from "../../resp/reply.ts";
import type { Context } from "../context.ts";

export type SortPattern =
  | "element"
  /** A pattern without a star, which never resolves to a value. */
  | "nothing"
  | SortKeyPattern;

const STAR = 42;
const DASH = 45;
const GREATER = 62;

export function readPattern(args: Args, index: number): SortPattern {
  if (args.equals(index, "#")) return "element";
  const { buffer } = args;
  const { ptr, length } = args.at(index);
  let star = 0;
  while (star < length && buffer[ptr + star] !== STAR) star++;
  if (star === length) return "nothing";
  // A trailing `->` with no field name is part of the key.
  for (let arrow = star + 1; arrow + 2 < length; arrow++)
    if (buffer[ptr + arrow] === DASH && buffer[ptr + arrow + 1] === GREATER)
      return { ptr, length, star, arrow };
  return { ptr, length, star, arrow: length };
}

/**
 * Returns true if every key that a pattern can name has the slot of the pattern itself: the pattern has no
 * glob character, or has a complete hash tag before the first one.
 */
export function hasFixedSlot(bytes: Uint8Array): boolean {
  const text = byteText(bytes);
  const glob = text.search(/[*?[\\]/);
  return glob < 0 || /^[^{]*\{[^}]+\}/.test(text.slice(0, glob));
}

/**
 * Resolves a pattern for one element. Returns undefined if the key or field is missing or the key has the
 * wrong type.
 */
export function lookUp(ctx: Context, pattern: SortPattern, element: Slice): Slice | undefined {
  if (pattern === "element") return element;
  return pattern === "nothing" ? undefined : ctx.keys.values.byPattern(pattern, element);
}
