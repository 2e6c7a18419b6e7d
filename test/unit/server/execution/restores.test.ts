// Tests statistics and notifications of RESTORE. RESTORE has two paths: the WebAssembly engine executes
// ordinary requests directly, and the TypeScript handler executes all other requests.
import { expect, test } from "bun:test";
import { Buffer } from "node:buffer";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { listForms, payload, text } from "../../../support/rdb/rdbforms.ts";
import { type Argument, encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();
const VALUE = payload([0, ...text("value")]);
const DAMAGED = VALUE.subarray(0, -1);

const batch = (...requests: readonly (readonly Argument[])[]): Buffer =>
  Buffer.concat(requests.map((request) => encodeRequest(request)));

test("each RESTORE in a pipeline is counted once and replies in order, whichever path executes it", () => {
  const peer = new Peer(bareNode(scope));
  const replies = peer.chunk(
    batch(
      ["SET", "k", "v"],
      ["RESTORE", "a", "0", VALUE],
      ["RESTORE", "k", "0", VALUE],
      ["RESTORE", "b", "0", DAMAGED],
      ["RESTORE", "k", "100000", VALUE, "REPLACE"],
      ["RESTORE", "b", "-1", VALUE],
      ["RESTORE", "c", "0", VALUE, "IDLETIME", "5"],
      ["RESTORE-ASKING", "d", "0", VALUE],
      ["RESTORE", "b", "0"],
      ["GET", "k"],
    ),
  );
  expect(replies.split("\r\n").filter((line) => line !== "")).toEqual([
    "+OK",
    "+OK",
    "-BUSYKEY Target key name already exists.",
    "-ERR DUMP payload version or checksum are wrong",
    "+OK",
    "-ERR Invalid TTL value, must be >= 0",
    "+OK",
    "+OK",
    "-ERR wrong number of arguments for 'restore' command",
    "$5",
    "value",
  ]);
  const stats = peer.ask("INFO", "commandstats");
  expect(stats).toMatch(/cmdstat_restore:calls=6,.*rejected_calls=1,failed_calls=3/);
  expect(stats).toMatch(/cmdstat_restore-asking:calls=1,.*rejected_calls=0,failed_calls=0/);
  expect(stats).toMatch(/cmdstat_set:calls=1,/);
  expect(peer.ask("INFO", "persistence")).toContain("rdb_changes_since_last_save:5\r\n");
});

test("RESTORE of a list serves a client blocked on that key", () => {
  const node = bareNode(scope);
  const [waiting, other] = [new Peer(node), new Peer(node)];
  expect(waiting.ask("BLPOP", "l", "0")).toBe("");
  const list = payload(listForms(["a", "b"])[0]!);
  expect(other.ask("RESTORE", "l", "0", list)).toBe("+OK\r\n");
  expect(waiting.takeOutput()).toBe("*2\r\n$1\r\nl\r\n$1\r\na\r\n");
  expect(other.ask("LRANGE", "l", "0", "-1")).toBe("*1\r\n$1\r\nb\r\n");
});

test("RESTORE works inside a transaction and invalidates WATCH", () => {
  const node = bareNode(scope);
  const [watching, other] = [new Peer(node), new Peer(node)];
  watching.mustChunk(batch(["WATCH", "k"], ["MULTI"], ["GET", "k"]));
  const queued = other.chunk(
    batch(["MULTI"], ["RESTORE", "k", "0", VALUE], ["RESTORE", "k", "0", VALUE], ["GET", "k"], ["EXEC"]),
  );
  expect(queued).toEndWith("*3\r\n+OK\r\n-BUSYKEY Target key name already exists.\r\n$5\r\nvalue\r\n");
  expect(watching.ask("EXEC")).toBe("*-1\r\n");
});
