// Throwaway certificates for development and tests.
import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { attempt, makeDirectory, remove } from "../disk.ts";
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

/** Writes ca.crt, server.crt, server.key, client.crt and client.key. Throws DiskError. */
export function writeDevCertificates(
  certificates: DevCertificates,
  directory: string,
): Readonly<Record<"server" | "client", CertificateFiles>> {
  makeDirectory(directory);
  const write = (name: string, pem: string, mode: number): string => {
    const path = resolve(directory, name);
    remove(path); // an existing file would keep its permissions
    attempt(path, () => writeFileSync(path, pem, { mode, flag: "wx" }));
    return path;
  };
  const caCertFile = write("ca.crt", certificates.ca, 0o644);
  const filesOf = (role: "server" | "client"): CertificateFiles => ({
    caCertFile,
    certFile: write(`${role}.crt`, certificates[role].cert, 0o644),
    keyFile: write(`${role}.key`, certificates[role].key, 0o600),
  });
  return { server: filesOf("server"), client: filesOf("client") };
}
