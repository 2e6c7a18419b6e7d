// Reads synthetic AOFs, so that times, roles and damage are exact.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { appendFileSync, cpSync, mkdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { Flags } from "../../../src/cli/command-line/flags.ts";
import { readStopPoint } from "../../../src/cli/copy/stop-point.ts";
import type { StoredSource } from "../../../src/copy/model.ts";
import { pathsOfLostNodes } from "../../../src/copy/restore/fill.ts";
import { SelectingSink, Selection } from "../../../src/copy/selection.ts";
import { NO_VALUES } from "../../../src/copy/sinks.ts";
import type { StopPoint } from "../../../src/copy/source/stored/aof/cut.ts";
import { openPaths } from "../../../src/copy/source/stored/open.ts";
import { ackStateLines } from "../../../src/log/aof-ack-state.ts";
import { formatSavedEpoch } from "../../../src/log/position.ts";
import { fileScope } from "../../support/cleanup.ts";
import { decoder, failureOf, readStrings } from "../../support/copy/backups.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { logOf, rdbOf } from "../../support/copy/synthetic-aofs.ts";
import { slotOf } from "../../support/load/slots.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const LAST_FLUSH = { flushes: 1 };
const INCREMENT = "appendonlydir/appendonly.aof.1.incr.aof";

// The replay's files are removed by an exit hook, which the test runner does not call.
const { TMPDIR } = process.env;
beforeAll(() => void (process.env["TMPDIR"] = tempDir(scope)));
afterAll(() => {
  if (TMPDIR === undefined) delete process.env["TMPDIR"];
  else process.env["TMPDIR"] = TMPDIR;
});

interface NodeFiles {
  /** The time of a rewrite. Default: the AOF began at second 100. */
  readonly rewrittenAt?: number;
  readonly baseKeys?: readonly string[];
  readonly nodesConf?: string;
}

/** Returns the node's directory. Each element of `logs` is an incremental file. */
function nodeWith(
  logs: string | readonly string[],
  { rewrittenAt, baseKeys = [], nodesConf }: NodeFiles = {},
): string {
  const dir = tempDir(scope);
  const write = (name: string, content: Buffer | string): void =>
    writeFileSync(join(dir, "appendonlydir", name), content);
  mkdirSync(join(dir, "appendonlydir"));
  const seq = rewrittenAt === undefined ? 1 : 2;
  let manifest = `file appendonly.aof.${seq}.base.rdb seq ${seq} type b\n`;
  write(`appendonly.aof.${seq}.base.rdb`, rdbOf(rewrittenAt ?? 100, baseKeys));
  for (const [i, log] of [logs].flat().entries()) {
    manifest += `file appendonly.aof.${i + 1}.incr.aof seq ${i + 1} type i\n`;
    write(`appendonly.aof.${i + 1}.incr.aof`, logOf(log));
  }
  write("appendonly.aof.manifest", manifest);
  if (nodesConf !== undefined) writeFileSync(join(dir, "nodes.conf"), nodesConf);
  return dir;
}

/** `nodes` maps a hexadecimal digit to `EPOCH SLOTS` for a master, or to the digit of its master. */
function confOf(myself: string, nodes: Readonly<Record<string, string>>): { nodesConf: string } {
  const lines = Object.entries(nodes).map(([id, role]) => {
    const [epoch, slots] = role.split(" ");
    const rest =
      slots === undefined
        ? `slave ${role.repeat(40)} 0 0 0 connected`
        : `master - 0 0 ${epoch} connected ${slots}`;
    return `${id.repeat(40)} 127.0.0.1:1@2 ${id === myself ? "myself," : ""}${rest}\n`;
  });
  return { nodesConf: `${lines.join("")}vars currentEpoch 9 lastVoteEpoch 0\n` };
}
/** Key `b` is in the first shard, and key `a` in the second. */
const TWO_SHARDS = { a: "1 0-8191", b: "2 8192-16383", c: "a" };

async function read(paths: string | readonly string[], stop?: StopPoint) {
  const source = await openPaths([paths].flat(), stop, decoder, new RecordingUi());
  const sink = new SelectingSink(new Selection(), NO_VALUES);
  await source.read(sink);
  const [warnings, gaps] = [[...sink.warnings], [...sink.gaps]];
  const { description, fingerprint } = source;
  return { keys: Object.fromEntries(await readStrings(source)), warnings, gaps, description, fingerprint };
}

async function keysOf(paths: string | readonly string[], stop?: StopPoint): Promise<object> {
  const source = await openPaths([paths].flat(), stop, decoder, new RecordingUi());
  return Object.fromEntries(await readStrings(source));
}

test.each([
  ["the last flush", "SET a 1; FLUSHALL; SET b 2; flushdb async; SET c 3", 1, { b: "2" }],
  ["two flushes", "SET a 1; FLUSHALL; SET b 2; FLUSHALL", 2, { a: "1" }],
  ["a repeated flush", "SET a 1; FLUSHALL; SELECT 2; FLUSHDB; FLUSHALL", 1, { a: "1" }],
  ["a flush of another database", "SET a 1; SELECT 1; SET b 2; FLUSHDB; SELECT 0; FLUSHDB", 1, { a: "1" }],
  ["a transaction", "SET a 1; MULTI; DEL a; FLUSHALL; SET b 2; FLUSHALL; EXEC", 1, { a: "1" }],
  ["a flush, but not an unfinished one", "SET a 1; FLUSHALL; SET b 2; MULTI; FLUSHALL", 1, { a: "1" }],
  ["a flush, but not a value", "SET a 1; FLUSHALL; SET flushall FLUSHALL", 1, { a: "1" }],
  ["a flush in an earlier file", ["SET a 1; FLUSHALL", "SET later 1"], 1, { a: "1" }],
  ["a flush at the start of a file", ["SET a 1", "FLUSHALL"], 1, { a: "1" }],
] as const)("--before-flush stops before %s", async (_, logs, flushes, expected) => {
  expect(await keysOf(nodeWith(logs), { flushes })).toEqual(expected);
});

test("commands see the keys that have expired since", async () => {
  const dir = nodeWith("SET a 1 PXAT 5000; INCR a; PERSIST a; SET b 1 PXAT 5000; INCR b; FLUSHALL");
  const source = await openPaths([dir], LAST_FLUSH, decoder, new RecordingUi());
  const expiries: (number | undefined)[] = [];
  await source.read({ ...NO_VALUES, wants: ({ expireAtMs }) => (expiries.push(expireAtMs), false) });
  expect(expiries.toSorted()).toEqual([5000, undefined]);
  expect((await readStrings(source)).get("a")).toBe("2");
});

