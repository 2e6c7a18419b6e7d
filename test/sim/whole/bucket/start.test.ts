// What a server starts with when its directory and its bucket differ, or when the bucket is damaged.
import { expect } from "bun:test";
import { LEASE_KEY } from "../../../../src/bucket/layout.ts";
import { remove as removeFile } from "../../../../src/io/disk.ts";
import type { SimulatedBucket } from "../../io/bucket.ts";
import type { Directives } from "../server.ts";
import { shutDown } from "../steps.ts";
import type { BucketServer } from "./bucket-server.ts";
import { aofOf, bucketScenario, HELD, setAndSync, type Testbed } from "./testbed.ts";

const WITH_AOF = { appendonly: "yes" };
const WITHOUT_AOF = { appendonly: "no" };

/** Lets another machine set a key and stop. */
async function writeElsewhere(bed: Testbed, key: string): Promise<void> {
  const other = await bed.start();
  await other.must("SET", key, 1);
  await shutDown(bed.sim, other);
}

/** Kills the server after it has run a write that cannot reach the bucket. */
async function killWithTail(bed: Testbed, server: BucketServer): Promise<void> {
  server.route.isCut = true;
  void server.connect().call("SET", "tail", 1);
  await bed.sim.sleep(100);
  server.kill();
  bed.bucket.heal();
}

/** Runs the stopped server once without its bucket. */
async function runWithoutBucket(
  bed: Testbed,
  server: BucketServer,
  settings: Directives,
  ...requests: readonly string[]
): Promise<void> {
  const { directives, directory } = server;
  server.directives = { dir: directory, "cluster-enabled": "no", save: "", ...settings };
  // With this record, a server refuses to start without its AOF. Redis and earlier releases ignore it.
  if (settings === WITHOUT_AOF) removeFile(`${directory}/appendonly.aof.dump`);
  await bed.start(server);
  for (const request of requests) await server.must(...request.split(" "));
  await bed.sim.sleep(500); // for a rewrite
  await shutDown(bed.sim, server);
  server.directives = directives;
}

const writeWithoutBucket = (bed: Testbed, server: BucketServer, key: string): Promise<void> =>
  runWithoutBucket(bed, server, WITH_AOF, `SET ${key} 1`);

async function expectDiverged(bed: Testbed, server: BucketServer): Promise<void> {
  const before = [aofOf(server), bed.history];
  expect(await bed.failToStart(server)).toMatch(/have diverged: .* move the directory away.* a new prefix/);
  expect([aofOf(server), bed.history]).toEqual(before);
}

bucketScenario("an older directory catches up", async (bed, sim) => {
  const server = await bed.start();
  await server.must("SET", "a", 1);
  await shutDown(sim, server);
  await writeElsewhere(bed, "b");
  expect(await (await bed.start(server)).must("MGET", "a", "b")).toEqual(["1", "1"]);
});

bucketScenario("a restart ships the writes that a kill has left in the directory", async (bed) => {
  const server = await bed.start();
  await killWithTail(bed, server);
  await bed.start(server);
  expect(await bed.restored("tail")).toEqual(["1"]);
});

bucketScenario("a start that cannot save its mark ships nothing, so the next one continues", async (bed) => {
  const server = await bed.start();
  await killWithTail(bed, server);
  server.volume.capacityBytes = server.volume.usedBytes;
  // With slow requests, a renewal of the lease often ends while the start fails, and that runs the shipper.
  server.route.extraDelayMs = 300;
  for (let i = 0; i < 20; i++) expect(await bed.failToStart(server)).toContain("No space left on device");
  server.volume.capacityBytes = Infinity;
  await bed.start(server);
  expect(await bed.restored("tail")).toEqual(["1"]);
});

bucketScenario("a diverged directory is refused, and does not interrupt the writer", async (bed, sim) => {
  const server = await bed.start();
  await killWithTail(bed, server);
  const other = await bed.start();
  await setAndSync(other, "b", 1);
  await expectDiverged(bed, server);
  await sim.sleep(5000);
  expect([other.isServing, other.starts]).toEqual([true, 1]);
  server.deleteDirectory();
  expect(await (await bed.start(server)).must("MGET", "tail", "b")).toEqual([null, "1"]);
});

