// A reference encoder for the RDB form of a module's value, which extended kinds use.
import { codecOf, KeyspaceSink } from "../../../src/rdb/keyspace-sink.ts";
import { RdbReader } from "../../../src/rdb/reader.ts";
import type { InProcess } from "../engine/inprocess.ts";
import { length, string, text } from "./rdbforms.ts";

const CHARACTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

export const integerField = (value: number): number[] => [2, ...length(value)];
export const doubleField = (value: number): number[] => [4, ...new Uint8Array(Float64Array.of(value).buffer)];
export const textField = (value: string): number[] => [5, ...text(value)];

/** Returns the type byte, the module ID, the fields and the end marker. */
export function moduleForm(name: string, version: number, fields: readonly number[][]): number[] {
  const id = Buffer.alloc(8);
  const nameBits = name.split("").reduce((bits, one) => (bits << 6n) | BigInt(CHARACTERS.indexOf(one)), 0n);
  id.writeBigUInt64BE((nameBits << 10n) | BigInt(version));
  return [7, 0x81, ...id, ...fields.flat(), 0];
}

/** Returns a value of the debug engine's sample kind (assembly/modules/sample/). */
export function logForm(weight: number, lines: readonly string[], version = 1): number[] {
  const fields = [integerField(lines.length), doubleField(weight), ...lines.map(textField)];
  return moduleForm("SampleLog", version, fields);
}

/** Returns a JSON document: text in version 3, and CBOR in version 4. */
export function jsonForm(version: number, content: string | Iterable<number>): number[] {
  const bytes = typeof content === "string" ? Buffer.from(content) : content;
  return moduleForm("ReJSON-RL", version, [[5, ...string([...bytes])]]);
}

/** Loads an RDB file in which the key "k" has the value, `chunkBytes` at a time. */
export function loadFile(
  engine: InProcess,
  [type, ...value]: number[],
  chunkBytes: number,
  isKept = true,
): void {
  const file = Uint8Array.from([
    ...Buffer.from("REDIS0010"),
    type!,
    ...text("k"),
    ...value,
    255,
    ...Buffer.alloc(8),
  ]);
  const { memory, keys, rdb } = engine;
  const options = isKept ? { aux: () => {} } : { aux: () => {}, shouldKeep: () => false };
  const sink = new KeyspaceSink({ memory, keys, rdb, loadedDatabases: 1 }, options);
  const reader = new RdbReader(sink, codecOf(rdb));
  for (let at = 0; at < file.length; at += chunkBytes) reader.feed(file.subarray(at, at + chunkBytes));
  reader.finish();
}
