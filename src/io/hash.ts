// Hash functions, HMAC, X25519 and constant-time comparison.
import { Buffer } from "node:buffer";
import type { crc32 } from "node:zlib";
import { plainBytes } from "../base/copies.ts";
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

/** The DER encoding of an X25519 key, up to its 32 bytes. */
const PRIVATE_KEY_HEADER = "302e020100300506032b656e04220420";
const PUBLIC_KEY_HEADER = "302a300506032b656e032100";

/** Multiplies a point by a secret. All values have 64 hexadecimal digits. Returns undefined for a point of small order. */
export function x25519(secret: string, point: string): string | undefined {
  const { createPrivateKey, createPublicKey, diffieHellman } = builtin("node:crypto");
  const der = (text: string) => ({ key: Buffer.from(text, "hex"), format: "der" }) as const;
  const privateKey = createPrivateKey({ ...der(PRIVATE_KEY_HEADER + secret), type: "pkcs8" });
  try {
    const publicKey = createPublicKey({ ...der(PUBLIC_KEY_HEADER + point), type: "spki" });
    const product = diffieHellman({ privateKey, publicKey });
    // For such a point, Deno returns zeros, and Bun and Node throw.
    return product.some((byte) => byte !== 0) ? product.toString("hex") : undefined;
  } catch {
    return undefined;
  }
}

/** Compares two secrets of equal length in constant time. */
export function isSameSecret(a: Uint8Array, b: Uint8Array): boolean {
  return builtin("node:crypto").timingSafeEqual(a, b);
}

let zlibCrc32: typeof crc32 | undefined;

/**
 * Returns the standard CRC-32 of `bytes[from, to)`.
 * @param previous the CRC-32 of the preceding bytes
 */
export const crc32a = (bytes: Uint8Array, from: number, to: number, previous = 0): number =>
  (zlibCrc32 ??= builtin("node:zlib").crc32)(bytes.subarray(from, to), previous);
