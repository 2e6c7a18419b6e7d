// Tests the effects of DEBUG subcommands on a node. test/conformance compares their replies with
// redis-server's.
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, loadDump, Peer } from "../../../support/node.ts";

const scope = fileScope();
const OK = "+OK\r\n";
const ALLOWED = { "enable-debug-command": "yes" };

test("POPULATE keeps existing keys and does not affect a snapshot in progress", async () => {
  const node = bareNode(scope, ALLOWED);
  const peer = new Peer(node);
  expect(peer.ask("DEBUG", "POPULATE", "20000")).toBe(OK);
  peer.must("SET", "more:3", "mine");
  peer.must("BGSAVE");
  expect(peer.ask("DEBUG", "POPULATE", "20000", "more", "100")).toBe(OK);
  expect(peer.ask("DBSIZE")).toBe(":40000\r\n");
  expect(peer.chunk("GET key:19999\r\nGET more:3\r\n")).toBe("$11\r\nvalue:19999\r\n$4\r\nmine\r\n");
  expect(peer.ask("GET", "more:12")).toBe(`$100\r\nvalue:12${"\0".repeat(92)}\r\n`);
  await eventually(() => !node.persistence.isSaving, "the snapshot to finish");
  const next = bareNode(scope, ALLOWED);
  copyFileSync(node.persistence.path, `${next.directory}/dump.rdb`);
  loadDump(next);
  expect(next.keys.databases.size(0)).toBe(20_001);
});

test("POPULATE aborts a transaction that watches a created key", () => {
  const node = bareNode(scope, ALLOWED);
  const [peer, watcher] = [new Peer(node), new Peer(node)];
  watcher.mustChunk("WATCH key:1\r\nMULTI\r\nPING\r\n");
  peer.must("DEBUG", "POPULATE", "2");
  expect(watcher.ask("EXEC")).toBe("*-1\r\n");
});

test("CHANGE-REPL-ID prevents a partial resync with the old replication ID", () => {
  const node = bareNode(scope, ALLOWED);
  const peer = new Peer(node);
  const psync = (request: string): string => {
    const replica = new Peer(node);
    const answer = replica.chunk(`REPLCONF capa eof capa psync2\r\n${request}\r\n`);
    return /\+(CONTINUE|FULLRESYNC) [0-9a-f]{40}/.exec(answer)?.[0] ?? answer;
  };
  const id = psync("PSYNC ? -1").slice("+FULLRESYNC ".length);
  expect(psync(`PSYNC ${id} 1`)).toBe(`+CONTINUE ${id}`);
  expect(peer.ask("DEBUG", "CHANGE-REPL-ID")).toBe(OK);
  expect(psync(`PSYNC ${id} 1`)).not.toContain("+CONTINUE");
  expect(peer.ask("INFO", "replication")).not.toContain(id);
});

test("RESERVE allocates engine address space, and rejects invalid sizes", () => {
  const node = bareNode(scope, ALLOWED);
  const peer = new Peer(node);
  const { usedBytes } = node.memory;
  expect(peer.ask("DEBUG", "RESERVE", "2147483648")).toBe(OK);
  expect(node.memory.usedBytes - usedBytes).toBe(2 ** 31);
  expect(peer.ask("SET", "a", "b".repeat(100_000))).toBe(OK);
  expect(peer.ask("DEBUG", "RESERVE", "4294967295")).toStartWith("-OOM");
  expect(peer.ask("DEBUG", "RESERVE", "x")).toStartWith("-ERR");
});

test("PAUSE-CRON suspends background tasks such as the client timeout", () => {
  const node = bareNode(scope, { ...ALLOWED, timeout: "10" });
  const [peer, silent] = [new Peer(node), new Peer(node)];
  expect(peer.ask("DEBUG", "PAUSE-CRON", "1")).toBe(OK);
  for (const client of node.clients.all()) client.lastActiveAtMs -= 60_000;
  node.layers.writes.cron.run();
  expect(silent.isClosed).toBe(false);
  expect(peer.ask("DEBUG", "PAUSE-CRON", "0")).toBe(OK);
  node.layers.writes.cron.run();
  expect(silent.isClosed).toBe(true);
});

