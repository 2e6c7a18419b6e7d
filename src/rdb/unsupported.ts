// Names the data that Redis and Valkey can serialize and slotmesh has no type for.
import {
  RDB_KEY_METADATA,
  RDB_LENGTH_64,
  RDB_TYPE_ARRAY,
  RDB_TYPE_MODULE,
  RDB_TYPE_MODULE_PRE_GA,
  RDB_VERSION_FIELD_EXPIRY,
} from "../../assembly/rdb/format.ts";
import { unsupportedText } from "./errors.ts";
import { moduleTypeNamed } from "./module-types.ts";
import { MODULE_VERSION_MASK } from "../engine/rdb.ts";

/** Size of the ID of a module type, as an RDB length: nine 6-bit characters, then a 10-bit version. */
export const MODULE_ID_BYTES = 9;
const NAME_CHARACTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/** Decodes the ID at the start of a module's data. Returns undefined if there is none. */
export function moduleIdOf(bytes: Uint8Array): bigint | undefined {
  if (bytes.length < MODULE_ID_BYTES || bytes[0] !== RDB_LENGTH_64) return undefined;
  return new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(1);
}

/**
 * Returns true if the value is a module's value that an extended kind can load.
 * @param value the start of the serialized value
 */
export function isExtendedValue(
  engine: { canLoadModule(id: bigint): boolean },
  type: number,
  value: Uint8Array,
): boolean {
  const id = type === RDB_TYPE_MODULE ? moduleIdOf(value) : undefined;
  return id !== undefined && engine.canLoadModule(id);
}

/** Returns the name in the ID of a module type, as TYPE prints it, such as `TSDB-TYPE`. */
export function moduleTypeName(id: Uint8Array): string {
  const bits = moduleIdOf(id);
  if (bits === undefined) return "unknown";
  let name = "";
  for (let shift = 58n; shift >= 10n; shift -= 6n) name += NAME_CHARACTERS[Number((bits >> shift) & 63n)];
  return name;
}

/** Returns the ID of a module type in one of its encoding versions. */
export function moduleIdFor(name: string, version: number): bigint {
  let bits = 0n;
  for (const character of name) bits = (bits << 6n) | BigInt(NAME_CHARACTERS.indexOf(character));
  return (bits << 10n) | BigInt(version);
}

/** Returns the encoding version in the ID of a module type. */
export const moduleVersionOf = (id: Uint8Array): number =>
  Number((moduleIdOf(id) ?? 0n) & MODULE_VERSION_MASK);

/**
 * Returns true if the type is valid in this RDB version, but slotmesh can store at most an `isExtendedValue`.
 */
export function isUnsupportedType(type: number, version: number): boolean {
  if (type === RDB_TYPE_MODULE || type === RDB_TYPE_MODULE_PRE_GA) return true;
  return version > RDB_VERSION_FIELD_EXPIRY && (type === RDB_TYPE_ARRAY || type === RDB_KEY_METADATA);
}

/**
 * Returns the end of an error message, such as "k: slotmesh does not support an array".
 * @param value the start of the serialized value
 */
export function describeUnsupported(key: Uint8Array, type: number, value: Uint8Array): string {
  return unsupportedText(key, unsupportedName(type, value));
}

/** Such as "an array". */
export function unsupportedName(type: number, value: Uint8Array): string {
  if (type === RDB_TYPE_ARRAY) return "an array";
  if (type === RDB_KEY_METADATA) return "a module's key metadata";
  const name = moduleTypeName(value);
  // Of these types, only some encodings are unsupported.
  const known = moduleTypeNamed(name);
  if (known !== undefined) return `a ${known.noun} in encoding ${moduleVersionOf(value)} (type ${name})`;
  return unsupportedTypeName(name);
}

/** @param name the reply of TYPE */
export function unsupportedTypeName(name: string): string {
  return name === "array" ? "an array" : `a module's value (type ${name})`;
}

export const unknownTypeName = (type: number): string => `a value of the unknown RDB type ${type}`;
