// Tests that a slotmesh replica accepts SCRIPT LOAD, SCRIPT FLUSH and EVALSHA from its master. A Redis 6
// master propagates these commands. The test uses DEBUG REPLICATE to make a Redis 7 master send them too.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import { startRedis, startSubject } from "../../support/servers.ts";

const scope = fileScope();

test("a replica applies SCRIPT LOAD and SCRIPT FLUSH without a second full sync", async () => {
  const flags = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0 };
  const [master, subject] = await Promise.all([startRedis(scope, flags), startSubject(scope, flags)]);
  const [client, replica] = await Promise.all([master.connect(), attachReplica(subject, master)]);
  const scripts = ["return 1", "return redis.call('incr', KEYS[1])"];
  const [flushed, kept] = scripts.map((script) => new Bun.CryptoHasher("sha1").update(script).digest("hex"));
  for (const request of [
    ["SCRIPT", "LOAD", scripts[0]!],
    ["SCRIPT", "FLUSH"],
    ["SCRIPT", "LOAD", scripts[1]!],
    ["EVALSHA", kept!, "1", "n"],
  ])
    await client.ok("DEBUG", "REPLICATE", ...request);
  await untilCaughtUp(client, replica);
  expect(await client.text("INFO", "stats")).toContain("sync_full:1\r\n");
  expect(await replica.ask("GET", "n")).toBe("1");
  expect(String(await replica.ask("SCRIPT", "EXISTS", flushed!, kept!))).toBe("0,1");
});
