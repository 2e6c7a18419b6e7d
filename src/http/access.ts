// Decides which requests may reach the dashboard. Listening on loopback is not enough: other local users can
// connect, and any web page can make the operator's browser send requests.
import type { IncomingMessage } from "node:http";
import { bytesOf } from "../base/byte-text.ts";
import { isSameSecret } from "../io/hash.ts";
import { HttpError } from "./http-error.ts";

/** Rejects DNS rebinding. Any port is allowed, because an SSH tunnel may change it. */
const LOOPBACK_HOST = /^(127\.0\.0\.1|localhost|\[::1\])(:\d{1,5})?$/i;

export const SECURITY_HEADERS = {
  "content-security-policy": [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join("; "),
  "cache-control": "no-store",
  "cross-origin-opener-policy": "same-origin",
  "cross-origin-resource-policy": "same-origin",
  "referrer-policy": "same-origin",
  "x-content-type-options": "nosniff",
} as const;

/**
 * Returns the part of the path after the token, or throws an HttpError. The token is in the path and not in a
 * cookie, because a browser sends a host's cookies to all of its ports.
 */
export function authorize({ headers, url = "" }: IncomingMessage, token: string): string {
  const { host = "", origin } = headers;
  if (!LOOPBACK_HOST.test(host)) throw new HttpError(403, "the Host header must be 127.0.0.1 or localhost");
  if (origin !== undefined && origin !== `http://${host}`)
    throw new HttpError(403, "requests from other origins are not allowed");
  const [, given = "", path = ""] = /^\/([\da-f]+)(\/[^?]*)?(?:\?|$)/.exec(url) ?? [];
  if (given.length !== token.length || !isSameSecret(bytesOf(given), bytesOf(token)))
    throw new HttpError(403, "the access token is missing or wrong: open the full URL that slotmesh printed");
  return path;
}
