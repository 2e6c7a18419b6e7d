// Reads synthetic buckets of a server, so that times, gaps and damage are exact.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { Bucket } from "../../../src/bucket/bucket.ts";
import { encodeEntry, entryKey, FENCE, LEASE_KEY, RESET, snapshotKey } from "../../../src/bucket/layout.ts";
import { BucketError } from "../../../src/bucket/store.ts";
import { SelectingSink, Selection } from "../../../src/copy/selection.ts";
import { NO_VALUES } from "../../../src/copy/sinks.ts";
import type { StopPoint } from "../../../src/copy/source/stored/aof/cut.ts";
import { openPrefix } from "../../../src/copy/source/stored/bucket.ts";
import { digest } from "../../../src/io/hash.ts";
import { fileScope } from "../../support/cleanup.ts";
import { decoder, failureOf, readStrings } from "../../support/copy/backups.ts";
import { MemoryStore } from "../../support/copy/memory-store.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { logOf, rdbOf } from "../../support/copy/synthetic-aofs.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const WRITER = "a".repeat(32);
const LAST_FLUSH = { flushes: 1 };

// The replay's files are removed by an exit hook, which the test runner does not call.
const { TMPDIR } = process.env;
beforeAll(() => void (process.env["TMPDIR"] = tempDir(scope)));
afterAll(() => {
  if (TMPDIR === undefined) delete process.env["TMPDIR"];
  else process.env["TMPDIR"] = TMPDIR;
});

/** The history begins at second 100, without keys. The keys of a snapshot have the value `base`. */
class History extends MemoryStore {
  /** The keys of the entries with writes, and of the snapshots. */
  readonly entries: string[] = [];
  readonly snapshots: string[] = [];
  end = 0;

  constructor() {
    super();
    this.append(FENCE).reset(100);
  }

  write(commands: string): this {
    this.entries.push(entryKey(this.end));
    return this.append(logOf(commands));
  }

  snapshot(second: number, ...keys: string[]): this {
    return this.#add("regular", this.end, second, keys);
  }

  /** Uploads a snapshot that counts once RESET is appended. */
  prepareReset(second: number, ...keys: string[]): this {
    return this.#add("reset", this.end + RESET.length, second, keys);
  }

  reset(second: number, ...keys: string[]): this {
    return this.prepareReset(second, ...keys).append(RESET);
  }

  append(payload: Uint8Array): this {
    this.objects.set(entryKey(this.end), encodeEntry(WRITER, this.end, [payload]));
    this.end += payload.length;
    return this.lease({});
  }

  lease(fields: object): this {
    const record = { format: 1, writer: WRITER, durationMs: 1000, revision: 1, logEnd: this.end, ...fields };
    this.objects.set(LEASE_KEY, new TextEncoder().encode(JSON.stringify(record)));
    return this;
  }

  #add(kind: "regular" | "reset", offset: number, second: number, keys: readonly string[]): this {
    const bytes = Uint8Array.from(rdbOf(second, keys));
    const key = snapshotKey({ kind, offset, second, writer: WRITER, sha256: digest("sha256", bytes) });
    this.snapshots.push(key);
    this.objects.set(key, bytes);
    return this;
  }
}

async function read(store: MemoryStore, stop?: StopPoint) {
  const source = await openPrefix(new Bucket(store), stop, decoder, new RecordingUi());
  const sink = new SelectingSink(new Selection(), NO_VALUES);
  await source.read(sink);
  const [warnings, gaps] = [[...sink.warnings], [...sink.gaps]];
  return { keys: Object.fromEntries(await readStrings(source)), warnings, gaps, source };
}

const keysOf = async (store: MemoryStore, stop?: StopPoint): Promise<object> =>
  (await read(store, stop)).keys;
const timeOf = (second: number): string => new Date(second * 1000).toISOString().replace(".000", "");
const flipLastByte = ({ objects }: MemoryStore, key: string): number =>
  (objects.get(key)![objects.get(key)!.length - 1]! ^= 1);

const twoSnapshots = (): History =>
  new History()
    .write("@110; SET a 1")
    .write("@120; SET a 2; @121; SET a 3")
    .snapshot(130, "a")
    .write("@130; SET b 1")
    .append(FENCE)
    .write("@140; SET b 2")
    .write("@150; SET b 3");

