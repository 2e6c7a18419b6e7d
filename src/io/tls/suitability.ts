// Refuses a valid certificate that peers would reject. After a reload, such a certificate would go unnoticed
// until the established connections reconnect.
import type { X509Certificate } from "node:crypto";
import type { Authorities, Identity } from "./pem-files.ts";
import { TlsSettingError } from "./settings.ts";

/** The DER encodings of the object identifiers extendedKeyUsage, serverAuth and clientAuth. */
const EXTENDED_KEY_USAGE = "0603551d25";
const PURPOSES = { server: "06082b06010505070301", client: "06082b06010505070302" } as const;

export type Purpose = keyof typeof PURPOSES;

/**
 * Returns false if the certificate has an extendedKeyUsage that lacks the purpose. Searches the encoded
 * certificate, because Deno does not expose this extension.
 */
export function hasPurpose({ raw }: X509Certificate, purpose: Purpose): boolean {
  const extensionAt = raw.indexOf(EXTENDED_KEY_USAGE, 0, "hex");
  return extensionAt < 0 || raw.includes(PURPOSES[purpose], extensionAt, "hex");
}

/** Throws a TlsSettingError if the certificate's extendedKeyUsage excludes the role. */
export function requirePurpose({ setting, chain }: Identity, role: Purpose): void {
  if (!hasPurpose(chain[0]!, role))
    throw new TlsSettingError(setting, `the certificate's extendedKeyUsage lacks ${role}Auth`);
}

/** Throws a TlsSettingError unless one of the CAs has signed the certificate or one of its intermediates. */
export function requireKnownIssuer({ setting, chain }: Identity, { certificates }: Authorities): void {
  const isKnown = chain.some((link) =>
    certificates.some((ca) => link.issuer === ca.subject && link.verify(ca.publicKey)),
  );
  if (!isKnown)
    throw new TlsSettingError(
      setting,
      "no configured CA has signed the certificate: add its CA on all nodes first, or append its intermediate certificates",
    );
}
