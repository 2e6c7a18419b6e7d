// Tests the limits of the script cache, of loaded code and of a script's writes.
import { expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { fileScope } from "../../support/cleanup.ts";
import { bareNode, Peer } from "../../support/node.ts";

const scope = fileScope();
const sha = (code: string): string => createHash("sha1").update(code).digest("hex");
const isCached = (peer: Peer, code: string): boolean =>
  peer.ask("SCRIPT", "EXISTS", sha(code)) === "*1\r\n:1\r\n";
const large = (n: number, length = 8000): string =>
  `local text = '${String(n).padEnd(length, "x")}' return ${n}`;
const library = (n: number): string =>
  `#!lua name=l${n}\nredis.register_function('f${n}', function() ${large(n)} end)`;

test("a node keeps the 500 newest scripts of EVAL, and all of SCRIPT LOAD", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  const [loaded, loadedLater, used, unused] = ["return -1", "return -2", "return -3", "return -4"] as const;
  peer.must("SCRIPT", "LOAD", loaded);
  for (const code of [loaded, loadedLater, used, unused]) peer.must("EVAL", code, 0);
  peer.must("SCRIPT", "LOAD", loadedLater);
  for (let n = 0; n < 600; n++) {
    expect(peer.ask("EVAL", `return ${n} -- generated`, 0)).toBe(`:${n}\r\n`);
    expect(peer.ask("EVALSHA", sha(used), 0)).toBe(":-3\r\n");
  }
  expect(peer.ask("INFO", "memory")).toContain("number_of_cached_scripts:502\r");
  expect(node.layers.base.stats.totals.evictedScripts).toBe(102);
  expect([loaded, loadedLater, unused].map((code) => isCached(peer, code))).toEqual([true, true, false]);
  expect([peer.ask("EVAL", unused, 0), isCached(peer, unused)]).toEqual([":-4\r\n", true]);
});

test("EVAL evicts large scripts only near lua-memory-limit, and no script fails", () => {
  const peer = new Peer(bareNode(scope, { "lua-memory-limit": "8mb" }));
  for (let n = 0; n < 500; n++) {
    expect(peer.ask("EVAL", large(n, 32_000), 0)).toBe(`:${n}\r\n`);
    if (n === 200 || n === 250) expect(isCached(peer, large(0, 32_000))).toBe(n === 200);
  }
});

test("loaded scripts still run when their compiled code exceeds lua-memory-limit", () => {
  const peer = new Peer(bareNode(scope, { "lua-memory-limit": "8mb" }));
  const codes = Array.from({ length: 200 }, (_, n) => large(n, 100_000));
  for (const code of codes) expect(peer.ask("SCRIPT", "LOAD", code)).toContain(sha(code));
  for (const [n, code] of codes.entries()) expect(peer.ask("EVALSHA", sha(code), 0)).toBe(`:${n}\r\n`);
});

test("lua-load-limit refuses further scripts and libraries", () => {
  const peer = new Peer(bareNode(scope, { "lua-load-limit": "20kb" }));
  const isRefused = (...request: (string | Buffer)[]) => /^-OOM .*lua-load-limit/.test(peer.ask(...request));
  expect([0, 1, 2, 0].map((n) => isRefused("SCRIPT", "LOAD", large(n)))).toEqual([false, false, true, false]);
  expect([0, 1, 2].map((n) => isRefused("FUNCTION", "LOAD", library(n)))).toEqual([false, false, true]);
  const dump = Buffer.from(
    peer
      .ask("FUNCTION", "DUMP")
      .replace(/^.*\r\n/, "")
      .slice(0, -2),
    "latin1",
  );
  expect(peer.ask("FUNCTION", "RESTORE", dump, "FLUSH")).toBe("+OK\r\n");
  peer.must("CONFIG", "SET", "lua-load-limit", "10kb");
  expect(isRefused("FUNCTION", "RESTORE", dump, "FLUSH")).toBe(true);
  peer.must("SCRIPT", "FLUSH");
  expect(isRefused("SCRIPT", "LOAD", large(2))).toBe(false);
});
