// Builds the response for RESP replies, in the format that the request's headers select.
import { HttpError } from "../http-error.ts";
import { repliesToJson } from "./json-reply.ts";
import type { RequestHead } from "./wire/head.ts";
import { JSON_TYPE, type Response } from "./wire/response.ts";

export type Format = "json" | "base64" | "resp2";
export type Endpoint = "command" | "pipeline" | "multi-exec";

const RESP_TYPE = "Content-Type: application/octet-stream\r\n";

/** Throws an HttpError. */
export function formatOf({ headers }: RequestHead): Format {
  const format = headers.get("upstash-response-format")?.toLowerCase() ?? "json";
  const encoding = headers.get("upstash-encoding")?.toLowerCase();
  if (format !== "json" && format !== "resp2")
    throw new HttpError(400, "ERR Upstash-Response-Format must be 'json' or 'resp2'");
  if (encoding === undefined) return format;
  if (encoding === "base64" && format === "json") return encoding;
  throw new HttpError(400, "ERR Upstash-Encoding must be 'base64', and requires the response format 'json'");
}

/** @param syncToken clients expect a new value in each response. Masters serve all reads, so it has no effect. */
export function responseOf(replies: string, endpoint: Endpoint, format: Format, syncToken: number): Response {
  const hasFailed = endpoint !== "pipeline" && replies[0] === "-";
  const status = hasFailed ? 400 : 200;
  const sync = `Upstash-Sync-Token: ${syncToken}\r\n`;
  if (format === "resp2") return { status, headers: RESP_TYPE + sync, body: replies };
  const isList = endpoint !== "command" && !hasFailed;
  // The elements of the reply to EXEC have the same form as the replies to a pipeline.
  const elements = isList && endpoint === "multi-exec" ? replies.slice(replies.indexOf("\n") + 1) : replies;
  const json = repliesToJson(elements, format === "base64");
  return { status, headers: JSON_TYPE + sync, body: isList ? `[${json}]` : json };
}
