// The TLS settings that a runtime cannot apply. Such a setting is refused if connections would be less restricted
// than the operator asked. Otherwise it is dropped with a warning.
import { runtimeName, type RuntimeName } from "../runtime.ts";
import { VERSIONS, versionsOf, withoutSuites } from "./protocol-options.ts";
import {
  DEFAULT_SESSION_CACHE_SIZE,
  DEFAULT_SESSION_TIMEOUT_S,
  directiveOf,
  TlsSettingError,
  type TlsSettingKey,
  type TlsSettings,
} from "./settings.ts";

const DENO_SESSION_TIMEOUT_S = 43_200;
/** The TLS 1.3 cipher suites of Bun and Deno. */
const SUITES = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"];
/** A cipher list that excludes only weak ciphers, all of which Deno lacks. */
const ALL_STRONG_CIPHERS =
  /^(DEFAULT|HIGH|ALL)(:!(MEDIUM|LOW|EXP|EXPORT|[ae]?NULL|MD5|SHA1?|RC4|3?DES|ADH|DSS|PSK|SRP))*$/;

const DEFAULTS: TlsSettings = {
  preferServerCiphers: false,
  sessionCaching: true,
  sessionCacheSize: DEFAULT_SESSION_CACHE_SIZE,
  sessionCacheTimeout: DEFAULT_SESSION_TIMEOUT_S,
};

const UNSUPPORTED: Readonly<Record<RuntimeName, readonly TlsSettingKey[]>> = {
  Node: ["sessionCacheSize"],
  Bun: ["sessionCacheSize", "ciphersuites", "dhParamsFile"],
  Deno: [
    "sessionCacheSize",
    "ciphers",
    "ciphersuites",
    "dhParamsFile",
    "preferServerCiphers",
    "sessionCaching",
    "sessionCacheTimeout",
  ],
};

/** Each function returns the reason why its setting can be ignored safely, or false. */
const SAFE_TO_IGNORE: { readonly [Key in TlsSettingKey]?: (settings: TlsSettings) => string | false } = {
  sessionCacheSize: () => "sessions are stored in tickets, not in a cache",
  dhParamsFile: () => "the runtime has no DHE ciphers",
  preferServerCiphers: () => "the runtime has only strong ciphers",
  sessionCacheTimeout: ({ sessionCacheTimeout }) =>
    sessionCacheTimeout! >= DENO_SESSION_TIMEOUT_S && "sessions expire after 12 hours",
  ciphers: (settings) =>
    versionsOf(settings).includes("TLSv1.2")
      ? ALL_STRONG_CIPHERS.test(withoutSuites(settings.ciphers!)) && "the list has all ciphers of the runtime"
      : "TLS 1.2 is disabled",
  ciphersuites: (settings) =>
    versionsOf(settings).includes("TLSv1.3")
      ? SUITES.every((suite) => settings.ciphersuites!.split(":").includes(suite)) &&
        "the list has all suites of the runtime"
      : "TLS 1.3 is disabled",
};

/** Returns the settings that this runtime applies. Throws a TlsSettingError. */
export function supportedSettings(wanted: TlsSettings): { settings: TlsSettings; warnings: string[] } {
  if (runtimeName !== "Node" && wanted.ciphers?.includes("@SECLEVEL"))
    throw new TlsSettingError(
      "ciphers",
      `@SECLEVEL needs OpenSSL, which ${runtimeName} lacks: remove it, or use Node`,
    );
  const listed = versionsOf(wanted);
  const protocols = usableVersions(listed).join(" ");
  if (protocols === "")
    throw new TlsSettingError("protocols", `${listed.at(-1)} is not supported on ${runtimeName}`);
  const settings: { -readonly [Key in TlsSettingKey]?: TlsSettings[Key] } = { ...wanted, protocols };
  const warnings =
    protocols === listed.join(" ")
      ? []
      : [`tls-protocols: ${runtimeName} enables only ${protocols} from this list`];
  for (const key of UNSUPPORTED[runtimeName]) {
    if ([undefined, "", DEFAULTS[key]].includes(wanted[key])) continue;
    const reason = SAFE_TO_IGNORE[key]?.(wanted);
    if (!reason)
      throw new TlsSettingError(key, `not supported on ${runtimeName}: remove the setting, or use Node`);
    warnings.push(`${directiveOf(key)} has no effect on ${runtimeName}: ${reason}`);
    settings[key] = undefined;
  }
  return { settings, warnings };
}

/** Returns the newest consecutive versions, because the runtimes take a range. Only Bun has TLS 1.0 and 1.1. */
function usableVersions(listed: readonly string[]): string[] {
  const available = runtimeName === "Bun" ? VERSIONS : VERSIONS.slice(VERSIONS.indexOf("TLSv1.2"));
  const upToNewest = available.slice(0, available.findLastIndex((each) => listed.includes(each)) + 1);
  return upToNewest.slice(upToNewest.findLastIndex((each) => !listed.includes(each)) + 1);
}
