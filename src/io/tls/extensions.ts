// The parts of a certificate that node:crypto does not expose. The functions throw if such a part is malformed.
import type { X509Certificate } from "node:crypto";
import type { KeyUsageType, TBSCertificate } from "@peculiar/asn1-x509";
import asn1 from "./asn1.cjs";
import { childrenOf, decodeDer, oidOf } from "./der.ts";

/** The side of a connection that presents a certificate. */
export type Purpose = "server" | "client";

const PURPOSE_IDS = { server: "1.3.6.1.5.5.7.3.1", client: "1.3.6.1.5.5.7.3.2" } as const;
const ANY_PURPOSE = "2.5.29.37.0";

const bodies = new WeakMap<X509Certificate, TBSCertificate>();

/** Returns the signed part of a certificate. */
export function bodyOf(certificate: X509Certificate): TBSCertificate {
  const body =
    bodies.get(certificate) ??
    asn1.schema().AsnConvert.parse(certificate.raw, asn1.x509().Certificate).tbsCertificate;
  bodies.set(certificate, body);
  return body;
}

export function extensionOf<T>(certificate: X509Certificate, id: string, type: new () => T): T | undefined {
  const extension = bodyOf(certificate).extensions?.find(({ extnID }) => extnID === id);
  return extension && asn1.schema().AsnConvert.parse(extension.extnValue, type);
}

/** Returns undefined if the key may be used for anything. */
export function keyUsagesOf(certificate: X509Certificate): readonly KeyUsageType[] | undefined {
  const { id_ce_keyUsage, KeyUsage } = asn1.x509();
  return extensionOf(certificate, id_ce_keyUsage, KeyUsage)?.toJSON();
}

/** Returns false if the certificate has an extendedKeyUsage that lacks the purpose. */
export function hasPurpose(certificate: X509Certificate, purpose: Purpose): boolean {
  const { id_ce_extKeyUsage, ExtendedKeyUsage } = asn1.x509();
  return (
    extensionOf(certificate, id_ce_extKeyUsage, ExtendedKeyUsage)?.includes(PURPOSE_IDS[purpose]) ?? true
  );
}

export const extendedUsageProblemOf = (leaf: X509Certificate, purpose: Purpose): string | undefined =>
  hasPurpose(leaf, purpose) ? undefined : `extendedKeyUsage lacks ${purpose}Auth`;

/** Describes why OpenSSL would not accept a leaf certificate for the purpose, if so. */
export function purposeProblemOf(leaf: X509Certificate, purpose: Purpose): string | undefined {
  const sufficient = new Set(["digitalSignature", "keyAgreement"]);
  if (purpose === "server") sufficient.add("keyEncipherment");
  const isUsable = keyUsagesOf(leaf)?.some((usage) => sufficient.has(usage)) ?? true;
  return extendedUsageProblemOf(leaf, purpose) ?? (isUsable ? undefined : "keyUsage lacks digitalSignature");
}

/**
 * Returns the purposes for which a CA is trusted.
 * @param settings the bytes that follow the certificate in a `TRUSTED CERTIFICATE` block: a sequence with an
 * optional list of trusted purposes, and an optional list of rejected purposes that has the tag 0
 */
export function trustedPurposes(settings: Uint8Array): Purpose[] {
  const lists = settings.length === 0 ? [] : childrenOf(decodeDer(settings).element);
  const trusted = lists.find((list) => list instanceof asn1.ber().Sequence);
  const rejected = lists.find(({ idBlock }) => idBlock.tagNumber === 0);
  return (["server", "client"] as const).filter((purpose) => {
    const [isTrusted, isRejected] = [trusted, rejected].map((list) =>
      childrenOf(list).some((id) => [PURPOSE_IDS[purpose], ANY_PURPOSE].includes(oidOf(id))),
    );
    return !isRejected && (isTrusted || trusted === undefined);
  });
}
