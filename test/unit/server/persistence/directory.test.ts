// Tests changes to the RDB file's location at run time, and the timing of background saves.
import { expect, test } from "bun:test";
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { tempDir } from "../../../support/temp.ts";
import { bareNode, loadDump, Peer } from "../../../support/node.ts";

const scope = fileScope();
const OK = "+OK\r\n";

test("CONFIG SET dir changes the directory of later saves", () => {
  const node = bareNode(scope, { "enable-protected-configs": "yes" });
  const peer = new Peer(node);
  const old = node.persistence.directory;
  const set = (name: string, value: string): string => peer.ask("CONFIG", "SET", name, value);
  mkdirSync(`${old}/new`);
  writeFileSync(`${old}/file`, "");
  for (const [path, reason] of [
    [`${old}/nowhere`, "No such file or directory"],
    ["", "No such file or directory"],
    [`${old}/file`, "Not a directory"],
  ] as const) {
    expect(set("dir", path)).toBe(
      `-ERR CONFIG SET failed (possibly related to argument 'dir') - ${reason}\r\n`,
    );
    expect(peer.ask("CONFIG", "GET", "dir")).toEndWith(`${old}\r\n`);
  }
  expect(set("dir", "new")).toBe(OK); // Relative to the current dir.
  expect(peer.ask("CONFIG", "GET", "dir")).toEndWith(`${old}/new\r\n`);
  expect(set("dbfilename", "other.rdb")).toBe(OK);
  expect(peer.ask("SAVE")).toBe(OK);
  expect(existsSync(`${old}/new/other.rdb`)).toBe(true);
  expect(existsSync(`${old}/dump.rdb`)).toBe(false);
  expect(set("dir", "..")).toBe(OK);
  expect(peer.ask("CONFIG", "GET", "dir")).toEndWith(`${old}\r\n`);
});

test("another node can use a directory after the first node has changed its dir", () => {
  const directives = { "enable-protected-configs": "yes", save: "3600 1" };
  const node = bareNode(scope, directives, true);
  const old = node.directory;
  expect(new Peer(node).ask("SAVE")).toBe(OK);
  const next = bareNode(scope, { ...directives, dir: old }, true);
  expect(() => loadDump(next)).toThrow("the file is in use by another node");
  expect(new Peer(node).ask("CONFIG", "SET", "dir", tempDir(scope))).toBe(OK);
  loadDump(next);
});

test("with an empty dbfilename, nothing is loaded and SAVE fails", () => {
  const node = bareNode(scope, { dbfilename: "", save: "3600 1" }, true);
  loadDump(node);
  const peer = new Peer(node);
  expect(peer.ask("SET", "a", "1")).toBe(OK);
  expect(peer.ask("SAVE")).toBe("-ERR\r\n");
  expect(peer.ask("SET", "a", "2")).toBe(OK);
  expect(readdirSync(node.directory)).toEqual(["node.log"]);
});

test("setting the system clock back does not delay a save point", () => {
  const node = bareNode(scope, { save: "60 1" });
  new Peer(node).submit("SET", "a", "1");
  node.persistence.savedAtMs += 3_600_000; // The clock was one hour ahead at the last save.
  node.persistence.savedAtClockMs -= 59_000;
  node.layers.writes.cron.run();
  expect(node.persistence.saves).toBe(0);
  node.persistence.savedAtClockMs -= 2000;
  node.layers.writes.cron.run();
  expect(node.persistence.saves).toBe(1);
});

test("rdb-key-save-delay slows down a background save", async () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  peer.mustChunk("SET a 1\r\nSET b 1\r\nCONFIG SET rdb-key-save-delay 1000000000\r\nBGSAVE\r\n");
  for (let turn = 0; turn < 100; turn++) await new Promise(setImmediate);
  expect(peer.ask("INFO", "persistence")).toContain("rdb_bgsave_in_progress:1");
  expect(peer.ask("CONFIG", "SET", "rdb-key-save-delay", "0")).toBe(OK);
  await eventually(() => !node.persistence.isSaving, "the save ends");
  expect(peer.ask("INFO", "persistence")).toContain("rdb_last_bgsave_status:ok");
});
