// Detects a valid certificate that peers would reject. After a reload, such a certificate would go unnoticed
// until the established connections reconnect.
import type { X509Certificate } from "node:crypto";
import { runtimeName } from "../runtime.ts";
import asn1 from "./asn1.cjs";
import { isSignedBy } from "./chain.ts";
import { bodyOf, extendedUsageProblemOf, keyUsagesOf, type Purpose, purposeProblemOf } from "./extensions.ts";
import type { Authorities, Identity } from "./pem-files.ts";
import { directiveOf, TlsSettingError } from "./settings.ts";

/**
 * What the certificates must be suitable for. With `replication`, a node is both a server and a client of other
 * nodes. In a `cluster`, the nodes also trust the same CAs and always verify both sides.
 */
export type TlsUse = "outbound" | "listener" | "replication" | "cluster";

/** Describes a problem of a certificate, if it has one. */
type Check = (leaf: X509Certificate, role: Purpose) => string | undefined;

/** The curves that TLS 1.3 allows in a certificate, by the names that the runtimes use. */
const TLS_CURVES = /^(prime256v1|secp(256|384|521)r1|p-?(256|384|521))$/i;

const signingProblemOf: Check = (leaf) =>
  runtimeName === "Bun" && keyUsagesOf(leaf)?.includes("digitalSignature") === false
    ? "keyUsage lacks digitalSignature, so nodes and tools under Bun reject it: reissue it, or use Node"
    : undefined;

const formatProblemOf: Check = (leaf, role) => {
  if (runtimeName === "Deno" && role === "client" && bodyOf(leaf).version === asn1.x509().Version.v1)
    return "X.509 version is 1, which nodes under Deno reject in a client certificate";
  const { asymmetricKeyType: type, asymmetricKeyDetails: details } = leaf.publicKey;
  const curve = type === "ed448" ? type : details?.namedCurve;
  return curve === undefined || TLS_CURVES.test(curve)
    ? undefined
    : `curve is ${curve}, which most peers lack`;
};

function problemOf(check: Check, { chain }: Identity, role: Purpose): string | undefined {
  try {
    const problem = check(chain[0]!, role);
    return problem && `the certificate's ${problem}`;
  } catch {
    return undefined; // TLS libraries accept some encodings that the ASN.1 library does not
  }
}

/** Throws a TlsSettingError for a certificate that cannot work. Returns warnings if that depends on the peer. */
export function checkSuitability(
  identities: Readonly<Record<Purpose, Identity>>,
  authorities: Authorities | undefined,
  use: TlsUse,
): string[] {
  if (use === "outbound") return [];
  const warnings = new Set<string>();
  const roles: readonly Purpose[] = use === "listener" ? ["server"] : ["server", "client"];
  for (const role of roles) {
    const identity = identities[role];
    const isVerified = role === "server" || use === "cluster";
    for (const [check, isFatal] of [
      [extendedUsageProblemOf, isVerified],
      [purposeProblemOf, use === "cluster"], // many client libraries ignore keyUsage
      [signingProblemOf, isVerified && use !== "listener"],
      [formatProblemOf, false],
    ] as const) {
      const problem = problemOf(check, identity, role);
      if (problem === undefined) continue;
      if (isFatal) throw new TlsSettingError(identity.setting, problem);
      warnings.add(`${directiveOf(identity.setting)}: ${problem}`);
    }
    if (use === "cluster" && authorities !== undefined)
      requireKnownIssuer(identity, authorities.trusted[role]);
  }
  return [...warnings];
}

function requireKnownIssuer({ setting, chain }: Identity, authorities: readonly X509Certificate[]): void {
  if (!chain.some((link) => authorities.some((ca) => isSignedBy(link, ca))))
    throw new TlsSettingError(
      setting,
      "no configured CA has signed the certificate: add its CA on all nodes first, or append its intermediate certificates",
    );
}
