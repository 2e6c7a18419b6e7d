// Builds the responses: for RESP replies in the format that the request's headers select, and for errors.
import type { IncomingMessage, OutgoingHttpHeaders } from "node:http";
import { fromUnicode } from "../../base/byte-text.ts";
import { reasonOf } from "../../io/reason.ts";
import { HttpError } from "../http-error.ts";
import { repliesToJson } from "./json-reply.ts";

export type Format = "json" | "base64" | "resp2";
export type RestPath = "command" | "pipeline" | "multi-exec";

export interface Response {
  readonly status: number;
  /** A new object, to which the connection adds its own headers. */
  readonly headers: OutgoingHttpHeaders;
  /** A byte string. */
  readonly body: string;
}

const JSON_TYPE = "application/json; charset=utf-8";
const RESP_TYPE = "application/octet-stream";
const ERROR_HEADERS: Readonly<Record<number, OutgoingHttpHeaders>> = {
  401: { "www-authenticate": "Bearer" },
  405: { allow: "GET, HEAD, POST, PUT, OPTIONS" },
};

/** Throws an HttpError. */
export function formatOf({ headers }: IncomingMessage): Format {
  const format = headers["upstash-response-format"]?.toString().toLowerCase() ?? "json";
  const encoding = headers["upstash-encoding"]?.toString().toLowerCase();
  if (format !== "json" && format !== "resp2")
    throw new HttpError(400, "ERR Upstash-Response-Format must be 'json' or 'resp2'");
  if (encoding === undefined) return format;
  if (encoding === "base64" && format === "json") return encoding;
  throw new HttpError(400, "ERR Upstash-Encoding must be 'base64', and requires the response format 'json'");
}

/** @param syncToken clients expect a new value in each response. Masters serve all reads, so it has no effect. */
export function responseOf(replies: string, endpoint: RestPath, format: Format, syncToken: number): Response {
  const hasFailed = endpoint !== "pipeline" && replies[0] === "-";
  const status = hasFailed ? 400 : 200;
  const headers = {
    "content-type": format === "resp2" ? RESP_TYPE : JSON_TYPE,
    "upstash-sync-token": syncToken,
  };
  if (format === "resp2") return { status, headers, body: replies };
  const isList = endpoint !== "command" && !hasFailed;
  // The elements of the reply to EXEC have the same form as the replies to a pipeline.
  const elements = isList && endpoint === "multi-exec" ? replies.slice(replies.indexOf("\n") + 1) : replies;
  const json = repliesToJson(elements, format === "base64");
  return { status, headers, body: isList ? `[${json}]` : json };
}

export function errorResponse(error: unknown): Response {
  const { status, message } =
    error instanceof HttpError ? error : new HttpError(500, `ERR internal error: ${reasonOf(error)}`);
  const body = fromUnicode(JSON.stringify({ error: message }));
  return { status, headers: { "content-type": JSON_TYPE, ...ERROR_HEADERS[status] }, body };
}
