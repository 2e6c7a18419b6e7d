// The cjson options that a script can set. Each `cjson` table, including those from `cjson.new`, has its own
// options. They are stored in a userdata block that the table's functions share, so Lua frees the block
// together with the table.
import type { Pointer } from "../../lua/c-api.ts";
import type { Lua } from "../../lua/lua.ts";

/** Each option's index in the block, in 32-bit words, and its default value. */
export const OPTIONS = {
  sparseConvert: { at: 0, defaultValue: 0 },
  sparseRatio: { at: 1, defaultValue: 2 },
  sparseSafe: { at: 2, defaultValue: 10 },
  encodeMaxDepth: { at: 3, defaultValue: 1000 },
  /** How to encode NaN and infinity: 0 = raise an error, 1 = as nan and inf, 2 = as null. */
  encodeInvalidNumbers: { at: 4, defaultValue: 0 },
  encodePrecision: { at: 5, defaultValue: 14 },
  keepBuffer: { at: 6, defaultValue: 1 },
  decodeMaxDepth: { at: 7, defaultValue: 1000 },
  decodeInvalidNumbers: { at: 8, defaultValue: 1 },
} as const;

export type JsonOption = (typeof OPTIONS)[keyof typeof OPTIONS];

export const OPTIONS_SIZE = 4 * Object.keys(OPTIONS).length;

/** @param block address of the options block */
export function option(lua: Lua, block: Pointer, { at }: JsonOption): number {
  return lua.u32[(block >>> 2) + at]! | 0;
}

export function setOption(lua: Lua, block: Pointer, { at }: JsonOption, value: number): void {
  lua.u32[(block >>> 2) + at] = value;
}
