// The warm-up in a real process.
import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { slotmesh } from "../../support/install/runtimes.ts";
import { variants } from "../../support/repetitions.ts";
import { start, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

test.each(variants(["bun", "node", "deno"] as const, 1))(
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

test.skipIf(process.platform !== "linux")(
  "a limited address space is left to the server's scripts",
  async () => {
    // Node reserves up to 10 GiB for each of the engine, the scripts and the functions.
    const limited = ["sh", "-c", `ulimit -v ${36 * 2 ** 20}; exec "$@"`, "sh"];
    const flags = { bind: "127.0.0.1", save: "", "cluster-enabled": "no" };
    const server = await start(scope, "slotmesh", [...limited, ...slotmesh("node"), "server"], flags, {});
    await server.child.waitForOutput("Ready to accept connections");
    const client = await server.connect();
    const library = "#!lua name=library\nredis.register_function('one', function() return 1 end)";
    expect(await client.ask("EVAL", "return 1", 0)).toBe(1);
    expect(await client.text("FUNCTION", "LOAD", library)).toBe("library");
    expect(await client.text("INFO", "server")).not.toContain("warm_up_in_progress");
  },
);
