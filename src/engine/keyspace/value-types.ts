// The names of value types and encodings, as TYPE and OBJECT ENCODING report them.
import * as abi from "../../../assembly/abi.ts";

export type TypeName = "none" | "string" | "list" | "set" | "zset" | "hash" | "stream";
export type TypeCode = 0 | 1 | 2 | 3 | 4 | 5 | 6;
/** Type name for each TYPE_ constant. */
export const TYPE_NAMES: readonly TypeName[] = ["none", "string", "list", "set", "zset", "hash", "stream"];

/** Encoding name for each ENCODING_ constant. */
const ENCODING_NAMES: readonly string[] = [
  "raw", "int", "embstr", "listpack", "intset", "hashtable", "listpackex",
]; // prettier-ignore

export function encodingOf(shape: number): string | undefined {
  const [type, encoding] = [shape & 7, shape >> 3];
  if (type === abi.TYPE_LIST && encoding === abi.ENCODING_RECORD) return "quicklist";
  if (type === abi.TYPE_STREAM) return "stream";
  return type === abi.TYPE_ZSET && encoding === abi.ENCODING_RECORD ? "skiplist" : ENCODING_NAMES[encoding];
}

/** Formats a type and encoding, as returned by the engine's `typeAndEncodingOf` and `inspect`. */
export function shapeText(shape: number): string {
  return shape === 0 ? "no value" : `${TYPE_NAMES[shape & 7]}, ${encodingOf(shape)}`;
}
