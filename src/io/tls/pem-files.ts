// Reads and validates certificates and keys. Every failure is a TlsSettingError.
import { Buffer } from "node:buffer";
import type { KeyObject, X509Certificate } from "node:crypto";
import { join } from "node:path";
import { readEditedFile } from "../files/edited-file.ts";
import { fs } from "../files/file-system.ts";
import { reasonOf } from "../reason.ts";
import { builtin, runtimeName } from "../runtime.ts";
import { decodeDer } from "./der.ts";
import { type Purpose, trustedPurposes } from "./extensions.ts";
import { parsePem, type PemBlock } from "./pem.ts";
import { TlsSettingError, type TlsSettingKey, type TlsSettings } from "./settings.ts";
import { systemTimeMs } from "./system-time.ts";

/** A bundle of all public root CAs has about 250 KB. */
const MAX_FILE_BYTES = 4 * 1_048_576;
const MAX_DIRECTORY_ENTRIES = 4096;
const CERTIFICATE_LABEL = /^(TRUSTED |X509 )?CERTIFICATE$/;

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
  /** The CAs that are trusted to identify a server, and a client. */
  readonly trusted: Readonly<Record<Purpose, readonly X509Certificate[]>>;
  readonly expiresAtMs: number;
}

interface Entry {
  readonly certificate: X509Certificate;
  /** The purposes for which the file trusts the certificate as a CA. */
  readonly purposes: readonly Purpose[];
}

function reading<T>(key: TlsSettingKey, path: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new TlsSettingError(key, `cannot read ${path}: ${reasonOf(error)}`);
  }
}

