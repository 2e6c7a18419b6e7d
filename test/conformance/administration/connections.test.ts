// Compares connection, scripting, transaction and Pub/Sub commands with Redis 8.8 and Valkey 9.1.
import { describe, test } from "bun:test";
import { splitWords } from "../../../src/base/words.ts";
import { hasPeer } from "../../support/peers.ts";
import type { ClientGroup } from "../harness/client-group.ts";
import { examples } from "../harness/conformance.ts";
import { expectSameDialogue } from "../harness/dialogue.ts";
import { useServerPair } from "../harness/server-pair.ts";

const requests = (text: string) => text.split(/;\s+/).map((line) => splitWords(line)!);
const send = (group: ClientGroup, name: string, text: string) => group.send(name, ...requests(text));

/** Each module in the reply ends with its empty list of arguments. */
const HELLO_REPLY = /%7.*?modules(\\r\\n\*0|.*args\\r\\n\*0)/g;
/** The ID and time of a command log entry, and a client's address. */
const LOG_VARIABLES = /:\d+\\r\\n:\d{10}|\$\d+\\r\\n127[.\d]+:\d+/g;

describe("Redis 8.8", () => {
  const pair = useServerPair("alone");

  test.each([
    [
      "TIME is constant in a script",
      `EVAL "local us = redis.call('time')[2] for i = 1, 1e5 do end return us == redis.call('time')[2]" 0`,
    ],
    [
      "a client's own messages follow the reply",
      `CONFIG SET notify-keyspace-events KA; SUBSCRIBE c __keyspace@0__:k; PUBLISH c m; SET k v;
      EVAL "return redis.call('del', 'k')" 0; MULTI; PUBLISH c m; SET k v; EXEC`,
    ],
    [
      "tracking records the keys that a script reads",
      `CLIENT TRACKING ON; EVAL "redis.call('get', 'read')" 1 declared; SET declared 1; SET read 1`,
    ],
    [
      "full memory refuses subscriptions, but not queued reads",
      "CONFIG SET maxmemory 1; SUBSCRIBE c; MULTI; GET k; EXEC; MULTI; SET k v; EXEC; CONFIG SET maxmemory 0",
    ],
    ["CLIENT INFO has the same fields and counts", `WATCH a b; EVAL "redis.call('ping')" 0; CLIENT INFO`],
    [
      "the slow log truncates entries and has no address for a script",
      `CONFIG SET slowlog-log-slower-than 0 slowlog-entry-max-argc 3 slowlog-entry-max-string-len 10;
      EVAL "redis.call('ping')" 0; ACL DELUSER u; DEL a b c; SLOWLOG GET 4`,
    ],
  ])("%s", (_name, text) =>
    expectSameDialogue(pair.servers, { a: 3 }, (group) => {
      group.mask(HELLO_REPLY, "");
      group.mask(/\*6(\\r\\n:\d+){3}|\$\d+\\r\\n127[.\d]+:\d+/g, "");
      group.mask(/(?<!watch|tot-cmds|tot-net-in)=[\d.:-]+/g, "=");
      return send(group, "a", text);
    }),
  );
});

describe.skipIf(!hasPeer("valkey"))("Valkey 9.1", () => {
  const pair = useServerPair("alone", "valkey");

  test("COMMANDLOG records the same requests and replies", () =>
    expectSameDialogue(pair.servers, { a: 2, b: 2 }, async (group) => {
      const large = "x".repeat(2000);
      group.mask(LOG_VARIABLES, "");
      await send(
        group,
        "a",
        "CONFIG SET commandlog-request-larger-than 2029 commandlog-reply-larger-than 2009",
      );
      await group.block("b", ["BLPOP", "list", "0"]);
      await send(
        group,
        "a",
        `SET k ${large.slice(1)}; GET k; SET k ${large}; GET k; ECHO ${large}; RPUSH list ${large};
        COMMANDLOG GET -1 large-request; COMMANDLOG GET 9 LARGE-REPLY; COMMANDLOG RESET large-reply;
        COMMANDLOG LEN large-reply; COMMANDLOG LEN large-request; COMMANDLOG GET -2 x; COMMANDLOG LEN x`,
      );
    }));

  test("CLIENT LIST and CLIENT KILL select the same clients", () =>
    expectSameDialogue(pair.servers, { a: 2, b: 2, c: 2 }, async (group) => {
      group.mask(/(\$\d+\\r\\n)?id=.*? name=(\w*).*?\\n/g, "$2");
      await send(group, "a", "CLIENT SETNAME a; CLIENT SETINFO LIB-NAME lib; CLIENT SETINFO LIB-VER 1");
      await send(group, "b", "CLIENT SETNAME b; SELECT 1; CLIENT CAPA x redirect; CLIENT NO-TOUCH ON");
      await send(group, "c", "CLIENT SETNAME c; CLIENT NO-TOUCH ON; SUBSCRIBE c");
      const negatable =
        `NAME b; NAME ""; LIB-NAME lib; LIB-VER 1; DB 1; CAPA r; FLAGS N; FLAGS T; FLAGS TP; USER default;
        IP 127.0.0.1; IP 127.0.0; TYPE primary; TYPE pubsub; ADDR x; LADDR x`.split(/;\s+/);
      const others = ["SKIPME yes", "MAXAGE 1000", "IDLE 1000", "NOT-ID $a $c", "DB 1 DB 0", "FLAGS T DB 0"];
      for (const filter of [...others, ...negatable.flatMap((each) => [each, `NOT-${each}`])])
        await send(group, "a", `CLIENT LIST ID $a $b $c ${filter}`);
      await send(group, "a", "CLIENT KILL ID $a $b $c NOT-FLAGS P");
      await group.untilClosed("b");
    }));

  test("a replica redirects the same requests", async () => {
    using silentMaster = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
    await expectSameDialogue(pair.servers, { a: 2, b: 2, plain: 2 }, async (group) => {
      for (const name of ["a", "b"]) await send(group, name, "CLIENT CAPA redirect");
      await send(group, "plain", "CONFIG SET replica-serve-stale-data yes");
      await group.block("b", ["BLPOP", "list", "0"]);
      await group.exchange("a", ["MULTI"], ["GET", "k"]);
      await send(group, "plain", `REPLICAOF 127.0.0.1 ${silentMaster.port}; GET k; SET k v`);
      await send(
        group,
        "a",
        `EXEC; GET k; DBSIZE; SET k v; PUBLISH c m; EVAL "return 1" 0; EVAL "#!lua\\nreturn 1" 0; MULTI; GET k; EXEC;
        READONLY; GET k; SET k v; RESET; GET k; REPLICAOF NO ONE; SET k v`,
      );
    });
  });
});

examples(
  {
    "SCRIPT SHOW": requests(
      `SCRIPT LOAD "return 1"; SCRIPT SHOW E0E1F9FABFC9D4800C877A703B823AC0578FF8DB; SCRIPT SHOW x; SCRIPT SHOW`,
    ),
    "the Lua globals server and os":
      requests(`EVAL "return {server.call('ping'), server == redis, os.clock() > 0, (next(os, next(os))) == nil, (pcall(rawset, server, 'x', 1))}" 0;
      FUNCTION LOAD REPLACE "#!lua name=lib\\nserver.register_function('f', function() return server.call('echo', type(os.clock())) end)";
      FCALL f 0`),
  },
  "valkey",
);
