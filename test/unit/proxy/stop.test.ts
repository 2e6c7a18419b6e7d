// Tests that a stopped pool closes its outbound connections and opens no new ones.
import { expect, test } from "bun:test";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { advance, restoreWallClock } from "../../../src/io/clock.ts";
import { Log } from "../../../src/io/serving/log.ts";
import { Pool } from "../../../src/proxy/pool.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { startScriptedServer } from "../../support/connections/scripted-server.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
scope.defer(() => void restoreWallClock());

async function createPool(lines: string): Promise<Pool> {
  const [settings] = readSettings(`a:\n  listen: 127.0.0.1:${await freePort()}\n  ${lines}\n`, "proxy.yml");
  const pool = new Pool(settings!, new Log(`${tempDir(scope)}/log`, Date.now), async () => []);
  scope.defer(() => pool.stop());
  return pool;
}

test("a pool that stops while it connects to a sentinel closes those connections", async () => {
  const sentinel = startScriptedServer(scope, () => "");
  (await createPool(`sentinels: [127.0.0.1:${sentinel.port}]\n  servers: [one]`)).stop();
  await eventually(() => sentinel.acceptedCount === 2 && sentinel.openCount === 0);
  expect(sentinel.received).toBe("");
});

test.each([
  ["COMMAND", (port: number) => `servers: [127.0.0.1:${port}:1]`],
  ["SLOTS", (port: number) => `cluster: [127.0.0.1:${port}]`],
])("a stopped pool does not retry %s", async (command, lines) => {
  const shard = startScriptedServer(scope, (chunk) => "*0\r\n".repeat(chunk.split("HELLO").length - 1));
  const pool = await createPool(lines(shard.port));
  if (command === "COMMAND") await pool.start();
  await eventually(() => shard.received.includes(command));
  pool.stop();
  await advance(5000);
  await eventually(() => shard.openCount === 0);
  expect(shard.acceptedCount).toBe(1);
});
