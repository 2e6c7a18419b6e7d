// Tests that the files in the AOF directory stay consistent with the manifest when an fsync fails or the
// process is killed.
import { expect, test } from "bun:test";
import { readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Node } from "../../../../../src/server/node.ts";
import { fileScope } from "../../../../support/cleanup.ts";
import { eventually } from "../../../../support/eventually.ts";
import {
  failingDirectorySync,
  realFs,
  systemError,
  watchingSyncs,
  withFs,
} from "../../../../support/persistence/file-systems.ts";
import { bareNode, loadDump, Peer } from "../../../../support/node.ts";
import { tempDir } from "../../../../support/temp.ts";

const scope = fileScope();

function start(dir: string, directives = {}): Node {
  const node = bareNode(scope, { dir, appendonly: "yes", save: "", ...directives }, true);
  loadDump(node);
  node.aof.begin();
  return node;
}

test("creating appendonlydir syncs its parent directory", async () => {
  const dir = realpathSync(tempDir(scope));
  const synced: string[] = [];
  await withFs(
    watchingSyncs((path) => synced.push(path)),
    () => start(dir).stop(),
  );
  expect(synced).toContain(dir);
});

test("a new base file is kept if the manifest that lists it was renamed but could not be synced", async () => {
  const node = start(tempDir(scope));
  new Peer(node).mustChunk("SET a 1\r\nBGREWRITEAOF\r\n");
  const manifest = (): string => readFileSync(node.aof.files.manifestPath, "latin1");
  const fsync = (file: number, done: () => void): void =>
    (manifest().includes(".2.base") ? failingDirectorySync("EIO").fsync! : realFs.fsync)(file, done);
  await withFs({ fsync: fsync as typeof realFs.fsync }, async () => {
    await eventually(() => !node.aof.isRewriting);
  });
  expect(manifest()).toContain(".2.base");
  expect(node.aof.rewriter.lastSucceeded).toBe(false);
  node.stop();
  expect(new Peer(start(node.directory)).ask("GET", "a")).toBe("$1\r\n1\r\n");
});

test.each([
  ["base", 1],
  ["manifest", 2],
])(
  "a rewrite at startup whose %s cannot be synced adds no increment, and loses no later write",
  async (_, nth) => {
    const first = start(tempDir(scope));
    new Peer(first).mustChunk("INCR count\r\n".repeat(100));
    first.stop();
    const node = start(first.directory, { "auto-aof-rewrite-min-size": "1kb" });
    let directorySyncs = 0;
    const fsyncSync = (file: number): void => {
      if (realFs.fstatSync(file).isDirectory() && ++directorySyncs === nth) throw systemError("EIO");
    };
    await withFs({ fsyncSync }, () => node.aof.tick());
    expect([node.aof.rewriter.lastSucceeded, node.aof.files.manifest.increments.length]).toEqual([false, 1]);
    await eventually(() => !node.aof.isRewriting);
    expect(new Peer(node).ask("INCR", "count")).toBe(":101\r\n");
    node.stop();
    expect(new Peer(start(node.directory)).ask("GET", "count")).toBe("$3\r\n101\r\n");
  },
);

test("startup deletes the incomplete base files of a killed process, and no other files", () => {
  const dir = tempDir(scope);
  start(dir).stop();
  const files = join(dir, "appendonlydir");
  writeFileSync(join(files, "other.aof.2.base.rdb.tmp-1"), "of another node");
  const before = readdirSync(files).toSorted();
  for (const name of ["2", "received"])
    writeFileSync(join(files, `appendonly.aof.${name}.base.rdb.tmp-1`), "");
  start(dir);
  expect(readdirSync(files).toSorted()).toEqual(before);
});

test("with appendfsync always, a slot change is in nodes.conf itself when it is acknowledged", () => {
  const node = bareNode(scope, { "cluster-enabled": "yes", appendonly: "yes", appendfsync: "always" }, true);
  node.cluster!.start(false);
  expect(new Peer(node).ask("CLUSTER", "ADDSLOTSRANGE", 100, 200)).toBe("+OK\r\n");
  expect(readFileSync(join(node.directory, "nodes.conf"), "utf8")).toContain(" 100-200");
});
