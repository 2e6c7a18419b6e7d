// Encodes the hash templates of RDB version 15. No release that the tests can run writes them.
import { plainCrc64 } from "./rdbcodec.ts";
import { length, listpack, string, text } from "./rdbforms.ts";

export const templateRecord = (id: number, names: readonly string[]): number[] => [
  242,
  ...length(id),
  ...length(names.length),
  ...names.flatMap(text),
];

/** Returns types 30 and 32, each with its type byte. */
export const referringForms = (id: number, values: readonly string[]): number[][] => [
  [30, ...string(listpack([String(id), ...values]))],
  [32, ...length(id), ...values.flatMap(text)],
];

/** Returns types 29 and 31, each with both formats of the field names. */
export const selfContainedForms = (names: readonly string[], values: readonly string[]): number[][] =>
  [
    [0, ...string(listpack(names))],
    [1, ...length(names.length), ...names.flatMap(text)],
  ].flatMap((fields) => [
    [29, ...fields, ...string(listpack(["77", ...values]))],
    [31, ...fields, ...values.flatMap(text)],
  ]);

export const keyRecord = (key: string, form: readonly number[]): number[] => [
  form[0]!,
  ...text(key),
  ...form.slice(1),
];

/** Omits the checksum unless `hasChecksum` is true. */
export function version15File(records: readonly ArrayLike<number>[], hasChecksum = false): Buffer {
  const body = Buffer.concat([
    Buffer.from("REDIS0015"),
    ...records.map((each) => new Uint8Array(each)),
    Buffer.of(255),
  ]);
  const checksum = Buffer.alloc(8);
  if (hasChecksum) checksum.writeBigUInt64LE(plainCrc64(0n, body));
  return Buffer.concat([body, checksum]);
}
