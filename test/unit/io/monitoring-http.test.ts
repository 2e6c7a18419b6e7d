// Tests what the HTTP server of the monitoring ports receives from a client.
import { expect, spyOn, test } from "bun:test";
import { Server } from "node:http";
import { listenOnAll } from "../../../src/io/serving/listen.ts";
import { answerOneRequest } from "../../../src/io/serving/monitoring-http.ts";
import { exchange } from "../../support/connections/half-close.ts";
import { freePort } from "../../support/ports.ts";

test.each([1, 3, Infinity])(
  "of pipelined requests in chunks of %d bytes, only one is parsed",
  async (size) => {
    using emit = spyOn(Server.prototype, "emit");
    const { promise: inputEnded, resolve } = Promise.withResolvers<void>();
    const port = await freePort();
    const [listener] = await listenOnAll(["127.0.0.1"], port);
    using stack = new DisposableStack();
    stack.defer(() => listener!.stop());
    listener!.serve((connection) => {
      const handler = answerOneRequest(connection, async (path) => {
        await inputEnded;
        return { status: 200, body: path! };
      });
      return {
        ...handler,
        received(chunk) {
          for (let at = 0; at < chunk.length; at += size) handler.received(chunk.subarray(at, at + size));
        },
        ended: () => resolve(),
      };
    });
    const response = await exchange(port, "GET /ready HTTP/1.1\r\nHost: a\r\n\r\n".repeat(100));
    expect(response).toMatch(/^HTTP\/1.1 200 OK\r\n.*\r\n\r\n\/ready$/s);
    expect(emit.mock.calls.filter(([event]) => event === "request").length).toBe(1);
  },
);
