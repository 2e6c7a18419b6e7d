// Reads and validates certificates and keys. Every failure is a TlsSettingError.
import type { KeyObject, X509Certificate } from "node:crypto";
import { join } from "node:path";
import { fs } from "../files/file-system.ts";
import { reasonOf } from "../reason.ts";
import { builtin } from "../runtime.ts";
import { TlsSettingError, type TlsSettingKey, type TlsSettings } from "./settings.ts";
import { systemTimeMs } from "./system-time.ts";

/** A bundle of all public root CAs has about 250 KB. */
const MAX_FILE_BYTES = 4 * 1_048_576;
const MAX_DIRECTORY_ENTRIES = 4096;
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*(?:-----END CERTIFICATE-----)?/g;

const IDENTITY_KEYS = {
  server: ["certFile", "keyFile", "keyFilePass"],
  client: ["clientCertFile", "clientKeyFile", "clientKeyFilePass"],
} as const;

export interface Identity {
  readonly setting: TlsSettingKey;
  /** The certificate, then its intermediates. */
  readonly chain: readonly X509Certificate[];
  /** The certificate chain and the decrypted key. */
  readonly pem: { readonly cert: string; readonly key: string };
  readonly expiresAtMs: number;
}

export interface Authorities {
  readonly certificates: readonly X509Certificate[];
  readonly pem: string[];
  readonly expiresAtMs: number;
}

function reading<T>(key: TlsSettingKey, path: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new TlsSettingError(key, `cannot read ${path}: ${reasonOf(error)}`);
  }
}

export function readPem(key: TlsSettingKey, path: string): string {
  return reading(key, path, () => {
    const stats = fs.statSync(path);
    if (!stats.isFile()) throw new Error("Not a regular file");
    if (stats.size > MAX_FILE_BYTES) throw new Error("File too large");
    return fs.readFileSync(path, "latin1");
  });
}

function certificatesIn(key: TlsSettingKey, path: string): X509Certificate[] {
  const crypto = builtin("node:crypto");
  const blocks = readPem(key, path).match(CERTIFICATE) ?? [];
  try {
    return blocks.map((block) => new crypto.X509Certificate(block));
  } catch {
    throw new TlsSettingError(key, `${path} contains a damaged certificate`);
  }
}

export function validityProblemOf({ validFrom, validTo }: X509Certificate): string | undefined {
  if (Date.parse(validTo) < systemTimeMs()) return `expired on ${validTo}`;
  return Date.parse(validFrom) > systemTimeMs() ? `is not valid before ${validFrom}` : undefined;
}

/** Throws unless at least one of the certificates is valid now. CA bundles often include expired CAs. */
function requireValid(key: TlsSettingKey, path: string, certificates: X509Certificate[]): X509Certificate[] {
  if (certificates.length === 0) throw new TlsSettingError(key, `${path} contains no PEM certificate`);
  const problems = certificates.map(validityProblemOf);
  if (problems.includes(undefined)) return certificates;
  throw new TlsSettingError(key, `the certificate in ${path} ${problems[0]}`);
}

function readKey(key: TlsSettingKey, path: string, passKey: TlsSettingKey, passphrase = ""): KeyObject {
  const pem = readPem(key, path);
  const isEncrypted = /BEGIN ENCRYPTED|4,ENCRYPTED/.test(pem);
  try {
    return builtin("node:crypto").createPrivateKey(isEncrypted ? { key: pem, passphrase } : pem);
  } catch {
    if (!isEncrypted) throw new TlsSettingError(key, `${path} contains no PEM private key`);
    throw new TlsSettingError(passKey, `the passphrase for ${path} is ${passphrase ? "wrong" : "missing"}`);
  }
}

/** Returns undefined if neither the certificate nor the key is set. */
export function readIdentity(settings: TlsSettings, role: keyof typeof IDENTITY_KEYS): Identity | undefined {
  const [certSetting, keySetting, passSetting] = IDENTITY_KEYS[role];
  const [certPath, keyPath] = [settings[certSetting], settings[keySetting]];
  if (!certPath && !keyPath) return undefined;
  if (!certPath) throw new TlsSettingError(certSetting, "a private key is set without its certificate");
  if (!keyPath) throw new TlsSettingError(keySetting, "a certificate is set without its private key");
  const chain = certificatesIn(certSetting, certPath);
  const leaf = requireValid(certSetting, certPath, chain.slice(0, 1))[0]!;
  const key = readKey(keySetting, keyPath, passSetting, settings[passSetting]);
  if (!reading(keySetting, keyPath, () => leaf.checkPrivateKey(key)))
    throw new TlsSettingError(
      keySetting,
      `the key in ${keyPath} does not match the certificate in ${certPath}`,
    );
  return {
    setting: certSetting,
    chain,
    pem: { cert: chain.join("\n"), key: String(key.export({ type: "pkcs8", format: "pem" })) },
    expiresAtMs: Date.parse(leaf.validTo),
  };
}

export function listCaDirectory(path: string): string[] {
  return reading("caCertDir", path, () => {
    const names = fs.readdirSync(path);
    if (names.length > MAX_DIRECTORY_ENTRIES) throw new Error("Too many files");
    return names.toSorted().map((name) => join(path, name));
  });
}

/** Skips subdirectories, dangling links, files without certificates, and leaf certificates issued by a CA. */
function authoritiesInDirectory(directory: string): X509Certificate[] {
  return listCaDirectory(directory)
    .filter((path) =>
      reading("caCertDir", path, () => fs.statSync(path, { throwIfNoEntry: false })?.isFile()),
    )
    .flatMap((path) => certificatesIn("caCertDir", path))
    .filter(({ ca, subject, issuer }) => ca || subject === issuer);
}

/** Returns undefined if no CA is set. */
export function readAuthorities({ caCertFile, caCertDir }: TlsSettings): Authorities | undefined {
  const all = [
    ...(caCertFile ? requireValid("caCertFile", caCertFile, certificatesIn("caCertFile", caCertFile)) : []),
    ...(caCertDir ? requireValid("caCertDir", caCertDir, authoritiesInDirectory(caCertDir)) : []),
  ];
  if (all.length === 0) return undefined;
  return {
    certificates: all,
    pem: [...new Set(all.map(String))],
    expiresAtMs: Math.min(...all.map(({ validTo }) => Date.parse(validTo))),
  };
}
