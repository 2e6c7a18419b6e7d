// Tests Upstash's script flag `allow-key-locking`, which Redis rejects and slotmesh accepts without effect.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { bareNode, Peer } from "../../support/node.ts";

const scope = fileScope();
const increment = (flags: string): string => `#!lua flags=${flags}\nreturn redis.call('incr', KEYS[1])`;

test("a script runs as it does without the flag, and its other flags apply", () => {
  const peer = new Peer(bareNode(scope));
  expect(peer.ask("EVAL", increment("allow-key-locking"), 1, "n")).toBe(":1\r\n");
  expect(peer.ask("EVAL", increment("allow-key-locking,no-writes"), 1, "n")).toContain(
    "Write commands are not allowed",
  );
  expect(peer.ask("EVAL_RO", increment("allow-key-locking"), 1, "n")).toContain("write flag");
});

test("a function accepts the flag, and FUNCTION LIST shows it", () => {
  const peer = new Peer(bareNode(scope));
  const fields = "function_name = 'one', callback = function() return 1 end, flags = { 'allow-key-locking' }";
  peer.must("FUNCTION", "LOAD", `#!lua name=library\nredis.register_function{ ${fields} }`);
  expect(peer.ask("FCALL", "one", 0)).toBe(":1\r\n");
  expect(peer.ask("FUNCTION", "LIST")).toContain("allow-key-locking");
});
