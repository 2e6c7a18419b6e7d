// Converts the protocol, cipher and session settings to node:tls options.
import type { SecureContextOptions, SecureVersion } from "node:tls";
import { builtin, runtimeName } from "../runtime.ts";
import { readPem } from "./pem-files.ts";
import { DEFAULT_SESSION_TIMEOUT_S, TlsSettingError, type TlsSettings } from "./settings.ts";

export const VERSIONS: readonly SecureVersion[] = ["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"];
const SSL_OP_NO_TICKET = 0x4000;

/** Throws a TlsSettingError for an invalid setting. */
export function protocolOptionsOf(settings: TlsSettings): SecureContextOptions {
  const versions = versionsOf(settings);
  const { sessionCaching = true, sessionCacheTimeout = DEFAULT_SESSION_TIMEOUT_S, dhParamsFile } = settings;
  if (!Number.isInteger(sessionCacheTimeout) || sessionCacheTimeout < 0 || sessionCacheTimeout >= 2 ** 31)
    throw new TlsSettingError("sessionCacheTimeout", "must be between 0 and 2147483647 seconds");
  return {
    minVersion: versions[0],
    maxVersion: versions.at(-1),
    ...ciphersOf(settings),
    ...(dhParamsFile ? dhParamsOf(dhParamsFile) : {}),
    honorCipherOrder: settings.preferServerCiphers === true,
    secureOptions: sessionCaching && sessionCacheTimeout > 0 ? 0 : SSL_OP_NO_TICKET,
    sessionTimeout: sessionCacheTimeout,
    sessionIdContext: "slotmesh",
  };
}

/** Returns the versions that the settings list, oldest first. Throws a TlsSettingError. */
export function versionsOf({ protocols }: TlsSettings): SecureVersion[] {
  const listed = (protocols?.trim() || "TLSv1.2 TLSv1.3").split(/\s+/).map((word) => {
    const version = VERSIONS.find((each) => each.toLowerCase() === word.toLowerCase());
    if (version !== undefined) return version;
    throw new TlsSettingError("protocols", `unknown protocol '${word}': use TLSv1.2 or TLSv1.3`);
  });
  return [...new Set(listed)].toSorted();
}

const isSuite = (name: string): boolean => /^!?TLS_/.test(name);

/** The standard names of older ciphers also start with `TLS_`, but contain `_WITH_`. */
const TLS_13_NAME = /(?:^|[:, ])[!+-]?TLS_(?!\w*_WITH_)\w*(?=$|[:, ])/g;

/** Removes the TLS 1.3 suites from a cipher list. OpenSSL ignores them there, but node:tls would apply them. */
export const withoutSuites = (ciphers: string): string =>
  ciphers.replaceAll(TLS_13_NAME, "").replace(/^[:, ]+/, "");

/** node:tls takes the ciphers of all versions in one list. */
function ciphersOf({ ciphers: listed = "", ciphersuites }: TlsSettings): SecureContextOptions {
  const tls = builtin("node:tls");
  const ciphers = withoutSuites(listed);
  if (listed && !ciphers)
    throw new TlsSettingError("ciphers", "lists no TLS 1.2 cipher; TLS 1.3 suites have their own setting");
  const standardName = ciphers.split(":").find(isSuite);
  if (standardName !== undefined)
    throw new TlsSettingError("ciphers", `use OpenSSL's name for '${standardName}'`);
  if (ciphers && !isAccepted({ ciphers }))
    throw new TlsSettingError("ciphers", `'${ciphers}' selects no cipher that ${runtimeName} supports`);
  if (!ciphersuites) return ciphers ? { ciphers } : {};
  const unknown = ciphersuites.split(":").find((name) => !isSuite(name) || !isAccepted({ ciphers: name }));
  if (unknown !== undefined) throw new TlsSettingError("ciphersuites", `unknown cipher suite '${unknown}'`);
  // A list of only TLS 1.3 suites would disable TLS 1.2.
  const older = ciphers ? [ciphers] : tls.DEFAULT_CIPHERS.split(":").filter((name) => !isSuite(name));
  return { ciphers: [ciphersuites, ...older].join(":") };
}

function dhParamsOf(path: string): SecureContextOptions {
  const block = readPem("dhParamsFile", path).find(({ label }) => label === "DH PARAMETERS");
  const dhparam = block?.text;
  if (dhparam !== undefined && isAccepted({ dhparam })) return { dhparam };
  throw new TlsSettingError("dhParamsFile", `${path} contains no usable PEM DH parameters`);
}

function isAccepted(options: SecureContextOptions): boolean {
  try {
    builtin("node:tls").createSecureContext(options);
    return true;
  } catch {
    return false;
  }
}
