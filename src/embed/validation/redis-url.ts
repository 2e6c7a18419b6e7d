// Parses the address that an application gives to its Redis client.
import { unescape } from "node:querystring";
import { URL } from "node:url";
import { canonicalHost } from "../../io/intercept/routes.ts";
import type { UrlLogin } from "../../io/transport/transport.ts";

export const DEFAULT_PORT = 6379;
/** The host of the server behind `slotmesh/intercept`. No DNS server resolves a name in `.invalid`. */
export const IMPLICIT_HOST = "slotmesh.invalid";
/** Errors show this form and never the given text, which may contain a password. */
export const URL_FORM = "a URL such as redis://host:6379 or rediss://user:password@host:6380";

export interface RedisUrl {
  /** In the form of `canonicalHost`. */
  readonly host: string;
  readonly port: number;
  readonly isTls: boolean;
  /** Empty if the URL has no credentials. */
  readonly logins: readonly UrlLogin[];
}

/** Returns undefined unless the text names one TCP address. Accepts the forms of ioredis too. */
export function parseRedisUrl(text: string): RedisUrl | undefined {
  const whole = text
    .trim()
    .replace(/^(?=\d+$)/, "localhost:")
    .replace(/^(?![\w+.-]+:\/\/)(\/\/)?/, "redis://");
  if (!/^(redis|valkey)s?:/i.test(whole) || !URL.canParse(whole)) return undefined;
  const url = new URL(whole);
  const read = (part: "username" | "password" | "port"): string =>
    unescape(url[part]) || (url.searchParams.get(part) ?? "");
  const port = Number(read("port") || DEFAULT_PORT);
  if (!/^(\[.*\]|[\w.-]+)$/.test(url.hostname) || !(port >= 1 && port <= 65_535)) return undefined;
  const [username, password] = [read("username"), read("password")];
  return {
    host: canonicalHost(url.hostname),
    port,
    isTls: /^(rediss|valkeys):/.test(url.protocol),
    logins: username === "" && password === "" ? [] : [{ username: username || "default", password }],
  };
}
