// Decides which web pages may use the HTTP API. Any page can make a browser send requests to a loopback port.
import type { IncomingMessage, OutgoingHttpHeaders } from "node:http";
import { HttpError } from "../http-error.ts";
import type { Response } from "./formats.ts";

/** Returns the CORS headers for a response. Throws an HttpError if the request's origin is not allowed. */
export function corsHeaders(
  { headers: { origin } }: IncomingMessage,
  origins: readonly string[],
): OutgoingHttpHeaders | undefined {
  if (origin === undefined) return undefined;
  if (!origins.includes(origin) && !origins.includes("*"))
    throw new HttpError(
      403,
      "ERR requests from web pages of this origin are not allowed: see --allow-origin",
    );
  return {
    "access-control-allow-origin": origin,
    "access-control-expose-headers": "Upstash-Sync-Token",
    vary: "Origin",
  };
}

export function preflightResponse(request: IncomingMessage): Response {
  const headers = {
    "access-control-allow-methods": "GET, HEAD, POST, PUT",
    "access-control-allow-headers": request.headers["access-control-request-headers"] ?? "",
    "access-control-max-age": "600",
  };
  return { status: 200, headers, body: "" };
}
