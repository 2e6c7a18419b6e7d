// Decides which web pages may use the HTTP API. Any page can make a browser send requests to a loopback port.
import { HttpError } from "../http-error.ts";
import type { RequestHead } from "./wire/head.ts";
import type { Response } from "./wire/response.ts";

/** Returns the CORS header lines for a response. Throws an HttpError if the request's origin is not allowed. */
export function corsHeaders({ headers }: RequestHead, origins: readonly string[]): string {
  const origin = headers.get("origin");
  if (origin === undefined) return "";
  if (!origins.includes(origin) && !origins.includes("*"))
    throw new HttpError(403, "ERR requests from web pages of this origin are not allowed");
  return `Access-Control-Allow-Origin: ${origin}\r\nAccess-Control-Expose-Headers: Upstash-Sync-Token\r\nVary: Origin\r\n`;
}

export function preflightResponse({ headers }: RequestHead): Response {
  const names = headers.get("access-control-request-headers") ?? "";
  return {
    status: 200,
    headers: `Access-Control-Allow-Methods: GET, HEAD, POST, PUT\r\nAccess-Control-Allow-Headers: ${names}\r\nAccess-Control-Max-Age: 600\r\n`,
    body: "",
  };
}
