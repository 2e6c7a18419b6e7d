// Digests.
import { plainBytes } from "../resp/copies.ts";
import { builtin } from "./runtime.ts";

/** The 16 bytes of an MD5 digest. */
export function md5(data: Uint8Array): Uint8Array {
  return plainBytes(builtin("node:crypto").createHash("md5").update(data).digest());
}

/** In hexadecimal digits. */
export function digest(algorithm: "sha1" | "sha256", data: string | Uint8Array): string {
  return builtin("node:crypto").createHash(algorithm).update(data).digest("hex");
}

/** HMAC-SHA-256 of the parts, one behind the other: 32 bytes. */
export function hmac(key: Uint8Array, ...parts: readonly Uint8Array[]): Uint8Array {
  const made = builtin("node:crypto").createHmac("sha256", key);
  for (const part of parts) made.update(part);
  return plainBytes(made.digest());
}

/** Whether secrets of one length are alike; how long it takes does not tell where they differ. */
export function isSameSecret(a: Uint8Array, b: Uint8Array): boolean {
  return builtin("node:crypto").timingSafeEqual(a, b);
}
