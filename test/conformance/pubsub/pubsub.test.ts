// Compares Pub/Sub (channels, patterns and shard channels) with redis-server. Each test sends the same
// requests to both servers over several connections. Every connection must receive the same bytes, with
// messages and replies in the same order.
//
// The tests avoid two cases in which Redis's order depends on a hash table: a message that matches several
// patterns of one client, and unsubscribing from several channels without naming them.
import { describe, test } from "bun:test";
import { useServerPair } from "../harness/server-pair.ts";
import { expectSameDialogue } from "../harness/dialogue.ts";
import type { Words } from "../harness/client-group.ts";

const alone = useServerPair("alone");
const clustered = useServerPair("cluster");

const words = (text: string): Words => text.split(" ").map((word) => word.replaceAll("_", " "));
const all = (text: string): readonly Words[] => text.split("\n").map((line) => words(line.trim()));

describe("subscription confirmations and messages", () => {
  for (const protocol of [2, 3] as const)
    for (const [name, subject] of [
      ["alone", alone],
      ["cluster", clustered],
    ] as const)
      test(`match Redis's for RESP${protocol} subscribers, ${name}`, () =>
        expectSameDialogue(
          subject.servers,
          { a: protocol, b: 2, c: 3, publisher: protocol },
          async (group) => {
            await group.send("a", ...all("SUBSCRIBE x y x\nPSUBSCRIBE x* q?\nSSUBSCRIBE {s}1 {s}2\nPING"));
            await group.send("b", ...all("SUBSCRIBE x\nPING\nPING hello"));
            await group.send("c", ...all("PSUBSCRIBE [xyz] xx?\nPING hello\nSUBSCRIBE x\nGET k"));
            for (const channel of ["x", "y", "z", "xx", "", "{s}1", "\xff\r\n"])
              await group.send("publisher", ["PUBLISH", channel, "1"], ["PUBLISH", channel, ""]);
            await group.send(
              "publisher",
              ...all("SPUBLISH {s}1 m\nSPUBLISH {s}3 m\nSPUBLISH x m\nPUBLISH x"),
            );
            await group.send(
              "publisher",
              ...all("PUBSUB NUMSUB x y nope x\nPUBSUB NUMSUB\nPUBSUB NUMPAT\nPUBSUB NUMPAT 1\nPUBSUB"),
              ...all("PUBSUB SHARDNUMSUB {s}1 x\nPUBSUB SHARDNUMSUB\nPUBSUB CHANNELS x\nPUBSUB CHANNELS [z]"),
              ...all("PUBSUB SHARDCHANNELS *1\nPUBSUB CHANNELS a b\nPUBSUB NOPE\nPUBSUB SHARDCHANNELS a b"),
            );
            await group.send(
              "a",
              ...all("UNSUBSCRIBE y nope y\nPUNSUBSCRIBE nope q?\nSUNSUBSCRIBE {s}1 {s}nope"),
            );
            await group.send(
              "publisher",
              ["PUBLISH", "x", "2"],
              ["SPUBLISH", "{s}2", "2"],
              ["SPUBLISH", "{s}1", "2"],
            );
            await group.send(
              "a",
              ...all("UNSUBSCRIBE\nPUNSUBSCRIBE\nGET k\nSUNSUBSCRIBE\nGET k\nUNSUBSCRIBE"),
            );
            await group.send(
              "a",
              ...all("PUNSUBSCRIBE\nSUNSUBSCRIBE\nPING\nSUBSCRIBE\nSSUBSCRIBE\nPSUBSCRIBE"),
            );
            await group.send("publisher", ["PUBLISH", "x", "3"]);
            await group.send("b"); // make sure that b has received everything before it disconnects
            await group.disconnect("b");
            await group.send("publisher", ["PUBLISH", "x", "4"], ...all("PUBSUB CHANNELS\nPUBSUB NUMPAT"));
            await group.recordInfo("pubsub");
          },
        ));

  test("match Redis's for large messages and long pipelines", () =>
    expectSameDialogue(alone.servers, { a: 2, b: 3, c: 3, publisher: 3 }, async (group) => {
      await group.send("a", ["SUBSCRIBE", "x"]);
      await group.send("b", ["PSUBSCRIBE", "*"]);
      await group.send("c", ["SUBSCRIBE", "y"]);
      const message = (n: number): Words => ["PUBLISH", n % 3 === 0 ? "y" : "x", "m".repeat(n)];
      await group.send("publisher", ...Array.from({ length: 100 }, (_, n) => message(n)));
      await group.send("publisher", message(100_000), message(100_001));
    }));
});