test("SET-SKIP-CHECKSUM-VALIDATION accepts modified RESTORE payloads and RDB files", () => {
  const node = bareNode(scope, ALLOWED);
  const peer = new Peer(node);
  peer.must("SET", "k", "wrong text");
  const dumped = peer
    .ask("DUMP", "k")
    .replace(/^\$\d+\r\n/, "")
    .slice(0, -2);
  const changed = Buffer.from(dumped.replace("wrong", "right"), "latin1");
  expect(peer.ask("RESTORE", "l", "0", changed)).toContain("checksum are wrong");
  peer.must("SAVE");
  const file = readFileSync(node.persistence.path, "latin1");
  writeFileSync(node.persistence.path, file.replace("wrong", "other"), "latin1");
  expect(peer.ask("DEBUG", "RELOAD", "NOSAVE")).toStartWith("-ERR");
  expect(peer.ask("DEBUG", "SET-SKIP-CHECKSUM-VALIDATION", "1")).toBe(OK);
  expect(peer.ask("DEBUG", "RELOAD", "NOSAVE")).toBe(OK);
  expect(peer.ask("RESTORE", "l", "0", changed)).toBe(OK);
  expect(peer.ask("MGET", "k", "l")).toBe("*2\r\n$10\r\nother text\r\n$10\r\nright text\r\n");
  peer.must("DEBUG", "SET-SKIP-CHECKSUM-VALIDATION", "0");
  expect(peer.ask("RESTORE", "m", "0", changed)).toContain("checksum are wrong");
});

test("QUICKLIST-PACKED-THRESHOLD puts each large pushed element in its own node", () => {
  const peer = new Peer(bareNode(scope, ALLOWED));
  /** Returns a list's node count, which is the second byte of its DUMP payload. */
  const nodesOf = (key: string): number | undefined =>
    peer
      .ask("DUMP", key)
      .replace(/^\$\d+\r\n/, "")
      .charCodeAt(1);
  const fill = (key: string): string => peer.ask("RPUSH", key, "a", "b", "x".repeat(20), "c", "d");
  peer.must("CONFIG", "SET", "list-max-listpack-size", 4); // a shorter list is one listpack
  fill("usual");
  expect(peer.ask("DEBUG", "QUICKLIST-PACKED-THRESHOLD", "10b")).toBe(OK);
  fill("apart");
  expect(peer.ask("DEBUG", "QUICKLIST-PACKED-THRESHOLD", "4gb")).toStartWith(
    "-ERR argument must be a memory value",
  );
  expect(peer.ask("DEBUG", "QUICKLIST-PACKED-THRESHOLD", "0")).toBe(OK);
  fill("again");
  expect(["usual", "apart", "again"].map(nodesOf)).toEqual([2, 3, 2]);
  expect(peer.ask("LRANGE", "apart", "0", "-1")).toBe(peer.ask("LRANGE", "usual", "0", "-1"));
});

test("LISTPACK and QUICKLIST print the internal structure of a value", () => {
  const peer = new Peer(bareNode(scope, ALLOWED));
  peer.must("HSET", "hash", "field", "12", "f", '"\x01');
  expect(peer.ask("DEBUG", "LISTPACK", "hash")).toContain(
    [
      "elements: 4",
      ' at 6, 7 bytes: "field"',
      ' at 13, 2 bytes: "12"',
      ' at 15, 3 bytes: "f"',
      ' at 18, 4 bytes: "\\"\\x01"',
    ].join("\n"),
  );
  peer.must("CONFIG", "SET", "list-max-listpack-size", 3);
  peer.must("RPUSH", "list", "a", "b", "c", "d");
  expect(peer.ask("DEBUG", "QUICKLIST", "list")).toContain("nodes: 2\n node 0: 3 elements, 16 bytes\n");
  expect(peer.ask("DEBUG", "LISTPACK", "list")).toBe("-ERR Not a listpack encoded object.\r\n");
  expect(peer.ask("DEBUG", "QUICKLIST", "hash")).toBe("-ERR Not a quicklist encoded object.\r\n");
  expect(peer.ask("DEBUG", "LISTPACK", "nosuch")).toBe("-ERR no such key\r\n");
});

test("SET-DISABLE-DENY-SCRIPTS lets scripts call noscript commands", () => {
  const peer = new Peer(bareNode(scope, ALLOWED));
  const call = (): string => peer.ask("EVAL", "return redis.call('debug', 'jmap')", "0");
  expect(call()).toContain("-ERR This Redis command is not allowed from script");
  expect(peer.ask("DEBUG", "SET-DISABLE-DENY-SCRIPTS", "1")).toBe("+OK\r\n");
  expect(call()).not.toContain("not allowed");
});
