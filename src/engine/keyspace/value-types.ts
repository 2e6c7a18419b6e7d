// The names of value types and encodings, as TYPE and OBJECT ENCODING report them. The engine has the names
// of the extended kinds (assembly/kinds/extended.ts).
import * as abi from "../../../assembly/abi.ts";
import { textAt } from "../checked.ts";
import type { Memory } from "../memory.ts";

/** A TYPE_ constant. For an extended value, TYPE_EXTENDED plus the index of its kind. */
export type TypeCode = number;

/** Name for each TYPE_ constant below TYPE_EXTENDED. */
const TYPE_NAMES: readonly string[] = ["none", "string", "list", "set", "zset", "hash", "stream"];

/** Name for each ENCODING_ constant other than ENCODING_RECORD. */
const INLINE_ENCODINGS: Readonly<Record<number, string>> = {
  [abi.ENCODING_RAW]: "raw",
  [abi.ENCODING_INT]: "int",
  [abi.ENCODING_EMBSTR]: "embstr",
  [abi.ENCODING_LISTPACK]: "listpack",
  [abi.ENCODING_INTSET]: "intset",
  [abi.ENCODING_LISTPACK_EX]: "listpackex",
};

/** Name of ENCODING_RECORD for each type. */
const RECORD_ENCODINGS: Readonly<Record<number, string>> = {
  [abi.TYPE_LIST]: "quicklist",
  [abi.TYPE_SET]: "hashtable",
  [abi.TYPE_ZSET]: "skiplist",
  [abi.TYPE_HASH]: "hashtable",
  [abi.TYPE_STREAM]: "stream",
};

const nameAt = (memory: Memory, ptr: number): string | undefined =>
  ptr === 0 ? undefined : textAt(memory.bytes, ptr);

/** Returns undefined for an unknown type. */
export function typeName(memory: Memory, type: TypeCode): string | undefined {
  return TYPE_NAMES[type] ?? nameAt(memory, memory.wasm.kindName(type - abi.TYPE_EXTENDED));
}

/** Returns the index of the extended kind that has this name, or undefined. */
export function kindIndex(memory: Memory, name: string): number | undefined {
  for (let index = 0; ; index++) {
    const each = nameAt(memory, memory.wasm.kindName(index));
    if (each === undefined) return undefined;
    if (each === name) return index;
  }
}

/**
 * Returns undefined for an unknown encoding.
 * @param shape a type and an encoding, as the engine's `typeAndEncodingOf` and `inspect` return them
 */
export function encodingName(memory: Memory, shape: number): string | undefined {
  const [type, encoding] = [shape & 0xff, shape >> 8];
  if (encoding !== abi.ENCODING_RECORD) return INLINE_ENCODINGS[encoding];
  if (type < abi.TYPE_EXTENDED) return RECORD_ENCODINGS[type];
  return nameAt(memory, memory.wasm.kindEncodingName(type - abi.TYPE_EXTENDED));
}

/** Formats a shape for a crash report. The shape may be corrupt. */
export function shapeText(memory: Memory, shape: number): string {
  if (shape === 0) return "no value";
  return `${typeName(memory, shape & 0xff) ?? "unknown type"}, ${encodingName(memory, shape) ?? "unknown encoding"}`;
}
