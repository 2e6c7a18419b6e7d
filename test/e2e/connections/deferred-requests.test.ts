// A request that is prepared in steps gets its reply although the client has already shut down its sending side.
import { expect, test } from "bun:test";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { fileScope } from "../../support/cleanup.ts";
import { PENDING_STREAM } from "../../support/deferred.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

test("a long trim and the rest of its pipeline are answered after a half-close", async () => {
  const server = await startSlotmesh(scope, { "cluster-enabled": "no" });
  await (await server.connect()).must("EVAL", PENDING_STREAM, 1, "s");
  const socket = connect({ port: server.port, host: "127.0.0.1", allowHalfOpen: true });
  socket.end("XTRIM s MAXLEN 1 DELREF\r\nXLEN s\r\n");
  expect(await text(socket)).toBe(":49999\r\n:1\r\n");
});
