// Certificates and keys that `TestCa` cannot produce, from the openssl program.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { KeyPair } from "../../../src/io/tls/issuer.ts";

export const openssl = (args: string, input = "", cwd?: string): string =>
  execFileSync("openssl", args.split(" "), { input, cwd, encoding: "latin1", stdio: "pipe" });

export interface OpensslRequest {
  /** For example `/O=acme/CN=app`. */
  readonly subject: string;
  /** Lines of openssl.cnf, separated by ` & `. If empty, the certificate has X.509 version 1. */
  readonly extensions: string;
  /** Replaces the options that generate a P-256 key. */
  readonly options?: string | undefined;
}

export const P256 = "-newkey ec -pkeyopt ec_paramgen_curve:P-256";

/** @param issuer Default: the certificate is self-signed. */
export function opensslCertificate(
  parent: string,
  { subject, extensions, options = P256 }: OpensslRequest,
  issuer?: KeyPair,
): KeyPair {
  const directory = mkdtempSync(join(parent, "openssl-"));
  const section = extensions && `x509_extensions=e\n[e]\n${extensions.replaceAll(" & ", "\n")}\n`;
  writeFileSync(join(directory, "config"), `[dn]\n[req]\ndistinguished_name=dn\n${section}`);
  if (issuer !== undefined) writeFileSync(join(directory, "issuer"), `${issuer.cert}\n${issuer.key}`);
  const signer = issuer === undefined ? "-x509" : "-x509 -CA issuer -CAkey issuer";
  const cert = openssl(
    `req -config config ${signer} -subj ${subject} -nodes -keyout key ${options}`,
    "",
    directory,
  );
  return { cert, key: readFileSync(join(directory, "key"), "latin1") };
}
