// Reads and writes the fields of Redis's cluster bus format: 64-bit integers, node ids and text.
import { byteText } from "../../base/byte-text.ts";
import { ID_BYTES } from "./layout.ts";
import type { NodeId } from "./message.ts";

const TWO_TO_32 = 2 ** 32;

/** Writes a non-negative safe integer as 64 bits. */
export function writeCount(view: DataView, at: number, count: number): void {
  view.setUint32(at, Math.floor(count / TWO_TO_32));
  view.setUint32(at + 4, count >>> 0);
}

/** Writes at most `maxLength` ASCII characters. The rest of the field stays zero. */
export function writeText(bytes: Uint8Array, at: number, text: string, maxLength: number): void {
  const length = Math.min(text.length, maxLength);
  for (let i = 0; i < length; i++) bytes[at + i] = text.charCodeAt(i);
}

/** Reads an unsigned 64-bit integer. Returns undefined if it is not a safe integer. */
export function readCount(view: DataView, at: number): number | undefined {
  const value = view.getUint32(at) * TWO_TO_32 + view.getUint32(at + 4);
  return Number.isSafeInteger(value) ? value : undefined;
}

/**
 * Reads a node id of 40 lower-case hex digits. Returns null for anything else, including a field of NUL
 * bytes, which means "no node".
 */
export function readId(frame: Uint8Array, at: number): NodeId | null {
  for (let i = 0; i < ID_BYTES; i++) {
    const code = frame[at + i] ?? 0;
    const isHex = (code >= 48 && code <= 57) || (code >= 97 && code <= 102);
    if (!isHex) return null;
  }
  return byteText(frame, at, at + ID_BYTES);
}

/**
 * Reads one character per byte, up to the first NUL. The text is validated later (see
 * ../packet-validation.ts).
 */
export function readText(frame: Uint8Array, at: number, maxLength: number): string {
  let length = 0;
  while (length < maxLength && (frame[at + length] ?? 0) !== 0) length++;
  return length === 0 ? "" : byteText(frame, at, at + length);
}
