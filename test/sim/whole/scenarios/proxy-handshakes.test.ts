// What client libraries send to a pinned database when they connect.
import { expect } from "bun:test";
import { scenario } from "../steps.ts";
import { run } from "./support/pinned.ts";
import { startBoth } from "./support/proxied.ts";

scenario("tracking that precedes SELECT applies to the pinned database", async (sim) => {
  const { proxy } = await startBoth(sim);
  const client = await proxy.connect();
  const handshake = await run(
    client,
    "HELLO 3, CLIENT TRACKING ON OPTIN, SELECT 2, CLIENT SETINFO LIB-NAME go",
  );
  expect(handshake.slice(1)).toEqual(["OK", "OK", "OK"]);
  expect((await run(client, "CLIENT CACHING YES, MULTI, PTTL k, GET k, EXEC")).at(-1)).toEqual([-2, null]);
  await (await proxy.connect(2)).must("SET", "k", "v");
  await sim.sleep(100);
  expect(client.pushes).toEqual([["invalidate", ["k"]]]);
});

scenario("database 0 invalidates whatever a tracking client may have cached there", async (sim) => {
  const { proxy } = await startBoth(sim);
  const client = await proxy.connect(0, 3);
  expect(await client.call("CLIENT", "TRACKING", "ON", "BCAST")).toContain("only in pinned databases");
  expect(await run(client, "CLIENT TRACKING ON OPTIN, SET k v, GET k")).toEqual(["OK", "OK", "v"]);
  expect(client.pushes).toEqual([]);
  await run(client, "CLIENT CACHING YES, MULTI, GET k, EXEC, PING");
  expect(client.pushes).toEqual([["invalidate", null]]);
  await run(client, "CLIENT TRACKING OFF, SELECT 2, CLIENT TRACKING ON BCAST");
  expect(await client.call("SELECT", 0)).toContain("only in pinned databases");
});

scenario("INFO and ROLE describe the owner", async (sim) => {
  const { proxy, owner, replica } = await startBoth(sim, {}, 1);
  const client = await proxy.connect(2);
  const lines = (info: unknown) =>
    String(info).match(/^(run_id|os|connected_slaves|master_replid|module):.*/gm);
  const info = await client.must("INFO");
  expect(lines(info)).toHaveLength(9);
  expect(lines(info)).toEqual(lines(await owner.must("INFO", "everything")));
  expect(info).toMatch(/^redis_mode:standalone\r[^]*^cluster_enabled:0\r/m);
  expect(await client.call("ROLE")).toEqual([
    "master",
    expect.any(Number),
    [[replica.host, "6379", expect.any(String)]],
  ]);
});
