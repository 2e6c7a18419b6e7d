// An additional check of the peer's certificate chain, for Deno. Deno's node:tls skips the signature check
// for X.509 version 1 certificates. It also reports every resumed session as verified, even if the session's
// certificate was invalid or its CA has been removed.
import type { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, PeerCertificate } from "node:tls";
import { builtin } from "../runtime.ts";
import { validityProblemOf } from "./pem-files.ts";
import { hasPurpose, type Purpose } from "./suitability.ts";

const MAX_CHAIN_LENGTH = 10;

let runtimeRoots: readonly X509Certificate[] | undefined;

const parse = (data: string | Uint8Array): X509Certificate =>
  new (builtin("node:crypto").X509Certificate)(data);
const isCurrent = (certificate: X509Certificate): boolean => validityProblemOf(certificate) === undefined;
const isSignedBy = (certificate: X509Certificate, issuer: X509Certificate): boolean =>
  certificate.issuer === issuer.subject && isCurrent(issuer) && certificate.verify(issuer.publicKey);

/**
 * Returns true if valid signatures lead from the peer's certificate to a trusted CA.
 * @param authorities the trusted CAs. Default: the runtime's root CAs.
 */
export function isChainTrusted(
  peer: PeerCertificate,
  peerRole: Purpose,
  authorities: readonly X509Certificate[] | undefined,
): boolean {
  const roots = authorities ?? (runtimeRoots ??= builtin("node:tls").rootCertificates.map(parse));
  try {
    let link = peer as DetailedPeerCertificate;
    let certificate = parse(link.raw);
    if (!isCurrent(certificate) || !hasPurpose(certificate, peerRole)) return false;
    for (let length = 0; length < MAX_CHAIN_LENGTH; length++) {
      if (roots.some((root) => isSignedBy(certificate, root))) return true;
      link = link.issuerCertificate;
      const issuer = parse(link.raw);
      if (!issuer.ca || !isSignedBy(certificate, issuer)) return false;
      certificate = issuer;
    }
  } catch {} // the chain is incomplete or malformed
  return false;
}
