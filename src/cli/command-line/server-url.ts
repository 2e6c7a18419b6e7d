// Parses the URL of a server: `redis[s]://[[user]:password@]host[:port][/0][?query]`.
import { parseAddress } from "../../admin/live-cluster.ts";
import { toUnicode } from "../../base/byte-text.ts";
import { OperatorError } from "../../client/errors.ts";
import { printWarning } from "../../io/process.ts";

const DEFAULT_PORT = 6379;
/** The credentials end at the last `@`, so a password needs no escapes except for `%`. */
const SERVER_URL =
  /^(?:redis|valkey)(s?):\/\/(?:(.*)@)?(\[[^\]]+\]|[^:/?#]+)(?::(\d+))?(?:\/(\d*))?(?:\?(.*))?$/is;
/** Splits credentials at the first colon, by the meaning that they have without a colon. */
const CREDENTIALS = { password: /^(?:([^:]*):)?(.*)$/s, username: /^([^:]*):?(.*)$/s } as const;

export interface ServerUrl {
  readonly host: string;
  readonly port: number;
  readonly isTls: boolean;
  readonly username: string | undefined;
  /** A byte string. */
  readonly password: string | undefined;
}

export const isUrl = (text: string): boolean => text.includes("://");

/**
 * Throws an OperatorError, which never quotes the URL, because a URL may contain a password.
 * @param text a byte string
 * @param loneWord the meaning of credentials without a colon. Default: a password, as in redis-cli.
 */
export function parseServerUrl(text: string, loneWord: "password" | "username" = "password"): ServerUrl {
  const [, secure, credentials, host, port = DEFAULT_PORT, database = "", query = ""] =
    SERVER_URL.exec(text) ?? [];
  if (host === undefined || Number(port) === 0 || Number(port) > 65_535)
    throw new OperatorError(
      "the URL is not valid: use redis://user:password@host:port, or rediss:// for TLS",
    );
  if (Number(database) !== 0)
    throw new OperatorError(
      `a URL cannot select database ${database}: omit it, and choose databases with --map-db and --skip-db`,
    );
  ignoreParameters(new URLSearchParams(query), secure !== "");
  const [, username, password] = CREDENTIALS[loneWord].exec(credentials ?? "")!;
  return {
    ...parseAddress(`${toUnicode(host)}:${Number(port)}`, ""),
    isTls: secure !== "",
    username: username ? toUnicode(percentDecoded(username)) : undefined,
    password: password ? percentDecoded(password) : undefined,
  };
}

/** Each client library has its own parameters. Their values may be secret. */
function ignoreParameters(parameters: URLSearchParams, isTls: boolean): void {
  // Ignoring this one would send the password in clear text.
  if (!isTls && ["ssl", "tls"].some((name) => /^(true|yes|1)$/i.test(parameters.get(name) ?? "")))
    throw new OperatorError("the URL's query asks for TLS: write rediss:// instead of redis://");
  if (Number(parameters.get("db")) !== 0)
    throw new OperatorError("the URL is not valid: its query cannot select a database");
  if (parameters.size === 0) return;
  const names = [...parameters].flatMap(([name, value]) =>
    value !== "" && /^[\w.-]+$/.test(name) ? name : [],
  );
  printWarning(
    `the URL's query is ignored${names.length > 0 ? ` (${names.join(", ")})` : ""}; --help lists the flags for TLS and the login`,
  );
}

const percentDecoded = (text: string): string =>
  text.replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
