// A certificate authority for tests. This file runs under Bun, Deno and Node.
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type CertificateFiles, LOOPBACK_HOSTS } from "../../src/io/tls/dev-certificates.ts";
import { type CertificateRequest, issueCertificate, type KeyPair } from "../../src/io/tls/issuer.ts";
import { systemTimeMs } from "../../src/io/tls/system-time.ts";

/** Returns a validity period in days from now, in whole seconds. `validDays(-2, -1)` has expired. */
export function validDays(from: number, to: number): { validFromMs: number; validToMs: number } {
  const nowMs = Math.floor(systemTimeMs() / 1000) * 1000;
  return { validFromMs: nowMs + from * 86_400_000, validToMs: nowMs + to * 86_400_000 };
}

export interface TestCertificate {
  /** Options for node:tls and client libraries. */
  readonly pem: KeyPair & { readonly ca: string };
  /** Settings for a TlsContext. */
  readonly files: CertificateFiles;
  /** Directives for a server. */
  readonly flags: Readonly<Record<string, string>>;
  /** Arguments for redis-cli. */
  readonly cliArgs: readonly string[];
}

export class TestCa {
  readonly pem: KeyPair;
  readonly caCertFile: string;

  /** @param directory receives the files; usually `tempDir(scope)`. Several CAs can share it. */
  constructor(
    private readonly directory: string,
    request: Partial<CertificateRequest> = {},
  ) {
    this.pem = issueCertificate({ commonName: "test CA", usage: "ca", ...validDays(-10, 100), ...request });
    this.caCertFile = this.write(this.pem.cert);
  }

  /** By default, the certificate is valid for 30 days, as a client and as a server on the loopback addresses. */
  issue(commonName = "test", request: Partial<CertificateRequest> = {}): TestCertificate {
    const pair = issueCertificate(
      { commonName, usage: "server", hosts: LOOPBACK_HOSTS, ...validDays(-1, 30), ...request },
      this.pem,
    );
    const [caCertFile, certFile, keyFile] = [this.caCertFile, this.write(pair.cert), this.write(pair.key)];
    return {
      pem: { ...pair, ca: this.pem.cert },
      files: { caCertFile, certFile, keyFile },
      flags: { "tls-ca-cert-file": caCertFile, "tls-cert-file": certFile, "tls-key-file": keyFile },
      cliArgs: ["--tls", "--cacert", caCertFile, "--cert", certFile, "--key", keyFile],
    };
  }

  /** Writes a file in a new subdirectory, and returns its path. */
  write(content: string): string {
    const path = join(mkdtempSync(join(this.directory, "tls-")), "file.pem");
    writeFileSync(path, content);
    return path;
  }
}
