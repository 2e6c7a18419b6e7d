// Reads request bodies and writes responses.
import type { Buffer } from "node:buffer";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { byteText, toUnicode } from "../base/byte-text.ts";
import { after } from "../io/clock.ts";
import { GrowingBytes } from "../resp/growing-bytes.ts";
import { HttpError } from "./http-error.ts";

export const MAX_BODY_BYTES = 65_536;
/** Time allowed for a request's headers, and again for its body. */
export const READ_TIMEOUT_MS = 10_000;
/** The result with which llhttp skips the body of a request and all further input. */
const STOP_PARSING = 2;

export async function readJson(request: IncomingMessage): Promise<unknown> {
  if (!request.headers["content-type"]?.startsWith("application/json"))
    throw new HttpError(415, "the content type must be application/json");
  const body = await readBody(request);
  try {
    return JSON.parse(body);
  } catch {
    throw new HttpError(400, "the request body is not valid JSON");
  }
}

function readBody(request: IncomingMessage): Promise<string> {
  return new Promise((resolve, reject) => {
    const timer = after(READ_TIMEOUT_MS, () =>
      reject(new HttpError(408, "the request body did not arrive in time")),
    );
    collectBody(request, MAX_BODY_BYTES)
      .finally(() => timer.stop())
      .then((body) => {
        if (body !== undefined) resolve(toUnicode(body));
        else reject(new HttpError(413, `the request body is larger than ${MAX_BODY_BYTES} bytes`));
      }, reject);
  });
}

/**
 * Drops each piece of a body that `isWanted` refuses, as the parser delivers it. A listener would run too late: Deno first
 * buffers megabytes of one-byte chunks, each of which takes about 700 bytes.
 */
export function filterBody(request: IncomingMessage, isWanted: (piece: Uint8Array) => boolean): void {
  const push = request.push.bind(request);
  request.push = (piece: Uint8Array | null): boolean => (piece !== null && !isWanted(piece)) || push(piece);
}

/**
 * Closes a connection, and stops its parser. Node and Deno would otherwise parse the rest of the input that they have read,
 * and keep megabytes of requests for each connection until the end of the event loop's turn.
 */
export function abortConnection(socket: Socket & { parser?: { onIncoming: unknown } | null }): void {
  if (socket.parser) socket.parser.onIncoming = (): number => STOP_PARSING;
  socket.destroy();
}

/** Resolves to the body as a byte string, or to undefined as soon as the body is known to be too large. */
export function collectBody(request: IncomingMessage, maxBytes: number): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    const declaredBytes = Number(request.headers["content-length"] ?? 0);
    if (declaredBytes > maxBytes) return resolve(undefined);
    // A list or a rope of the chunks would let tiny chunks take many times their size.
    const body = new GrowingBytes(declaredBytes);
    let sizeBytes = 0;
    request.on("data", (chunk: Buffer) => {
      sizeBytes += chunk.length;
      if (sizeBytes > maxBytes) return resolve(undefined);
      body.reserve(chunk.length);
      body.bytes.set(chunk, body.end);
      body.end = sizeBytes;
    });
    request.on("error", () => reject(new HttpError(400, "the request was aborted")));
    request.on("end", () => resolve(byteText(body.bytes, 0, body.end)));
  });
}

export function sendJson(response: ServerResponse, status: number, value: unknown): void {
  response
    .writeHead(status, { "content-type": "application/json; charset=utf-8" })
    .end(JSON.stringify(value));
}
