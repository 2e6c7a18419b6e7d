// A reference encoder for the RDB form of a module's value, which extended kinds use.
import { length, string } from "./rdbforms.ts";

const CHARACTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

export const integerField = (value: number): number[] => [2, ...length(value)];
export const doubleField = (value: number): number[] => [4, ...new Uint8Array(Float64Array.of(value).buffer)];
export const textField = (text: string): number[] => [5, ...string([...Buffer.from(text, "latin1")])];

/** Returns the type byte, the module ID, the fields and the end marker. */
export function moduleForm(name: string, version: number, fields: readonly number[][]): number[] {
  const id = Buffer.alloc(8);
  const nameBits = name.split("").reduce((bits, one) => (bits << 6n) | BigInt(CHARACTERS.indexOf(one)), 0n);
  id.writeBigUInt64BE((nameBits << 10n) | BigInt(version));
  return [7, 0x81, ...id, ...fields.flat(), 0];
}

/** Returns a value of the debug engine's sample kind (assembly/extended/sample/). */
export function logForm(weight: number, lines: readonly string[], version = 1): number[] {
  const fields = [integerField(lines.length), doubleField(weight), ...lines.map(textField)];
  return moduleForm("SampleLog", version, fields);
}
