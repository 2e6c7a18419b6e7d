// The throwaway certificates and the TLS directives of locally started nodes.
import { absolute, exists, readText, replaceFile } from "../io/disk.ts";
import { TlsContext } from "../io/tls/context.ts";
import {
  type CertificateFiles,
  createDevCertificates,
  type DevCertificateFiles,
  devCertificateFiles,
  writeDevCertificates,
} from "../io/tls/dev-certificates.ts";
import { TlsSettingError } from "../io/tls/settings.ts";
import { systemTimeMs } from "../io/tls/system-time.ts";

export type LocalCertificates = DevCertificateFiles;

/** Certificates that expire sooner are replaced at startup. */
const MIN_REMAINING_MS = 30 * 86_400_000;

/**
 * Creates a CA and certificates in `dir`/dev-tls. Keeps the files of an earlier start if they are still usable, so
 * that clients need no new CA. Throws a DiskError.
 */
export async function provideCertificates(dir: string, host: string): Promise<LocalCertificates> {
  const directory = absolute("dev-tls", dir);
  const kept = devCertificateFiles(directory);
  const hostFile = absolute("host", directory);
  if (exists(hostFile) && readText(hostFile) === host && Object.values(kept).every(isUsable)) return kept;
  const created = writeDevCertificates(await createDevCertificates([host]), directory);
  replaceFile(hostFile, host, false);
  return created;
}

function isUsable(files: CertificateFiles): boolean {
  try {
    return new TlsContext(files).expiry.serverAtMs! > systemTimeMs() + MIN_REMAINING_MS;
  } catch (error) {
    if (error instanceof TlsSettingError) return false;
    throw error;
  }
}

/** Returns the directives for throwaway certificates. Clients need only the CA. */
export const certificateDirectives = ({ server }: LocalCertificates): Readonly<Record<string, string>> => ({
  "tls-ca-cert-file": server.caCertFile,
  "tls-cert-file": server.certFile,
  "tls-key-file": server.keyFile,
  "tls-auth-clients": "optional",
});

/** Returns the directives of a node that uses TLS either for all its connections or for none. */
export const listenerDirectives = (port: number, isTls: boolean): Readonly<Record<string, string>> => ({
  port: String(isTls ? 0 : port),
  "tls-port": String(isTls ? port : 0),
  "tls-cluster": isTls ? "yes" : "no",
  "tls-replication": isTls ? "yes" : "no",
});