test("the newest state is read from the newest snapshot, without a write to the bucket", async () => {
  const store = twoSnapshots();
  const { keys, warnings, source } = await read(store);
  expect([keys, warnings]).toEqual([{ a: "base", b: "3" }, []]);
  expect(source.pointOf(0)).toBe(`as of ${timeOf(150)}`);
  expect(store.requests.filter((request) => !/^(get|list) /.test(request))).toEqual([]);
  expect(store.requests.filter((request) => request.startsWith("get snapshots"))).toEqual([
    `get ${store.snapshots[1]}`,
  ]);
  expect(store.requests).not.toContain(`get ${store.entries[1]}`);
});

test.each([
  [100, {}],
  [119, { a: "1" }],
  [120, { a: "2" }],
  [129, { a: "3" }],
  [130, { a: "base", b: "1" }],
  [149, { a: "base", b: "2" }],
  [150, { a: "base", b: "3" }],
])("--until %d includes that second, without a warning", async (untilSecond, expected) => {
  const { keys, warnings } = await read(twoSnapshots(), { untilSecond });
  expect([keys, warnings]).toEqual([expected, []]);
});

test("a time outside the history is reported with the available range", async () => {
  expect(await failureOf(read(twoSnapshots(), { untilSecond: 99 }))).toContain(
    `has no history before ${timeOf(100)}. Times from then to ${timeOf(150)} are available.`,
  );
  expect((await read(twoSnapshots(), { untilSecond: 151 })).warnings).toEqual([
    expect.stringContaining(`Times from ${timeOf(100)} to ${timeOf(150)} are available.`),
  ]);
});

test("a replay never crosses a RESET entry, and reports the gap before it", async () => {
  const store = new History().write("@110; SET a 1; @111; SET a 2").reset(130, "b").write("@140; SET c 1");
  expect(await keysOf(store)).toEqual({ b: "base", c: "1" });
  expect(await read(store, { untilSecond: 110 })).toMatchObject({ keys: { a: "1" }, warnings: [] });
  expect(await read(store, { untilSecond: 120 })).toMatchObject({
    keys: { a: "2" },
    gaps: [expect.stringContaining(`gap from ${timeOf(111)} to ${timeOf(130)}`)],
  });
  store.objects.delete(store.snapshots[1]!);
  expect(await failureOf(read(store))).toMatch(/the snapshot for log\/\d+ is missing/);
});

test("a snapshot without its RESET entry is ignored, also if the entry arrives during the restore", async () => {
  const store = new History().write("@110; SET a 1").prepareReset(120, "b");
  expect(await keysOf(store)).toEqual({ a: "1" });
  const { end } = store;
  store.before = (method, key) => {
    if (method === "list" && key === "log/" && store.end === end) store.append(RESET).write("@130; SET c 1");
  };
  expect(await keysOf(store)).toEqual({ a: "1" });
  expect(await keysOf(store)).toEqual({ b: "base", c: "1" });
});

test.each([
  ["a missing entry", 3, "missing", 129, { a: "3" }],
  ["a missing entry after a snapshot", 2, "missing", 129, { a: "3" }],
  ["a missing last entry", 4, "missing", 139, { a: "base", b: "1" }],
  ["an altered entry", 4, "checksum", 139, { a: "base", b: "1" }],
])(
  "%s fails the restore, and the time that the error names works",
  async (_, i, problem, untilSecond, expected) => {
    const store = twoSnapshots();
    if (problem === "missing") store.objects.delete(store.entries[i]!);
    else flipLastByte(store, store.entries[i]!);
    const message = await failureOf(read(store));
    expect(message).toMatch(new RegExp(`is damaged: ${store.entries[i]} [a-z ]+${problem}`));
    expect(message).toContain(`The last time before the damage is ${timeOf(untilSecond)}.`);
    expect(await read(store, { untilSecond })).toMatchObject({ keys: expected, warnings: [] });
  },
);

test("a log that has lost all entries after its only snapshot is not restored as empty", async () => {
  const store = new History().write("@110; SET a 1");
  store.objects.delete(store.entries[0]!);
  expect(await failureOf(read(store))).toContain(
    `No time before the damage is available, but ${store.snapshots[0]}`,
  );
});

test("every altered byte of a snapshot fails the restore with the last time before it", async () => {
  const store = twoSnapshots();
  const bytes = store.objects.get(store.snapshots[1]!)!;
  for (let i = 0; i < bytes.length; i += 3) {
    bytes[i]! ^= 0x41;
    expect(await failureOf(read(store))).toContain(`The last time before the damage is ${timeOf(129)}.`);
    bytes[i]! ^= 0x41;
  }
});