test("the fingerprint ignores later writes, so that an interrupted restore can run again", async () => {
  const dir = nodeWith("SET a 1; FLUSHALL");
  const { fingerprint } = await read(dir, LAST_FLUSH);
  appendFileSync(join(dir, INCREMENT), logOf("SET b 2"));
  expect(await read(dir, LAST_FLUSH)).toMatchObject({ fingerprint });
  expect((await read(dir)).fingerprint).not.toBe(fingerprint);
});

test("--until includes its second, splits no transaction, and names the available times", async () => {
  const dir = nodeWith("@200; SET a 1; @201; SET a 2; MULTI; SET a 3; @202; SET b 3; EXEC", {
    rewrittenAt: 180,
    baseKeys: ["a"],
  });
  const available = "Times from 1970-01-01T00:03:00Z to 1970-01-01T00:03:22Z are available.";
  expect(await failureOf(read(dir, { untilSecond: 179 }))).toContain(
    `a rewrite has removed the history before 1970-01-01T00:03:00Z. ${available}`,
  );
  expect(await keysOf(dir, { untilSecond: 180 })).toEqual({ a: "base" });
  expect(await keysOf(dir, { untilSecond: 200 })).toEqual({ a: "1" });
  expect(await read(dir, { untilSecond: 201 })).toMatchObject({
    keys: { a: "2" },
    description: expect.stringContaining(
      "(1970-01-01T00:03:00Z to 1970-01-01T00:03:22Z): leaving out 2 writes",
    ),
  });
  expect(await read(dir, { untilSecond: 203 })).toMatchObject({
    keys: { a: "3", b: "3" },
    warnings: [expect.stringContaining(available)],
  });
});

test("--until refuses the times at which timestamps were off", async () => {
  expect(await failureOf(read(nodeWith("SET a 1"), { untilSecond: 150 }))).toContain("aof-timestamp-enabled");
  const dir = nodeWith("SET a 1; @200; SET a 2");
  expect(await failureOf(read(dir, { untilSecond: 199 }))).toContain("Times from 1970-01-01T00:03:20Z");
});

test("an incomplete end is left out and stays in the file, and other damage is refused", async () => {
  const dir = nodeWith("SET a 1");
  appendFileSync(join(dir, INCREMENT), "*3\r\n$3\r\nSE\0\0\0");
  const before = readFileSync(join(dir, INCREMENT));
  expect(await read(dir)).toMatchObject({
    keys: { a: "1" },
    warnings: [expect.stringContaining("incomplete command or transaction of 10 bytes")],
    gaps: [],
  });
  expect(readFileSync(join(dir, INCREMENT))).toEqual(before);

  const garbled = nodeWith("@200; SET a 1; @201");
  appendFileSync(join(garbled, INCREMENT), "garbage");
  expect(await failureOf(read(garbled))).toContain("is damaged at byte 45");
  expect(await keysOf(garbled, { untilSecond: 200 })).toEqual({ a: "1" });
  expect(await failureOf(read(nodeWith(["MULTI; SET a 1", "SET b 2"])))).toContain("the file is truncated");
  expect(await failureOf(read(nodeWith("GRAPH.DELETE a")))).toContain("the unknown command 'GRAPH.DELETE'");
  rmSync(join(dir, "appendonlydir/appendonly.aof.manifest"));
  expect(await failureOf(read(dir))).toContain("but not its manifest");
});

test("a command that fails stops the replay, unless a script has kept a write out of the AOF", async () => {
  const dir = nodeWith(["SET a text", "SET b 1; INCR a"]);
  expect(await failureOf(read(dir))).toMatch(/2\.incr\.aof, at byte 27: .* INCR that fails .* use a backup/);
  appendFileSync(join(dir, INCREMENT), "#UNLOGGED-WRITES\r\n");
  expect(await read(dir)).toMatchObject({
    keys: { a: "text", b: "1" },
    gaps: [expect.stringContaining("1 command of")],
  });
});

test("a wrong checksum stops the replay, unless the replay ends before its batch", async () => {
  const batch = (commands: string): string =>
    `${logOf(commands).toString()}#CRC:${crc32(logOf(commands)).toString(16).padStart(8, "0")}\r\n`;
  const intact = `#CRC:--------\r\n${batch("@200; SET a 1")}${batch("@201; SET b two; @202; SET c 3")}`;
  const dir = nodeWith("");
  writeFileSync(join(dir, INCREMENT), intact);
  expect(await keysOf(dir, { untilSecond: 201 })).toEqual({ a: "1", b: "two" });
  writeFileSync(join(dir, INCREMENT), intact.replace("two", "twO"));
  for (const stop of [undefined, { untilSecond: 201 }])
    expect(await failureOf(read(dir, stop))).toContain("is damaged at byte 66: the checksum");
  expect(await keysOf(dir, { untilSecond: 200 })).toEqual({ a: "1" });
});

test("a damaged length is not mistaken for an incomplete end", async () => {
  const dir = nodeWith("@200; SET a 1; @201");
  appendFileSync(join(dir, INCREMENT), "*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$99999\r\n2\r\n");
  expect(await keysOf(dir)).toEqual({ a: "1" });
  appendFileSync(join(dir, INCREMENT), logOf("SET c 3"));
  expect(await failureOf(read(dir))).toMatch(/damaged at byte 73: .*complete commands follow/);
  expect(await keysOf(dir, { untilSecond: 200 })).toEqual({ a: "1" });
});

test("the writes that a machine crash has left only in the journal are read", async () => {
  const dir = nodeWith("SET a 1");
  const record = Buffer.concat([Buffer.alloc(24), logOf("SET b 2")]);
  record.writeUInt32LE(record.length - 24, 4);
  record.writeDoubleLE(1, 8);
  record.writeDoubleLE(logOf("SET a 1").length, 16);
  record.writeUInt32LE(crc32(record.subarray(4)), 0);
  writeFileSync(join(dir, `${INCREMENT}.journal`), Buffer.concat([Buffer.alloc(64), record]));
  expect(await keysOf(dir)).toEqual({ a: "1", b: "2" });
});

test.each([0, 1, 20_000])("a single-file AOF is read, with %d keys in an RDB preamble", async (length) => {
  const path = join(tempDir(scope), "appendonly.aof");
  const preamble =
    length === 0
      ? []
      : [
          rdbOf(
            100,
            Array.from({ length }, (_, i) => `key${i}`),
          ),
        ];
  writeFileSync(path, Buffer.concat([...preamble, logOf("SET a 1; FLUSHALL")]));
  expect(Object.keys(await keysOf(path, LAST_FLUSH))).toHaveLength(length + 1);
});

