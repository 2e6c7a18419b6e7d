// Tests CLUSTER SLOT-STATS in a cluster: which nodes report which slots, how replication traffic is counted,
// and what happens when a slot migrates.
import { expect, test } from "bun:test";
import { startCluster } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { untilCaughtUp } from "../../support/replication/replication.ts";
import { redisCli } from "../../support/servers.ts";

const scope = fileScope();
/** A hash tag of slot 0. */
const TAG = "{06S}";

type Row = readonly [slot: number, pairs: readonly (string | number)[]];

async function statsOf(client: Client, ...words: readonly (string | number)[]): Promise<Row[]> {
  return (await client.ask("CLUSTER", "SLOT-STATS", ...words)) as unknown as Row[];
}

test("a master and its replica report their shard's slots, and a migrated slot's counters restart at zero", async () => {
  const cluster = await startCluster({
    masters: 3,
    replicas: 1,
    config: { "cluster-slot-stats-enabled": "net" },
  });
  scope.defer(() => cluster.stop());
  const [first, second] = cluster.nodes;
  const replicaPort = cluster.nodes.find(({ masterPort }) => masterPort === first!.port)!.port;
  const [master, replica, other] = await Promise.all(
    [first!.port, replicaPort, second!.port].map((port) => Client.open(port)),
  );
  scope.defer(() => [master!, replica!, other!].forEach((client) => client.close()));

  const all = await statsOf(master!, "SLOTSRANGE", 0, 16383);
  const { start, end } = first!.slots[0]!;
  expect(all.map(([slot]) => slot)).toEqual(Array.from({ length: end - start + 1 }, (_, i) => start + i));
  expect((await statsOf(replica!, "SLOTSRANGE", 0, 16383)).map(([slot]) => slot)).toEqual(
    all.map(([slot]) => slot),
  );

  const set = ["SET", `${TAG}key`, "value"].map((word) => `$${word.length}\r\n${word}\r\n`).join("");
  const length = set.length + "*3\r\n".length;
  await master!.ok("SET", `${TAG}key`, "value");
  await untilCaughtUp(master!, replica!);
  const figures = (keys: number, bytesIn: number, bytesOut: number): Row[] => [
    [0, ["key-count", keys, "network-bytes-in", bytesIn, "network-bytes-out", bytesOut]],
  ];
  // The master's network-bytes-out is the 5-byte reply plus the propagated command. The replica sends no
  // reply.
  expect(await statsOf(master!, "ORDERBY", "network-bytes-out", "LIMIT", 1)).toEqual(
    figures(1, length, 5 + length),
  );
  expect(await statsOf(replica!, "ORDERBY", "network-bytes-in", "LIMIT", 1)).toEqual(figures(1, length, 0));
  // If a command is rewritten for propagation, the size of the rewritten command is counted.
  await master!.ok("CONFIG", "RESETSTAT");
  await master!.must("GETEX", `${TAG}key`, "EX", 100);
  const [[, stats]] = (await statsOf(master!, "SLOTSRANGE", 0, 0)) as [Row];
  const record = ["PEXPIREAT", `${TAG}key`, "1700000000000"].map((word) => `$${word.length}\r\n${word}\r\n`);
  expect(stats.at(-1)).toBe("$5\r\nvalue\r\n".length + 4 + record.join("").length);

  const move = [
    "--cluster-from",
    first!.id,
    "--cluster-to",
    second!.id,
    "--cluster-slots",
    1,
    "--cluster-yes",
  ];
  await redisCli(["--cluster", "reshard", `127.0.0.1:${first!.port}`, ...move]);
  expect(await statsOf(other!, "SLOTSRANGE", 0, 0)).toEqual(figures(1, 0, 0));
  expect(await statsOf(master!, "SLOTSRANGE", 0, 0)).toEqual([]);
  await eventually(
    async () => (await statsOf(replica!, "SLOTSRANGE", 0, 0)).length === 0,
    "the replica no longer reports the slot",
  );
});
