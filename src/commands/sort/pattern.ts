// Parses and resolves the BY and GET patterns of SORT. A pattern maps each element to a weight or to an
// output value:
//
//   prefix*suffix          the string at that key, with the element substituted for the star
//   prefix*suffix->field   a field of the hash at that key
//   #                      the element itself (GET)
import { TYPE_HASH, TYPE_STRING } from "../../../assembly/abi.ts";
import { LOOKUP_READ, LOOKUP_NO_TOUCH } from "../../engine/keys.ts";
import { byteText } from "../../resp/byte-text.ts";
import { joinBytes } from "../../resp/copies.ts";
import type { Slice } from "../../resp/reply.ts";
import type { Context } from "../context.ts";

export type SortPattern =
  | "element"
  /** A pattern without a star, which never resolves to a value. */
  | "nothing"
  | { readonly prefix: Uint8Array; readonly suffix: Uint8Array; readonly field: Uint8Array | undefined };

const STAR = 42;

export function readPattern(bytes: Uint8Array): SortPattern {
  if (bytes.length === 1 && bytes[0] === 35) return "element";
  const star = bytes.indexOf(STAR);
  if (star < 0) return "nothing";
  const prefix = bytes.subarray(0, star);
  const rest = bytes.subarray(star + 1);
  const arrow = arrowIn(rest);
  // A trailing `->` with no field name is part of the key.
  if (arrow < 0 || arrow + 2 === rest.length) return { prefix, suffix: rest, field: undefined };
  return { prefix, suffix: rest.subarray(0, arrow), field: rest.subarray(arrow + 2) };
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

function arrowIn(bytes: Uint8Array): number {
  for (let i = 0; i + 1 < bytes.length; i++) if (bytes[i] === 45 && bytes[i + 1] === 62) return i;
  return -1;
}

/**
 * Resolves a pattern for one element. Returns undefined if the key or field is missing or the key has the
 * wrong type.
 */
export function lookUp(ctx: Context, pattern: SortPattern, element: Slice): Slice | undefined {
  if (pattern === "element") return element;
  if (pattern === "nothing") return undefined;
  const { prefix, suffix, field } = pattern;
  const key = joinBytes([prefix, ctx.keys.bytesOf(element), suffix]);
  const type = ctx.keys.type(key, LOOKUP_READ);
  if (field !== undefined) return type === TYPE_HASH ? ctx.keys.values.field(key, field) : undefined;
  return type === TYPE_STRING ? ctx.keys.string(key, LOOKUP_NO_TOUCH) : undefined;
}
