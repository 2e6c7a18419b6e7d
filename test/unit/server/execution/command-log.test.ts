// Tests the logs behind SLOWLOG and COMMANDLOG.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

function setUp(directives: Readonly<Record<string, string>>) {
  const node = bareNode(scope, directives);
  const logged = (type: keyof typeof node.layers.execution.commandLogs): string[] =>
    node.layers.execution.commandLogs[type]
      .newest(100)
      .map(({ args }) => args.map((arg) => Buffer.from(arg).toString()).join(" "));
  return { node, peer: new Peer(node), logged };
}

test("a log lists the newest entries first, respects its limit and keeps counting IDs after a reset", () => {
  const { node, peer, logged } = setUp({ "commandlog-execution-slower-than": "0", "slowlog-max-len": "2" });
  for (const key of ["a", "b", "c"]) peer.must("GET", key);
  expect(logged("slow")).toEqual(["GET c", "GET b"]);
  peer.must("COMMANDLOG", "RESET", "slow");
  expect(node.layers.execution.commandLogs.slow.newest(9).map(({ id }) => id)).toEqual([3]);
  peer.must("CONFIG", "SET", "slowlog-max-len", 0);
  expect(logged("slow")).toEqual([]);
});

test("a threshold is inclusive, and -1 disables the log", () => {
  const { peer, logged } = setUp({
    "commandlog-request-larger-than": "28",
    "commandlog-reply-larger-than": "8",
  });
  for (const value of ["v", "vv"]) {
    peer.must("SET", "k", value);
    peer.must("GET", "k");
  }
  peer.must("CONFIG", "SET", "commandlog-request-larger-than", -1);
  expect([logged("large-request"), logged("large-reply")]).toEqual([["SET k vv"], ["GET k"]]);
});

test("a request that arrives in several chunks is measured whole", () => {
  const { node, peer } = setUp({});
  const request = `*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$2000000\r\n${"x".repeat(2e6)}\r\n`;
  for (let at = 0; at < request.length; at += 60_000) peer.mustChunk(request.slice(at, at + 60_000));
  expect(node.layers.execution.commandLogs["large-request"].newest(9)).toMatchObject([
    { value: request.length },
  ]);
});

test("long requests are truncated, and only secrets are redacted", () => {
  const { peer, logged } = setUp({ "slowlog-log-slower-than": "0" });
  expect(peer.ask("AUTH", "secret")).toStartWith("-ERR AUTH");
  peer.must("SET", "y".repeat(128), "z".repeat(200));
  for (const count of [31, 39]) peer.must("DEL", ..."x".repeat(count));
  expect(logged("slow")).toEqual([
    `DEL${" x".repeat(30)} ... (9 more arguments)`,
    `DEL${" x".repeat(31)}`,
    `SET ${"y".repeat(128)} ${"z".repeat(128)}... (72 more bytes)`,
    "AUTH (redacted)",
  ]);
});