test("the current master's AOF wins over those of its replica and its predecessor", async () => {
  const after = { a: "c", b: "2 8192-16383", c: "3 0-8191", d: "c" };
  const [failed, promoted, replica, other] = [
    nodeWith("SET b old; SET {b}deleted 1", confOf("a", TWO_SHARDS)),
    nodeWith("SET b new", confOf("c", after)),
    nodeWith("SET b late", confOf("d", after)),
    nodeWith("SET a 1", confOf("b", after)),
  ];
  const { keys, warnings } = await read([failed, replica, other, promoted, promoted]);
  expect({ keys, warnings }).toEqual({ keys: { a: "1", b: "new" }, warnings: [] });
  expect(await read([failed, replica])).toMatchObject({
    keys: { b: "late" },
    gaps: [expect.stringContaining("may lack the latest writes"), expect.stringContaining("8,192 slots")],
  });
  expect(await failureOf(read([other, nodeWith("", confOf("b", after))]))).toContain("from the same node");
});

const TWO_REPLICAS = { a: "1 0-16383", c: "a", d: "a" };

interface Position {
  readonly shard?: string;
  readonly epoch: number;
  readonly offset: number;
}

function annotate(dir: string, { shard = "a", epoch, offset }: Position): void {
  const state = { text: formatSavedEpoch({ shardId: shard.repeat(40), epoch }), offset };
  appendFileSync(join(dir, INCREMENT), ackStateLines(state, undefined));
}

test.each<[string, Position | undefined]>([
  ["a lower offset", { epoch: 2, offset: 100 }],
  ["a lower epoch", { epoch: 1, offset: 300 }],
  ["the data of another shard", { shard: "b", epoch: 7, offset: 300 }],
  ["no sync yet", undefined],
])("a replica with %s loses although its file is newer", async (_, position) => {
  const outdated = nodeWith("SET b old", confOf("c", TWO_REPLICAS));
  const current = nodeWith(["SET b new", ""], confOf("d", TWO_REPLICAS));
  if (position !== undefined) annotate(outdated, position);
  annotate(current, { epoch: 2, offset: 200 });
  const tomorrow = Date.now() / 1000 + 86_400;
  utimesSync(join(outdated, INCREMENT), tomorrow, tomorrow);
  expect((await read([outdated, current])).keys).toEqual({ b: "new" });
});

test.each<[string, Position | undefined, Position | undefined]>([
  ["both have a position", { epoch: 2, offset: 200 }, { epoch: 2, offset: 100 }],
  ["only the intact one has a position", { epoch: 2, offset: 200 }, undefined],
  ["only the damaged one has a position", undefined, { epoch: 2, offset: 100 }],
  ["neither has a position", undefined, undefined],
])("two replicas' AOFs, of which the older is damaged, and %s", async (_, ofIntact, ofDamaged) => {
  const intact = nodeWith("SET b old", confOf("c", TWO_REPLICAS));
  const damaged = nodeWith("SET b older", confOf("d", TWO_REPLICAS));
  if (ofIntact !== undefined) annotate(intact, ofIntact);
  if (ofDamaged !== undefined) annotate(damaged, ofDamaged);
  appendFileSync(join(damaged, INCREMENT), Buffer.concat([Buffer.from("?"), logOf("SET b new")]));
  utimesSync(join(damaged, INCREMENT), 1000, 1000);
  const reading = read([intact, damaged]);
  if ((ofIntact ?? ofDamaged) === undefined) expect((await reading).keys).toEqual({ b: "old" });
  else expect(await failureOf(reading)).toContain("It may have acknowledged writes");
});

test.each([
  ["has never had a position", "", "cannot tell whether"],
  ["has dropped its position", "#ACKS:\r\n#ACKED:0\r\n", "cannot tell whether"],
  ["is damaged", "?\r\n", "It may have acknowledged writes"],
])("the newest of two replicas' AOFs is rewritten, and %s", async (_, tail, failure) => {
  const newest = nodeWith("SET b newest", { rewrittenAt: 100, ...confOf("c", TWO_REPLICAS) });
  const other = nodeWith("SET b other", confOf("d", TWO_REPLICAS));
  annotate(other, { epoch: 2, offset: 100 });
  utimesSync(join(other, INCREMENT), 1000, 1000);
  appendFileSync(join(newest, INCREMENT), tail);
  expect(await failureOf(read([newest, other]))).toContain(failure);
});

test("a recovery ignores the AOFs of the survivors, which may have taken the lost slots", async () => {
  const dir = tempDir(scope);
  cpSync(nodeWith("SET b kept", confOf("a", { a: "8 0-16383", b: "2 0-0" })), join(dir, "a"), {
    recursive: true,
  });
  const survivors = ["a".repeat(40)];
  expect(() => pathsOfLostNodes(dir, survivors)).toThrow("has no AOF of a lost node");
  cpSync(nodeWith("SET a lost", confOf("b", TWO_SHARDS)), join(dir, "b"), { recursive: true });
  expect(await keysOf(pathsOfLostNodes(dir, survivors))).toEqual({ a: "lost" });
});

test("without nodes.conf, AOFs must not share a slot", async () => {
  expect(await keysOf([nodeWith("SET a 1"), nodeWith("SET b 2")])).toEqual({ a: "1", b: "2" });
  expect(await failureOf(read([nodeWith("SET a 1"), nodeWith("SET a 2")]))).toContain("the same slots");
});

test("a slot keeps its keys although it has moved after the flush", async () => {
  const paths = [
    nodeWith("SET a 1; FLUSHALL", confOf("a", TWO_SHARDS)),
    nodeWith("", confOf("b", TWO_SHARDS)),
  ];
  expect(await keysOf(paths, LAST_FLUSH)).toEqual({ a: "1" });
});

test("each key of a migrating slot is read once", async () => {
  const source = "SET {b}1 source; SET {b}2 source";
  const target = nodeWith("SET {b}2 target; SET {b}3 target", confOf("b", TWO_SHARDS));
  expect(await keysOf([target, nodeWith(source, confOf("a", TWO_SHARDS))])).toEqual({
    "{b}1": "source",
    "{b}2": "source",
    "{b}3": "target",
  });
  const leaving = nodeWith(
    `${source}; ECHO slotmesh:leaving_${"b".repeat(40)}_${slotOf("b")}`,
    confOf("a", TWO_SHARDS),
  );
  expect(await keysOf([target, leaving])).toEqual({ "{b}2": "target", "{b}3": "target" });
  expect(await keysOf(leaving)).toEqual({ "{b}1": "source", "{b}2": "source" });
});

