// HTTP for the monitoring ports. Each connection gets one response.
import { Buffer } from "node:buffer";
import { byteText } from "../../base/byte-text.ts";
import { after } from "../clock.ts";
import { contained } from "../fault-domain.ts";
import { builtin } from "../runtime.ts";
import type { Connection, ConnectionHandler } from "../sockets.ts";
import { attachAsStream } from "./http-listener.ts";

/** A connection that sends no request within this time is closed. */
const REQUEST_TIMEOUT_MS = 5000;
const END_OF_HEAD = "\r\n\r\n";

export interface MonitoringResponse {
  readonly status: number;
  readonly body: string;
  /** Default: plain text. */
  readonly type?: string;
}

/** @param respond receives the path without the query string, or undefined unless the method is GET or HEAD. Never rejects. */
export function answerOneRequest(
  connection: Connection,
  respond: (path: string | undefined) => Promise<MonitoringResponse>,
): ConnectionHandler {
  const timeout = after(REQUEST_TIMEOUT_MS, () => connection.close());
  const server = builtin("node:http").createServer({ requireHostHeader: false });
  server.once(
    "request",
    contained(({ method, url }, response) => {
      timeout.stop();
      const path = method === "GET" || method === "HEAD" ? url!.split("?", 1)[0] : undefined;
      void respond(path).then(
        contained(({ status, body, type = "text/plain; charset=utf-8" }) => {
          const headers = {
            "Content-Type": type,
            "Content-Length": Buffer.byteLength(body),
            Connection: "close",
          };
          response.sendDate = false;
          response.writeHead(status, headers).end(body);
        }),
      );
    }),
  );
  const stream = attachAsStream(connection, server);
  /** The last bytes that the server has received. */
  let tail = "";
  return {
    ...stream,
    // Discards the input after the first head. While the response is pending, the server would keep every further request.
    received(chunk) {
      if (tail === END_OF_HEAD) return;
      const text = tail + byteText(chunk);
      const at = text.indexOf(END_OF_HEAD);
      const end = at < 0 ? text.length : at + END_OF_HEAD.length;
      const head = chunk.subarray(0, end - tail.length);
      tail = text.slice(0, end).slice(-END_OF_HEAD.length);
      stream.received(head);
    },
    ended: () => void (tail !== "" || connection.finish()), // a half-closed client still reads
    closed(...cause) {
      timeout.stop();
      stream.closed(...cause);
    },
  };
}
