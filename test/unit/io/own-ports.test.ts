// Tests the search for this process's TCP ports.
import { expect, test } from "bun:test";
import { ownTcpPorts } from "../../../src/io/own-ports.ts";
import { fileScope } from "../../support/cleanup.ts";
import { startRedis } from "../../support/servers.ts";

const scope = fileScope();

test("a connection's own port is found, and not the port of another process", async () => {
  const { port } = await startRedis(scope);
  using socket = await Bun.connect({ hostname: "127.0.0.1", port, socket: { data() {} } });
  expect([socket.localPort, port].map((each) => ownTcpPorts()?.has(each))).toEqual([true, false]);
});