test("a shard without a flush is read to its end, unless a rewrite has removed its history", async () => {
  const flushed = nodeWith("@200; SET a 1; FLUSHALL", confOf("b", TWO_SHARDS));
  const masterOf = (rewrittenAt: number, baseKeys = ["b"]): string =>
    nodeWith("", { rewrittenAt, baseKeys, ...confOf("a", TWO_SHARDS) });
  const replica = nodeWith("@150; SET b replica; FLUSHALL", confOf("c", TWO_SHARDS));
  const removed = "the rewrite has removed the history";

  expect(await read([flushed, masterOf(199), replica], LAST_FLUSH)).toMatchObject({
    keys: { a: "1", b: "base" },
    warnings: [],
  });
  expect((await read([flushed, masterOf(200)], LAST_FLUSH)).gaps).toEqual([expect.stringContaining(removed)]);
  for (const paths of [[flushed, masterOf(200, [])], [flushed, masterOf(201)], [masterOf(150)]])
    expect(await failureOf(read(paths, LAST_FLUSH))).toContain(removed);
  expect(await read([flushed, masterOf(201), replica], LAST_FLUSH)).toMatchObject({
    keys: { a: "1", b: "replica" },
    warnings: [expect.stringContaining(`so ${replica}`)],
  });
  expect(await failureOf(read(nodeWith("SET a 1"), LAST_FLUSH))).toContain("no AOF has a FLUSHALL");
});

test("--until uses a replica only if its AOF reaches the time", async () => {
  const master = nodeWith("", { rewrittenAt: 300, ...confOf("a", TWO_SHARDS) });
  const paths = [master, nodeWith("@150; SET b 1; @200; SET b 2", confOf("c", TWO_SHARDS))];
  expect(await keysOf(paths, { untilSecond: 199 })).toEqual({ b: "1" });
  expect(await failureOf(read(paths, { untilSecond: 250 }))).toContain("a rewrite has removed the history");
});

test("--until needs the AOF of a node whose slots have moved since", async () => {
  const slot = slotOf("b");
  const target = nodeWith(`@200; SET a 1; @300; ECHO slotmesh:arrived_${slot}`);
  const source = nodeWith(`@200; SET b 2; @300; ${leaving(slot)}`);
  expect((await read(target, { untilSecond: 250 })).gaps).toEqual([
    expect.stringContaining(`has imported slot ${slot}`),
  ]);
  expect(await read([target, source], { untilSecond: 250 })).toMatchObject({
    keys: { a: "1", b: "2" },
    gaps: [],
  });
  expect((await read(target, { untilSecond: 300 })).gaps).toEqual([]);
});

test("--until does not trust a cluster node's AOF whose later damage may hide an import", async () => {
  const gapsOf = async (nodes?: Record<string, string>) => {
    const dir = nodeWith("@200; SET a 1; @300", nodes && confOf("a", nodes));
    appendFileSync(join(dir, INCREMENT), Buffer.concat([Buffer.from("?"), logOf("RESTORE-ASKING b 0 x")]));
    return (await read(dir, { untilSecond: 250 })).gaps;
  };
  expect(await gapsOf({ a: "1 0-16383" })).toEqual([expect.stringContaining("is damaged after that time")]);
  expect(await gapsOf()).toEqual([]);
});

test("--until needs the AOF of a node from which keys have migrated since", async () => {
  const stop = { untilSecond: 250 };
  const gapsOf = async (...paths: string[]): Promise<string[]> => (await read(paths, stop)).gaps;
  const gap = [expect.stringContaining(`has imported slot ${slotOf("b")}`)];
  const target = nodeWith("@200; SET a 1; @300; RESTORE-ASKING {b}3 0 x; RESTORE-ASKING {b}4 0 x");
  const sourceWith = (log: string): string => nodeWith(`@200; MSET {b}1 1 {b}2 2 {b}3 3 {b}4 4; ${log}`);
  expect(await gapsOf(target)).toEqual(gap);
  expect(await gapsOf(target, sourceWith("@300; DEL {b}1 {b}2 {b}3 {b}4"))).toEqual([]);
  // The source's clock is behind, so neither node seems to have the key at that time.
  expect(await gapsOf(target, sourceWith("@249; DEL {b}3; @251; DEL {b}4"))).toEqual(gap);
  expect((await read(nodeWith("@200; SET a 1; @300; SET a 2; DEL a"), stop)).gaps).toEqual([]);
});

test("--until needs the source of a key-by-key migration, even if its keys were deleted first", async () => {
  const mark = (side: string, id: string): string => `ECHO slotmesh:${side}_${id.repeat(40)}_16383`;
  const target = nodeWith(
    `@200; SET a 1; @300; ${mark("importing", "a")}; @400; ECHO slotmesh:settled_16383`,
  );
  const gapsOf = async (untilSecond: number, ...logs: string[]): Promise<string[]> =>
    (await read([target, ...logs.map((log) => nodeWith(log))], { untilSecond })).gaps;
  const gap = [expect.stringContaining("has imported slot 16383")];
  expect(await gapsOf(250)).toEqual(gap);
  expect(await gapsOf(350)).toEqual(gap);
  expect(await gapsOf(400)).toEqual([]);
  expect(await gapsOf(250, `@200; SET b 1; @300; ${mark("migrating", "a")}`)).toEqual([]);
  expect(await gapsOf(250, `@150; ${mark("migrating", "b")}`)).toEqual(gap);
});

test("--until does not need the source of an import that was closed by that time", async () => {
  const mark = (side: string): string => `ECHO slotmesh:${side}_${"a".repeat(40)}_16383`;
  const target = nodeWith(`@200; SET a 1; @300; ${mark("importing")}; @400; ${mark("imported")}`);
  expect((await read(target, { untilSecond: 350 })).gaps).toHaveLength(1);
  expect((await read(target, { untilSecond: 400 })).gaps).toEqual([]);
});

test("--until is not satisfied by a node that had exported the slot before", async () => {
  const slot = slotOf("b");
  const target = nodeWith(`@200; SET a 1; @300; ECHO slotmesh:arrived_${slot}`);
  const former = nodeWith(`@150; ${leaving(slot)}; ECHO slotmesh:staying_${slot}`);
  expect((await read([target, former], { untilSecond: 250 })).gaps).toEqual([
    expect.stringContaining(`has imported slot ${slot}`),
  ]);
});