export function readPem(key: TlsSettingKey, path: string): PemBlock[] {
  return reading(key, path, () => {
    const stats = fs.statSync(path);
    if (!stats.isFile()) throw new Error("Not a regular file");
    if (stats.size > MAX_FILE_BYTES) throw new Error("File too large");
    const content = fs.readFileSync(path, "latin1");
    // A directory of CAs may also contain binary files. UTF-16 has a NUL byte between the letters.
    if (key === "caCertDir" && !content.replaceAll("\0", "").includes("-----BEGIN ")) return [];
    const text = readEditedFile(path, () => content);
    // Otherwise a bundle would silently lack that certificate.
    if (/^[ \t]+-----BEGIN |^[^#\n]*-----BEGIN [A-Z\d ]+-----.*\S|^-----END .*-----BEGIN /m.test(text))
      throw new Error("each line -----BEGIN must stand alone, without indentation");
    return parsePem(text);
  });
}

function entryOf({ label, text }: PemBlock): Entry {
  const bytes = Buffer.from(text.replaceAll(/^-----.*/gm, ""), "base64");
  const settings = label.startsWith("TRUSTED") ? decodeDer(bytes).rest : new Uint8Array();
  const der = bytes.subarray(0, bytes.length - settings.length);
  return {
    certificate: new (builtin("node:crypto").X509Certificate)(der),
    purposes: trustedPurposes(settings),
  };
}

function certificatesIn(key: TlsSettingKey, path: string): Entry[] {
  const blocks = readPem(key, path).filter(({ label }) => CERTIFICATE_LABEL.test(label));
  try {
    return blocks.map(entryOf);
  } catch {
    throw new TlsSettingError(key, `${path} contains a damaged certificate`);
  }
}

export function validityProblemOf({ validFrom, validTo }: X509Certificate): string | undefined {
  if (Date.parse(validTo) < systemTimeMs()) return `expired on ${validTo}`;
  return Date.parse(validFrom) > systemTimeMs() ? `is not valid before ${validFrom}` : undefined;
}

/** Throws unless at least one of the certificates is valid now. CA bundles often include expired CAs. */
function requireValid(key: TlsSettingKey, path: string, entries: Entry[]): Entry[] {
  if (entries.length === 0) throw new TlsSettingError(key, `${path} contains no PEM certificate`);
  const problems = entries.map(({ certificate }) => validityProblemOf(certificate));
  if (problems.includes(undefined)) return entries;
  throw new TlsSettingError(key, `the certificate in ${path} ${problems[0]}`);
}

function readKey(
  key: TlsSettingKey,
  path: string,
  passKey: TlsSettingKey,
  passphrase: string | Uint8Array = "",
): KeyObject {
  const block = readPem(key, path).find(({ label }) => label.endsWith("PRIVATE KEY"));
  if (block === undefined) throw new TlsSettingError(key, `${path} contains no PEM private key`);
  const isEncrypted = /^(-----BEGIN |Proc-Type: 4,)ENCRYPTED/m.test(block.text);
  if (isEncrypted && passphrase.length === 0)
    throw new TlsSettingError(passKey, `the passphrase for ${path} is missing`);
  try {
    const input = isEncrypted ? { key: block.text, passphrase: Buffer.from(passphrase) } : block.text;
    return builtin("node:crypto").createPrivateKey(input);
  } catch {
    if (!isEncrypted)
      throw new TlsSettingError(
        key,
        `the key in ${path} is damaged, or ${runtimeName} does not support its type`,
      );
    throw new TlsSettingError(
      passKey,
      `the passphrase for ${path} is wrong, or ${runtimeName} does not support the key's encryption. ` +
        "In that case, convert the key with 'openssl pkcs8 -topk8 -v2 aes256'",
    );
  }
}

/** Returns undefined if neither the certificate nor the key is set. */
export function readIdentity(settings: TlsSettings, role: keyof typeof IDENTITY_KEYS): Identity | undefined {
  const [certSetting, keySetting, passSetting] = IDENTITY_KEYS[role];
  const [certPath, keyPath] = [settings[certSetting], settings[keySetting]];
  if (!certPath && !keyPath) return undefined;
  if (!certPath) throw new TlsSettingError(certSetting, "a private key is set without its certificate");
  if (!keyPath) throw new TlsSettingError(keySetting, "a certificate is set without its private key");
  const entries = certificatesIn(certSetting, certPath);
  const chain = entries.map(({ certificate }) => certificate);
  const leaf = requireValid(certSetting, certPath, entries.slice(0, 1))[0]!.certificate;
  const key = readKey(keySetting, keyPath, passSetting, settings[passSetting]);
  if (!reading(keySetting, keyPath, () => leaf.checkPrivateKey(key)))
    throw new TlsSettingError(
      keySetting,
      `the key in ${keyPath} does not match the certificate in ${certPath}`,
    );
  const plainKey = reading(keySetting, keyPath, () => key.export({ type: "pkcs8", format: "pem" }));
  return {
    setting: certSetting,
    chain,
    pem: { cert: chain.join("\n"), key: String(plainKey) },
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

/** Skips subdirectories, dangling links, files without PEM certificates, and leaf certificates issued by a CA. */
function authoritiesInDirectory(directory: string): Entry[] {
  return listCaDirectory(directory)
    .filter((path) =>
      reading("caCertDir", path, () => fs.statSync(path, { throwIfNoEntry: false })?.isFile()),
    )
    .flatMap((path) => certificatesIn("caCertDir", path))
    .filter(({ certificate: { ca, subject, issuer } }) => ca || subject === issuer);
}

/** Returns undefined if no CA is set. */
export function readAuthorities({ caCertFile, caCertDir }: TlsSettings): Authorities | undefined {
  const all = [
    ...(caCertFile ? requireValid("caCertFile", caCertFile, certificatesIn("caCertFile", caCertFile)) : []),
    ...(caCertDir ? requireValid("caCertDir", caCertDir, authoritiesInDirectory(caCertDir)) : []),
  ];
  if (all.length === 0) return undefined;
  const trustedFor = (purpose: Purpose): X509Certificate[] =>
    all.filter(({ purposes }) => purposes.includes(purpose)).map(({ certificate }) => certificate);
  return {
    trusted: { server: trustedFor("server"), client: trustedFor("client") },
    expiresAtMs: Math.min(...all.map(({ certificate }) => Date.parse(certificate.validTo))),
  };
}
