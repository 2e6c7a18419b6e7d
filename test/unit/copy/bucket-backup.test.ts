// Writes a backup to a store in memory that is slow or fails, and reads it again.
import { expect, test } from "bun:test";
import { Bucket } from "../../../src/bucket/bucket.ts";
import { BucketError } from "../../../src/bucket/store.ts";
import { PART_BYTES } from "../../../src/bucket/transfer.ts";
import { BackupPrefix, MAX_PARTS } from "../../../src/copy/backup/prefix.ts";
import { openPrefix } from "../../../src/copy/source/stored/bucket.ts";
import type { Manifest } from "../../../src/copy/source/stored/manifest.ts";
import { digest } from "../../../src/io/hash.ts";
import { decoder, failureOf, readStrings } from "../../support/copy/backups.ts";
import { MemoryStore } from "../../support/copy/memory-store.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { rdbOf } from "../../support/copy/synthetic-aofs.ts";
import { nextIteration } from "../../support/deferred.ts";
import { eventually } from "../../support/eventually.ts";

const RDB = Uint8Array.from(rdbOf(100, ["a"]));
/** Not a divisor of the part size. */
const CHUNK = new Uint8Array(1_000_000);
const MANIFEST: Manifest = {
  createdAt: "2026-05-04T13:30:00.000Z",
  source: { address: "host:1", isCluster: false, product: undefined, version: undefined },
  guarantee: "consistent-cut",
  files: [
    {
      name: "shard-1.rdb",
      address: "host:1",
      nodeId: undefined,
      slots: [{ start: 0, end: 16_383 }],
      importingSlots: [],
      keys: { 0: 1 },
      sizeBytes: RDB.length,
      sha256: digest("sha256", RDB),
    },
  ],
};

async function begin(store: MemoryStore): Promise<BackupPrefix> {
  const prefix = new BackupPrefix(new Bucket(store));
  await prefix.create();
  return prefix;
}

const writeChunks = (
  prefix: BackupPrefix,
  name: string,
  count: number,
  onChunk = (): unknown => 0,
): Promise<void> =>
  prefix.writeFile(name, async (write) => {
    for (let i = 0; i < count; i++, onChunk()) await write(CHUNK);
  });

async function backUp(store = new MemoryStore()): Promise<MemoryStore> {
  const prefix = await begin(store);
  await prefix.writeFile("shard-1.rdb", async (write) => write(RDB));
  await prefix.commit(MANIFEST);
  return store;
}

const read = async (store: MemoryStore): Promise<object> =>
  Object.fromEntries(
    await readStrings(await openPrefix(new Bucket(store), undefined, decoder, new RecordingUi())),
  );

test("a backup writes its marker first and its manifest last, and can be read", async () => {
  const store = await backUp();
  expect(store.requests.filter((request) => !/^(get|list) /.test(request))).toEqual([
    "put incomplete",
    "put shard-1.rdb",
    "put manifest.json",
    "delete incomplete",
  ]);
  store.objects.set("lease.json", RDB); // a server that was started on the wrong prefix
  expect(await read(store)).toEqual({ a: "base" });
});

test("many shards share a fixed number of parts while the store stalls, and then take turns", async () => {
  const store = new MemoryStore();
  const stalled = Promise.withResolvers<void>();
  store.before = (method) => method === "uploadPart" && stalled.promise;
  const prefix = await begin(store);
  const names = Array.from({ length: 2 * MAX_PARTS }, (_, i) => `shard-${i + 1}.rdb`);
  let acceptedBytes = 0;
  const writes = names.map((name) => writeChunks(prefix, name, 18, () => (acceptedBytes += CHUNK.length)));
  const parts = (): string[] => store.requests.filter((request) => request.startsWith("uploadPart"));
  await eventually(() => parts().length >= MAX_PARTS, "the first parts are sent");
  await nextIteration();
  expect(parts().length).toBe(MAX_PARTS);
  expect(acceptedBytes).toBeLessThanOrEqual(MAX_PARTS * PART_BYTES);
  stalled.resolve();
  await Promise.all(writes);
  expect(new Set(parts().slice(0, names.length)).size).toBe(names.length);
  expect(names.map((name) => store.objects.get(name)!.length)).toEqual(names.map(() => 18 * CHUNK.length));
});

