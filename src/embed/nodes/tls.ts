// Implements the `tls` option: the throwaway certificates that the nodes of one handle share.
import { directoryOf, exists, readText } from "../../io/disk.ts";
import { type DevCertificates, writeDevCertificates } from "../../io/tls/dev-certificates.ts";
import {
  certificateDirectives,
  listenerDirectives,
  type LocalCertificates,
  provideCertificates,
} from "../../local-cluster/local-tls.ts";
import type { Directives, TlsAccess } from "../api.ts";

/** Directives that conflict with `tls: true`. */
export const MANAGED_DIRECTIVES: ReadonlySet<string> = new Set([
  "tls-port",
  "tls-cluster",
  "tls-replication",
  "tls-cert-file",
  "tls-key-file",
  "tls-ca-cert-file",
]);

export class EmbeddedTls {
  readonly #pem: DevCertificates;

  private constructor(private readonly files: LocalCertificates) {
    const read = (role: keyof LocalCertificates): DevCertificates["server"] => ({
      cert: readText(files[role].certFile),
      key: readText(files[role].keyFile),
    });
    this.#pem = { ca: readText(files.server.caCertFile), server: read("server"), client: read("client") };
  }

  static async create(dir: string, host: string): Promise<EmbeddedTls> {
    return new EmbeddedTls(await provideCertificates(dir, host));
  }

  /** The properties of the handle. */
  get access(): TlsAccess {
    const { caCertFile: ca, certFile: cert, keyFile: key } = this.files.client;
    return { tls: { ca: this.#pem.ca, ...this.#pem.client }, tlsFiles: { ca, cert, key } };
  }

  /** Adds the directives that make `port` the node's only client port, with TLS. */
  directives(port: number, others: Directives = {}): Directives {
    return { ...certificateDirectives(this.files), ...others, ...listenerDirectives(port, true) };
  }

  /** Writes the same files again if `stop` has removed the temporary directory. */
  restoreFiles(): void {
    const { caCertFile } = this.files.server;
    if (!exists(caCertFile)) writeDevCertificates(this.#pem, directoryOf(caCertFile));
  }
}