test("the target of an open slot is needed, although it owns no slot", async () => {
  const nodes = { a: "1 0-16383", b: "2 " };
  const open = confOf("a", nodes).nodesConf.replace("0-16383", `0-16383 [5->-${"b".repeat(40)}]`);
  const source = nodeWith("SET a 1", { nodesConf: open });
  expect((await read(source)).gaps).toEqual([expect.stringContaining("was migrating slot 5")]);
  expect((await read([source, nodeWith("SET b 1", confOf("b", nodes))])).gaps).toEqual([]);
});

test("flushes at distant times cause a warning", async () => {
  const { gaps } = await read([nodeWith("@200; FLUSHALL"), nodeWith("@261; FLUSHALL")], LAST_FLUSH);
  expect(gaps).toEqual([expect.stringContaining("flushed at different times")]);
});

/** Returns what a target with data receives. */
async function flushedPart(logs: readonly string[], stop: StopPoint = LAST_FLUSH): Promise<StoredSource> {
  const dir = tempDir(scope);
  const shards = { a: "1 0-5000", b: "2 5001-10000", c: "3 10001-16383" };
  for (const [i, log] of logs.entries())
    cpSync(nodeWith(log, confOf("abc"[i]!, shards)), join(dir, `${i}`), { recursive: true });
  const { flushed } = await openPaths([dir], stop, decoder, new RecordingUi());
  return flushed!;
}
const flushedKeys = async (...args: Parameters<typeof flushedPart>): Promise<object> =>
  Object.fromEntries(await readStrings(await flushedPart(...args)));

const [FLUSH_1, FLUSH_2] = ["SELECT 1; SET a 1; FLUSHDB", "SELECT 2; SET b 2; FLUSHDB"];

test.each<[string, string[], object]>([
  ["other databases and shards", [`SET c 0; ${FLUSH_1}`, "SET b 0"], { "db1 a": "1" }],
  ["another shard's older FLUSHDB", [`@201; ${FLUSH_1}`, `@200; ${FLUSH_2}`], { "db1 a": "1" }],
  ["an older FLUSHALL of all shards", [`FLUSHALL; ${FLUSH_1}`, "SET b 0; FLUSHALL"], { "db1 a": "1" }],
  [
    "a FLUSHDB before a FLUSHALL",
    ["SET a 0; FLUSHALL", `${FLUSH_2}; SET c 2; FLUSHALL`],
    { a: "0", "db2 c": "2" },
  ],
  [
    "shards that were flushed one by one",
    ["@200; SET a 0; FLUSHALL", "@260; SET b 0; FLUSHALL"],
    { a: "0", b: "0" },
  ],
  ["a distant flush of the same database", ["@200; SET a 0; FLUSHDB", "@261; SET b 0; FLUSHDB"], { b: "0" }],
  [
    "a FLUSHALL that missed a shard",
    ["@200; SET a 0; FLUSHALL", "@201; SET b 0; FLUSHALL", "SET c 0"],
    { a: "0", b: "0" },
  ],
  [
    "a second FLUSHALL of one shard",
    ["@200; FLUSHALL; SET a 0; @205; FLUSHALL", "@200; SET b 0; FLUSHALL"],
    { a: "0" },
  ],
  ["a shard that stayed empty", ["FLUSHALL; SET a 0; FLUSHALL", "SET b 0; FLUSHALL; FLUSHALL"], { a: "0" }],
  ["a repeat after writes elsewhere", [`${FLUSH_1}; SELECT 0; SET c 0; SELECT 1; FLUSHDB`], { "db1 a": "1" }],
  [
    "a key that MOVE has added",
    [`${FLUSH_1}; SELECT 0; SET c 0; MOVE c 1; SELECT 1; FLUSHDB`],
    { "db1 c": "0" },
  ],
  [
    "two flushes in a transaction",
    ["SET c 0; SELECT 1; SET a 1; SELECT 2; SET b 2; MULTI; FLUSHDB; SELECT 1; FLUSHDB; EXEC"],
    { "db1 a": "1", "db2 b": "2" },
  ],
  [
    "a database that has moved since",
    ["ECHO slotmesh:arrived_545; SELECT 1; SET a new", FLUSH_1],
    { "db1 a": "1" },
  ],
  [
    "a flush before the database moved",
    [`@205; ECHO slotmesh:arrived_545; ${FLUSH_1}`, "@200; SELECT 1; SET b 1; FLUSHDB"],
    { "db1 a": "1" },
  ],
  ["10,000 earlier flushes", [`${"SET a 0; FLUSHDB;".repeat(10_000)}${FLUSH_1}`], { "db1 a": "1" }],
])("exactly the last flush is undone, with %s", async (_, logs, expected) => {
  expect(await flushedKeys(logs)).toEqual(expected);
});

test("with --flushes 2, each database returns to before its own flush", async () => {
  for (const logs of [[`${FLUSH_1}; SET a later; ${FLUSH_2}`], [FLUSH_1, FLUSH_2]])
    expect(await flushedKeys(logs, { flushes: 2 })).toEqual({ "db1 a": "1", "db2 b": "2" });
});

test.each<[string, string[], object]>([
  ["without timestamps", [FLUSH_1, FLUSH_2], { "db2 b": "2" }],
  ["in the same second", [`@200; ${FLUSH_1}`, `@200; ${FLUSH_2}`], { "db2 b": "2" }],
  ["on two of three shards", ["@200; SET a 0; FLUSHDB", "@210; SET b 0; FLUSHDB", "SET c 0"], { b: "0" }],
  ["in different numbers", ["FLUSHALL; SET a 0; FLUSHALL", "SET b 0; FLUSHALL; SET b 1"], { b: "0" }],
])("flushes %s are listed, and an ID chooses one", async (_, logs, expected) => {
  expect(await failureOf(flushedKeys(logs))).toMatch(
    /ambiguous.*--flush-id 1.1: FLUSH.*--flush-id 2.1: FLUSH/s,
  );
  expect(await flushedKeys(logs, { flushIds: ["2.1"] })).toEqual(expected);
  expect(await failureOf(flushedKeys(logs, { flushIds: ["2.2"] }))).toContain("no flush 2.2");
});

test.each([
  ["FLUSHDB", "FLUSHDB", "warnings"],
  ["@201; FLUSHDB", "@200; FLUSHDB", "warnings"],
  ["@260; FLUSHALL", "@200; FLUSHALL", "warnings"],
  ["@201; FLUSHALL", "@200; FLUSHALL", "description"],
  ["FLUSHALL", "FLUSHALL", "description"],
  ["@200; FLUSHALL", "@200; FLUSHALL", "description"],
  ["@200; FLUSHDB", "@200; FLUSHDB", "description"],
] as const)("that '%s' and '%s' may be separate flushes is in the %s", async (accident, intended, place) => {
  const paths = [nodeWith(`SET a 1; ${accident}`), nodeWith(`SET b old; ${intended}; SET b new`)];
  const id = paths[0]! < paths[1]! ? "1.1" : "2.1";
  expect(String((await read(paths, LAST_FLUSH))[place])).toMatch(/1\.1,2\.1 .* as one flush.*--flush-id/);
  expect(await keysOf(paths, { flushIds: [id] })).toEqual({ a: "1", b: "new" });
});

