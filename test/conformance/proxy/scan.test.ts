// Tests SCAN through the proxy while shards are added and slots migrate. SCAN must return every key that
// exists during the whole iteration.
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { startCluster } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { tagsFor } from "../../support/load/slots.ts";
import { serverLines, startProxy } from "../../support/proxy/proxy.ts";
import { redisCli, startRedis } from "../../support/servers.ts";

const scope = fileScope();
const KEYS = Array.from({ length: 3000 }, (_, i) => `key${i}`);

/**
 * Runs a full SCAN iteration and returns the keys. Calls `between` before each SCAN request except the first.
 */
async function scanAll(
  client: Client,
  options: readonly (string | number)[],
  between: (step: number, cursor: bigint) => Promise<void>,
): Promise<Set<string>> {
  const found = new Set<string>();
  let cursor = "0";
  for (let step = 0; step === 0 || cursor !== "0"; step++) {
    if (step > 0) await between(step, BigInt(cursor));
    const [next, keys] = (await client.ask("SCAN", cursor, ...options)) as [string, string[]];
    for (const key of keys) found.add(key);
    cursor = next;
  }
  return found;
}

test("SCAN returns all keys when servers are added and reordered", async () => {
  const servers = await Promise.all([0, 1, 2, 3, 4].map(() => startRedis(scope)));
  const lines = serverLines(servers);
  const proxy = await startProxy(scope, { servers: lines.slice(2, 4) });
  const client = await proxy.connect();
  await client.ok("MSET", ...KEYS.flatMap((key) => [key, 1]));
  const found = await scanAll(client, ["COUNT", 100], async (step) => {
    if (step !== 3) return;
    const text = readFileSync(proxy.file, "utf8").replace(/servers:[^]*/, "servers:\n");
    const changed = [4, 3, 0, 2, 1].map((i) => `   - ${lines[i]}\n`);
    writeFileSync(proxy.file, text + changed.join(""));
    await eventually(
      async () => (await client.text("INFO")).includes("shard4:"),
      "the proxy has reloaded its configuration",
    );
  });
  expect([...found].toSorted()).toEqual(KEYS.toSorted());
});

test("SCAN returns all keys when slots migrate to a master that was already scanned, one of them only partly", async () => {
  const { servers, nodes } = await startCluster(scope, { redis: 2, ours: 1 }, 0);
  const proxy = await startProxy(scope, { cluster: [servers[0]!.address] });
  const client = await proxy.connect();
  const firsts = nodes.map(({ slots }) => Number(slots[0]!.split("-")[0]));
  const [last, middle, first] = [...nodes.keys()].toSorted((a, b) => firsts[b]! - firsts[a]!) as [
    number,
    number,
    number,
  ];
  const half = Number(nodes[last]!.slots[0]!.split("-")[1]);
  const [tag] = tagsFor([half]);
  const keys = [...KEYS, `{${tag}}key-a`, `{${tag}}key-b`];
  await client.ok("MSET", ...keys.flatMap((key) => [key, 1]));
  await client.must("SADD", `{${tag}}key-set`, 1);
  const move = async (from: number, to: number): Promise<void> => {
    const ends = ["--cluster-from", nodes[from]!.id, "--cluster-to", nodes[to]!.id];
    const args = ["--cluster", "reshard", servers[0]!.address, ...ends, "--cluster-slots", 60];
    await redisCli([...args, "--cluster-yes"], { timeoutMs: 60_000 });
  };
  const moveHalf = async (): Promise<void> => {
    const [from, to] = await Promise.all([last, first].map((i) => Client.open(nodes[i]!.port)));
    await to!.ok("CLUSTER", "SETSLOT", half, "IMPORTING", nodes[last]!.id);
    await from!.ok("CLUSTER", "SETSLOT", half, "MIGRATING", nodes[first]!.id);
    for (const name of ["a", "set"])
      await from!.ok("MIGRATE", "127.0.0.1", nodes[first]!.port, `{${tag}}key-${name}`, 0, 5000);
    for (const each of [from!, to!]) each.close();
  };
  // The proxy's SCAN has two phases (see src/proxy/routing/slot-scan.ts). First it scans each master. Then it lists
  // the keys of each slot that has moved since the iteration began, and sets bit 14 of the cursor while doing
  // so.
  //
  // These times are compared in whole seconds. When a new proxy first learns the slot owners, it records
  // every slot as moved. An iteration that began in that same second would therefore list every slot. Wait
  // until a new iteration begins with the first phase.
  const firstCursor = async (): Promise<string> => ((await client.ask("SCAN", 0)) as string[])[0]!;
  const isListing = (cursor: bigint): boolean => ((cursor >> 14n) & 1n) === 1n;
  await eventually(async () => !isListing(BigInt(await firstCursor())), "no slot counts as recently moved");
  let moves = 0;
  let listed = 0;
  const found = await scanAll(
    client,
    ["COUNT", 300, "TYPE", "string", "MATCH", "*key*"],
    async (_, cursor) => {
      if (isListing(cursor)) {
        listed++;
        return;
      }
      if (moves > 0 || Number(cursor & 0x3fffn) !== firsts[middle]) return;
      moves++;
      await move(middle, first);
      await move(last, middle);
      await moveHalf();
    },
  );
  expect([...found].toSorted()).toEqual(keys.toSorted());
  expect(moves).toBe(1);
  expect(listed).toBeGreaterThan(0);
}, 60_000);
