// The certificates and options that new TLS connections use. Each handshake reads the context when it starts,
// so a reload affects neither listeners nor established connections.
import type { X509Certificate } from "node:crypto";
import type { SecureContext } from "node:tls";
import { versionOf } from "../disk.ts";
import { reasonOf } from "../reason.ts";
import { builtin, runtimeName } from "../runtime.ts";
import type { Purpose } from "./extensions.ts";
import {
  type Authorities,
  type Identity,
  listCaDirectory,
  readAuthorities,
  readIdentity,
} from "./pem-files.ts";
import { protocolOptionsOf } from "./protocol-options.ts";
import { supportedSettings } from "./runtime-support.ts";
import { TlsSettingError, type TlsSettings } from "./settings.ts";
import { checkSuitability, type TlsUse } from "./suitability.ts";

/** Expiry times in Unix milliseconds. A time is undefined if its certificate is not set. */
export interface TlsExpiry {
  readonly serverAtMs: number | undefined;
  /** Only for a separate client certificate. */
  readonly clientAtMs: number | undefined;
  /** The CA that expires first, including the intermediates in the certificate files. */
  readonly caAtMs: number | undefined;
}

export type TlsReload =
  { readonly kind: "reloaded" } | { readonly kind: "refused"; readonly error: TlsSettingError };

interface Material {
  readonly settings: TlsSettings;
  /** The version of the files just before they were read. */
  readonly version: string;
  readonly server: SecureContext;
  readonly client: SecureContext;
  readonly authorities: Authorities | undefined;
  readonly expiry: TlsExpiry;
  readonly warnings: readonly string[];
  readonly clientCertificate: X509Certificate | undefined;
}

/** Refused files are retried at this interval, because a certificate can become valid without a change. */
const RETRY_POLLS = 10;

export class TlsContext {
  #material: Material;
  /** The version of the files that failed to load, and the number of polls since the first failure. */
  #refused: { readonly version: string; polls: number } | undefined;

  /** Loads and validates the files. Throws a TlsSettingError. */
  constructor(
    settings: TlsSettings = {},
    private readonly use: TlsUse = "outbound",
  ) {
    this.#material = load(settings, this.use);
  }

  get settings(): TlsSettings {
    return this.#material.settings;
  }

  get expiry(): TlsExpiry {
    return this.#material.expiry;
  }

  /** Describes the settings that have no effect, and the certificates that some peers reject. */
  get warnings(): readonly string[] {
    return this.#material.warnings;
  }

  /** The CN of the certificate for outbound connections. */
  get commonName(): string | undefined {
    const name: unknown = this.#material.clientCertificate?.toLegacyObject().subject?.CN;
    return typeof name === "string" ? name : undefined;
  }

  /** Returns the configured CAs for a peer in this role. */
  authoritiesFor(peer: Purpose): readonly X509Certificate[] | undefined {
    return this.#material.authorities?.trusted[peer];
  }

  /** False if the runtime's root CAs are trusted instead of configured CAs. */
  get hasCa(): boolean {
    return this.#material.authorities !== undefined;
  }

  /** Returns the runtime's context for one handshake. */
  secureContext(role: "server" | "client"): SecureContext {
    return this.#material[role];
  }

  /** Replaces all settings and rereads the files. Throws a TlsSettingError, and then changes nothing. */
  reconfigure(settings: TlsSettings): void {
    this.#material = load(settings, this.use);
    this.#refused = undefined;
  }

  /**
   * Reloads the files if they have changed. Call it about once a second. Returns each outcome once. A refusal
   * is returned only if the next call finds the same files, because a certificate and its key may be replaced
   * one after the other.
   */
  reloadIfChanged(): TlsReload | undefined {
    const version = versionOfFiles(this.settings);
    if (version !== this.#refused?.version) this.#refused = undefined;
    if (version === this.#material.version) return undefined;
    if (this.#refused !== undefined && this.#refused.polls++ % RETRY_POLLS !== 0) return undefined;
    try {
      this.reconfigure(this.settings);
      return { kind: "reloaded" };
    } catch (error) {
      if (!(error instanceof TlsSettingError)) throw error;
      this.#refused ??= { version, polls: 0 };
      return this.#refused.polls === 1 ? { kind: "refused", error } : undefined;
    }
  }
}

function versionOfFiles(settings: TlsSettings): string {
  const { certFile, keyFile, clientCertFile, clientKeyFile, caCertFile, caCertDir, dhParamsFile } = settings;
  const paths = [certFile, keyFile, clientCertFile, clientKeyFile, caCertFile, dhParamsFile];
  try {
    if (caCertDir) paths.push(...listCaDirectory(caCertDir));
  } catch {} // `load` reports the error
  return paths.map((path) => path && versionOf(path)).join(";");
}

function load(settings: TlsSettings, use: TlsUse): Material {
  const version = versionOfFiles(settings);
  const supported = supportedSettings(settings);
  const options = protocolOptionsOf(supported.settings);
  const server = readIdentity(settings, "server");
  const client = readIdentity(settings, "client");
  const authorities = readAuthorities(settings);
  const warnings =
    server === undefined ? [] : checkSuitability({ server, client: client ?? server }, authorities, use);
  const contextOf = (identity: Identity | undefined, peer: Purpose): SecureContext => {
    const ca = authorities && [...new Set(authorities.trusted[peer].map(String))];
    try {
      return builtin("node:tls").createSecureContext({ ...options, ...identity?.pem, ca });
    } catch (error) {
      throw new TlsSettingError(
        identity?.setting ?? "caCertFile",
        `${runtimeName} cannot use the certificate: ${reasonOf(error)}`,
      );
    }
  };
  const caTimes = [server, client]
    .flatMap((identity) => identity?.chain.slice(1) ?? [])
    .map(({ validTo }) => Date.parse(validTo))
    .concat(authorities?.expiresAtMs ?? []);
  return {
    settings: { ...settings },
    version,
    server: contextOf(server, "client"),
    client: contextOf(client ?? server, "server"),
    authorities,
    warnings: [...supported.warnings, ...warnings],
    clientCertificate: (client ?? server)?.chain[0],
    expiry: {
      serverAtMs: server?.expiresAtMs,
      clientAtMs: client?.expiresAtMs,
      caAtMs: caTimes.length === 0 ? undefined : Math.min(...caTimes),
    },
  };
}
