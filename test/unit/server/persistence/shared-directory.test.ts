// Tests cluster nodes that share a directory, each with its own cluster-config-file. The nodes must keep
// their data in separate files.
import { describe, expect, test } from "bun:test";
import { readdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, loadDump, Peer } from "../../../support/node.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();

function start(dir: string, configFile: string, directives: Readonly<Record<string, string>>): Node {
  const all = { ...directives, dir, "cluster-enabled": "yes", "cluster-config-file": configFile };
  const node = bareNode(scope, all, true);
  loadDump(node);
  if (node.config.flag("appendonly")) node.aof.begin();
  node.cluster!.start(false);
  return node;
}

/** Stores a key, and stops the node with its data on disk. */
function writeAndStop(node: Node, key: string): void {
  const peer = new Peer(node);
  expect(peer.ask("SET", key, "1")).toBe("+OK\r\n");
  if (node.aof.state === "off") expect(peer.ask("SAVE")).toBe("+OK\r\n");
  node.stop();
}

function keysOf(node: Node): string[] {
  const reply = new Peer(node).ask("KEYS", "*");
  node.stop();
  return reply.split("\r\n").filter((line) => /^\w/.test(line));
}

function removeLockFiles(dir: string): void {
  for (const name of readdirSync(dir)) if (name.endsWith(".lock")) rmSync(join(dir, name));
}

describe.each([
  ["save points", { save: "3600 1" }],
  ["SAVE only", { save: "" }],
  ["an AOF", { save: "", appendonly: "yes" }],
])("with %s", (_, directives) => {
  /** Returns a directory in which two nodes have run at the same time. */
  function usedByTwo(): string {
    const dir = tempDir(scope);
    const [a, b] = [start(dir, "a.conf", directives), start(dir, "b.conf", directives)];
    writeAndStop(a, "a");
    writeAndStop(b, "b");
    return dir;
  }

  test("each node loads its own data, whichever starts first", () => {
    const dir = usedByTwo();
    expect(keysOf(start(dir, "c.conf", directives))).toEqual([]);
    expect(keysOf(start(dir, "b.conf", directives))).toEqual(["b"]);
    expect(keysOf(start(dir, "a.conf", directives))).toEqual(["a"]);
  });

  test("each node finds its data in a backup without lock files", () => {
    const dir = usedByTwo();
    removeLockFiles(dir);
    expect(keysOf(start(dir, "b.conf", directives))).toEqual(["b"]);
    expect(keysOf(start(dir, "a.conf", directives))).toEqual(["a"]);
  });

  test("a single node keeps its data when its cluster-config-file is renamed or spelled differently", () => {
    const dir = tempDir(scope);
    writeAndStop(start(dir, "a.conf", directives), "a");
    symlinkSync(".", join(dir, "link"));
    expect(keysOf(start(dir, join(dir, "link/a.conf"), directives))).toEqual(["a"]);
    renameSync(join(dir, "a.conf"), join(dir, "renamed.conf"));
    expect(keysOf(start(dir, "renamed.conf", directives))).toEqual(["a"]);
  });
});

test("the first node keeps the configured name, and CONFIG GET names the file of each node", () => {
  const dir = tempDir(scope);
  const names = ["nodes-7000.conf", "nodes-7001.conf", join(tempDir(scope), "nodes-7001.conf")].map((file) =>
    start(dir, file, { save: "3600 1" }).config.text("dbfilename"),
  );
  expect(names).toEqual([
    "dump.rdb",
    "dump-nodes-7001.rdb",
    expect.stringMatching(/^dump-nodes-7001-[0-9a-f]{8}\.rdb$/),
  ]);
});
