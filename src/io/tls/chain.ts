// Validates the peer's certificate path under Deno, with the rules of OpenSSL. Deno's verdict is not sufficient:
// it treats every certificate of the CA file as an unrestricted CA, ignores keyUsage, skips its checks for X.509
// version 1 certificates, and reports every resumed session as verified.
import type { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, PeerCertificate } from "node:tls";
import { builtin } from "../runtime.ts";
import asn1 from "./asn1.cjs";
import { TlsError } from "./errors.ts";
import {
  bodyOf,
  extensionOf,
  hasPurpose,
  keyUsagesOf,
  type Purpose,
  purposeProblemOf,
} from "./extensions.ts";
import { permitsNames } from "./name-constraints.ts";
import { validityProblemOf } from "./pem-files.ts";

/** A leaf, then the issuer of each certificate. */
type Path = readonly X509Certificate[];

const MAX_PATH_LENGTH = 10;
const NETSCAPE_TYPE = "2.16.840.1.113730.1.1";
const NETSCAPE_BITS = { client: 0x80, server: 0x40 } as const;

/**
 * The extensions that may be critical: key usages, alternative names, constraints, and the CRL locations and
 * policies, which Redis does not evaluate either.
 */
const KNOWN_EXTENSIONS: ReadonlySet<string> = new Set([
  ...[15, 17, 19, 30, 31, 32, 33, 36, 37, 54].map((arc) => `2.5.29.${arc}`),
  NETSCAPE_TYPE,
]);

/** RSA with SHA-2 or PSS, ECDSA with SHA-2, and EdDSA. */
const STRONG_SIGNATURE = /^1\.(2\.840\.113549\.1\.1\.1[0-4]|2\.840\.10045\.4\.3\.[1-4]|3\.101\.11[23])$/;

let runtimeRoots: readonly X509Certificate[] | undefined;

const parse = (data: string | Uint8Array): X509Certificate =>
  new (builtin("node:crypto").X509Certificate)(data);
const isSelfIssued = ({ subject, issuer }: X509Certificate): boolean => subject === issuer;

export function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  try {
    return certificate.issuer === issuer.subject && certificate.verify(issuer.publicKey);
  } catch {
    return false; // the key does not fit the signature's algorithm
  }
}

/**
 * Returns undefined if a valid path leads from the peer's certificate to a trusted CA.
 * @param authorities the trusted CAs. Default: the runtime's root CAs.
 */
export function verifyChain(
  peer: PeerCertificate,
  purpose: Purpose,
  authorities: readonly X509Certificate[] | undefined,
): TlsError | undefined {
  const trusted = authorities ?? (runtimeRoots ??= builtin("node:tls").rootCertificates.map(parse));
  let problem: string | undefined;
  try {
    for (const path of signedPaths(peer as DetailedPeerCertificate, trusted)) {
      problem = pathProblemOf(path, purpose);
      if (problem === undefined) return undefined;
    }
  } catch {
    problem = "malformed certificate";
  }
  return new TlsError(problem === undefined ? "unknown-ca" : "bad-certificate", problem);
}

/** Describes the restriction of a CA that makes a node's new certificate invalid on every path, if any. */
export function issuingProblemOf(
  leaf: X509Certificate,
  authorities: readonly X509Certificate[],
): string | undefined {
  const problems = completions([leaf], authorities).map((path) =>
    path
      .slice(1)
      .map(
        (_, i) =>
          issuerProblemOf(path, i + 1, "server", false) ?? issuerProblemOf(path, i + 1, "client", false),
      )
      .find((problem) => problem !== undefined),
  );
  return problems.includes(undefined) ? undefined : problems[0];
}

/** Yields the paths of valid signatures that end at a trusted certificate. */
function* signedPaths(peer: DetailedPeerCertificate, trusted: readonly X509Certificate[]): Iterable<Path> {
  const leaf = parse(peer.raw);
  if (isSelfIssued(leaf) && trusted.some(({ raw }) => raw.equals(leaf.raw))) return yield [leaf];
  const path = [leaf];
  for (let link = peer.issuerCertificate; path.length <= MAX_PATH_LENGTH; link = link.issuerCertificate) {
    yield* completions(path, trusted);
    if (link?.raw === undefined) return;
    const issuer = parse(link.raw);
    if (issuer.raw.equals(path.at(-1)!.raw) || !isSignedBy(path.at(-1)!, issuer)) return;
    path.push(issuer);
  }
}

/** Extends a path with trusted CAs as far as possible, so that a root also restricts a trusted intermediate. */
function completions(path: Path, trusted: readonly X509Certificate[]): Path[] {
  return trusted
    .filter((ca) => !path.includes(ca) && isSignedBy(path.at(-1)!, ca))
    .flatMap((ca) => {
      const longer = isSelfIssued(ca) ? [] : completions([...path, ca], trusted);
      return longer.length > 0 ? longer : [[...path, ca]];
    });
}

function pathProblemOf(path: Path, purpose: Purpose): string | undefined {
  for (const [depth, certificate] of path.entries()) {
    const { extensions, signature } = bodyOf(certificate);
    const validity = validityProblemOf(certificate);
    if (validity !== undefined) return `a certificate of the chain ${validity}`;
    if (extensions?.some(({ critical, extnID }) => critical && !KNOWN_EXTENSIONS.has(extnID)))
      return "unknown critical extension";
    if (depth < path.length - 1 && !STRONG_SIGNATURE.test(signature.algorithm))
      return "weak signature algorithm";
    const problem = depth === 0 ? leafProblemOf(certificate, purpose) : issuerProblemOf(path, depth, purpose);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function leafProblemOf(leaf: X509Certificate, purpose: Purpose): string | undefined {
  const type = extensionOf(leaf, NETSCAPE_TYPE, asn1.schema().BitString);
  if (type !== undefined && (new Uint8Array(type.value)[0]! & NETSCAPE_BITS[purpose]) === 0)
    return `nsCertType lacks ${purpose}`;
  return purposeProblemOf(leaf, purpose);
}

function issuerProblemOf(path: Path, depth: number, purpose: Purpose, isStrict = true): string | undefined {
  const { BasicConstraints, id_ce_basicConstraints, Version } = asn1.x509();
  const issuer = path[depth]!;
  const constraints = extensionOf(issuer, id_ce_basicConstraints, BasicConstraints);
  const usages = keyUsagesOf(issuer);
  // An old root has no basicConstraints. It has either version 1 or the usage keyCertSign.
  const isRoot = depth === path.length - 1 && isSelfIssued(issuer);
  const isCa = constraints?.cA ?? (isRoot && (bodyOf(issuer).version === Version.v1 || usages !== undefined));
  if (!isCa) return "an issuer is not a CA";
  if (usages?.includes("keyCertSign") === false) return "an issuer's keyUsage lacks keyCertSign";
  if (!hasPurpose(issuer, purpose)) return `an issuer's extendedKeyUsage lacks ${purpose}Auth`;
  // Constraints do not apply to the self-issued certificates of a CA's key rollover.
  const issued = path.slice(0, depth).filter((each, i) => i === 0 || !isSelfIssued(each));
  if (issued.length - 1 > (constraints?.pathLenConstraint ?? Infinity))
    return "path length constraint exceeded";
  return permitsNames(issuer, issued, isStrict)
    ? undefined
    : "a name constraint is violated, or is not supported on Deno";
}
