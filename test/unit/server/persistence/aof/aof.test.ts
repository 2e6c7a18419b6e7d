// Tests the life cycle of a node's multi-part AOF: manual, automatic and failed rewrites, replacement of the
// dataset, shutdown before the first base file exists, and corrupt files.
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { lockFile } from "../../../../../src/io/lock.ts";
import type { Node } from "../../../../../src/server/node.ts";
import { RetryLimit } from "../../../../../src/server/persistence/aof/retry-limit.ts";
import { copyAof } from "../../../../support/persistence/aof-copy.ts";
import { withoutChecksums } from "../../../../support/persistence/aof-text.ts";
import { runFuzzer } from "../../../../support/fuzz/fuzzer.ts";
import { fileScope } from "../../../../support/cleanup.ts";
import { eventually } from "../../../../support/eventually.ts";
import { bareNode, Peer } from "../../../../support/node.ts";
import { run } from "../../../../support/process.ts";
import { repetitions } from "../../../../support/repetitions.ts";

const scope = fileScope();
const ON = { appendonly: "yes", appendfsync: "everysec", save: "" };

/** Starts a node with AOF enabled, on a copy of the AOF files of `from` if given. */
function startedNode(directives = {}, from?: Node): Node {
  const node = bareNode(scope, { ...ON, ...directives });
  if (from !== undefined) {
    from.aof.finish();
    copyAof(from, node.directory);
  }
  load(node);
  return node;
}

function load(node: Node): void {
  node.persistence.beginLoading(true, () => {});
  while (!node.persistence.continueLoading());
  node.aof.begin();
}

const names = (node: Node): string[] => readdirSync(join(node.directory, "appendonlydir")).toSorted();
const waitForRewrite = (node: Node): Promise<unknown> => eventually(() => !node.aof.isRewriting);
const digest = (node: Node): string => new Peer(node).ask("DEBUG", "DIGEST");

test("a rewrite with concurrent writes records each change exactly once", async () => {
  const node = startedNode({ "enable-debug-command": "yes" });
  const peer = new Peer(node);
  for (let i = 0; i < 5000; i++) peer.submit("INCR", `key:${i % 2500}`);
  expect(peer.ask("BGREWRITEAOF")).toContain("+Background append only file rewriting started");
  expect(peer.ask("BGREWRITEAOF")).toStartWith(
    "-ERR Background append only file rewriting already in progress",
  );
  while (node.aof.isRewriting) {
    for (let i = 0; i < 50; i++) peer.submit("INCR", `key:${(i * 97) % 2500}`);
    await new Promise(setImmediate);
  }
  expect([node.aof.rewriter.lastSucceeded, node.aof.rewriter.count]).toEqual([true, 1]);
  await eventually(() => names(node).length === 3, "the obsolete files are deleted");
  const expected = digest(node);
  expect(expected).toMatch(/^\+[0-9a-f]{40}\r\n$/);
  expect(digest(startedNode({ "enable-debug-command": "yes" }, node))).toBe(expected);
});

test("PUBLISH is not written to the AOF", () => {
  const node = startedNode({ "cluster-enabled": "no" });
  const peer = new Peer(node);
  peer.submit("PUBLISH", "channel", "alone");
  node.aof.finish();
  expect(node.aof.loggedTo).toBe(0);
  for (const request of [["MULTI"], ["PUBLISH", "channel", "first"], ["SET", "a", "1"], ["SET", "b", "2"]])
    peer.submit(...request);
  peer.submit("PUBLISH", "channel", "last");
  peer.submit("EXEC");
  node.aof.finish();
  const text = readFileSync(join(node.directory, "appendonlydir", "appendonly.aof.1.incr.aof"), "latin1");
  const words = text.split("\r\n").filter((line) => /^[A-Za-z]/.test(line));
  expect(words).toEqual(["SELECT", "MULTI", "SET", "a", "SET", "b", "EXEC"]);
});

