// Tests the options of DEBUG RELOAD, and invalid RDB files.
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, loadDump, Peer } from "../../../support/node.ts";
import { text } from "../../../support/rdb/rdbforms.ts";

const scope = fileScope();
const OK = "+OK\r\n";
const FAILED = "-ERR Error trying to load the RDB dump, check server logs.\r\n";

function withKey(): { peer: Peer; path: string; node: ReturnType<typeof bareNode> } {
  const node = bareNode(scope, { "enable-debug-command": "yes" });
  const peer = new Peer(node);
  expect(peer.ask("SET", "key", "value")).toBe(OK);
  return { peer, path: node.persistence.path, node };
}

test("DEBUG RELOAD replaces the dataset, or merges the file into it with MERGE NOFLUSH", () => {
  const { peer } = withKey();
  expect(peer.ask("DEBUG", "RELOAD")).toBe(OK);
  expect(peer.ask("GET", "key")).toContain("value");
  peer.must("SET", "other", "value");
  peer.must("SET", "key", "new");
  expect(peer.ask("DEBUG", "RELOAD", "NOSAVE", "NOFLUSH")).toBe(FAILED);
  expect(peer.ask("GET", "key")).toContain("new");
  expect(peer.ask("debug", "reload", "merge", "nosave", "noflush")).toBe(OK);
  expect(peer.ask("GET", "key")).toContain("value");
  expect(peer.ask("DBSIZE")).toBe(":2\r\n");
  expect(peer.ask("DEBUG", "RELOAD", "NOSAVE")).toBe(OK);
  expect(peer.ask("DBSIZE")).toBe(":1\r\n");
  expect(peer.ask("DEBUG", "RELOAD", "AGAIN")).toStartWith("-ERR DEBUG RELOAD only supports");
});

test("DEBUG RELOAD keeps the dataset if the file is missing or corrupt", () => {
  const { peer, path } = withKey();
  expect(peer.ask("DEBUG", "RELOAD", "NOSAVE")).toBe(FAILED);
  expect(peer.ask("SAVE")).toBe(OK);
  writeFileSync(path, readFileSync(path).subarray(0, -1));
  expect(peer.ask("DEBUG", "RELOAD", "NOSAVE")).toBe(FAILED);
  expect(peer.ask("GET", "key")).toContain("value");
});

test("an RDB file with a duplicate key fails the startup", () => {
  const { node, path } = withKey();
  node.keys.databases.flushAll();
  const key = [0, ...text("key"), ...text("value")];
  writeFileSync(path, Uint8Array.from([...Buffer.from("REDIS0003"), ...key, ...key, 255]));
  expect(() => loadDump(node)).toThrow(
    /Fatal error loading the DB from .*: the file contains a duplicated key/,
  );
});
