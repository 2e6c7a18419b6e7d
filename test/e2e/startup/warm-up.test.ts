// The warm-up in a real process.
import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

test.each(["bun", "node", "deno"] as const)(
  "under %s, a server warms up on scratch state",
  async (runtime) => {
    const flags = { "warm-up": "yes", loglevel: "verbose", "cluster-enabled": "no", engine: "release" };
    const server = await startSlotmesh(scope, flags, { runtime, password: "secret" });
    const files = readdirSync(server.dir);
    await server.child.waitForOutput("Warmed up", 120_000);
    const client = await server.connect();
    expect(await client.text("INFO", "everything")).not.toMatch(
      /warm_up_in_progress|cmdstat_(get|eval)|db0:/,
    );
    expect(await client.ask("EVAL", "return redis.call('INCR', KEYS[1])", 1, "counter")).toBe(1);
    expect(readdirSync(server.dir)).toEqual(files);
    expect((await server.child.stop()).code).toBe(0);
  },
);

test("with `warm-up no`, a new server is not warming up", async () => {
  const client = await (await startSlotmesh(scope, { "warm-up": "no" })).connect();
  expect(await client.text("INFO", "server")).not.toContain("warm_up_in_progress");
});
