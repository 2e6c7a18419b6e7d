// Hash functions, HMAC and constant-time comparison. The runtime provides all except CRC-32.
import { plainBytes } from "../resp/copies.ts";
import { builtin, runtimeName } from "./runtime.ts";

/** Returns the 16-byte MD5 digest. */
export function md5(data: Uint8Array): Uint8Array {
  return plainBytes(builtin("node:crypto").createHash("md5").update(data).digest());
}

/** Returns the digest in hexadecimal. */
export function digest(algorithm: "sha1" | "sha256", data: string | Uint8Array): string {
  // Loading node:crypto would stall the first EVAL or AUTH.
  if (runtimeName === "Bun") return Bun.CryptoHasher.hash(algorithm, data, "hex");
  return builtin("node:crypto").createHash(algorithm).update(data).digest("hex");
}

/** Computes the SHA-256 digest of data that arrives in chunks. */
export class Sha256 {
  readonly #hash = builtin("node:crypto").createHash("sha256");

  add(bytes: Uint8Array): void {
    this.#hash.update(bytes);
  }

  /** Returns the digest in hexadecimal. Call it once. */
  finish(): string {
    return this.#hash.digest("hex");
  }
}

/** Returns the 32-byte HMAC-SHA-256 of the concatenated parts. */
export function hmac(key: Uint8Array, ...parts: readonly Uint8Array[]): Uint8Array {
  const made = builtin("node:crypto").createHmac("sha256", key);
  for (const part of parts) made.update(part);
  return plainBytes(made.digest());
}

/** Compares two secrets of equal length in constant time. */
export function isSameSecret(a: Uint8Array, b: Uint8Array): boolean {
  return builtin("node:crypto").timingSafeEqual(a, b);
}

const CRC32 = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ ((crc & 1) === 0 ? 0 : 0xedb88320);
  return crc;
});

/** Returns the standard CRC-32 of `bytes[from, to)`. */
export const crc32a = (bytes: Uint8Array, from: number, to: number): number => {
  let crc = -1;
  for (let i = from; i < to; i++) crc = (crc >>> 8) ^ CRC32[(crc ^ bytes[i]!) & 0xff]!;
  return ~crc >>> 0;
};