test.each([
  "put shard-1.rdb",
  "createUpload shard-2.rdb",
  "uploadPart shard-2.rdb",
  "completeUpload shard-2.rdb",
  "put manifest.json",
])("nothing remains after %s has failed", async (request) => {
  const store = new MemoryStore();
  store.before = (method, key) => `${method} ${key}` === request && Promise.reject(new BucketError("denied"));
  const prefix = await begin(store);
  const run = async (): Promise<void> => {
    await writeChunks(prefix, "shard-1.rdb", 1);
    await writeChunks(prefix, "shard-2.rdb", 9);
    await prefix.commit(MANIFEST);
  };
  expect(await failureOf(run())).toBe("BucketError: denied");
  expect([await prefix.discard(), store.objects.size, store.uploads.size]).toEqual([true, 0, 0]);
});

test("a failed attempt frees its parts, objects and uploads for the next one", async () => {
  const store = new MemoryStore();
  const prefix = await begin(store);
  await writeChunks(prefix, "finished.rdb", 1);
  for (let i = 0; i <= MAX_PARTS; i++) {
    const failure = prefix.writeFile(`shard-${i}.rdb`, async (write) => {
      await write(new Uint8Array(i === 0 ? PART_BYTES + 1 : 1));
      throw new Error("link lost");
    });
    expect(await failureOf(failure)).toBe("Error: link lost");
  }
  await prefix.clear();
  expect([[...store.objects.keys()], store.uploads.size]).toEqual([["incomplete"], 0]);
});

test("an interruption removes an object that is on its way, and does not wait for a stalled part", async () => {
  const store = new MemoryStore();
  const prefix = await begin(store);
  const [put, part] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  store.before = (method) => (method === "put" ? put.promise : method === "uploadPart" && part.promise);
  const writes = Promise.allSettled([
    writeChunks(prefix, "shard-1.rdb", 1),
    writeChunks(prefix, "shard-2.rdb", 9),
  ]);
  await eventually(() => store.uploads.size === 1, "the upload is open");
  const discarded = prefix.discard();
  await nextIteration();
  put.resolve();
  expect([await discarded, store.objects.size, store.uploads.size]).toEqual([true, 0, 0]);
  part.resolve();
  await writes;
  expect(await failureOf(prefix.commit(MANIFEST))).toContain("interrupted");
  expect(store.objects.size).toBe(0);
});

test("discard reports an unreachable store", async () => {
  const store = new MemoryStore();
  const prefix = await begin(store);
  store.before = () => Promise.reject(new BucketError("unreachable"));
  expect(await prefix.discard()).toBe(false);
});

test.each([
  ["manifest.json", "already contains a backup. Name a new prefix."],
  ["incomplete", "contains an incomplete backup"],
  ["lease.json", "contains the data of a server"],
  ["log/0000000000000000", "contains the data of a server"],
  ["photos/cat.png", "is not empty"],
])("a prefix with %s is refused and left as it is", async (key, message) => {
  const store = new MemoryStore();
  store.objects.set(key, RDB);
  const prefix = new BackupPrefix(new Bucket(store));
  expect(await failureOf(prefix.requireUnused())).toContain(message);
  expect(await failureOf(prefix.create())).toContain(message);
  await prefix.discard();
  expect([...store.objects]).toEqual([[key, RDB]]);
});

test("a backup recognizes its own marker after a lost reply", async () => {
  const store = new MemoryStore();
  const put = store.put.bind(store);
  store.put = async (...request) => {
    store.put = put;
    await put(...request);
    throw new BucketError("no reply", true);
  };
  expect(await read(await backUp(store))).toEqual({ a: "base" });
});

test.each([
  ["shard-1.rdb", undefined, "s3://bucket/prefix/shard-1.rdb is missing. The backup is damaged"],
  ["shard-1.rdb", RDB.subarray(1), "s3://bucket/prefix/shard-1.rdb is truncated"],
  ["shard-1.rdb", Uint8Array.from(rdbOf(100, ["b"])), "does not match its checksum in the manifest"],
  ["manifest.json", RDB, "s3://bucket/prefix/manifest.json: line 1 contains a NUL byte"],
  ["manifest.json", RDB.subarray(0, 5), "s3://bucket/prefix/manifest.json is not valid JSON"],
  ["manifest.json", undefined, "has neither manifest.json nor lease.json"],
])("damage to %s is reported (%#)", async (key, bytes, message) => {
  const store = await backUp();
  if (bytes === undefined) store.objects.delete(key);
  else store.objects.set(key, bytes);
  expect(await failureOf(read(store))).toContain(message);
});

test("an unfinished backup and the parent of a backup are not read", async () => {
  const store = new MemoryStore();
  store.objects.set("monday/manifest.json", RDB);
  expect(await failureOf(read(store))).toContain("such as s3://bucket/prefix/monday.");
  store.objects.set("incomplete", RDB);
  expect(await failureOf(read(store))).toContain("is an incomplete backup");
});