test("aof-timestamp-enabled annotates the records that are logged while it is on", () => {
  const node = startedNode({ "aof-timestamp-enabled": "no" });
  const peer = new Peer(node);
  expect(peer.ask("SET", "before", "1")).toBe("+OK\r\n");
  expect(peer.ask("CONFIG", "SET", "aof-timestamp-enabled", "yes")).toBe("+OK\r\n");
  expect(peer.ask("SET", "after", "2")).toBe("+OK\r\n");
  node.aof.finish();
  const text = readFileSync(join(node.directory, "appendonlydir", "appendonly.aof.1.incr.aof"), "latin1");
  expect(text.match(/before|after|#TS:(?=\d{10}\r\n)/g)).toEqual(["before", "#TS:", "after"]);
});

test("a key with a past expiry time exists for later commands in the AOF, and is expired after loading", () => {
  const node = startedNode();
  const peer = new Peer(node);
  peer.submit("RPUSH", "list", "a");
  peer.submit("PEXPIREAT", "list", node.memory.nowMs + 60_000);
  peer.submit("RPUSH", "list", "b");
  peer.submit("SET", "other", "1");
  node.aof.finish();
  const path = join(node.directory, "appendonlydir", "appendonly.aof.1.incr.aof");
  const written = withoutChecksums(readFileSync(path, "latin1"));
  const past = written.replace(/(\r\n\$4\r\nlist\r\n\$13\r\n)\d{13}/, "$11000000000000");
  expect(past).not.toBe(written);
  writeFileSync(path, past, "latin1");
  const next = new Peer(startedNode({}, node));
  expect(next.ask("EXISTS", "list")).toBe(":0\r\n");
  expect(next.ask("DBSIZE")).toBe(":1\r\n");
});

test("an automatic rewrite starts when the AOF has grown, and is delayed after repeated failures", async () => {
  const node = startedNode({ "auto-aof-rewrite-min-size": "1kb" });
  const peer = new Peer(node);
  node.aof.tick();
  expect(node.aof.isRewriting).toBe(false);
  peer.submit("SET", "key", "x".repeat(2000));
  await eventually(() => node.aof.waitingBytes === 0);
  node.aof.tick();
  expect(node.aof.isRewriting).toBe(true);
  await waitForRewrite(node);
  const directory = join(node.directory, "appendonlydir");
  for (const seq of [3, 4, 5, 6])
    mkdirSync(join(directory, `appendonly.aof.${seq}.base.rdb`, "x"), { recursive: true });
  peer.submit("SET", "other", "x".repeat(9000));
  await eventually(() => node.aof.waitingBytes === 0);
  for (let failures = 1; failures <= 3; failures++) {
    node.aof.tick();
    await waitForRewrite(node);
    expect([node.aof.rewriter.lastSucceeded, node.aof.rewriter.retries.failures]).toEqual([false, failures]);
  }
  node.aof.tick();
  expect(node.aof.isRewriting).toBe(false);
  for (const seq of [3, 4, 5, 6])
    rmSync(join(directory, `appendonly.aof.${seq}.base.rdb`), { recursive: true });
  expect(peer.ask("BGREWRITEAOF")).toStartWith("+");
  await waitForRewrite(node);
  expect([node.aof.rewriter.lastSucceeded, node.aof.rewriter.retries.failures]).toEqual([true, 0]);
  expect(startedNode({}, node).keys.databases.total()).toBe(2);
});

test.each([
  ["minutes", 60_000, false],
  ["seconds for an urgent rewrite", 1000, true],
])("the retry delay doubles from the third failure on, up to 60 %s", (_, unitMs, isUrgent) => {
  const limit = new RetryLimit();
  const waits = Array.from({ length: 10 }, () => {
    limit.failed(0);
    let units = 0;
    while (!limit.allows(units * unitMs, isUrgent)) units++;
    return units;
  });
  expect(waits).toEqual([0, 0, 1, 2, 4, 8, 16, 32, 60, 60]);
  limit.reset();
  expect([limit.allows(0), limit.failures]).toEqual([true, 0]);
});

test("no data is lost if the node shuts down before the first base file of a newly enabled AOF is written", async () => {
  const node = bareNode(scope, { appendfsync: "everysec", save: "" });
  const peer = new Peer(node);
  expect(peer.ask("SET", "before", "1")).toBe("+OK\r\n");
  expect(peer.ask("CONFIG", "SET", "appendonly", "yes")).toBe("+OK\r\n");
  peer.submit("SET", "behind", "1");
  expect(node.aof.state).toBe("waiting");
  expect(node.shutdown.prepare({ save: undefined, now: true, force: false })).toBeUndefined();
  expect(startedNode({}, node).keys.databases.total()).toBe(2);
});

test("shutdown fails if the AOF buffer cannot be written, unless FORCE is given", async () => {
  const node = bareNode(scope, ON);
  const directory = join(node.directory, "appendonlydir");
  mkdirSync(directory);
  const increment = join(directory, "appendonly.aof.1.incr.aof");
  symlinkSync("/dev/full", increment);
  load(node);
  new Peer(node).submit("SET", "key", "value");
  await eventually(() => node.layers.base.conditions.aofError !== undefined, "the AOF write fails");
  const request = { save: undefined, now: true, force: false };
  expect(node.shutdown.prepare(request)).toBe("Errors trying to SHUTDOWN. Check logs.");
  expect(node.shutdown.prepare({ ...request, force: true })).toBeUndefined();
});

test("enabling AOF after a start without it continues the file sequence and deletes the old files", async () => {
  const old = startedNode();
  new Peer(old).submit("SET", "old", "1");
  old.aof.finish();
  const node = bareNode(scope, { save: "" });
  copyAof(old, node.directory);
  const peer = new Peer(node);
  peer.submit("SET", "new", "1");
  expect(peer.ask("CONFIG", "SET", "appendonly", "yes")).toContain("+OK");
  await waitForRewrite(node);
  const files = ["appendonly.aof.2.base.rdb", "appendonly.aof.2.incr.aof", "appendonly.aof.manifest"];
  await eventually(() => expect(names(node)).toEqual(files) === undefined);
});

test("an invalid manifest is not overwritten", () => {
  const node = bareNode(scope, { save: "" });
  const directory = join(node.directory, "appendonlydir");
  mkdirSync(directory);
  writeFileSync(join(directory, "appendonly.aof.manifest"), "rubbish\n");
  const peer = new Peer(node);
  expect(peer.ask("CONFIG", "SET", "appendonly", "yes")).toContain("Unable to turn on AOF");
  expect(peer.ask("BGREWRITEAOF")).toStartWith("-ERR Can't execute an AOF background rewriting");
  expect(readFileSync(join(directory, "appendonly.aof.manifest"), "utf8")).toBe("rubbish\n");
});

test("a single-file AOF that is a symbolic link still resolves after it is moved to the AOF directory", () => {
  const node = bareNode(scope, ON);
  mkdirSync(join(node.directory, "disk"));
  writeFileSync(join(node.directory, "disk", "old"), "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n");
  symlinkSync("disk/old", join(node.directory, "appendonly.aof"));
  load(node);
  expect(new Peer(node).ask("GET", "a")).toBe("$1\r\n1\r\n");
  expect(readdirSync(node.directory)).not.toContain("appendonly.aof");
});

test("a named pipe at the manifest's path causes an error instead of blocking", async () => {
  const node = bareNode(scope, ON);
  mkdirSync(join(node.directory, "appendonlydir"));
  await run(["mkfifo", join(node.directory, "appendonlydir", "appendonly.aof.manifest")]);
  expect(() => load(node)).toThrow(/appendonly\.aof\.manifest: Not a regular file/);
});

test("a named pipe at the path of an incremental file or a lock file causes an error instead of blocking", async () => {
  const node = bareNode(scope, { save: "" });
  const directory = join(node.directory, "appendonlydir");
  mkdirSync(directory);
  await run(["mkfifo", join(directory, "appendonly.aof.1.incr.aof")]);
  expect(new Peer(node).ask("CONFIG", "SET", "appendonly", "yes")).toContain("Unable to turn on AOF");
  expect(readFileSync(join(node.directory, "node.log"), "utf8")).toContain("Not a regular file");
  await run(["mkfifo", join(directory, "lock")]);
  expect(() => lockFile(join(directory, "lock"))).toThrow("Not a regular file");
});

test("the error names the path if a directory is in place of a lock file or a new incremental file", () => {
  const node = bareNode(scope, { save: "" }, true);
  const directory = join(node.directory, "appendonlydir");
  mkdirSync(join(node.directory, "dump.rdb.lock"));
  expect(new Peer(node).ask("SAVE")).toBe("-ERR\r\n");
  expect(readFileSync(join(node.directory, "node.log"), "utf8")).toContain("dump.rdb.lock: Is a directory");
  mkdirSync(join(directory, "appendonly.aof.1.incr.aof"), { recursive: true });
  writeFileSync(join(directory, "appendonly.aof.manifest"), "# no files yet\n");
  expect(() => node.aof.begin()).toThrow(/appendonly\.aof\.1\.incr\.aof: Is a directory/);
});

test("an AOF that is deleted while the node runs is recreated", async () => {
  const node = startedNode();
  const peer = new Peer(node);
  peer.submit("SET", "before", "1");
  rmSync(join(node.directory, "appendonlydir"), { recursive: true });
  peer.submit("SET", "behind", "1");
  node.layers.persistence.fileCheck.checkAll();
  expect(node.aof.state).toBe("waiting");
  await waitForRewrite(node);
  node.aof.tick();
  peer.submit("SET", "later", "1");
  expect([node.aof.state, startedNode({}, node).keys.databases.total()]).toEqual(["on", 3]);
  expect(readFileSync(join(node.directory, "node.log"), "utf8")).toContain(
    "appendonly.aof.manifest was deleted while in use",
  );
});

test("startup does not rewrite the manifest if all files exist, because the disk may be full", () => {
  const node = startedNode();
  new Peer(node).submit("SET", "key", "1");
  node.aof.finish();
  const manifest = join(node.directory, "appendonlydir", "appendonly.aof.manifest");
  const before = statSync(manifest).ino;
  node.layers.persistence.databases.reloadAof();
  expect([node.aof.state, node.keys.databases.total(), statSync(manifest).ino]).toEqual(["on", 1, before]);
});

test("after CONFIG SET dir, the manifest in the new directory is read before files are added", async () => {
  const other = startedNode();
  other.aof.finish();
  const node = startedNode({ "enable-protected-configs": "yes" });
  const peer = new Peer(node);
  for (let i = 0; i < 2; i++) {
    peer.must("BGREWRITEAOF");
    await waitForRewrite(node);
  }
  peer.must("CONFIG", "SET", "appendonly", "no");
  expect(peer.ask("CONFIG", "SET", "dir", other.directory)).toBe("+OK\r\n");
  expect(peer.ask("CONFIG", "SET", "appendonly", "yes")).toBe("+OK\r\n");
  await waitForRewrite(node);
  const files = ["appendonly.aof.2.base.rdb", "appendonly.aof.2.incr.aof", "appendonly.aof.manifest"];
  await eventually(() => expect(names(other)).toEqual(files) === undefined);
});

test("CONFIG SET dir is rejected while AOF is enabled", () => {
  const node = startedNode({ "enable-protected-configs": "yes" });
  const peer = new Peer(node);
  expect(peer.ask("CONFIG", "SET", "dir", "/tmp")).toContain("the AOF is in use");
  expect(peer.ask("CONFIG", "GET", "dir")).toContain(node.directory);
  peer.must("CONFIG", "SET", "appendonly", "no");
  expect(peer.ask("CONFIG", "SET", "dir", `${node.directory}/appendonlydir`)).toBe("+OK\r\n");
  expect(peer.ask("CONFIG", "SET", "appendonly", "yes")).toBe("+OK\r\n");
  expect(readdirSync(`${node.directory}/appendonlydir`)).toContain("appendonlydir");
});

test("CONFIG SET dir aborts a running rewrite and leaves the files in the new directory unchanged", async () => {
  const other = startedNode();
  new Peer(other).submit("SET", "key", "value");
  other.aof.finish();
  const node = bareNode(scope, { save: "", "enable-protected-configs": "yes" });
  const peer = new Peer(node);
  expect(peer.ask("BGREWRITEAOF")).toContain("rewriting started");
  expect(peer.ask("CONFIG", "SET", "dir", other.directory)).toBe("+OK\r\n");
  expect([node.aof.isRewriting, node.aof.rewriter.lastSucceeded]).toEqual([false, false]);
  await new Promise(setImmediate);
  expect(names(node)).toEqual(["appendonly.aof.manifest"]);
  expect(startedNode({}, other).keys.databases.total()).toBe(1);
});

test("when the dataset is replaced, the old AOF files stay valid until the new ones are complete", async () => {
  const node = startedNode();
  const peer = new Peer(node);
  peer.submit("SET", "old", "1");
  node.layers.writes.frame.run(() => node.layers.persistence.databases.discard(true));
  expect(startedNode({}, node).keys.databases.total()).toBe(1);
  peer.submit("MSET", "a", "1", "b", "2");
  node.layers.persistence.databases.finishLoad();
  await waitForRewrite(node);
  peer.submit("SET", "c", "3");
  expect([node.aof.state, startedNode({}, node).keys.databases.total()]).toEqual(["on", 3]);
});

test("a rewrite aborted by a full sync restarts after the replica has finished loading", async () => {
  const node = bareNode(scope, { save: "" });
  expect(new Peer(node).ask("BGREWRITEAOF")).toContain("rewriting started");
  node.layers.base.conditions.isLoadingSync.value = true;
  node.layers.writes.frame.run(() => node.layers.persistence.databases.discard(true));
  node.layers.writes.cron.run();
  expect([node.aof.isRewriting, node.aof.rewriter.isScheduled]).toEqual([false, true]);
  node.layers.base.conditions.isLoadingSync.value = false;
  node.layers.writes.cron.run();
  expect(node.aof.isRewriting).toBe(true);
  await waitForRewrite(node);
});

test("FLUSHALL during a rewrite restarts the rewrite", async () => {
  const node = startedNode();
  const peer = new Peer(node);
  for (let i = 0; i < repetitions(5000, 20_000); i++) peer.submit("SET", `key:${i}`, "value");
  node.layers.persistence.snapshots.flushBudgetUs = 0;
  peer.submit("BGREWRITEAOF");
  peer.submit("FLUSHALL");
  peer.submit("SET", "only", "one");
  expect([node.aof.isRewriting, node.aof.rewriter.isScheduled, node.aof.rewriter.retries.failures]).toEqual([
    false,
    true,
    0,
  ]);
  node.aof.tick();
  await waitForRewrite(node);
  expect([node.aof.rewriter.lastSucceeded, startedNode({}, node).keys.databases.total()]).toEqual([true, 1]);
});

test("if there is no AOF, the data loaded from the RDB file creates one", () => {
  const first = bareNode(scope);
  new Peer(first).submit("SET", "a", "1");
  first.persistence.save();
  const node = bareNode(scope, ON);
  cpSync(first.persistence.path, node.persistence.path);
  load(node);
  rmSync(node.persistence.path);
  expect(startedNode({}, node).keys.databases.total()).toBe(1);
});

test("fuzzed AOF files are either loaded or rejected", async () => {
  const cases = repetitions(150, 500);
  expect(await runFuzzer("aof", cases)).toBeGreaterThan(cases / 50);
}, 120_000);

test("a load error gives the byte offset and the cause, and suggests no repair that deletes data", () => {
  const whole = "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n";
  const loadError = (end: string): string => {
    const node = startedNode();
    node.aof.finish();
    writeFileSync(join(node.directory, "appendonlydir", "appendonly.aof.1.incr.aof"), whole + end);
    try {
      node.layers.persistence.databases.reloadAof();
    } catch (error) {
      return String(error);
    }
    return "loaded";
  };
  expect(loadError("rubbish")).toEndWith(
    "at byte 23: expected '*' at the start of a command. The file was not modified",
  );
  expect(loadError("*1\r\n$6\r\nNOSUCH\r\n")).toEndWith(
    "at byte 23: the file contains the unknown command 'NOSUCH'. The file was not modified",
  );
});
