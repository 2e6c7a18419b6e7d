// Station 3: a proxy spreads keys over two shards, each with a replica, and Sentinel monitors both shards. The tests
// run in order.
import { beforeAll, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { type RunningProxy, startProxy } from "../../support/proxy/proxy.ts";
import { untilCaughtUp } from "../../support/replication/replication.ts";
import {
  LONG_DOWN_AFTER_MS,
  MASTER,
  replaceMaster,
  SENTINEL_TIMEOUT_MS,
  startReplicated,
  watch,
} from "../../support/replication/sentinels.ts";
import { ROOT, type Server } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const NAMES = [MASTER, "second"];
const KEYS = Array.from({ length: 100 }, (_, i) => `key:${i}`);
/** nutcracker.sh locks the file that it rewrites. */
const hasFlock = Bun.which("flock") !== null;
/** The master and the replica of each shard. */
let shards: Server[][];
let sentinels: Server[];
/** Its configuration has the masters' addresses, like Twemproxy's. */
let configuredProxy: RunningProxy;
/** Asks the sentinels for the masters. */
let sentinelProxy: RunningProxy;

beforeAll(async () => {
  shards = await Promise.all(NAMES.map(() => startReplicated(scope, ["slotmesh", "slotmesh"])));
  const servers = shards.map(([master], i) => `${master!.address}:1 ${NAMES[i]}`);
  configuredProxy = await startProxy(scope, { servers });
  // The proxy reloads a changed file, so the script does not have to restart it.
  const script = join(tempDir(scope), "reconfigure.sh");
  const call = `CONFIGURATION='${configuredProxy.file}' RESTART=true '${ROOT}docs/operators/sentinel/nutcracker.sh' "$@"`;
  writeFileSync(script, `#!/bin/sh\n${call}\n`, { mode: 0o755 });
  sentinels = await watch(scope, shards[0]!, ["slotmesh", "slotmesh", "slotmesh"], {
    lines: [
      `sentinel client-reconfig-script ${MASTER} ${script}`,
      `sentinel monitor second 127.0.0.1 ${shards[1]![0]!.port} 2`,
      `sentinel down-after-milliseconds second ${LONG_DOWN_AFTER_MS}`,
    ],
  });
  sentinelProxy = await startProxy(scope, {
    sentinels: sentinels.map(({ address }) => address),
    servers: NAMES,
  });
});

/** Waits until the proxy reaches every shard, and then writes every key again. */
async function expectServing(proxy: RunningProxy): Promise<void> {
  const client = await proxy.connect();
  await eventually(
    async () => expect(await client.ask("MGET", ...KEYS)).toEqual(KEYS) ?? true,
    "every key is read",
  );
  await client.mustAll(KEYS.map((key) => ["SET", key, key]));
}

test("the proxy spreads the keys over the shards, and each replica has the keys of its shard", async () => {
  await (await configuredProxy.connect()).mustAll(KEYS.map((key) => ["SET", key, key]));
  const counts: number[] = [];
  for (const shard of shards) {
    const [master, replica] = await Promise.all(shard.map((server) => server.connect()));
    await untilCaughtUp(master!, replica!);
    counts.push(Number(await replica!.must("DBSIZE")));
  }
  expect(counts).not.toContain(0);
  expect(counts[0]! + counts[1]!).toBe(KEYS.length);
});

test("during a failover, a proxy that asks the sentinels serves the other shard, and afterwards every key", async () => {
  const [master, replica] = shards[0]!;
  const key = await (await shards[1]![0]!.connect()).text("RANDOMKEY");
  const client = await sentinelProxy.connect();
  const replies = new Set<unknown>();
  let isReplaced = false;
  const replaced = replaceMaster(sentinels, master!).finally(() => (isReplaced = true));
  const writing = eventually(async () => {
    replies.add(await client.ask("SET", key, key).catch(String));
    return isReplaced;
  }, 2 * SENTINEL_TIMEOUT_MS);
  expect(await replaced).toBe(replica!.port);
  await writing;
  expect([...replies]).toEqual(["OK"]);
  await expectServing(sentinelProxy);
});

test.skipIf(!hasFlock)("the sentinels' script rewrites the other proxy's configuration", async () => {
  await expectServing(configuredProxy);
  expect(readFileSync(configuredProxy.file, "utf8")).toContain(`${shards[0]![1]!.address}:1 ${MASTER}`);
});
