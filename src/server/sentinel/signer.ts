// Signs hellos with HMAC-SHA-256.
import { bytesOf } from "../../base/byte-text.ts";
import { hmac, isSameSecret } from "../../io/hash.ts";
import { wallMs } from "../../io/time/real-time.ts";
import type { Signer } from "../../sentinel/signed-hellos.ts";

/** Keeps a signature from being valid in another protocol with the same password. */
const PURPOSE = "slotmesh sentinel hello\n";

export const helloSigner: Signer = {
  nowUs: () => Math.floor(wallMs() * 1000),
  sign: (password, text) => hmac(bytesOf(password), bytesOf(PURPOSE + text)).toHex(),
  isSame: (a, b) => isSameSecret(bytesOf(a), bytesOf(b)),
};
