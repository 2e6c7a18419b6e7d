// OpenSSL's `@SECLEVEL=n` in a cipher list, for the runtimes that do not use OpenSSL.
//
//   level 1  TLS 1.2 or later; no MD5 or SHA-1 signatures; RSA keys of 1024 bits
//   level 2  RSA keys of 2048 bits; no 3DES
//   level 3  RSA keys of 3072 bits; no 224-bit curves or signatures; forward secrecy; no session tickets
//
// Higher levels forbid AES-128, which these runtimes always offer in TLS 1.3.
import type { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, PeerCertificate, SecureContextOptions } from "node:tls";
import { builtin, runtimeName } from "../runtime.ts";
import { isSignedBy, STRONG_SIGNATURE } from "./chain.ts";
import { bodyOf } from "./extensions.ts";
import { TlsSettingError, type TlsSettings } from "./settings.ts";

const KEYWORD = /[:, ]?@SECLEVEL=(\d)(?!\d)/g;
/** Deno cannot turn session tickets off. */
const MAX_LEVEL = runtimeName === "Deno" ? 2 : 3;
/** By level. */
const MIN_RSA_BITS = [0, 1024, 2048, 3072];
const EXCLUDED_CIPHERS = ["", "", ":!3DES", ":!3DES:!kRSA"];
const SHA_224_SIGNATURES = new Set(["1.2.840.113549.1.1.14", "1.2.840.10045.4.3.1"]);
const HANDSHAKE_SIGNATURES = ["256", "384", "512"]
  .flatMap((bits) => [`ECDSA+SHA${bits}`, `RSA-PSS+SHA${bits}`, `RSA+SHA${bits}`])
  .concat("ed25519")
  .join(":");

/** Returns the level that slotmesh must enforce itself, and the settings that apply it. Throws a TlsSettingError. */
export function takeSecurityLevel(wanted: TlsSettings): { level: number; settings: TlsSettings } {
  const last = [...(wanted.ciphers ?? "").matchAll(KEYWORD)].at(-1);
  if (last === undefined || runtimeName === "Node") return { level: 0, settings: wanted };
  const level = Number(last[1]);
  if (level > MAX_LEVEL)
    throw new TlsSettingError("ciphers", `${runtimeName} supports @SECLEVEL up to ${MAX_LEVEL}: use Node`);
  const list = wanted.ciphers!.replaceAll(KEYWORD, "").replace(/^[:, ]+/, "") || "DEFAULT";
  const sessionCaching = level < 3 && wanted.sessionCaching;
  return { level, settings: { ...wanted, ciphers: list + EXCLUDED_CIPHERS[level]!, sessionCaching } };
}

/** Only Bun would otherwise sign a handshake with SHA-1. */
export function signatureOptionsOf(level: number): SecureContextOptions {
  return level > 0 && runtimeName === "Bun" ? { sigalgs: HANDSHAKE_SIGNATURES } : {};
}

/** Describes the first key or signature that is too weak for the level, if there is one. */
export function weaknessOf(certificates: readonly X509Certificate[], level: number): string | undefined {
  if (level === 0) return undefined;
  for (const certificate of certificates) {
    const { modulusLength = Infinity, namedCurve = "" } = certificate.publicKey.asymmetricKeyDetails ?? {};
    if (modulusLength < MIN_RSA_BITS[level]! || (level >= 3 && namedCurve.includes("224")))
      return `a key of the certificate chain is too small for @SECLEVEL=${level}`;
    if (certificate.subject === certificate.issuer && isSignedBy(certificate, certificate)) continue;
    const { algorithm } = bodyOf(certificate).signature;
    if (!STRONG_SIGNATURE.test(algorithm) || (level >= 3 && SHA_224_SIGNATURES.has(algorithm)))
      return `a signature of the certificate chain is too weak for @SECLEVEL=${level}`;
  }
  return undefined;
}

/** Like `weaknessOf`, for a verified peer's certificate, its issuers and its trusted CA. */
export function peerWeaknessOf(
  peer: PeerCertificate,
  authorities: readonly X509Certificate[],
  level: number,
): string | undefined {
  const links = new Set([peer as DetailedPeerCertificate]);
  for (const { issuerCertificate } of links) if (issuerCertificate?.raw) links.add(issuerCertificate);
  try {
    const chain = [...links].map(({ raw }) => new (builtin("node:crypto").X509Certificate)(raw));
    return weaknessOf([...chain, ...authorities.filter((ca) => isSignedBy(chain.at(-1)!, ca))], level);
  } catch {
    return "malformed certificate";
  }
}