test("a flush of every shard in the same second causes no warning", async () => {
  const paths = ["a", "b"].map((key) => nodeWith(`@200; SET ${key} 1; FLUSHDB`));
  expect(await read(paths, LAST_FLUSH)).toMatchObject({ keys: { a: "1", b: "1" }, warnings: [] });
});

const [FLUSH_3, FLUSH_4] = ["SELECT 3; SET c 3; FLUSHDB", "SELECT 4; SET d 4; FLUSHDB"];

test.each<[string, string[], string]>([
  ["two on each shard", [`@200; ${FLUSH_1}; @202; ${FLUSH_3}`, `@201; ${FLUSH_2}; @203; ${FLUSH_4}`], "1234"],
  ["no timestamps", [`${FLUSH_1}; ${FLUSH_3}`, `${FLUSH_2}; ${FLUSH_4}`], "1234"],
  ["another shard's flush between them", [`@200; ${FLUSH_1}; @900; ${FLUSH_3}`, `@500; ${FLUSH_2}`], "123"],
  ["a repeat after a write elsewhere", [`${FLUSH_2}; ${FLUSH_1}; SELECT 0; SET c 0; SELECT 1; FLUSHDB`], "1"],
  ["a direct repeat", [`${FLUSH_3}; ${FLUSH_2}; ${FLUSH_1}; FLUSHDB`], "12"],
  ["another shard's older flush", [`@201; ${FLUSH_1}; ${FLUSH_3}`, `@200; ${FLUSH_2}`], "13"],
  ["another shard's distant flushes", [`@261; ${FLUSH_1}; ${FLUSH_3}`, `@200; ${FLUSH_2}; ${FLUSH_4}`], "13"],
  ["an older FLUSHALL", [`FLUSHALL; ${FLUSH_1}; ${FLUSH_3}`, "SET b 0; FLUSHALL"], "13"],
])("--flushes 2 counts in each AOF, with %s", async (_, logs, values) => {
  expect(
    Object.values(await flushedKeys(logs, { flushes: 2 }))
      .toSorted()
      .join(""),
  ).toBe(values);
});

const OLDER = "@200; SET b old; FLUSHDB; SET b new";
const ACCIDENT = "@205; SET a 1; FLUSHDB";

test.each([
  ["one of two shards", [ACCIDENT, OLDER]],
  ["one of three shards", [ACCIDENT, OLDER, "@205; SET c 1; FLUSHDB"]],
  ["two of three shards", [ACCIDENT, OLDER, "@202; SET c old; FLUSHDB; SET c new"]],
  ["a shard, before a FLUSHALL of another", ["@205; SET a 1; FLUSHALL", OLDER]],
])("a FLUSHDB of %s that was refilled before the last flush is not undone unasked", async (_, logs) => {
  expect(await failureOf(flushedKeys(logs))).toMatch(/ambiguous.*--flush-id 2.1: .*--flush-id 1.1: /s);
  expect(await flushedKeys(logs, { flushIds: ["1.1"] })).toEqual({ a: "1" });
});

test.each<[string, string[], object]>([
  ["follows a FLUSHDB of all shards", [`@200; SET a 0; FLUSHDB; ${ACCIDENT}`, OLDER], { a: "1" }],
  ["reaches idle shards in turn", [ACCIDENT, "@200; SET b 1; FLUSHDB; @206; SET b 2"], { a: "1", b: "1" }],
  ["spans two seconds", ["@201; SET a 1; FLUSHDB", OLDER], { a: "1", b: "old" }],
  [
    "is a slow FLUSHALL of busy shards",
    ["@205; SET a 1; FLUSHALL", "@200; SET b 1; FLUSHALL; SET b 2"],
    { a: "1", b: "1" },
  ],
])("a flush that %s needs no ID", async (_, logs, expected) => {
  expect(await flushedKeys(logs)).toEqual(expected);
});

/** Returns the choice that the last line of a refusal suggests. */
async function suggestedChoice(refused: Promise<unknown>): Promise<StopPoint> {
  const [, ids] = /ambiguous.*--flush-id (\S+)$/s.exec(await failureOf(refused))!;
  return { flushIds: ids!.split(",") };
}

test.each([
  [
    "the times",
    "@200; SET a 0; FLUSHALL; SET a 1; @300; FLUSHALL; SET a 2",
    "@300; SET b 1; FLUSHALL; SET b 2",
  ],
  ["the counts", "SET a 1; FLUSHALL; SET a 2", "SET b 1; FLUSHALL; SET b 2"],
  ["the times of the files", "SET a 0; FLUSHALL; SET a 1; FLUSHALL", "SET b 1; FLUSHALL"],
])("a FLUSHALL needs no ID after one shard was added or rewritten, if %s agree", async (_, older, newer) => {
  for (const files of [{}, { rewrittenAt: 250 }]) {
    const paths = [nodeWith(older), nodeWith(newer, files)];
    const source = await openPaths(paths, LAST_FLUSH, decoder, new RecordingUi());
    expect(Object.fromEntries(await readStrings(source))).toEqual({ a: "1", b: "1" });
    expect(source.flushDoubt).toBeUndefined();
  }
});

test("after a rewrite has removed an earlier FLUSHALL from one AOF, only --replace needs IDs", async () => {
  const paths = [
    nodeWith("SET a 0; FLUSHALL; SET a 1; FLUSHALL; SET a 2"),
    nodeWith("SET b 1; FLUSHALL; SET b 2", { rewrittenAt: 150 }),
  ];
  expect(await read(paths, LAST_FLUSH)).toMatchObject({
    keys: { a: "1", b: "1" },
    warnings: [expect.stringContaining("--flush-id")],
  });
  expect((await openPaths(paths, LAST_FLUSH, decoder, new RecordingUi())).flushDoubt).toContain("--flush-id");
});

test("a repeated FLUSHALL beside a rewritten AOF raises no doubt", async () => {
  const rewritten = nodeWith("SET b 1; FLUSHALL; SET b 2", { rewrittenAt: 150 });
  const paths = [nodeWith("SET a 1; FLUSHALL; FLUSHALL"), rewritten];
  expect((await openPaths(paths, LAST_FLUSH, decoder, new RecordingUi())).flushDoubt).toBeUndefined();
});

