// Cryptographic hash functions, HMAC and constant-time comparison, backed by node:crypto.
import { plainBytes } from "../resp/copies.ts";
import { builtin } from "./runtime.ts";

/** Returns the 16-byte MD5 digest. */
export function md5(data: Uint8Array): Uint8Array {
  return plainBytes(builtin("node:crypto").createHash("md5").update(data).digest());
}

/** Returns the digest in hexadecimal. */
export function digest(algorithm: "sha1" | "sha256", data: string | Uint8Array): string {
  return builtin("node:crypto").createHash(algorithm).update(data).digest("hex");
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
