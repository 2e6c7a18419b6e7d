// Parses and validates the command line of `slotmesh rest`.
import { parseAddress } from "../../admin/live-cluster.ts";
import { textOrBytes, toUnicode } from "../../base/byte-text.ts";
import { OperatorError } from "../../client/errors.ts";
import { parseMemory } from "../../config/kinds.ts";
import type { RestBackend, RestServerOptions } from "../../http/rest/options.ts";
import { accessOf } from "../../http/rest/target-access.ts";
import { environmentBytes } from "../../io/process.ts";
import { TlsContext } from "../../io/tls/context.ts";
import { TlsSettingError } from "../../io/tls/settings.ts";
import { readEntries, readServer } from "../command-line/connection.ts";
import { type Flags, usageError } from "../command-line/flags.ts";
import { profileOf, requireListed } from "../command-line/profile.ts";
import { isUrl } from "../command-line/server-url.ts";

/** Bodies and replies are strings, and JSON or Base64 makes a reply longer. */
const MAX_SIZE_BYTES = 256 * 1024 * 1024;
const MAX_COUNT = 2 ** 31 - 1;
/** The path of a URL. A password and a query may also contain a slash and digits. */
const URL_DATABASE = /(?<=^\w+:\/\/(?:.*@)?[^/?@]+)\/(\d+)(?=(?:\?[^@]*)?$)/s;

export function readBackend(flags: Flags): RestBackend {
  const [first, ...others] = flags.words;
  if (first !== undefined && flags.has("port"))
    throw usageError("rest", "--port would be the server's port; --http-port sets the port of the API");
  if (others.some(isUrl)) throw usageError("rest", "only the first address may be a URL");
  const url = first !== undefined && isUrl(first) ? first : undefined;
  const [entry, ...listed] =
    url === undefined ? readEntries(flags, first) : [readServer(flags, url.replace(URL_DATABASE, ""))];
  const { host, port, tls, tlsServerName } = entry;
  const named = others.map((address) => parseAddress(toUnicode(address), host));
  if (entry.profile !== undefined) for (const address of named) requireListed(profileOf(flags)!, address);
  const masterName = flags.text("master");
  if (masterName === undefined && flags.has("sentinel-user"))
    throw usageError("rest", "--sentinel-user needs --master");
  const sentinelLogin = {
    username: flags.text("sentinel-user"),
    password: textOrBytes(environmentBytes("SLOTMESH_SENTINEL_AUTH")) || undefined,
  };
  return {
    ...accessOf(entry),
    addresses: [{ host, port }, ...listed.map((each) => ({ host: each.host, port: each.port })), ...named],
    sentinel: masterName === undefined ? undefined : { ...sentinelLogin, tls, tlsServerName, masterName },
    database: readNumber(flags, "db", 0, MAX_COUNT) ?? Number(URL_DATABASE.exec(url ?? "")?.[1] ?? 0),
  };
}

export function readServerOptions(flags: Flags): RestServerOptions {
  return {
    host: flags.text("bind"),
    port: readNumber(flags, "http-port", 0, 65_535),
    tls: readCertificate(flags),
    origins: flags.all("allow-origin").map(readOrigin),
    limits: {
      maxBodyBytes: readSize(flags, "max-body"),
      maxReplyBytes: readSize(flags, "max-reply"),
      maxPipelineLength: readNumber(flags, "max-pipeline", 1, MAX_COUNT),
      maxStreams: readNumber(flags, "max-streams", 0, MAX_COUNT),
      maxBlockedRequests: readNumber(flags, "max-blocked", 0, MAX_COUNT),
      maxConnections: readNumber(flags, "max-connections", 1, MAX_COUNT),
    },
  };
}

function readNumber(flags: Flags, flag: string, min: number, max: number): number | undefined {
  const text = flags.text(flag);
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw usageError("rest", `--${flag} must be a number from ${min} to ${max}, not ${text}`);
}

function readSize(flags: Flags, flag: string): number | undefined {
  const text = flags.text(flag);
  if (text === undefined) return undefined;
  const bytes = Number(parseMemory(text) ?? 0);
  if (bytes > 0 && bytes <= MAX_SIZE_BYTES) return bytes;
  throw usageError("rest", `--${flag} must be a size such as 1mb, at most 256mb, not ${text}`);
}

/** Returns the origin as browsers send it. */
function readOrigin(argument: string): string {
  const text = toUnicode(argument);
  if (text === "*") return text;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url !== undefined && url.href === `${url.origin}/` && !text.includes("*")) return url.origin;
  throw usageError("rest", `--allow-origin must be * or an origin such as https://example.com, not ${text}`);
}

function readCertificate(flags: Flags): RestServerOptions["tls"] {
  const [certFile, keyFile] = [flags.text("http-cert"), flags.text("http-key")];
  if (certFile === undefined && keyFile === undefined) return undefined;
  if (certFile === undefined || keyFile === undefined)
    throw usageError("rest", "--http-cert and --http-key must be used together");
  try {
    return { context: new TlsContext({ certFile, keyFile }, "listener") };
  } catch (error) {
    if (!(error instanceof TlsSettingError)) throw error;
    throw new OperatorError(`--http-${error.key === "certFile" ? "cert" : "key"}: ${error.reason}`);
  }
}
