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
