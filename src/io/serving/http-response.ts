// Minimal HTTP for the monitoring ports: one request per connection, of which only the first line is read.
import type { Connection } from "../sockets.ts";

export interface HttpRequest {
  readonly method: string;
  /** Without the query string. */
  readonly path: string;
}

export function parseRequestLine(text: string): HttpRequest {
  const [method = "", target = ""] = text.split(/\s/, 2);
  return { method, path: target.split("?", 1)[0]! };
}

/**
 * Returns a whole response. The response to HEAD has the headers of a GET and no body.
 * @param type the Content-Type of the body
 */
export function formatHttpResponse(
  { method }: HttpRequest,
  status: string,
  body: string,
  type = "application/json",
): string {
  const { length } = new TextEncoder().encode(body);
  const head = `HTTP/1.1 ${status}\r\nContent-Type: ${type}\r\nContent-Length: ${length}\r\nConnection: close\r\n\r\n`;
  return method === "HEAD" ? head : head + body;
}

/** Sends the text, then closes gracefully. */
export function sendAndClose(connection: Connection, text: string): void {
  connection.send(new TextEncoder().encode(text));
  connection.finish();
}
