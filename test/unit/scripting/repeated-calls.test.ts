// Tests that EVAL finds recent scripts by their source, and that calls do not affect each other.
import { expect, test } from "bun:test";
import { digest } from "../../../src/io/hash.ts";
import { fileScope } from "../../support/cleanup.ts";
import { bareNode, Peer } from "../../support/node.ts";

const scope = fileScope();

test("sources that differ in one byte are different scripts", () => {
  const peer = new Peer(bareNode(scope));
  for (let at = 0; at < 12; at++) {
    const same = "1".repeat(12);
    for (const digits of [same, `${same.slice(0, at)}2${same.slice(at + 1)}`, same])
      expect(peer.ask("EVAL", `return ${digits}`, 0)).toBe(`:${digits}\r\n`);
  }
});

test("EVAL caches a recent script again after SCRIPT FLUSH", () => {
  const peer = new Peer(bareNode(scope));
  peer.must("EVAL", "return 1", 0);
  peer.must("SCRIPT", "FLUSH");
  peer.must("EVAL", "return 1", 0);
  expect(peer.ask("EVALSHA", digest("sha1", "return 1"), 0)).toBe(":1\r\n");
});

test.each([
  "math.random()",
  "math.randomseed(7)",
  "cjson.encode_number_precision(3)",
  "cjson.encode_sparse_array(true)",
  "collectgarbage('setpause', 500) collectgarbage('setstepmul', 500)",
  "collectgarbage('stop')",
])("SCRIPT FLUSH undoes %s", (change) => {
  const probe = `
    for i = 1, 100000 do local garbage = {} end
    return {math.random(1e9), cjson.encode(1 / 3), (cjson.encode_sparse_array()), collectgarbage('count') < 1000,
      collectgarbage('setpause', 200), collectgarbage('setstepmul', 200)}`;
  const peer = new Peer(bareNode(scope));
  peer.must("EVAL", change, 0);
  peer.must("SCRIPT", "FLUSH");
  const reply = peer.ask("EVAL", probe, 0);
  expect(reply).toStartWith("*6");
  expect(reply).toBe(new Peer(bareNode(scope)).ask("EVAL", probe, 0));
});

test("SCRIPT FLUSH frees the compiled scripts and keeps a small interpreter", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  for (let i = 0; i < 100; i++) peer.must("SCRIPT", "LOAD", `return '${String(i).padEnd(10_000)}'`);
  peer.must("SCRIPT", "FLUSH");
  expect(node.layers.execution.scripting.facts.memoryBytes).toBeWithin(1, 100_000);
});

test("a recent script is found after the engine's memory has grown", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  for (let i = 0; i < 2; i++) peer.must("EVAL", "return 1", 0);
  expect(peer.ask("SETRANGE", "k", node.memory.bytes.length, "x")).toStartWith(":");
  expect(peer.ask("EVAL", "return 1", 0)).toBe(":1\r\n");
});

const DESCRIBE = `
local out = {}
for _, t in ipairs({KEYS, ARGV}) do
  out[#out + 1] = tostring(getmetatable(t))
  for k, v in pairs(t) do out[#out + 1] = k .. '=' .. v end
end
return {ok = table.concat(out, ' ')}`;

test.each([
  "t[1] = {}",
  "t[1] = nil",
  "t[0] = 'x'",
  "t.field = 'x'",
  "table.insert(t, 'x')",
  "setmetatable(t, {})",
  "t.field = 'x' error('failed')",
  "collectgarbage()",
])("the next script gets clean KEYS and ARGV after %s", (change) => {
  const peer = new Peer(bareNode(scope));
  const script = `for _, t in ipairs({KEYS, ARGV}) do ${change} end`;
  void peer.ask("EVAL", script, 1, "a", "b", "c"); // one script fails after its change
  expect(peer.ask("EVAL", DESCRIBE, 1, "d", "e", "f")).toBe("+nil 1=d nil 1=e 2=f\r\n");
  expect(peer.ask("EVAL", DESCRIBE, 0, "g")).toBe("+nil nil 1=g\r\n");
  void peer.ask("EVAL", script, 0);
  expect(peer.ask("EVAL", DESCRIBE, 0)).toBe("+nil nil\r\n");
});

test("an argument that exceeds lua-memory-limit fails only its own call", () => {
  const peer = new Peer(bareNode(scope, { "lua-memory-limit": "16mb" }));
  peer.must(
    "FUNCTION",
    "LOAD",
    "#!lua name=l\nredis.register_function('f', function(_, a) return #a[1] end)",
  );
  for (const call of [
    ["EVAL", "return #ARGV[1]"],
    ["FCALL", "f"],
  ]) {
    expect(peer.ask(...call, 0, "x".repeat(20 << 20))).toMatch(/^-.*memory/);
    expect(peer.ask(...call, 0, "abc")).toBe(":3\r\n");
  }
});
