// Tests the INFO field `async_loading`. With `repl-diskless-load swapdb`, a replica serves its old data while
// the RDB of a full sync arrives.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { startFakeMaster } from "../../support/replication/fakemaster.ts";
import { parseInfo } from "../../support/info.ts";
import { startRedis, startSubject } from "../../support/servers.ts";

const scope = fileScope();

test.each([
  ["redis-server", startRedis],
  ["slotmesh", startSubject],
])("%s reports async_loading until the RDB is complete", async (_, start) => {
  const flags = {
    "cluster-enabled": "no",
    "repl-diskless-load": "swapdb",
    "replica-serve-stale-data": "yes",
    "loading-process-events-interval-bytes": 1024,
  };
  const client = await (await start(scope, flags)).connect();
  const info = async (): Promise<ReadonlyMap<string, string>> => parseInfo(await client.text("INFO"));
  await client.ok("SET", "old", "data");
  const before = await info();
  expect(before.get("async_loading")).toBe("0");

  // redis-server serves clients only between two reads of the RDB. The fake master therefore keeps sending
  // AUX fields as filler until the test completes the RDB.
  const aux = Buffer.from(`\xfa\x01x\x3f${"x".repeat(63)}`.repeat(100), "latin1");
  const mark = "m".repeat(40);
  let isComplete = false;
  const master = await startFakeMaster(scope, (socket) => {
    socket.write(`+FULLRESYNC ${before.get("master_replid")} 0\r\n$EOF:${mark}\r\nREDIS0009`);
    const timer = setInterval(() => {
      if (socket.writableLength > 0) return; // a slow replica must not face a growing backlog
      socket.write(isComplete ? Buffer.from(`\xff${"\0".repeat(8)}${mark}`, "latin1") : aux);
      if (isComplete) clearInterval(timer);
    }, 10);
    socket.on("close", () => clearInterval(timer));
  });
  await client.ok("REPLICAOF", "127.0.0.1", master.port);
  await eventually(async () => (await info()).get("async_loading") === "1");
  expect([(await info()).get("loading"), await client.ask("GET", "old")]).toEqual(["0", "data"]);
  isComplete = true;
  await eventually(async () => (await info()).get("master_link_status") === "up");
  expect([(await info()).get("async_loading"), await client.ask("GET", "old")]).toEqual(["0", null]);
});