bucketScenario("with held replies, a tail that no client saw is dropped", async (bed) => {
  const server = await bed.start(bed.add(HELD));
  await killWithTail(bed, server);
  await writeElsewhere(bed, "b");
  expect(await (await bed.start(server)).must("MGET", "tail", "b")).toEqual([null, "1"]);
});

bucketScenario(
  "with held replies, a directory whose snapshot was not uploaded is restored",
  async (bed, sim) => {
    const server = await bed.start(bed.add(HELD));
    await server.must("SET", "a", 1);
    server.route.isCut = true;
    await server.must("DEBUG", "RELOAD");
    await sim.sleep(100);
    server.kill();
    bed.bucket.heal();
    await writeElsewhere(bed, "b");
    expect(await (await bed.start(server)).must("MGET", "a", "b")).toEqual(["1", "1"]);
  },
);

bucketScenario("a server refuses the prefix of a backup", async (bed, sim) => {
  await shutDown(sim, await bed.start());
  const anyObject = bed.bucket.objects.get(LEASE_KEY)!;
  bed.bucket.objects.clear();
  bed.bucket.objects.set("manifest.json", anyObject);
  expect(await bed.failToStart(bed.add())).toContain("like a backup");
  expect([...bed.bucket.objects.keys()]).toEqual(["manifest.json"]);
});

bucketScenario(
  "existing data is uploaded to an empty bucket, and refused by a used one",
  async (bed, sim) => {
    const [first, second] = [bed.add(), bed.add()];
    await writeWithoutBucket(bed, first, "a");
    await writeWithoutBucket(bed, second, "b");
    await shutDown(sim, await bed.start(first));
    await expectDiverged(bed, second);
    expect(await bed.restored("a", "b")).toEqual(["1", null]);
  },
);

bucketScenario("writes that a directory got without its bucket are uploaded", async (bed, sim) => {
  const server = await bed.start();
  await server.must("SET", "a", 1);
  await shutDown(sim, server);
  await writeWithoutBucket(bed, server, "b");
  await bed.start(server);
  expect(await bed.restored("a", "b")).toEqual(["1", "1"]);
});

bucketScenario(
  "with held replies too, writes without the bucket diverge from other writes",
  async (bed, sim) => {
    const server = await bed.start(bed.add(HELD));
    await shutDown(sim, server);
    await writeWithoutBucket(bed, server, "a");
    await writeElsewhere(bed, "b");
    await expectDiverged(bed, server);
  },
);

const RUNS_WITHOUT_AOF: Record<string, (bed: Testbed, server: BucketServer) => Promise<void>> = {
  "an RDB file": (bed, server) => runWithoutBucket(bed, server, WITHOUT_AOF, "SET local 1", "SAVE"),
  "the base of BGREWRITEAOF": (bed, server) =>
    runWithoutBucket(bed, server, WITHOUT_AOF, "SET local 1", "BGREWRITEAOF"),
  "an AOF that was turned on later": (bed, server) =>
    runWithoutBucket(bed, server, WITHOUT_AOF, "SET local 1", "CONFIG SET appendonly yes"),
  "an AOF that was made from an RDB file": async (bed, server) => {
    await runWithoutBucket(bed, server, WITHOUT_AOF, "SET local 1", "SAVE");
    await runWithoutBucket(bed, server, WITH_AOF);
  },
};

for (const [name, run] of Object.entries(RUNS_WITHOUT_AOF))
  for (const hasRival of [false, true])
    bucketScenario(
      `after a run without the AOF, ${name} diverges from ${hasRival ? "a newer" : "an unchanged"} bucket`,
      async (bed, sim) => {
        const server = await bed.start();
        await server.must("SET", "first", 1);
        await shutDown(sim, server);
        await run(bed, server);
        if (hasRival) await writeElsewhere(bed, "other");
        await expectDiverged(bed, server);
        expect(await bed.restored("first", "local")).toEqual(["1", null]);
        bed.bucket.objects.clear(); // like a new prefix
        await bed.start(server);
        expect(await bed.restored("first", "local")).toEqual([null, "1"]);
        server.kill();
        expect(await (await bed.start(server)).must("GET", "local")).toBe("1");
      },
    );

