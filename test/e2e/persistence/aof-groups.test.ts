// Tests that the AOF repeats the reads of consumer groups.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

test("the AOF has a group's lag, its consumers and the deliveries of a history read", async () => {
  const server = await startSlotmesh(scope, { "cluster-enabled": "no", appendonly: "yes" });
  const client = await server.connect();
  await client.mustAll([
    ...[1, 2, 3].map((id) => ["XADD", "s", id, "f", "v"]),
    ["XGROUP", "CREATE", "s", "g", 0],
    ["XREADGROUP", "GROUP", "g", "ann", "COUNT", 2, "STREAMS", "s", ">"],
    ["XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", 0],
    ["XREADGROUP", "GROUP", "g", "bob", "STREAMS", "s", 0],
  ]);
  const groups = await client.must("XINFO", "GROUPS", "s");
  await client.ok("DEBUG", "LOADAOF");
  expect(await client.must("XINFO", "GROUPS", "s")).toEqual(groups);
  expect(await client.must("XPENDING", "s", "g", "-", "+", 9)).toEqual(
    ["1-0", "2-0"].map((id) => [id, "ann", expect.any(Number), 2]),
  );
});
