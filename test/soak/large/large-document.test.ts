// A JSON document near its size limit. The server needs about 1.5 GB of memory.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

test("one of the largest arrays grows in a block with the most garbage", async () => {
  const items = 50_000_000;
  const client = await (await startSlotmesh(scope, { "cluster-enabled": "no" })).connect();
  await client.must("JSON.SET", "k", "$", `[${"0,".repeat(items - 1)}0]`);
  // The replaced strings leave just under an eighth of garbage, so the document is not compacted.
  for (let i = 0; i < 55; i++) {
    await client.must("JSON.SET", "k", "$[0]", `"${"x".repeat(500_000)}"`);
    await client.must("JSON.SET", "k", "$[0]", 0);
  }
  expect(await client.must("JSON.ARRAPPEND", "k", "$", 1, 2)).toEqual([items + 2]);
  expect(await client.text("JSON.GET", "k", "$[-3:]")).toBe("[0,1,2]");
}, 300_000);
