// Tests that a node notices when other programs delete or replace its files, and leaves harmless changes alone.
import { describe, expect, test } from "bun:test";
import * as fs from "node:fs";
import { join } from "node:path";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, loadDump, Peer } from "../../../support/node.ts";
import { type FsCalls, realFs, withFs } from "../../../support/persistence/file-systems.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
const AOF = { appendonly: "yes", save: "" };
const RDB = { save: "3600 1" };
const MANIFEST = "appendonlydir/appendonly.aof.manifest";
const BASE = "appendonlydir/appendonly.aof.1.base.rdb";
const INCREMENT = "appendonlydir/appendonly.aof.1.incr.aof";
const SHUTDOWN = { save: undefined, now: true, force: false };

function start(directives: Record<string, string>, dir = join(tempDir(scope), "data")): Node {
  fs.mkdirSync(dir, { recursive: true });
  const node = bareNode(scope, { ...directives, dir }, true);
  loadDump(node);
  if (node.config.flag("appendonly")) node.aof.begin();
  node.cluster?.start(false);
  return node;
}

/** Runs the ticks that notice a change and restore the files. */
function tick({ layers }: Node): void {
  for (let i = 0; i < 2; i++) layers.writes.cron.run();
}

async function settle(node: Node): Promise<void> {
  tick(node);
  await eventually(() => !node.aof.isRewriting && !node.persistence.isSaving);
}

async function set(node: Node, key: string): Promise<string> {
  const peer = new Peer(node);
  peer.submit("SET", key, "1");
  await eventually(() => peer.peek() !== "");
  node.aof.writer.drain(); // a `Peer` bypasses the reply barrier
  return peer.takeOutput();
}

const keysOf = (node: Node): string[] => new Peer(node).ask("KEYS", "*").match(/^\w+/gm)?.toSorted() ?? [];
const logOf = (node: Node): string => fs.readFileSync(join(node.directory, "node.log"), "utf8");
const remove = (path: string): void => fs.rmSync(path, { recursive: true });

function copyOf(path: string): string {
  const copy = join(tempDir(scope), "copy");
  fs.cpSync(path, copy, { recursive: true, preserveTimestamps: true });
  return copy;
}

/** Returns the keys with which a node would start if this one were killed now. */
const keysAfterKill = (node: Node, directives: Record<string, string> = AOF): string[] =>
  keysOf(start(directives, copyOf(node.directory)));

function replace(path: string, source = copyOf(path)): void {
  remove(path);
  fs.renameSync(source, path);
}

function replaceAndKeep(path: string): void {
  fs.renameSync(path, `${path}.old`);
  fs.cpSync(`${path}.old`, path, { recursive: true });
}

function flipLastByte(path: string): void {
  const bytes = fs.readFileSync(path);
  bytes[bytes.length - 1]! ^= 1;
  const copy = copyOf(path);
  fs.writeFileSync(copy, bytes);
  replace(path, copy);
}

const truncate = (path: string): void => fs.truncateSync(path, 10);

const DAMAGES: readonly (readonly [file: string, damage: (path: string) => void])[] = [
  ...[MANIFEST, BASE, INCREMENT].flatMap((file) =>
    [remove, truncate, flipLastByte].map((damage) => [file, damage] as const),
  ),
  [INCREMENT, replace],
  ...["appendonlydir", "."].flatMap((file) =>
    [remove, replace, replaceAndKeep].map((damage) => [file, damage] as const),
  ),
];

describe.each(DAMAGES.map(([file, damage]) => [damage.name, file, damage] as const))(
  "%s %s",
  (_, file, damage) => {
    async function damaged(): Promise<Node> {
      const node = start(AOF);
      await set(node, "a");
      damage(join(node.directory, file));
      return node;
    }

    test("the next ticks restore the AOF, and writes wait for that", async () => {
      const node = await damaged();
      tick(node);
      expect(await set(node, "b")).toBe("+OK\r\n");
      expect(keysAfterKill(node)).toEqual(["a", "b"]);
      await settle(node);
      expect(node.aof.rewriter.count).toBe(1);
    });

    test("a write survives an immediate shutdown", async () => {
      const node = await damaged();
      expect(await set(node, "b")).toBe("+OK\r\n");
      expect(await new Promise((resolve) => node.shutdown.request(SHUTDOWN, resolve))).toBeUndefined();
      expect(keysAfterKill(node)).toEqual(["a", "b"]);
    });
  },
);

test("an earlier increment is checked too, even if a rewrite begins before the check", async () => {
  const node = start(AOF);
  await set(node, "a");
  truncate(join(node.directory, INCREMENT));
  new Peer(node).must("BGREWRITEAOF");
  expect(node.shutdown.prepare(SHUTDOWN)).toBeUndefined();
  expect(keysAfterKill(node)).toEqual(["a"]);
  expect(logOf(node)).toContain(`${INCREMENT} was modified while in use`);
});

test("links, new times and modes, and exact copies of complete files cause no rewrite", async () => {
  const node = start(AOF);
  await set(node, "a");
  for (const path of [MANIFEST, BASE, INCREMENT].map((file) => join(node.directory, file))) {
    fs.linkSync(path, `${path}.link`);
    fs.utimesSync(path, 1, 1);
    fs.chmodSync(path, 0o600);
  }
  await settle(node);
  for (const file of [MANIFEST, BASE]) replace(join(node.directory, file));
  await settle(node);
  expect(logOf(node)).not.toContain("while in use");
});

