// Minimal HTTP for the monitoring ports: one request per connection, of which only the first line is read.
import { byteText } from "../../base/byte-text.ts";
import { after } from "../clock.ts";
import { contained } from "../fault-domain.ts";
import type { Connection, ConnectionHandler } from "../sockets.ts";

/** A connection that sends no request within this time is closed. */
const REQUEST_TIMEOUT_MS = 5000;
const MAX_REQUEST_LINE_BYTES = 8192;

export interface HttpRequest {
  readonly method: string;
  /** Without the query string. */
  readonly path: string;
}

export function parseRequestLine(text: string): HttpRequest {
  const [method = "", target = ""] = text.split(/\s/, 2);
  return { method, path: target.split("?", 1)[0]! };
}

/** The response to HEAD has the headers of a GET and no body. */
export function formatHttpResponse(
  { method }: HttpRequest,
  status: string,
  body: string,
  contentType = "application/json",
): string {
  const { length } = new TextEncoder().encode(body);
  const head = `HTTP/1.1 ${status}\r\nContent-Type: ${contentType}\r\nContent-Length: ${length}\r\nConnection: close\r\n\r\n`;
  return method === "HEAD" ? head : head + body;
}

export function sendAndClose(connection: Connection, text: string): void {
  connection.send(new TextEncoder().encode(text));
  connection.finish();
}

/** @param respond returns the text of the response, and never rejects */
export function answerOneRequest(
  connection: Connection,
  respond: (request: HttpRequest) => Promise<string>,
): ConnectionHandler {
  const timeout = after(REQUEST_TIMEOUT_MS, () => connection.close());
  let input = "";
  let isAnswered = false;
  const answer = (): void => {
    if (isAnswered) return;
    isAnswered = true;
    timeout.stop();
    if (input === "") return connection.finish();
    void respond(parseRequestLine(input)).then(contained((text) => sendAndClose(connection, text)));
  };
  return {
    received: (chunk) => {
      if (isAnswered) return;
      input += byteText(chunk);
      if (input.includes("\n") || input.length >= MAX_REQUEST_LINE_BYTES) answer();
    },
    ended: answer, // a half-closed client still reads
    closed: () => timeout.stop(),
  };
}
