// Tests the filters of SCAN and KEYS on more keys than the engine lists in one step.
import { afterEach, expect, setSystemTime, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();
afterEach(() => void setSystemTime());

const namesIn = (reply: string): string[] => (reply.match(/key:\S+/g) ?? []).toSorted();

test.each(["", "{tag}"])("only SCAN deletes expired keys, and only those that match (suffix '%s')", (tag) => {
  const peer = new Peer(bareNode(scope));
  const names = Array.from({ length: 10_000 }, (_, i) => `key:${i}${tag}`);
  peer.mustChunk(names.map((name, i) => `SET ${name} v${i % 2 === 0 ? "" : " EX 1000"}\r\n`).join(""));
  setSystemTime(Date.now() + 2_000_000);
  const matches = names.filter((name) => name.startsWith("key:1"));
  const live = names.filter((name, i) => name.startsWith("key:1") && i % 2 === 0).toSorted();
  expect(namesIn(peer.ask("KEYS", "key:1*"))).toEqual(live);
  expect(peer.ask("DBSIZE")).toBe(":10000\r\n");
  expect(namesIn(peer.ask("SCAN", 0, "MATCH", "key:1*", "COUNT", 20_000))).toEqual(live);
  expect(peer.ask("DBSIZE")).toBe(`:${names.length - matches.length + live.length}\r\n`);
  expect(namesIn(peer.ask("SCAN", 0, "TYPE", "unknown", "COUNT", 20_000))).toEqual([]);
  expect(peer.ask("DBSIZE")).toBe(":5000\r\n");
});
