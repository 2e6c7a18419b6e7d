// Formats HTTP responses, as byte strings.
import { reasonOf } from "../../../io/reason.ts";
import { fromUnicode } from "../../../resp/byte-text.ts";
import { HttpError } from "../../http-error.ts";

/** Clients are given a shorter time, so that they never send a request on a connection that is closing. */
export const IDLE_TIMEOUT_MS = 120_000;
const KEEP_ALIVE = "Keep-Alive: timeout=60\r\n";
const CLOSE = "Connection: close\r\n";
const COMMON_HEADERS = "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n";

export const JSON_TYPE = "Content-Type: application/json; charset=utf-8\r\n";

const REASONS: Readonly<Record<number, string>> = {
  200: "OK",
  400: "Bad Request",
  401: "Unauthorized",
  403: "Forbidden",
  405: "Method Not Allowed",
  408: "Request Timeout",
  413: "Content Too Large",
  429: "Too Many Requests",
  431: "Request Header Fields Too Large",
  500: "Internal Server Error",
  503: "Service Unavailable",
};

const ERROR_HEADERS: Readonly<Record<number, string>> = {
  401: "WWW-Authenticate: Bearer\r\n",
  405: "Allow: GET, HEAD, POST, PUT, OPTIONS\r\n",
};

export interface Response {
  readonly status: number;
  /** Complete header lines. */
  readonly headers: string;
  readonly body: string;
}

export function errorResponse(error: unknown): Response {
  const isRefusal = error instanceof HttpError;
  const status = isRefusal ? error.status : 500;
  const message = isRefusal ? error.message : `ERR internal error: ${reasonOf(error)}`;
  const body = fromUnicode(JSON.stringify({ error: message }));
  return { status, headers: JSON_TYPE + (ERROR_HEADERS[status] ?? ""), body };
}

export function formatResponse(
  { status, headers, body }: Response,
  extraHeaders: string,
  keepsAlive: boolean,
  hasBody: boolean,
): string {
  const lines = headers + extraHeaders + COMMON_HEADERS + (keepsAlive ? KEEP_ALIVE : CLOSE);
  return `HTTP/1.1 ${status} ${REASONS[status]}\r\n${lines}Content-Length: ${body.length}\r\n\r\n${hasBody ? body : ""}`;
}

export function formatStreamHead(extraHeaders: string, isChunked: boolean): string {
  const lines = extraHeaders + COMMON_HEADERS + CLOSE + (isChunked ? "Transfer-Encoding: chunked\r\n" : "");
  return `HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nX-Accel-Buffering: no\r\n${lines}\r\n`;
}
