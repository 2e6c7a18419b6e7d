// Tests that the engine reports only the modified keys that a listener needs.
import { expect, test } from "bun:test";
import { MAX_KEY_PREFIXES } from "../../../../assembly/abi.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

const LONG = "p".repeat(40);
const KEYS = ["doc:1", "doc", "user:1", "other", `${LONG}1`];

/** Returns those of KEYS that the engine reports while indexes with these prefixes exist. */
function reportedKeys(prefixes: readonly string[], isWatching = false): string[] {
  const node = bareNode(scope);
  const peer = new Peer(node);
  for (const [i, prefix] of prefixes.entries())
    peer.must("FT.CREATE", `index${i}`, "PREFIX", 1, prefix, "SCHEMA", "f", "TAG");
  if (isWatching) peer.must("WATCH", "other");
  const reported: string[] = [];
  node.layers.writes.feed.add({
    isActive: false,
    hasWatchedKeys: true,
    changed: (_, key) => void reported.push(key),
  });
  for (const key of KEYS) peer.must("HSET", key, "f", "v");
  return reported;
}

test("keys that no index covers are not reported", () => {
  expect(reportedKeys(["doc:", "user:", LONG])).toEqual(["doc:1", "user:1", `${LONG}1`]);
});

test("an empty prefix or too many prefixes make the engine report all keys", () => {
  expect(reportedKeys(["doc:", ""])).toEqual(KEYS);
  expect(reportedKeys(Array.from({ length: MAX_KEY_PREFIXES + 1 }, (_, i) => `${i}:`))).toEqual(KEYS);
});

test("a watched key is reported beside the keys of an index", () => {
  expect(reportedKeys(["doc:"], true)).toEqual(["doc:1", "other"]);
});
