// The CA of `slotmesh init` and the certificates that it issues. A renewal keeps the key, so it replaces one file.
import type { X509Certificate } from "node:crypto";
import { OperatorError } from "../../client/errors.ts";
import { isIpAddress } from "../../cluster/ip-address.ts";
import { printWarning } from "../../io/process.ts";
import { randomHex } from "../../io/random.ts";
import { builtin } from "../../io/runtime.ts";
import { issuingProblemOf } from "../../io/tls/chain.ts";
import { generateKey, issueCertificate, signatureSchemeOf } from "../../io/tls/issuer.ts";
import { parsePem } from "../../io/tls/pem.ts";
import { systemTimeMs } from "../../io/tls/system-time.ts";
import type { InitDirectory } from "./directory.ts";

const DAY_MS = 86_400_000;
export const CA_DAYS = 7300;

export interface Renewal {
  /** True to replace the certificates that are still usable too. */
  readonly isForced: boolean;
  readonly days: number;
}

/** Starts a day early, for machines whose clock is behind. */
const validFor = (days: number): { validFromMs: number; validToMs: number } => ({
  validFromMs: systemTimeMs() - DAY_MS,
  validToMs: systemTimeMs() + days * DAY_MS,
});

export function createCa(directory: InitDirectory): void {
  directory.keep("ca.crt", () => {
    directory.keep("ca.key", generateKey);
    const request = { usage: "ca", commonName: `slotmesh CA ${randomHex(4)}`, ...validFor(CA_DAYS) } as const;
    return issueCertificate({ ...request, key: readKey(directory, "ca.key") }).cert;
  });
}

/** Gives a folder a key and a certificate for `names`. Needs the CA's key only if it issues a certificate. */
export function certify(
  directory: InitDirectory,
  folder: string,
  names: readonly string[],
  renewal: Renewal,
): void {
  const { createPrivateKey } = builtin("node:crypto");
  const [certFile, keyFile] = [`${folder}/node.crt`, `${folder}/node.key`];
  const authorities = readCertificates(directory, "ca.crt");
  const ca = authorities[0]!;
  directory.keep(keyFile, generateKey);
  const key = readKey(directory, keyFile);
  const isUsable = (certificate: X509Certificate): boolean =>
    Date.parse(certificate.validTo) > systemTimeMs() &&
    certificate.checkIssued(ca) &&
    certificate.verify(ca.publicKey) &&
    certificate.checkPrivateKey(createPrivateKey(key)) &&
    names.every((name) => isListed(certificate, name));
  const isKept = !renewal.isForced && directory.read(certFile) !== undefined;
  if (isKept && isUsable(readCertificates(directory, certFile)[0]!)) return;

  const issuer = { cert: ca.toString(), key: readKey(directory, "ca.key") };
  if (!ca.checkPrivateKey(createPrivateKey(issuer.key)))
    throw new OperatorError(
      `${directory.pathOf("ca.key")} is not the key of the first certificate in ca.crt`,
    );
  const { validFromMs, validToMs } = validFor(renewal.days);
  if (Date.parse(ca.validTo) < validToMs)
    throw new OperatorError(`the CA expires on ${ca.validTo}, before a new certificate would: lower --days`);
  // The common name is no user's name, so `tls-auth-clients-user CN` gives the certificate no permissions.
  const request = { usage: "server", commonName: "slotmesh node", hosts: names, key } as const;
  const { cert } = issueCertificate({ ...request, validFromMs, validToMs }, issuer);
  const problem = issuingProblemOf(parseCertificate(cert), authorities);
  if (problem !== undefined)
    throw new OperatorError(`${directory.pathOf("ca.crt")} cannot certify ${names.join(", ")}: ${problem}`);
  if (authorities.every((each) => each.subject !== each.issuer))
    printWarning(
      `ca.crt has no root CA, which most clients need to verify ${certFile}: append the rest of the chain`,
    );
  directory.write(certFile, cert);
}

function isListed(certificate: X509Certificate, name: string): boolean {
  if (isIpAddress(name)) return certificate.checkIP(name) !== undefined;
  return certificate.subjectAltName?.split(", ").includes(`DNS:${name}`) === true;
}

const parseCertificate = (pem: string): X509Certificate => new (builtin("node:crypto").X509Certificate)(pem);

const readCertificates = (directory: InitDirectory, name: string): X509Certificate[] =>
  parseFile(directory, name, "a certificate", (pem) => {
    const blocks = parsePem(pem).filter(({ label }) => label.endsWith("CERTIFICATE"));
    return blocks.length === 0 ? undefined : blocks.map(({ text }) => parseCertificate(text));
  });

function readKey(directory: InitDirectory, name: string): string {
  const isCa = name === "ca.key";
  return parseFile(directory, name, `an unencrypted ECDSA${isCa ? ", RSA or Ed25519" : ""} key`, (text) => {
    const block = parsePem(text).find(({ label }) => label.endsWith("PRIVATE KEY"));
    // OpenSSL would ask for the passphrase on the terminal.
    if (block === undefined || text.includes("ENCRYPTED")) return undefined;
    const pem = block.text;
    const key = builtin("node:crypto").createPrivateKey(pem);
    const isSupported = isCa ? signatureSchemeOf(key) !== undefined : key.asymmetricKeyType === "ec";
    return isSupported ? pem : undefined;
  });
}

function parseFile<T>(
  directory: InitDirectory,
  name: string,
  what: string,
  parse: (pem: string) => T | undefined,
): T {
  const pem = directory.require(name);
  try {
    const result = parse(pem);
    if (result !== undefined) return result;
  } catch {} // the runtime's message does not name the file
  throw new OperatorError(`${directory.pathOf(name)} is not ${what}: put the original file back`);
}
