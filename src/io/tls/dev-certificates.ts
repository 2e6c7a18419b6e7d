// Throwaway certificates for development and tests.
import { resolve } from "node:path";
import { makeDirectory } from "../disk.ts";
import { writePrivateFile, writeWithMode } from "../files/private-file.ts";
import type { KeyPair } from "./issuer.ts";
import { systemTimeMs } from "./system-time.ts";

const DAY_MS = 86_400_000;
const VALID_DAYS = 365;
export const LOOPBACK_HOSTS = ["localhost", "127.0.0.1", "::1"] as const;

/** PEM texts. The CA's key is discarded, so the CA cannot issue further certificates. */
export interface DevCertificates {
  readonly ca: string;
  /** Also valid for client authentication. */
  readonly server: KeyPair;
  readonly client: KeyPair;
}

/** Absolute paths, usable as TlsSettings. */
export type CertificateFiles = Readonly<Record<"caCertFile" | "certFile" | "keyFile", string>>;

/** @param hosts names and addresses of the server, in addition to the loopback ones */
export async function createDevCertificates(hosts: readonly string[] = []): Promise<DevCertificates> {
  const { issueCertificate } = await import("./issuer.ts");
  // Start a day early, for clients whose clock is behind.
  const validity = { validFromMs: systemTimeMs() - DAY_MS, validToMs: systemTimeMs() + VALID_DAYS * DAY_MS };
  const allHosts = [...new Set([...LOOPBACK_HOSTS, ...hosts])];
  const ca = issueCertificate({ ...validity, usage: "ca", commonName: "slotmesh development CA" });
  return {
    ca: ca.cert,
    server: issueCertificate(
      { ...validity, usage: "server", commonName: "slotmesh-server", hosts: allHosts },
      ca,
    ),
    client: issueCertificate({ ...validity, usage: "client", commonName: "slotmesh-client" }, ca),
  };
}

export type DevCertificateFiles = Readonly<Record<"server" | "client", CertificateFiles>>;

export function devCertificateFiles(directory: string): DevCertificateFiles {
  const filesOf = (role: string): CertificateFiles => ({
    caCertFile: resolve(directory, "ca.crt"),
    certFile: resolve(directory, `${role}.crt`),
    keyFile: resolve(directory, `${role}.key`),
  });
  return { server: filesOf("server"), client: filesOf("client") };
}

/** Only the current user can read the keys. Throws DiskError. */
export function writeDevCertificates(certificates: DevCertificates, directory: string): DevCertificateFiles {
  const files = devCertificateFiles(directory);
  makeDirectory(directory);
  writeWithMode(files.server.caCertFile, certificates.ca, 0o644);
  for (const role of ["server", "client"] as const) {
    writeWithMode(files[role].certFile, certificates[role].cert, 0o644);
    writePrivateFile(files[role].keyFile, certificates[role].key);
  }
  return files;
}
