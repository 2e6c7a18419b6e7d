// The limit on requests that are sent ahead. Node and Deno deliver all requests of a chunk before any is answered.
import { expect, test } from "bun:test";
import { IncomingMessage, ServerResponse } from "node:http";
import { Socket } from "node:net";
import { HttpConnection } from "../../../../src/http/rest/connection.ts";
import { limitsOf } from "../../../../src/http/rest/options.ts";

/** Returns the number of unanswered requests that closes the connection. */
function countUntilClosed(hasToken: boolean, header: string): number {
  const socket = new Socket();
  const connection = new HttpConnection(socket, limitsOf({}), {
    isAnonymous: !hasToken,
    hasValidToken: () => hasToken,
    onTokenlessRequest() {},
    onRequest: () => new Promise(() => {}),
    onClosed() {},
  });
  let count = 0;
  for (; !connection.isClosed; count++) {
    const request = Object.assign(new IncomingMessage(socket), { url: "/", rawHeaders: ["x", header] });
    connection.receive({ request, response: new ServerResponse(request), awaitsContinue: false });
  }
  return count;
}

test("a client without a token may send only 16 KB of requests ahead", () => {
  expect(countUntilClosed(false, "")).toBe(17);
  expect(countUntilClosed(false, "x".repeat(60_000))).toBe(2);
  expect(countUntilClosed(true, "x".repeat(60_000))).toBe(129);
});