test("without stable inode numbers, only a real replacement causes a rewrite", async () => {
  let inode = 0;
  const statSync = (path: string, options?: fs.StatSyncOptions): unknown => {
    const stats = realFs.statSync(path, options);
    return stats && Object.assign(stats, { ino: ++inode });
  };
  await withFs({ statSync } as FsCalls, async () => {
    const node = start({ ...AOF, ...RDB });
    await set(node, "a");
    await settle(node);
    expect(logOf(node)).not.toContain("while in use");
    replace(join(node.directory, INCREMENT));
    await set(node, "b");
    for (let i = 0; i < 2; i++) await settle(node);
    expect([node.aof.rewriter.count, keysAfterKill(node)]).toEqual([1, ["a", "b"]]);
  });
});

test.each(["everysec", "always"])(
  "%s: writes are refused until the AOF can be restored",
  async (appendfsync) => {
    const node = start({ ...AOF, appendfsync });
    new Peer(node).submit("SET", "a", "1");
    const path = join(node.directory, "appendonlydir");
    remove(path);
    fs.writeFileSync(path, "");
    tick(node);
    expect(await set(node, "b")).toStartWith("-MISCONF");
    expect(node.shutdown.prepare(SHUTDOWN)).toContain("Errors trying to SHUTDOWN");
    remove(path);
    await eventually(() => settle(node).then(() => node.aof.state === "on"));
    expect(await set(node, "c")).toBe("+OK\r\n");
    expect(keysAfterKill(node)).toEqual(["a", "c"]);
  },
);

describe.each([
  ["an AOF", AOF],
  ["snapshots", RDB],
  ["nodes.conf", { save: "", "cluster-enabled": "yes", "cluster-solo": "yes" }],
])("with %s", (_, directives) => {
  const contentOf = (dir: string): string[] =>
    fs
      .readdirSync(dir, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && entry.name !== "node.log")
      .map(({ name, parentPath }) => `${name} ${fs.readFileSync(join(parentPath, name), "latin1")}`)
      .toSorted();

  test("a deleted lock is taken again", async () => {
    const node = start(directives);
    for (const name of fs.readdirSync(node.directory))
      if (name.endsWith(".lock")) remove(join(node.directory, name));
    await settle(node);
    expect(() => start(directives, node.directory)).toThrow(
      /in use by another node|used by a different node/,
    );
    expect(node.aof.rewriter.count).toBe(0);
  });

  test("the files of a node that has taken over the path are left alone, even after it has stopped", async () => {
    const first = start(directives);
    fs.renameSync(first.directory, `${first.directory}.old`);
    const second = start(directives, first.directory);
    expect(second.shutdown.prepare(SHUTDOWN)).toBeUndefined();
    const content = contentOf(second.directory);
    await set(first, "a");
    await settle(first);
    second.stop();
    await settle(first);
    first.shutdown.prepare({ ...SHUTDOWN, force: true });
    first.stop();
    expect(contentOf(second.directory)).toEqual(content.filter((line) => !line.includes(".journal")));
  });

  test("a teardown does not bring back a deleted directory", async () => {
    const node = start(directives);
    await set(node, "a");
    remove(node.directory);
    await new Promise((resolve) => node.shutdown.request({ ...SHUTDOWN, isTeardown: true }, resolve));
    node.stop();
    expect(fs.existsSync(node.directory)).toBe(false);
  });
});

describe("dump.rdb", () => {
  async function saved(key: string, directives: Record<string, string> = RDB): Promise<Node> {
    const node = start(directives);
    await set(node, key);
    new Peer(node).must("SAVE");
    return node;
  }

  test("is saved again if it is deleted, but only with save points", async () => {
    const nodes = [await saved("a"), await saved("a", { save: "" })];
    for (const node of nodes) {
      remove(node.persistence.path);
      await settle(node);
    }
    expect(nodes.map((node) => keysAfterKill(node, RDB))).toEqual([["a"], []]);
  });

  test.each([false, true])(
    "stays if an operator has put it in place (during that save: %p)",
    async (isLate) => {
      const [node, backup] = [await saved("a"), await saved("restored")];
      remove(node.persistence.path);
      if (isLate) tick(node);
      expect(node.persistence.isSaving).toBe(isLate);
      fs.cpSync(backup.persistence.path, node.persistence.path);
      await settle(node);
      expect(node.shutdown.prepare({ ...SHUTDOWN, save: false })).toBeUndefined();
      expect(keysAfterKill(node, RDB)).toEqual(["restored"]);
    },
  );
});

describe("nodes.conf", () => {
  const CLUSTER = { save: "", "cluster-enabled": "yes" };

  test.each([remove, truncate, flipLastByte])("is written again after %p", (damage) => {
    const node = start(CLUSTER);
    const path = join(node.directory, "nodes.conf");
    for (const check of [tick, () => node.shutdown.prepare(SHUTDOWN)]) {
      damage(path);
      check(node);
      expect(fs.readFileSync(path, "utf8")).toBe(node.cluster!.nodesConf);
    }
  });

  test("a slot change survives a kill after the journal was replaced", () => {
    const node = start(CLUSTER);
    new Peer(node).must("CLUSTER", "ADDSLOTS", 1);
    replace(join(node.directory, "nodes.conf.journal"));
    new Peer(node).must("CLUSTER", "ADDSLOTS", 2);
    expect(start(CLUSTER, copyOf(node.directory)).cluster!.nodesConf).toContain(" 1-2");
  });
});
