// A command that fails during a replay stops the load, unless its origin can have logged it in that state.
import { expect, test } from "bun:test";
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Node } from "../../../../../src/server/node.ts";
import { fileScope } from "../../../../support/cleanup.ts";
import { logOf } from "../../../../support/copy/synthetic-aofs.ts";
import { eventually } from "../../../../support/eventually.ts";
import { FakeTarget } from "../../../../support/migration/fake-target.ts";
import { bareNode, loadDump, Peer } from "../../../../support/node.ts";
import { copyAof } from "../../../../support/persistence/aof-copy.ts";
import { encodeRequest } from "../../../../support/resp.ts";

const scope = fileScope();
const ON = { appendonly: "yes", save: "", "enable-debug-command": "yes" };

const incrementOf = (node: Node, seq = 1): string =>
  join(node.directory, "appendonlydir", `appendonly.aof.${seq}.incr.aof`);

function nodeWith(increments: readonly Buffer[], directives = {}): Node {
  const node = bareNode(scope, { ...ON, ...directives });
  mkdirSync(join(node.directory, "appendonlydir"));
  for (const [i, content] of increments.entries()) {
    writeFileSync(incrementOf(node, i + 1), content);
    appendFileSync(
      join(node.directory, "appendonlydir/appendonly.aof.manifest"),
      `file appendonly.aof.${i + 1}.incr.aof seq ${i + 1} type i\n`,
    );
  }
  return node;
}

/** Returns another node that has loaded the AOF of `origin`. */
function restarted(origin: Node): Node {
  origin.aof.finish();
  const node = bareNode(scope, ON);
  copyAof(origin, node.directory);
  loadDump(node);
  return node;
}

test.each([
  ["RPUSH k x", "a RPUSH that fails here (WRONGTYPE"],
  ["RENAME missing other", "a RENAME that fails here (ERR no such key)"],
  [`EVALSHA ${"0".repeat(40)} 0`, "a EVALSHA that fails here (NOSCRIPT"],
])("%s stops the load at its offset", (command, cause) => {
  const before = logOf("@1; SET a 1; @2");
  const content = Buffer.concat([before, logOf(`${command}; @3; SET b 2; @4; SET c 3`)]);
  const node = nodeWith([logOf("SET k v"), content]);
  const load = (): unknown => loadDump(node);
  expect(load).toThrow(`${incrementOf(node, 2)}, at byte ${before.length}: the file contains ${cause}`);
  expect(readFileSync(incrementOf(node, 2))).toEqual(content);
});

test("a failure inside a transaction stops the load, and the step that the error names works", () => {
  const content = logOf("SET k v; MULTI; INCR k; SET a 1; EXEC; SET b 2");
  expect(() => loadDump(nodeWith([content]))).toThrow(
    /a INCR that fails .* propagation-error-behavior ignore/,
  );
  const node = nodeWith([content], { "propagation-error-behavior": "ignore" });
  loadDump(node);
  expect(new Peer(node).ask("EXISTS", "k", "a", "b")).toBe(":3\r\n");
  expect(() => loadDump(nodeWith([content], { "propagation-error-behavior": "panic" }))).toThrow("a INCR");
});

test("a script that Redis 6 has logged may fail again after its first write", () => {
  const script = "redis.call('set', 'k', 'v') redis.pcall('lpop', 'k') redis.call('incr', 'k')";
  const node = nodeWith([Buffer.concat([encodeRequest(["EVAL", script, 0]), logOf("SET after 1")])]);
  loadDump(node);
  expect(new Peer(node).ask("EXISTS", "k", "after")).toBe(":2\r\n");
});

test.each([
  ["redis.set_repl", ["EVAL", "redis.set_repl(redis.REPL_REPLICA) redis.call('set', 'key:0', 1)", "0"]],
  ["DEBUG POPULATE", ["DEBUG", "POPULATE", "1"]],
])("a node restarts although a command depends on a write that %s has not logged", (_, request) => {
  const origin = bareNode(scope, ON);
  origin.aof.begin();
  const peer = new Peer(origin);
  peer.must(...request);
  origin.aof.rotation.beginIncrement(); // as in a rewrite that does not finish
  peer.submit("RENAME", "key:0", "renamed");
  peer.submit("SET", "after", "1");
  expect(new Peer(restarted(origin)).ask("KEYS", "*")).toBe("*1\r\n$5\r\nafter\r\n");
});

test.each([false, true])(
  "a writable replica restarts although a write has ignored an expired key (rewritten since: %p)",
  async (isRewritten) => {
    const origin = bareNode(scope, ON);
    origin.aof.begin();
    const peer = new Peer(origin);
    peer.submit("CONFIG", "SET", "replica-read-only", "no", "replica-serve-stale-data", "yes");
    peer.submit("REPLICAOF", "127.0.0.1", (await FakeTarget.start(scope)).port);
    peer.submit("SET", "expired", "v", "PX", 1);
    if (isRewritten) expect(origin.aof.rewriter.runBlocking()).toBe(true);
    const expiredAtMs = Date.now() + 2;
    await eventually(() => Date.now() > expiredAtMs);
    peer.submit("SADD", "set", "member");
    peer.submit("SUNIONSTORE", "union", "expired", "set");
    peer.submit("SET", "after", "1");
    expect(new Peer(restarted(origin)).ask("EXISTS", "set", "after")).toBe(":2\r\n");
  },
);

test("the AOF gets the keys that DEBUG RELOAD NOFLUSH adds", async () => {
  const origin = bareNode(scope, ON);
  origin.aof.begin();
  const peer = new Peer(origin);
  for (const request of ["SET k v", "SAVE", "DEL k", "DEBUG RELOAD NOSAVE NOFLUSH"])
    peer.submit(...request.split(" "));
  await eventually(() => !origin.aof.isRewriting);
  peer.submit("RENAME", "k", "renamed");
  expect(new Peer(restarted(origin)).ask("GET", "renamed")).toBe("$1\r\nv\r\n");
});

test("an unlogged write excuses no earlier failure", () => {
  const content = Buffer.concat([logOf("SET k v; INCR k"), Buffer.from("#UNLOGGED-WRITES\r\n")]);
  expect(() => loadDump(nodeWith([content]))).toThrow("a INCR that fails here");
});
