// Large replies are sent before their batch of requests ends. They must not leave until its writes are logged.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { encodeRequest } from "../../support/resp.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

const PIPELINE = [
  ["SET", "key", "value"],
  ["GET", "large"],
];

test.each([
  ["a write", PIPELINE],
  ["a transaction", [["MULTI"], ...PIPELINE, ["EXEC"]]],
])("%s whose reply is sent in the middle of a batch survives kill -9", async (_, requests) => {
  const flags = { "cluster-enabled": "no", appendonly: "yes", appendfsync: "no" };
  const server = await startSlotmesh(scope, flags);
  const client = await server.connect();
  await client.ok("SET", "large", "x".repeat(300_000));
  client.write(Buffer.concat([...requests, ["DEBUG", "SLEEP", "1"]].map(encodeRequest))); // an early reply would arrive during the sleep
  expect(String((await client.read()).raw)).toBe("+OK\r\n");
  await server.stop("SIGKILL");
  const restarted = await startSlotmesh(scope, flags, { dir: server.dir });
  expect(await (await restarted.connect()).ask("GET", "key")).toBe("value");
});
