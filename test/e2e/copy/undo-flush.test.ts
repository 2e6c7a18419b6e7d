// Undoes a flush in a cluster that is still in use. test/unit/copy/aof-source.test.ts covers the choice of the flush.
import { afterEach, expect, test } from "bun:test";
import { MARKER_NAME } from "../../../src/copy/target/marker.ts";
import { fileScope } from "../../support/cleanup.ts";
import { rewriteAofs, undoFlush } from "../../support/copy/aof-restores.ts";
import { failureOf } from "../../support/copy/backups.ts";
import { mustRunCli, reportOf } from "../../support/copy/cli.ts";
import { startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { libraryOf } from "../../support/copy/source-keys.ts";
import { eventually } from "../../support/eventually.ts";
import { slotOf } from "../../support/load/slots.ts";
import { migrateAtomically } from "../../support/migration/atomic-migration.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";
import { longTest, variants } from "../../support/repetitions.ts";

const scope = fileScope();
afterEach(() => scope.close());
const AOF = { appendonly: "yes", appendfsync: "always" };

/** The first master has databases 1 and 4 and the key `b`. The second has database 2 and the key `a`. */
const CLUSTER = { masters: 2, flags: { ...AOF, "cluster-pinned-databases": "yes" } };
const sharedCluster = await startDeployment(fileScope(), CLUSTER);

/** Returns the shared cluster, without data or history. */
async function cleanCluster(): Promise<TestDeployment> {
  await sharedCluster.empty();
  await rewriteAofs(sharedCluster);
  // A rewrite in the same second as a flush may have removed that flush, so the restore would refuse.
  // The extra 100 ms allow for the coarse clock of file times.
  const nextSecondAtMs = (Math.floor(Date.now() / 1000) + 1) * 1000;
  await eventually(() => Date.now() > nextSecondAtMs + 100, "the second of the rewrite has passed");
  return sharedCluster;
}

/** Like `undoFlush`, but runs the command, and returns its JSON result. */
async function undoWithCli({ masters, address }: TestDeployment, flags: string): Promise<unknown> {
  const args = [
    ...masters.map(({ dir }) => dir),
    address,
    "--before-flush",
    "--yes",
    "--json",
    ...flags.split(" "),
  ];
  return reportOf(await mustRunCli(["restore", ...args]));
}

test.each(variants(["a node", "the proxy"], 1))(
  "--replace through %s rewinds only the flushed database",
  async (entry) => {
    const cluster = await cleanCluster();
    const first = await cluster.masters[0]!.connect();
    const pushEverywhere = (value: string): Promise<unknown> =>
      Promise.all([0, 1, 2, 4].map((database) => cluster.clientOf(database).must("RPUSH", "b", value)));
    await pushEverywhere("old");
    await cluster.onMasters("FUNCTION", "LOAD", libraryOf("lib", 1));
    await first.must("FT.CREATE", "dropped", "SCHEMA", "n", "TAG");
    await first.mustAll([["SELECT", 1], ["FLUSHDB"], ["SELECT", 0], ["FT.DROPINDEX", "dropped"]]);
    await pushEverywhere("new");
    await cluster.onMasters("FUNCTION", "LOAD", "REPLACE", libraryOf("lib", 2));

    const target =
      entry === "a node"
        ? cluster
        : await startInProcessProxy(scope, { cluster: [cluster.address], fan_out: true });
    const { output } = await undoFlush(cluster, "--replace", target);
    for (const database of [0, 2, 4])
      expect(await cluster.clientOf(database).must("LRANGE", "b", 0, -1)).toEqual(["old", "new"]);
    expect(await cluster.clientOf(1).must("LRANGE", "b", 0, -1)).toEqual(["old"]);
    expect(await cluster.onMasters("FCALL", "lib", 0)).toEqual([2, 2]);
    expect(await first.must("FT._LIST")).toEqual([]);
    expect(output).toContain("database 1: 1 key selected, as before the FLUSHDB of database 1");
    expect(output).toContain("Overwrite the target's value of 1 key:\n  db 1  b");
  },
);

test("an empty target must not miss the writes that a shard without a flush receives meanwhile", async () => {
  const [cluster, empty] = await Promise.all([cleanCluster(), startDeployment(scope)]);
  const [first, second] = await Promise.all(cluster.masters.map((master) => master.connect()));
  await second!.must("SET", "a", "old");
  await first!.mustAll([["SET", "b", "old"], ["FLUSHALL"]]);
  const restoreDuring = (write: () => Promise<unknown>) =>
    undoFlush(cluster, "", empty, () => write().then(() => true));
  expect(await failureOf(restoreDuring(() => second!.must("SET", "a", "new")))).toContain(
    "--allow-live-source",
  );
  await empty.empty();
  await restoreDuring(() => first!.must("SET", "b", "new"));
  expect(await empty.client.must("MGET", "a", "b")).toEqual(["new", "old"]);
});

test("another shard's intended flush stays, and an empty target gets every database", async () => {
  const [cluster, empty] = await Promise.all([cleanCluster(), startDeployment(scope)]);
  const [first, second] = await Promise.all(cluster.masters.map((master) => master.connect()));
  await cluster.onMasters("FUNCTION", "LOAD", libraryOf("lib", 1));
  await second!.mustAll([["SELECT", 2], ["SET", "k", "old"], ["FLUSHDB"], ["SET", "k", "new"]]);
  await first!.mustAll([["SET", "b", 0], ["SELECT", 1], ["SET", "k", "lost"], ["FLUSHDB"]]);
  await cluster.onMasters("FUNCTION", "LOAD", "REPLACE", libraryOf("lib", 2));
  const refusal = await failureOf(undoFlush(cluster, "--replace"));
  // The flush of a skipped database is no candidate.
  await undoFlush(cluster, "--skip-db 2 --keep-existing --dry-run");
  const [, choice] = /(--flush-id \S+): FLUSHDB of database 1/.exec(refusal)!;
  for (const target of [cluster, empty]) {
    await undoFlush(cluster, `--replace ${choice}`, target);
    expect((await target.onMasters("FCALL", "lib", 0))[0]).toBe(2);
    expect(await target.client.must("GET", "b")).toBe("0");
    expect(await target.clientOf(1).must("GET", "k")).toBe("lost");
    expect(await target.clientOf(2).must("GET", "k")).toBe("new");
  }
});

// Outside a soak, the runbook in manual.test.ts covers --conflict-prefix after a flush.
longTest(
  "a queue that was written again is named, and the printed flag restores it in the same slot",
  async () => {
    const cluster = await cleanCluster();
    const { client } = cluster;
    await client.mustAll([
      ["RPUSH", "jobs", ...Array.from({ length: 1000 }, (_, i) => i)],
      ["SET", "a", 1],
      ["SET", "b", 1],
    ]);
    await cluster.onMasters("FLUSHALL");
    await client.must("RPUSH", "jobs", "new");
    const conflict = { database: 0, key: "jobs" };
    expect((await undoFlush(cluster, "--keep-existing --dry-run")).conflicts).toEqual([conflict]);
    const { output } = await undoFlush(cluster, "--keep-existing");
    const [, flag] = /(--conflict-prefix \S+).*\n {2}db 0 {2}jobs/.exec(output)!;
    expect(await undoWithCli(cluster, `--keep-existing ${flag}`)).toMatchObject({
      keys: 1,
      conflicts: [{ ...conflict, restoredAs: "restored:{jobs}" }],
    });
    expect(await client.must("LLEN", "restored:{jobs}")).toBe(1000);
    await client.must("LMOVE", "restored:{jobs}", "jobs", "RIGHT", "LEFT");
    expect(await client.must("LRANGE", "jobs", 0, -1)).toEqual(["999", "new"]);
  },
);

test("--replace harms neither a swapped database nor the successor of an expired key", async () => {
  const server = await startDeployment(scope, { flags: AOF });
  const client = await server.masters[0]!.connect();
  await client.must("DEBUG", "SET-ACTIVE-EXPIRE", 0);
  await server.clientOf(1).must("SET", "k", "intact");
  await client.mustAll([
    ["SET", "k", "lost"],
    ["SET", "session", "old", "PX", 50],
    ["FLUSHDB"],
    ["SET", "session", "new"],
    ["SET", "timer", 1, "PX", 100],
  ]);
  await eventually(async () => (await client.must("EXISTS", "timer")) === 0);
  await client.must("SWAPDB", 1, 0);
  expect(await failureOf(undoFlush(server, "--replace"))).toContain("--map-db 0=N");
  // The plan names no keys if the user may not read them.
  await client.must("ACL", "SETUSER", "default", "-@read", "+get", "+mget");
  await undoFlush(server, "--replace --map-db 0=1");
  expect(await client.must("GET", "k")).toBe("intact");
  expect(await server.clientOf(1).must("MGET", "k", "session")).toEqual(["lost", "new"]);
});

test("an interrupted restore into an empty target still gets everything in its second run", async () => {
  const [server, target] = await Promise.all([
    startDeployment(scope, { flags: AOF }),
    startDeployment(scope),
  ]);
  const client = await server.masters[0]!.connect();
  await client.mustAll([
    ["SET", "a", 1],
    ["FT.CREATE", "i", "SCHEMA", "n", "TAG"],
    ["SELECT", 1],
    ["SET", "b", 1],
    ["FLUSHDB"],
  ]);
  const undo = () => undoFlush(server, "--keep-existing", target);
  await target.onMasters("ACL", "SETUSER", "default", "-ft.create");
  expect(await failureOf(undo())).toContain("The restore is incomplete");
  await target.onMasters("ACL", "SETUSER", "default", "+ft.create");
  expect(await undo()).toMatchObject({ indexes: 1, skipped: { existingKeys: 2 } });
});

test("--replace overwrites no key if the FLUSHDB of one shard may have been intended", async () => {
  // With timestamps, flushes in the same second count as one.
  await sharedCluster.onMasters("CONFIG", "SET", "aof-timestamp-enabled", "no");
  scope.defer(
    async () => void (await sharedCluster.onMasters("CONFIG", "SET", "aof-timestamp-enabled", "yes")),
  );
  const cluster = await cleanCluster();
  const [first, second] = await Promise.all(cluster.masters.map((master) => master.connect()));
  await second!.mustAll([["SET", "a", "old"], ["FLUSHDB"], ["SET", "a", "new"]]);
  await first!.mustAll([["SET", "b", "lost"], ["FLUSHDB"]]);
  const refusal = await failureOf(undoFlush(cluster, "--replace"));
  for (const harmless of ["--keep-existing", "--replace --match b"])
    await undoFlush(cluster, `${harmless} --dry-run`);
  const [, choice] = /(--flush-id \S+): [^,]*, followed by 0 writes/.exec(refusal)!;
  await undoFlush(cluster, `--replace ${choice}`);
  expect([await first!.must("GET", "b"), await second!.must("GET", "a")]).toEqual(["lost", "new"]);
});

test.each([
  ["was reversed", "k", 2],
  ["puts no key at risk", "other", 1],
])("--replace needs no --map-db after a SWAPDB that %s", async (_, key, swaps) => {
  const server = await startDeployment(scope, { flags: AOF });
  const client = await server.masters[0]!.connect();
  await client.mustAll([["SET", "k", "lost"], ["FLUSHDB"], ["SET", key, "new"]]);
  for (let i = 0; i < swaps; i++) await client.must("SWAPDB", 0, 1);
  await undoFlush(server, "--replace");
  expect(await client.must("GET", "k")).toBe("lost");
});

test("the result has the size of the written keys only", async () => {
  const server = await startDeployment(scope, { flags: AOF });
  const client = await server.masters[0]!.connect();
  const large = ["SET", "large", "x".repeat(50_000)];
  await client.mustAll([large, ["MSET", "k", "old", "lost", "12"], ["FLUSHALL"], large, ["SET", "k", "new"]]);
  const outputOf = async (flags: string): Promise<string> => (await undoFlush(server, flags)).output;
  expect(await outputOf("--keep-existing")).toContain("Restored 1 key (6 B");
  expect(await outputOf("--keep-existing --conflict-prefix r:")).toContain("Restored 1 key (4 B");
});

// Outside a soak, aof-source.test.ts covers migrations after a flush.
longTest("keys return to a slot and a pinned database that have migrated since the flush", async () => {
  const cluster = await startDeployment(scope, CLUSTER);
  const [first, second] = await Promise.all(cluster.masters.map((master) => master.connect()));
  const clients = [0, 1].map((database) => cluster.clientOf(database));
  for (const client of clients) await client.must("MSET", "b", "old", "{b}lost", "old");
  await cluster.onMasters("FLUSHALL");
  for (const client of clients) await client.must("SET", "b", "new");
  const slotOfDatabase1 = 545;
  for (const slot of [slotOf("b"), slotOfDatabase1]) await migrateAtomically(first!, second!, slot);
  await undoFlush(cluster, "--keep-existing");
  for (const client of clients) expect(await client.must("MGET", "b", "{b}lost")).toEqual(["new", "old"]);
});

test("the error for a user with a narrow key pattern names the missing key", async () => {
  const server = await startDeployment(scope, { flags: AOF });
  await server.client.must("SET", "app:1", "old");
  await server.onMasters("FLUSHALL");
  await server.onMasters("ACL", "SETUSER", "default", "resetkeys", "~app:*");
  expect(await failureOf(undoFlush(server))).toContain(MARKER_NAME);
});