test("a prefix without a usable history is refused", async () => {
  expect(await failureOf(read(new MemoryStore()))).toContain("s3://bucket/prefix has no objects");
  expect(await failureOf(read(twoSnapshots().lease({ format: 2 })))).toContain("use a newer slotmesh");
  const starting = new History();
  starting.objects.delete(entryKey(FENCE.length));
  expect(await failureOf(read(starting))).toContain(`${entryKey(FENCE.length)} is missing`);
  expect(await failureOf(read(starting.lease({ logEnd: 0 })))).toContain("has not stored a snapshot yet");
  const failing = twoSnapshots();
  failing.before = (_, key) => key === failing.entries[4] && Promise.reject(new BucketError("denied"));
  expect(await failureOf(read(failing))).toBe("BucketError: denied");
});

test("--before-flush finds a flush before the newest snapshots, and reads only the snapshot that it needs", async () => {
  const store = twoSnapshots().write("@160; SET c 1; FLUSHALL");
  for (let second = 170; second < 173; second++) store.snapshot(second).write(`@${second}; SET later 1`);
  const { keys, warnings, source } = await read(store, LAST_FLUSH);
  expect([keys, warnings]).toEqual([{ a: "base", b: "3", c: "1" }, []]);
  expect(source.description).toContain(`(FLUSHALL at ${timeOf(160)}), leaving out 4 writes`);
  expect(store.requests.filter((request) => request.startsWith("get snapshots"))).toEqual([
    `get ${store.snapshots[1]}`,
  ]);
  expect(store.requests).not.toContain(`get ${store.entries[0]}`);
});

test("--before-flush skips a flush that only repeats one before the snapshot", async () => {
  const store = new History().write("@110; SET a 1; FLUSHALL").snapshot(120).write("@130; FLUSHALL; SET b 1");
  expect(await keysOf(store, LAST_FLUSH)).toEqual({ a: "1" });
});

test("--before-flush undoes a flush of keys that only a snapshot has", async () => {
  const store = new History().write("@110; SET a 1; FLUSHALL").reset(120, "b").write("@130; FLUSHALL");
  expect(await read(store, LAST_FLUSH)).toMatchObject({ keys: { b: "base" }, warnings: [] });
  store.reset(140, "c");
  expect(await read(store, LAST_FLUSH)).toMatchObject({
    keys: { b: "base" },
    gaps: [expect.stringContaining("may hide a later flush")],
  });
});

const twoFlushes = (): History =>
  new History()
    .write("@110; SELECT 1; SET a 1; FLUSHDB")
    .snapshot(120)
    .write("@130; SELECT 0; SET b 1; FLUSHDB")
    .snapshot(140)
    .write("@150; SELECT 0; SET c 1");

test("--flushes and --skip-db reach across snapshots", async () => {
  const { keys, source } = await read(twoFlushes(), { flushes: 2 });
  expect(keys).toEqual({ "db1 a": "1" });
  expect(Object.fromEntries(await readStrings(source.flushed!))).toEqual({ "db1 a": "1", b: "1" });
  expect(await keysOf(twoFlushes(), { flushes: 1, skippedDatabases: new Set([0]) })).toEqual({
    "db1 a": "1",
  });
  expect((await read(twoFlushes(), { flushes: 3 })).gaps).toEqual([
    "The bucket has only 2 of the 3 flushes.",
  ]);
  expect(await failureOf(read(twoSnapshots(), LAST_FLUSH))).toContain(
    `has no FLUSHALL or FLUSHDB since ${timeOf(100)}`,
  );
});

test("the ID of a flush and the fingerprint survive later flushes, snapshots and the deletion of old history", async () => {
  const store = twoFlushes();
  const { source } = await read(store, LAST_FLUSH);
  const [, id] = /up to flush (\d+\.\d+)/.exec(source.description)!;
  store.write("@160; FLUSHALL").snapshot(170).write("@180; SET d 1");
  for (const key of [store.snapshots[0]!, store.entries[0]!]) store.objects.delete(key);
  const later = await read(store, { flushIds: [id!] });
  expect([later.keys, later.source.fingerprint]).toEqual([{ b: "1" }, source.fingerprint]);
  expect(await failureOf(read(store, { flushIds: ["1.1"] }))).toContain(`--flush-id ${id}: FLUSHDB`);
});

test("--before-flush tolerates damage before the snapshot of its flush, but not a flush that damage may hide", async () => {
  const store = twoFlushes().snapshot(160).write("@170; SET c 2");
  flipLastByte(store, store.entries[0]!);
  expect(await keysOf(store, LAST_FLUSH)).toEqual({ b: "1" });
  store.objects.delete(store.entries[2]!);
  expect(await failureOf(read(store, LAST_FLUSH))).toContain(`${store.entries[2]} is missing`);
});
