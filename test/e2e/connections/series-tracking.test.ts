// A range runs in steps only on a real clock, so the simulator cannot show the order of its reply and a push.
import { expect, test } from "bun:test";
import { connect } from "node:net";
import { startServer } from "../../../src/embed/index.ts";
import { eventually } from "../../support/eventually.ts";

test("the invalidation of a series follows the reply of a long range", async () => {
  await using server = await startServer();
  await server.command("TS.ADD", "k", 0, 1);
  await server.command("TS.ADD", "k", 500_000, 1);
  const socket = connect(server.port, "127.0.0.1");
  using _ = { [Symbol.dispose]: () => socket.destroy() };
  let received = "";
  socket.setEncoding("latin1").on("data", (text: string) => (received += text));
  socket.write("HELLO 3\r\nCLIENT TRACKING ON\r\nTS.RANGE k - + AGGREGATION count 1 EMPTY\r\n");
  await eventually(async () => String(await server.command("CLIENT", "LIST")).includes("cmd=ts.range"));
  await server.command("TS.ADD", "k", 500_001, 1);
  await eventually(() => received.includes("invalidate") && received.includes("*500001\r\n"));
  expect(received.indexOf("invalidate")).toBeGreaterThan(received.indexOf("*500001\r\n"));
});
