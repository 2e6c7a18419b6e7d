// Issues X.509 certificates with ECDSA P-256 keys. Import this module dynamically: its libraries are slow to
// load. They are the ASN.1 layer of @peculiar/x509, which itself needs a global `Reflect` polyfill.
import type { KeyObject } from "node:crypto";
import { AsnConvert, OctetString } from "@peculiar/asn1-schema";
import * as x509 from "@peculiar/asn1-x509";
import { builtin } from "../runtime.ts";

const COMMON_NAME = "2.5.4.3";

interface SignatureScheme {
  readonly identifier: Partial<x509.AlgorithmIdentifier>;
  readonly digest: string | null;
}

/** By the curve of the signing key, or else by its type. */
const SIGNATURE_SCHEMES: Readonly<Record<string, SignatureScheme>> = {
  ec: { identifier: { algorithm: "1.2.840.10045.4.3.2" }, digest: "sha256" },
  secp384r1: { identifier: { algorithm: "1.2.840.10045.4.3.3" }, digest: "sha384" },
  secp521r1: { identifier: { algorithm: "1.2.840.10045.4.3.4" }, digest: "sha512" },
  rsa: { identifier: { algorithm: "1.2.840.113549.1.1.11", parameters: null }, digest: "sha256" },
  ed25519: { identifier: { algorithm: "1.3.101.112" }, digest: null },
};

/** Returns undefined if `issueCertificate` cannot sign with the key. */
export const signatureSchemeOf = (key: KeyObject): SignatureScheme | undefined =>
  SIGNATURE_SCHEMES[key.asymmetricKeyDetails?.namedCurve ?? ""] ??
  SIGNATURE_SCHEMES[key.asymmetricKeyType ?? ""];

/** A certificate and its private key, as PEM. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

export interface CertificateRequest {
  readonly commonName: string;
  /** A server certificate is also valid for client authentication, because nodes connect to each other. */
  readonly usage: "ca" | "server" | "server-only" | "client";
  /** Host names and IP addresses. */
  readonly hosts?: readonly string[];
  readonly validFromMs: number;
  readonly validToMs: number;
  /** The private key to certify, from `generateKey`. Default: a new key. */
  readonly key?: string;
}

const bufferOf = (bytes: Uint8Array): ArrayBuffer => new Uint8Array(bytes).buffer;

/** Returns a private key as PEM. */
export const generateKey = (): string =>
  builtin("node:crypto").generateKeyPairSync("ec", {
    namedCurve: "P-256",
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  }).privateKey;

/** @param issuer the CA that signs the certificate. Default: the certificate is self-signed. */
export function issueCertificate(request: CertificateRequest, issuer?: KeyPair): KeyPair {
  const crypto = builtin("node:crypto");
  const { key = generateKey() } = request;
  const publicKey = crypto.createPublicKey(key).export({ type: "spki", format: "der" });
  const own = {
    subject: nameOf(request.commonName),
    subjectPublicKeyInfo: AsnConvert.parse(publicKey, x509.SubjectPublicKeyInfo),
  };
  const signer: typeof own & Pick<x509.TBSCertificate, "extensions"> =
    issuer === undefined
      ? own
      : AsnConvert.parse(new crypto.X509Certificate(issuer.cert).raw, x509.Certificate).tbsCertificate;
  const signingKey = issuer?.key ?? key;
  const { identifier, digest } = signatureSchemeOf(crypto.createPrivateKey(signingKey))!;
  const signatureAlgorithm = new x509.AlgorithmIdentifier(identifier);
  // A CA may derive its key identifier in any way, and verifiers compare the bytes (RFC 5280, section 4.2.1.2).
  const declaredId = signer.extensions?.find(({ extnID }) => extnID === x509.id_ce_subjectKeyIdentifier);
  const keyIdentifier =
    declaredId === undefined
      ? new x509.KeyIdentifier(keyIdOf(signer.subjectPublicKeyInfo))
      : AsnConvert.parse(declaredId.extnValue, x509.KeyIdentifier);
  const tbsCertificate = new x509.TBSCertificate({
    ...own,
    version: x509.Version.v3,
    serialNumber: bufferOf(crypto.randomBytes(16).fill(1, 0, 1)), // positive, without a leading zero
    signature: signatureAlgorithm,
    issuer: signer.subject,
    validity: new x509.Validity({
      notBefore: new Date(request.validFromMs),
      notAfter: new Date(request.validToMs),
    }),
    extensions: new x509.Extensions([
      extension(
        x509.id_ce_subjectKeyIdentifier,
        new x509.SubjectKeyIdentifier(keyIdOf(own.subjectPublicKeyInfo)),
      ),
      extension(x509.id_ce_authorityKeyIdentifier, new x509.AuthorityKeyIdentifier({ keyIdentifier })),
      ...usageExtensions(request),
    ]),
  });
  const signature = crypto.sign(digest, new Uint8Array(AsnConvert.serialize(tbsCertificate)), signingKey);
  const signed = new x509.Certificate({
    tbsCertificate,
    signatureAlgorithm,
    signatureValue: bufferOf(signature),
  });
  return { cert: new crypto.X509Certificate(new Uint8Array(AsnConvert.serialize(signed))).toString(), key };
}

function nameOf(commonName: string): x509.Name {
  const value = new x509.AttributeValue({ utf8String: commonName });
  return new x509.Name([
    new x509.RelativeDistinguishedName([new x509.AttributeTypeAndValue({ type: COMMON_NAME, value })]),
  ]);
}

function keyIdOf({ subjectPublicKey }: x509.SubjectPublicKeyInfo): ArrayBuffer {
  return bufferOf(
    builtin("node:crypto").createHash("sha1").update(new Uint8Array(subjectPublicKey)).digest(),
  );
}

function extension(extnID: string, value: object, critical = false): x509.Extension {
  return new x509.Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(value)) });
}

function alternativeNameOf(host: string): x509.GeneralName {
  const family = builtin("node:net").isIP(host);
  if (family === 0) return new x509.GeneralName({ dNSName: host });
  // The library misreads a dotted suffix, which a URL converts to hexadecimal. A certificate cannot have a zone.
  const iPAddress = family === 4 ? host : new URL(`http://[${host.split("%")[0]}]`).hostname.slice(1, -1);
  return new x509.GeneralName({ iPAddress });
}

function usageExtensions({ usage, hosts = [] }: CertificateRequest): x509.Extension[] {
  const isCa = usage === "ca";
  const keyUsage = isCa ? x509.KeyUsageFlags.keyCertSign : x509.KeyUsageFlags.digitalSignature;
  const purposes = [
    ...(usage === "server-only" ? [] : [x509.id_kp_clientAuth]),
    ...(usage === "client" ? [] : [x509.id_kp_serverAuth]),
  ];
  const names = hosts.map(alternativeNameOf);
  return [
    extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: isCa }), true),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(keyUsage), true),
    ...(isCa ? [] : [extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage(purposes))]),
    ...(names.length === 0
      ? []
      : [extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names))]),
  ];
}
