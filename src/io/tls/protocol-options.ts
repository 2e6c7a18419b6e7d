// Converts the protocol, cipher and session settings to node:tls options. Bun (BoringSSL) and Deno (rustls)
// silently ignore some of these options, so the corresponding settings are refused here.
import type { SecureContextOptions, SecureVersion } from "node:tls";
import { builtin, runtime, runtimeName, type RuntimeName } from "../runtime.ts";
import { readPem } from "./pem-files.ts";
import {
  DEFAULT_SESSION_CACHE_SIZE,
  DEFAULT_SESSION_TIMEOUT_S,
  TlsSettingError,
  type TlsSettingKey,
  type TlsSettings,
} from "./settings.ts";

const VERSIONS: readonly SecureVersion[] = ["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"];
const SSL_OP_NO_TICKET = 0x4000;
/** Major and minor version of the oldest Deno whose node:tls is known to verify client certificates. */
const OLDEST_DENO = "2.9";

const DEFAULTS: TlsSettings = {
  preferServerCiphers: false,
  sessionCaching: true,
  sessionCacheTimeout: DEFAULT_SESSION_TIMEOUT_S,
};

const UNSUPPORTED: Readonly<Record<RuntimeName, readonly TlsSettingKey[]>> = {
  Node: [],
  Bun: ["ciphersuites", "dhParamsFile"],
  Deno: [
    "ciphers",
    "ciphersuites",
    "dhParamsFile",
    "preferServerCiphers",
    "sessionCaching",
    "sessionCacheTimeout",
  ],
};

/** Throws a TlsSettingError for a setting that is invalid, or that has no effect on this runtime. */
export function protocolOptionsOf(settings: TlsSettings): SecureContextOptions {
  refuseUnsupported(settings);
  const { sessionCaching = true, sessionCacheTimeout = DEFAULT_SESSION_TIMEOUT_S, dhParamsFile } = settings;
  if (!Number.isInteger(sessionCacheTimeout) || sessionCacheTimeout < 0 || sessionCacheTimeout >= 2 ** 31)
    throw new TlsSettingError("sessionCacheTimeout", "must be between 0 and 2147483647 seconds");
  return {
    ...versionsOf(settings.protocols?.trim() || "TLSv1.2 TLSv1.3"),
    ...ciphersOf(settings),
    ...(dhParamsFile ? dhParamsOf(dhParamsFile) : {}),
    honorCipherOrder: settings.preferServerCiphers === true,
    secureOptions: sessionCaching && sessionCacheTimeout > 0 ? 0 : SSL_OP_NO_TICKET,
    sessionTimeout: sessionCacheTimeout,
    sessionIdContext: "slotmesh",
  };
}

function refuseUnsupported(settings: TlsSettings): void {
  if (runtimeName === "Deno" && runtime.localeCompare(`Deno ${OLDEST_DENO}`, "en", { numeric: true }) < 0)
    throw new TlsSettingError(
      settings.certFile ? "certFile" : "caCertFile",
      `TLS requires Deno ${OLDEST_DENO} or later, but this is ${runtime}`,
    );
  for (const key of UNSUPPORTED[runtimeName]) {
    const isDefault = [undefined, "", DEFAULTS[key]].includes(settings[key]);
    if (!isDefault)
      throw new TlsSettingError(key, `not supported on ${runtimeName}: remove the setting, or use Node`);
  }
  if ((settings.sessionCacheSize ?? DEFAULT_SESSION_CACHE_SIZE) !== DEFAULT_SESSION_CACHE_SIZE)
    throw new TlsSettingError(
      "sessionCacheSize",
      "not supported: sessions are stored in tickets, not in a cache",
    );
}

function versionsOf(protocols: string): SecureContextOptions {
  const indexes = protocols.split(/\s+/).map((word) => {
    const index = VERSIONS.findIndex((version) => version.toLowerCase() === word.toLowerCase());
    if (index < 0)
      throw new TlsSettingError("protocols", `unknown protocol '${word}': use TLSv1.2 or TLSv1.3`);
    if (index < VERSIONS.indexOf("TLSv1.2") && runtimeName !== "Bun")
      throw new TlsSettingError("protocols", `${word} is not supported on ${runtimeName}`);
    return index;
  });
  const unique = new Set(indexes);
  const [min, max] = [Math.min(...unique), Math.max(...unique)];
  if (unique.size !== max - min + 1)
    throw new TlsSettingError("protocols", "the versions must be consecutive");
  return { minVersion: VERSIONS[min], maxVersion: VERSIONS[max] };
}

const isSuite = (name: string): boolean => /^!?TLS_/.test(name);

/** node:tls takes the ciphers of all versions in one list. */
function ciphersOf({ ciphers, ciphersuites }: TlsSettings): SecureContextOptions {
  const tls = builtin("node:tls");
  if (ciphers?.split(":").some(isSuite))
    throw new TlsSettingError("ciphers", "TLS 1.3 cipher suites have their own setting");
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
  const dhparam = readPem("dhParamsFile", path);
  if (dhparam.includes("-----BEGIN DH PARAMETERS-----") && isAccepted({ dhparam })) return { dhparam };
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
