// Opens private keys. Bun and Deno read only some PBES2 variants (RFC 8018), although they have the primitives
// for the others.
import { Buffer } from "node:buffer";
import type { KeyObject } from "node:crypto";
import { builtin } from "../runtime.ts";
import { childrenOf, decodeDer, type Element, integerOf, octetsOf, oidOf } from "./der.ts";
import { formatPem, type PemBlock } from "./pem.ts";

const PBES2 = "1.2.840.113549.1.5.13";
const PBKDF2 = "1.2.840.113549.1.5.12";
const SCRYPT = "1.3.6.1.4.1.11591.4.11";

const DIGESTS: Readonly<Record<string, string>> = {
  "1.2.840.113549.2.6": "md5",
  "1.2.840.113549.2.7": "sha1",
  "1.2.840.113549.2.8": "sha224",
  "1.2.840.113549.2.9": "sha256",
  "1.2.840.113549.2.10": "sha384",
  "1.2.840.113549.2.11": "sha512",
  "1.2.840.113549.2.12": "sha512-224",
  "1.2.840.113549.2.13": "sha512-256",
};

const CIPHERS: Readonly<Record<string, readonly [name: string, keyBytes: number]>> = {
  "1.2.840.113549.3.7": ["des-ede3-cbc", 24],
  "2.16.840.1.101.3.4.1.2": ["aes-128-cbc", 16],
  "2.16.840.1.101.3.4.1.22": ["aes-192-cbc", 24],
  "2.16.840.1.101.3.4.1.42": ["aes-256-cbc", 32],
};

/** `unknown-scheme`: either the passphrase is wrong, or the runtime lacks the algorithm. */
type KeyFailure = "damaged" | "passphrase" | "unknown-scheme";

function attempt<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}

export function openPrivateKey(block: PemBlock, passphrase: Buffer): KeyObject | KeyFailure {
  const { createPrivateKey } = builtin("node:crypto");
  const isEncrypted = block.dekInfo !== undefined || block.label.startsWith("ENCRYPTED");
  const pem = formatPem(block);
  const key = attempt(() => createPrivateKey(isEncrypted ? { key: pem, passphrase } : pem));
  if (key !== undefined) return key;
  if (!isEncrypted || block.bytes.length === 0) return "damaged";
  if (passphrase.length === 0) return "passphrase";
  if (block.dekInfo !== undefined)
    return /^(AES-\d+|DES-EDE3)-CBC,/.test(block.dekInfo) ? "passphrase" : "unknown-scheme";
  const info = attempt(() => decodeDer(block.bytes).element);
  if (info === undefined) return "damaged";
  return attempt(() => openPbes2(info, passphrase)) ?? "unknown-scheme";
}

/** Returns undefined, or throws, if an algorithm is not available. */
function openPbes2(info: Element, passphrase: Buffer): KeyObject | KeyFailure | undefined {
  const { createDecipheriv, createPrivateKey } = builtin("node:crypto");
  const [scheme, data] = childrenOf(info);
  const [schemeId, parameters] = childrenOf(scheme);
  const [derivation, encryption] = childrenOf(parameters);
  const [cipherId, iv] = childrenOf(encryption);
  const cipher = CIPHERS[oidOf(cipherId)];
  if (oidOf(schemeId) !== PBES2 || cipher === undefined) return undefined;
  const [name, keyBytes] = cipher;
  const secret = deriveKey(derivation, passphrase, keyBytes);
  if (secret === undefined) return undefined;
  const decipher = createDecipheriv(name, secret, octetsOf(iv));
  const decrypt = (): Buffer => Buffer.concat([decipher.update(octetsOf(data)), decipher.final()]);
  return attempt(() => createPrivateKey({ key: decrypt(), format: "der", type: "pkcs8" })) ?? "passphrase";
}

function deriveKey(derivation: Element | undefined, passphrase: Buffer, length: number): Buffer | undefined {
  const { pbkdf2Sync, scryptSync } = builtin("node:crypto");
  const [id, parameters] = childrenOf(derivation);
  const [salt, cost, ...rest] = childrenOf(parameters);
  if (oidOf(id) === SCRYPT) {
    const options = { N: integerOf(cost), r: integerOf(rest[0]), p: integerOf(rest[1]) };
    return scryptSync(passphrase, octetsOf(salt), length, options);
  }
  const [digestId] = childrenOf(rest.at(-1));
  const digest = digestId === undefined ? "sha1" : DIGESTS[oidOf(digestId)];
  if (oidOf(id) !== PBKDF2 || digest === undefined) return undefined;
  return pbkdf2Sync(passphrase, octetsOf(salt), integerOf(cost), length, digest);
}
