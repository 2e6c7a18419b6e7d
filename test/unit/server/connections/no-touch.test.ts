// Tests CLIENT NO-TOUCH, which lets a client access keys without updating their last access time.
import { beforeEach, expect, test } from "bun:test";
import { STATE_ACCESS_CLOCK } from "../../../../assembly/abi.ts";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();
let node: Node;
let other: Peer;
let quiet: Peer;

beforeEach(() => {
  node = bareNode(scope);
  [other, quiet] = [new Peer(node), new Peer(node)];
  other.must("MSET", "k", "10", "l", "text");
  other.must("RPUSH", "list", "a", "b", "c");
  other.must("XADD", "s", "1-1", "f", "v");
  node.memory.setU32(STATE_ACCESS_CLOCK, node.memory.getU32(STATE_ACCESS_CLOCK) + 100);
});

const idleOf = (key: string): string => other.ask("OBJECT", "IDLETIME", key);

test("a NO-TOUCH client does not reset the idle time of keys, even in a pipeline or a transaction", () => {
  expect(quiet.chunk("CLIENT NO-TOUCH ON\r\nGET k\r\nMULTI\r\nLRANGE list 0 -1\r\nEXEC\r\n")).toStartWith(
    "+OK\r\n",
  );
  quiet.must("APPEND", "l", "");
  expect([idleOf("k"), idleOf("list"), idleOf("l")]).toEqual([":100\r\n", ":100\r\n", ":100\r\n"]);
  other.must("GET", "k");
  expect([idleOf("k"), idleOf("list")]).toEqual([":0\r\n", ":100\r\n"]);
});

test("TOUCH and overwriting a key still reset the idle time", () => {
  quiet.must("CLIENT", "NO-TOUCH", "ON");
  expect(quiet.ask("TOUCH", "k", "list")).toBe(":2\r\n");
  quiet.must("SET", "l", "word");
  expect([idleOf("k"), idleOf("list"), idleOf("l")]).toEqual([":0\r\n", ":0\r\n", ":0\r\n"]);
});

test("serving a blocked client uses that client's NO-TOUCH setting, not the writer's", () => {
  quiet.must("CLIENT", "NO-TOUCH", "ON");
  for (const [mode, idle] of [
    ["ON", ":100\r\n"],
    ["OFF", ":0\r\n"],
  ] as const) {
    const reader = new Peer(node);
    reader.must("CLIENT", "NO-TOUCH", mode);
    reader.must("XREAD", "BLOCK", "0", "STREAMS", "s", "$");
    quiet.must("XADD", "s", "*", "f", "v");
    expect(reader.takeOutput()).toContain("v");
    expect(idleOf("s")).toBe(idle);
  }
});

test("NO-TOUCH appears as flag T and is cleared by OFF and by RESET", () => {
  quiet.must("CLIENT", "NO-TOUCH", "ON");
  expect(quiet.ask("CLIENT", "INFO")).toContain(" flags=T ");
  quiet.must("CLIENT", "NO-TOUCH", "OFF");
  expect(quiet.ask("CLIENT", "INFO")).toContain(" flags=N ");
  quiet.must("CLIENT", "NO-TOUCH", "ON");
  quiet.must("RESET");
  quiet.must("GET", "k");
  expect(idleOf("k")).toBe(":0\r\n");
  expect(quiet.ask("CLIENT", "NO-TOUCH", "MAYBE")).toBe("-ERR syntax error\r\n");
});
