// Tests SELECT in front of independent shards. After an error reply, some libraries continue on database 0.
import { expect, test } from "bun:test";
import { startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { freePort } from "../../support/ports.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";

const scope = fileScope();

test("SELECT closes the connection while no shard is reachable", async () => {
  const port = await freePort();
  const proxy = await startInProcessProxy(scope, { servers: [`127.0.0.1:${port}:1`] });
  await expect((await proxy.connect()).ask("SELECT", 1)).rejects.toThrow(/closed/);
  await using server = await startServer({ port });
  await (
    await proxy.connect()
  ).mustAll([
    ["SELECT", 1],
    ["SET", "key", 1],
  ]);
  expect(await server.command("INFO", "keyspace")).toMatch(/# Keyspace\r\ndb1:keys=1,/);
});

test("SELECT closes the connection while the only shard is loading", async () => {
  const data = (socket: Bun.Socket, chunk: Buffer): void =>
    void socket.write("-LOADING wait\r\n".repeat(chunk.toString().split("*").length - 1));
  const shard = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data } });
  scope.defer(() => shard.stop(true));
  const proxy = await startInProcessProxy(scope, { servers: [`127.0.0.1:${shard.port}:1`] });
  await expect((await proxy.connect()).ask("SELECT", 1)).rejects.toThrow(/closed/);
});