test("a FLUSHALL needs IDs if neither the times nor the counts agree", async () => {
  // The second shard's FLUSHALL belongs to either of the first shard's.
  const paths = [
    nodeWith("SET a 0; FLUSHALL; SET a 1; FLUSHALL; SET a 2", confOf("a", TWO_SHARDS)),
    nodeWith("SET b 1; FLUSHALL; SET b 2", confOf("b", TWO_SHARDS)),
  ];
  expect(await keysOf(paths, await suggestedChoice(read(paths, LAST_FLUSH)))).toEqual({ a: "1", b: "1" });
  const shard = paths[0]! < paths[1]! ? 1 : 2; // shards are numbered by their paths
  expect(await keysOf(paths, { flushIds: [`${shard}.2`] })).toEqual({ a: "1", b: "2" });
});

test("the times of two files that end with a flush agree for one minute", async () => {
  const paths = [nodeWith("SET a 0; FLUSHALL; SET a 1; FLUSHALL"), nodeWith("SET b 1; FLUSHALL")];
  utimesSync(join(paths[0]!, INCREMENT), 1000, 1000);
  utimesSync(join(paths[1]!, INCREMENT), 940, 940);
  expect(await keysOf(paths, LAST_FLUSH)).toEqual({ a: "1", b: "1" });
  utimesSync(join(paths[1]!, INCREMENT), 939, 939);
  expect(await failureOf(read(paths, LAST_FLUSH))).toContain("ambiguous");
});

const REFILLED = `${FLUSH_3}; SET c live`;
const SKIP_2 = { flushes: 1, skippedDatabases: new Set([2]) };
const TWO_FLUSHES = { flushes: 2 };

test("--skip-db keeps the other flushes of a shard as candidates", async () => {
  const logs = [`@900; ${FLUSH_1}; @910; ${FLUSH_2}`, `@200; ${REFILLED}`];
  expect(await flushedKeys(logs, SKIP_2)).toEqual({ "db1 a": "1" });
});

test.each([FLUSH_3, `${FLUSH_3}; ${FLUSH_4}`])(
  "--skip-db does not extend --flushes 2 to another shard's older '%s'",
  async (older) => {
    const logs = [`@900; ${FLUSH_1}; ${FLUSH_2}`, `@200; ${older}`];
    // The restore's selection, not the source, leaves out the keys of database 2.
    expect(await flushedKeys(logs, { ...SKIP_2, flushes: 2 })).toEqual({ "db1 a": "1", "db2 b": "2" });
  },
);

test("a skipped flush is not reported as missing", async () => {
  const { warnings } = await read(nodeWith(`${FLUSH_1}; ${FLUSH_2}`), { ...SKIP_2, flushes: 2 });
  expect(warnings).toEqual([]);
});

test("20,000 flushes are undone between as many skipped ones", async () => {
  const logs = ["a", "b"].map((key) => `SELECT 0; SET ${key} 1; FLUSHALL; ${FLUSH_2};`.repeat(20_000));
  expect(await flushedKeys(logs, { ...SKIP_2, flushes: 40_000 })).toEqual({ a: "1", b: "1" });
});

test("a repeated flush does not hide that a shard was refilled before the last flush", async () => {
  const logs = [ACCIDENT, "@200; SET b old; FLUSHDB; FLUSHDB; SET b new"];
  expect(await failureOf(flushedKeys(logs))).toContain("ambiguous");
});

test.each<[string, string[], StopPoint]>([
  ["was repeated", ["SET a 1; FLUSHDB", "SET b 1; FLUSHDB; FLUSHDB; SET b 2"], LAST_FLUSH],
  ["is 61 s older than a skipped one", [`@200; ${REFILLED}; @261; ${FLUSH_2}`], SKIP_2],
])("--replace needs an ID for a refilled flush that %s", async (_, logs, stop) => {
  expect((await flushedPart(logs, stop)).flushDoubt).toContain("--flush-id");
});

test.each<[string, string[], StopPoint]>([
  ["a skipped one", [`${FLUSH_1}; ${FLUSH_2}`, REFILLED], { ...SKIP_2, flushes: 2 }],
  ["one in the same second", [`@200; ${FLUSH_1}; ${FLUSH_2}`, `@200; ${REFILLED}`], TWO_FLUSHES],
  ["one that is 61 s later", [`@200; ${REFILLED}; @260; ${FLUSH_1}`, `@261; ${FLUSH_2}`], TWO_FLUSHES],
  ["two later ones", [`@900; ${FLUSH_1}`, `@901; ${FLUSH_2}`, `@200; ${REFILLED}; ${REFILLED}`], TWO_FLUSHES],
  ["two without timestamps", [`${FLUSH_1}; ${FLUSH_2}`, `${REFILLED}; ${REFILLED}`], TWO_FLUSHES],
])("--flushes 2 needs IDs to undo more than two, with a refilled flush and %s", async (_, logs, stop) => {
  const choice = await suggestedChoice(flushedKeys(logs, stop));
  expect(await flushedKeys(logs, choice)).toEqual({ "db1 a": "1", "db2 b": "2", "db3 c": "3" });
});

test.each<[string, string[], StopPoint]>([
  ["has reached every shard in the same second", ["@200; SET a 1; FLUSHDB", OLDER], LAST_FLUSH],
  ["is 60 s older than a skipped one", [`@200; ${REFILLED}; @260; ${FLUSH_2}`], SKIP_2],
  ["is not known to precede a skipped one", [REFILLED, FLUSH_2], SKIP_2],
  [
    "is one of three, and 60 s older",
    [`@200; ${REFILLED}; @259; ${FLUSH_1}`, `@260; ${FLUSH_2}`],
    TWO_FLUSHES,
  ],
  ["is one of the two requested", [`${REFILLED}; ${FLUSH_1}`], TWO_FLUSHES],
  [
    "is a FLUSHALL after one shard's FLUSHDB",
    [`${REFILLED}; FLUSHALL; SET a 2`, "SET b 1; FLUSHALL; SET b 2"],
    LAST_FLUSH,
  ],
])("--replace needs no ID for a refilled flush that %s", async (_, logs, stop) => {
  expect((await flushedPart(logs, stop)).flushDoubt).toBeUndefined();
});

test("the plan lists the other flushes by time, and counts those that it omits", async () => {
  const { description } = await flushedPart([`@900; ${`${FLUSH_1};`.repeat(5)}`, `@200; ${FLUSH_2}`]);
  expect(description).toMatch(
    /not undone:\n.* 2\.1: .*\n.* 1\.3: .*\n.* 1\.4: .*\n {2}Older flushes that are not listed: 2$/,
  );
  expect(description).not.toContain("leaving out");
});

