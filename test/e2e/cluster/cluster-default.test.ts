// Tests the errors that a user gets because slotmesh, unlike Redis, enables cluster mode by default. These
// errors must suggest the directive `cluster-enabled no`.
import { expect, setDefaultTimeout, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { MAIN, ownAllSlots, startSlotmesh } from "../../support/servers.ts";
import { stockConfiguration } from "../../support/config/stock-configurations.ts";
import { tempDir } from "../../support/temp.ts";

setDefaultTimeout(120_000);

const scope = fileScope();
const HINT = "'cluster-enabled no'";
const STANDALONE_ONLY = ["REPLICAOF NO ONE", "SLAVEOF NO ONE"];

const errorOf = async (client: Client, request: string): Promise<string> =>
  (await client.reply(...request.split(" "))).raw.toString().trim();

async function failedStart(cwd: string, ...args: readonly string[]): Promise<string> {
  const ended = await run([process.execPath, MAIN, "server", "--port", String(await freePort()), ...args], {
    cwd,
  });
  expect(ended.code).toBe(1);
  return ended.output;
}

test("standalone-only commands suggest the directive until the node joins a cluster", async () => {
  const server = await startSlotmesh(scope, { pidfile: "" }, { config: stockConfiguration("Redis 7.0") });
  const client = await server.connect();
  for (const request of STANDALONE_ONLY) {
    const error = await errorOf(client, request);
    expect(error).toMatch(/^-ERR .*not allowed in cluster mode/);
    expect(error).toContain(HINT);
  }
  await ownAllSlots(server);
  expect(await errorOf(client, "REPLICAOF NO ONE")).toBe("-ERR REPLICAOF not allowed in cluster mode.");
});

test("with an explicit cluster-enabled yes, the error is the same as in Redis", async () => {
  const client = await (await startSlotmesh(scope, { "cluster-enabled": "yes" })).connect();
  expect(await errorOf(client, "REPLICAOF NO ONE")).toBe("-ERR REPLICAOF not allowed in cluster mode.");
});

test("the startup error for replicaof suggests the directive", async () => {
  expect(await failedStart(tempDir(scope), "--replicaof", "127.0.0.1", "1")).toContain(HINT);
});