describe("a subscribed connection", () => {
  const tried = all(`GET k
    SET
    NOSUCH
    CLIENT LIST
    CLIENT
    CLIENT NOSUCH
    HELLO 3
    HELLO
    PUBLISH x y
    SPUBLISH x y
    ECHO x
    ECHO
    MULTI
    PING a b
    PUBSUB NUMPAT
    COMMAND COUNT
    AUTH x
    SELECT 0
    DEBUG SLEEP 0
    READONLY
    SUBSCRIBE y
    PSUBSCRIBE y
    SSUBSCRIBE y
    UNSUBSCRIBE y
    PUNSUBSCRIBE y
    SUNSUBSCRIBE y
    PING`);
  for (const kind of ["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"])
    test(`is restricted to a few commands in RESP2 but not in RESP3: ${kind}`, () =>
      expectSameDialogue(alone.servers, { old: 2, back: 3, other: 2 }, async (group) => {
        await group.send("old", [kind, "x"], ...tried);
        await group.send("back", [kind, "x"], ["GET", "k"], ["HELLO", "2", "SETNAME", "n"], ...tried);
        await group.send("other", ["PUBLISH", "x", "1"], ["SPUBLISH", "x", "1"]);
        await group.send("old", ["RESET"], ["GET", "k"], ["PING"]);
        await group.send("back", ["RESET"], ["GET", "k"], ["PING"]);
        await group.send("other", ["PUBLISH", "x", "1"], ["SPUBLISH", "x", "1"]);
      }));

  test("receives its own message before the PUBLISH reply", () =>
    expectSameDialogue(alone.servers, { self: 3, other: 3 }, async (group) => {
      await group.send("other", ["SUBSCRIBE", "x"]);
      await group.send(
        "self",
        ...all("SUBSCRIBE x\nPSUBSCRIBE ?\nSSUBSCRIBE x\nPING\nPUBLISH x 1\nSPUBLISH x 2\nPING\nPUBLISH x 3"),
      );
    }));

  test("receives messages regardless of CLIENT REPLY", () =>
    expectSameDialogue(alone.servers, { self: 3, old: 2, other: 2 }, async (group) => {
      await group.send(
        "self",
        ...all("SUBSCRIBE x\nCLIENT REPLY OFF\nPUBLISH x 1\nSUBSCRIBE y\nPING\nCLIENT REPLY ON\nPUBLISH x 2"),
        ...all("CLIENT REPLY SKIP\nPUBLISH x 3\nPING\nCLIENT REPLY SKIP\nUNSUBSCRIBE y\nPING"),
      );
      await group.send("old", ...all("CLIENT REPLY SKIP\nSUBSCRIBE x\nPING"));
      await group.send("other", ["PUBLISH", "x", "4"]);
      await group.send("old", ...all("RESET\nCLIENT REPLY OFF\nSUBSCRIBE x y\nPING\nUNSUBSCRIBE x y\nRESET"));
    }));

  test("receives confirmations inside the EXEC reply when it subscribes in a transaction", () =>
    expectSameDialogue(alone.servers, { a: 2, b: 3, other: 2 }, async (group) => {
      await group.send("other", ["SUBSCRIBE", "x"]);
      await group.send("b", ["SUBSCRIBE", "z"]);
      for (const connection of ["a", "b"]) {
        await group.send(connection, ...all("MULTI\nSUBSCRIBE x\nPSUBSCRIBE y*\nPING\nEXEC\nPING"));
        await group.send(connection, ...all("UNSUBSCRIBE x\nPUNSUBSCRIBE y*"));
        await group.send(connection, ...all("MULTI\nPUBLISH x 1\nGET k\nUNSUBSCRIBE x\nPUBLISH x 2\nEXEC"));
      }
    }));
});

test("CLIENT LIST, CLIENT KILL and INFO identify subscribers", async () => {
  await expectSameDialogue(alone.servers, { a: 2, b: 3, other: 2 }, async (group) => {
    await group.send("a", ...all("SUBSCRIBE x y\nSSUBSCRIBE s"));
    await group.send("b", ["PSUBSCRIBE", "x*"], ["CLIENT", "INFO"]);
    await group.recordInfo("pubsub");
    await group.send("other", ["CLIENT", "KILL", "TYPE", "pubsub"], ["CLIENT", "LIST", "TYPE", "pubsub"]);
    await group.send("other", ["PUBLISH", "x", "1"], ["PUBSUB", "NUMPAT"]);
    await group.recordInfo("pubsub");
  });
});

test("patterns match bytes, not characters", () =>
  expectSameDialogue(alone.servers, { a: 2, publisher: 2 }, async (group) => {
    const patterns = ["h?llo", "h[^e]llo", "h[a-c]llo", "\\*", "*\xff", "[\x80-\xff]*", ""];
    for (const pattern of patterns) {
      await group.send("a", ["PSUBSCRIBE", pattern]);
      for (const channel of ["hello", "hallo", "hllo", "*", "a\xff", "\x90x", "", "\\*"])
        await group.send("publisher", ["PUBLISH", channel, "m"]);
      await group.send("a", ["PUNSUBSCRIBE", pattern]);
    }
  }));

describe("tracking invalidations redirected to a RESP2 connection", () => {
  test("arrive on __redis__:invalidate if the connection has any subscription", () =>
    expectSameDialogue(alone.servers, { reader: 2, reader3: 3, old: 2, other: 2 }, async (group) => {
      for (const connection of ["reader", "reader3"])
        await group.send(
          connection,
          ["CLIENT", "TRACKING", "ON", "REDIRECT", "$old"],
          ["MGET", "k", "l", "m"],
        );
      await group.send("other", ["SET", "k", "1"]);
      await group.send("old", ["SUBSCRIBE", "__redis__:invalidate"]);
      await group.send(
        "other",
        ["SET", "l", "1"],
        ["SET", "l", "2"],
        ["PUBLISH", "__redis__:invalidate", "x"],
      );
      await group.send("reader", ["GET", "l"], ["SET", "l", "3"]);
      await group.send("old", ["SUBSCRIBE", "else"], ["UNSUBSCRIBE", "__redis__:invalidate"]);
      await group.send("other", ["SET", "m", "1"], ["FLUSHALL"]);
      await group.send("old", ["UNSUBSCRIBE", "else"]);
      await group.send("reader", ["GET", "l"]);
      await group.send("other", ["SET", "l", "1"]);
    }));

  test("also arrive in BCAST mode", () =>
    expectSameDialogue(alone.servers, { reader: 2, old: 2, other: 2 }, async (group) => {
      await group.send("old", ["SUBSCRIBE", "__redis__:invalidate"]);
      await group.send("reader", ["CLIENT", "TRACKING", "ON", "BCAST", "REDIRECT", "$old"]);
      await group.send("other", ["SET", "l", "1"], ["MSET", "b", "1", "a", "1"]);
    }));
});