test("the annotations of replication offsets change no stop point", async () => {
  const dir = nodeWith("");
  const position = Buffer.from(`#REPL:${"a".repeat(40)}:7\r\n`);
  for (const command of "@200; SET a 1; @201; SET a 2; MULTI; DEL a; FLUSHALL; EXEC; FLUSHALL".split(";"))
    appendFileSync(join(dir, INCREMENT), Buffer.concat([position, logOf(command.trim()), position]));
  expect(await read(dir, { untilSecond: 200 })).toMatchObject({ keys: { a: "1" }, warnings: [] });
  expect(await read(dir, LAST_FLUSH)).toMatchObject({ keys: { a: "2" }, warnings: [] });
});

test("for an empty target, a shard with an older flush is read to its end", async () => {
  const paths = [nodeWith(`@205; SET c 0; ${FLUSH_1}`), nodeWith(`@200; ${FLUSH_2}; SET d 2`)];
  expect(await keysOf(paths, LAST_FLUSH)).toEqual({ c: "0", "db1 a": "1", "db2 d": "2" });
});

test.each([`ECHO slotmesh:arrived_${slotOf("b")}`, "RESTORE-ASKING b 0 value"])(
  "an import from an intact shard after the flush causes a warning: %s",
  async (record) => {
    const flushed = nodeWith(`SET a 1; FLUSHALL; ${record}`);
    expect((await read([flushed, nodeWith("SET b 1; DEL b")], LAST_FLUSH)).warnings).toEqual([
      expect.stringContaining("has imported slots since the flush"),
    ]);
    expect((await read([flushed, nodeWith("SET b 1; FLUSHALL")], LAST_FLUSH)).warnings).toEqual([]);
  },
);

test("temporary and hidden files beside a manifest are ignored", async () => {
  const dir = nodeWith("SET a 1");
  for (const prefix of ["temp-", "._"])
    writeFileSync(join(dir, `appendonlydir/${prefix}appendonly.aof.manifest`), "");
  expect(await keysOf(dir)).toEqual({ a: "1" });
});

test("the directory of a node without an AOF is explained", async () =>
  expect(await failureOf(read(tempDir(scope), LAST_FLUSH))).toContain("needs appendonly yes"));

test("the plan shows the age of an AOF without timestamps", async () => {
  const dir = nodeWith("SET a 1");
  utimesSync(join(dir, INCREMENT), 200, 200);
  expect((await read(dir)).description).toContain("(up to 1970-01-01T00:03:20Z): to its end");
});

test("an RDB file takes neither a stop point nor a second source", async () => {
  const path = join(tempDir(scope), "dump.rdb");
  writeFileSync(path, rdbOf(100, []));
  expect(await failureOf(read(path, LAST_FLUSH))).toContain("work only with AOFs");
  expect(await failureOf(read([nodeWith(""), path]))).toContain("work only with AOFs");
});

test("the flags of a stop point are validated", () => {
  const parse = (args: string): StopPoint | undefined =>
    readStopPoint(new Flags("restore", args.split(" ")), "restore");
  for (const time of ["200", "1970-01-01T00:03:20.9Z", "1970-01-01T01:03:20+01:00"])
    expect(parse(`--until ${time}`)).toEqual({ untilSecond: 200 });
  for (const time of ["1970-01-01 00:03:20 UTC", "1970-01-01T01:03:20+0100", "1969-12-31 18:33:20 -0530"])
    expect(readStopPoint(new Flags("restore", ["--until", time]), "restore")).toEqual({ untilSecond: 200 });
  expect(parse("--before-flush --flushes 2")).toEqual({ flushes: 2 });
  expect(parse("--before-flush --flush-id 1.2,2.1 --flush-id 3.1")).toEqual({
    flushIds: ["1.2", "2.1", "3.1"],
  });
  for (const args of [
    "--flush-id 1.1",
    "--before-flush --flush-id 1",
    "--before-flush --flush-id 1.1 --flushes 2",
  ])
    expect(() => parse(args)).toThrow("--flush-id");
  for (const time of ["yesterday", "2026-02-30T10:00Z", "2026-05-04T25:00Z", "2026-05-04", "1767225600000"])
    expect(() => parse(`--until ${time}`)).toThrow("--until needs a time");
  for (const args of ["--flushes 2", "--before-flush --flushes 0", "--before-flush --until 200"])
    expect(() => parse(args)).toThrow("see slotmesh restore --help");
});

const [FIRST, SECOND] = [confOf("a", TWO_SHARDS), confOf("b", TWO_SHARDS)];
/** Imports pinned database 1. */
const ARRIVING = "SELECT 1; ECHO slotmesh:arriving; SET a new";
const ARRIVED = `${ARRIVING}; SELECT 0; ECHO slotmesh:arrived_545`;
const leaving = (slot: number): string => `ECHO slotmesh:leaving_${"a".repeat(40)}_${slot}`;

test.each([
  ["is arriving", ARRIVING, leaving(545), { "db1 a": "old", "db1 b": "old" }],
  ["has arrived, and is leaving", ARRIVED, leaving(545), { "db1 a": "new" }],
  ["has arrived, and has left", ARRIVED, "ECHO slotmesh:left_545", { "db1 a": "new" }],
  ["has arrived, and is in an older AOF", ARRIVED, "", { "db1 a": "new", "db1 b": "old" }],
  [
    "stays while a key's hash slot leaves",
    "SET a 0",
    leaving(slotOf("a")),
    { a: "0", "db1 a": "old", "db1 b": "old" },
  ],
])("a pinned database that %s", async (_, target, source, expected) => {
  const nodes = [nodeWith(target, FIRST), nodeWith(`SELECT 1; MSET a old b old; ${source}`, SECOND)];
  expect(await keysOf(nodes)).toEqual(expected);
});

test("without nodes.conf, only keys of the same database overlap", async () => {
  const pinned = nodeWith("SELECT 1; SET a 1");
  expect(await keysOf([pinned, nodeWith("SET a 0")])).toEqual({ a: "0", "db1 a": "1" });
  expect(await failureOf(read([pinned, nodeWith("SELECT 1; SET a 2")]))).toContain("keys in the same slots");
});

test("--before-flush ignores the flush of a staging database", async () => {
  const dir = nodeWith(`SELECT 4; SET a 1; FLUSHDB; ${ARRIVING}; FLUSHDB`);
  expect(await keysOf(dir, LAST_FLUSH)).toEqual({ "db4 a": "1" });
});