bucketScenario(
  "a directory whose AOF was rewritten at a start without the bucket is uploaded",
  async (bed, sim) => {
    const server = await bed.start();
    await server.must("SET", "a", "x".repeat(5000));
    await shutDown(sim, server);
    await runWithoutBucket(bed, server, { ...WITH_AOF, "auto-aof-rewrite-min-size": 1000 }, "SET b 1");
    expect(aofOf(server).join()).toContain("appendonly.aof.2.base.rdb");
    await bed.start(server);
    expect(await bed.restored("b")).toEqual(["1"]);
  },
);

bucketScenario("an RDB file that a server with a bucket has saved is no divergence", async (bed, sim) => {
  const server = await bed.start();
  await server.must("SAVE");
  await shutDown(sim, server);
  await writeElsewhere(bed, "other");
  expect(await (await bed.start(server)).must("GET", "other")).toBe("1");
});

bucketScenario("a server whose bucket is unreachable does not start", async (bed) => {
  await writeElsewhere(bed, "a");
  const server = bed.add();
  server.route.isCut = true;
  expect(await bed.failToStart(server)).toBe("s3://simulated/redis: the request timed out");
});

function flipLastByte(bucket: SimulatedBucket, key: string): void {
  const bytes = new Uint8Array(bucket.objects.get(key)!.bytes);
  bytes[bytes.length - 1]! ^= 1;
  bucket.write(key, bytes);
}

const remove = (bucket: SimulatedBucket, key: string): void => void bucket.objects.delete(key);

const DAMAGES = [
  ["the snapshot is missing", "snapshots/", 0, remove, "is missing"],
  ["the snapshot is damaged", "snapshots/", 0, flipLastByte, "does not match its checksum"],
  ["an entry is missing", "log/", -2, remove, "is missing"],
  ["the last entry is missing", "log/", -1, remove, "is missing"],
  ["an entry is damaged", "log/", -2, flipLastByte, "does not match its checksum"],
  ["the lease is damaged", LEASE_KEY, 0, flipLastByte, "lease.json is damaged"],
] as const;

for (const [name, prefix, index, damage, problem] of DAMAGES)
  bucketScenario(`a server does not start while ${name}`, async (bed, sim) => {
    const [writer, reader] = [await bed.start(), bed.add()];
    for (const key of ["a", "b", "c"]) await setAndSync(writer, key, 1);
    await shutDown(sim, writer);
    const key = bed.bucket.keys(prefix).at(index)!;
    const { bytes } = bed.bucket.objects.get(key)!;
    damage(bed.bucket, key);
    // The first attempt must leave nothing that the second takes for an empty data set.
    for (let i = 0; i < 2; i++) expect(await bed.failToStart(reader)).toContain(problem);
    bed.bucket.write(key, bytes);
    expect(await (await bed.start(reader)).must("MGET", "a", "b", "c")).toEqual(["1", "1", "1"]);
  });

bucketScenario("a server does not start if only the lease is left", async (bed) => {
  await writeElsewhere(bed, "a");
  for (const key of bed.bucket.keys()) if (key !== LEASE_KEY) remove(bed.bucket, key);
  expect(await bed.failToStart()).toContain("is damaged");
});

for (const appendfsync of ["always", "everysec"])
  bucketScenario(
    `appendfsync ${appendfsync}: a crash at any step of a rewrite keeps what the bucket has`,
    async (bed, sim) => {
      const server = await bed.start(bed.add({ appendfsync }));
      for (let delayMs = 0; delayMs < 500; delayMs += 25) {
        const [client, list] = [server.connect(), `list ${delayMs}`];
        let [written, shipped] = [0, 0];
        const write = async (): Promise<void> => {
          const requests = () => [
            ["RPUSH", list, written++],
            ["WAITBUCKET", 0],
          ];
          while ((await client.pipeline(requests()))[1] === 1) shipped = written;
        };
        server.volume.fsyncMs = 50;
        void write();
        await sim.until("the bucket has a write", () => shipped > 0, 5000, 7);
        void server.connect().call("BGREWRITEAOF");
        await sim.sleep(delayMs);
        server[sim.random.pick(["kill", "losePower"] as const)]();
        server.volume.fsyncMs = 1;
        const loaded = (await (await bed.start(server)).connect().must("LRANGE", list, 0, -1)) as string[];
        expect(loaded).toEqual(loaded.map((_, i) => String(i)));
        expect(loaded.length).toBeGreaterThanOrEqual(shipped);
      }
    },
  );
