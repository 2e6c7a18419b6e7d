// Makes the stored certificates valid at any date.
import { AsnConvert } from "@peculiar/asn1-schema";
import { Certificate, Validity } from "@peculiar/asn1-x509";
import { sign, X509Certificate } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";

const DAY_MS = 86_400_000;

/** Moves a certificate's validity period so that it began yesterday, and signs it again. All other fields stay. */
export function redate(file: string, caKeyFile: string): void {
  const { raw, validFrom, validTo } = new X509Certificate(readFileSync(file));
  const { tbsCertificate, signatureAlgorithm } = AsnConvert.parse(raw, Certificate);
  const startAtMs = Math.floor(Date.now() / 1000) * 1000 - DAY_MS;
  tbsCertificate.validity = new Validity({
    notBefore: new Date(startAtMs),
    notAfter: new Date(startAtMs + Date.parse(validTo) - Date.parse(validFrom)),
  });
  const signature = sign(
    "sha256",
    new Uint8Array(AsnConvert.serialize(tbsCertificate)),
    readFileSync(caKeyFile),
  );
  const signed = new Certificate({
    tbsCertificate,
    signatureAlgorithm,
    signatureValue: new Uint8Array(signature).buffer,
  });
  writeFileSync(file, new X509Certificate(new Uint8Array(AsnConvert.serialize(signed))).toString());
}
