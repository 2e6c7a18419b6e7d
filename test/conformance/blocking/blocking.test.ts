// Tests blocking commands. Each scenario runs with several connections against redis-server and against
// slotmesh, and each connection must receive the same bytes from both.
import { describe, test } from "bun:test";
import { freePort } from "../../support/ports.ts";
import { variants } from "../../support/repetitions.ts";
import { useServerPair } from "../harness/server-pair.ts";
import { usePinnedSubject } from "../harness/pinned.ts";
import { type DialogueServers, expectSameInBothProtocols } from "../harness/dialogue.ts";
import { ClientGroup, type Words } from "../harness/client-group.ts";

const pair = useServerPair("alone");
const pinned = usePinnedSubject();
const clustered = useServerPair("cluster");

const words = (line: string): Words => line.split(" ");
const all = (lines: string): Words[] => lines.split("; ").map(words);

const same = (
  dialogue: (group: ClientGroup) => Promise<void>,
  servers: DialogueServers = { ...pair.servers, pinned },
): Promise<void> =>
  expectSameInBothProtocols(
    servers,
    (protocol) => ({ a: protocol, b: protocol, c: protocol, d: 2 }),
    dialogue,
  );

const TIMEOUTS = [
  "0",
  "-1",
  "-0.0001",
  "-0.001",
  "-0.002",
  "0.001",
  "x",
  "",
  "1e-30",
  "inf",
  "-inf",
  "nan",
  "9223372036854775807",
  "9223372036854775",
  "9223372036854774",
  "1e300",
  "1e5000",
  "0x1",
  " 1",
  "+1",
  "1.",
  ".001",
];

describe("blocking commands that return immediately", () => {
  test("available elements are popped, and wrong types and invalid arguments are rejected", () =>
    same(async (group) => {
      for (const lines of [
        "RPUSH l 1 2 3 4 5 6 7 8; BLPOP l 0; BRPOP l 0; BLPOP n l m 0; BLMPOP 0 1 l LEFT; BLMPOP 0 2 n l RIGHT COUNT 2; LRANGE l 0 -1",
        "BLMOVE l m LEFT RIGHT 0; BLMOVE l m RIGHT LEFT 0; LRANGE m 0 -1; BRPOPLPUSH m m 0; BRPOPLPUSH m l 0; BLMPOP 0 2 l m LEFT COUNT 10; DBSIZE",
        "RPUSH l 1; BRPOPLPUSH l l 0; BLMOVE l l LEFT LEFT 0; BLPOP l 0; EXISTS l",
        "ZADD z 1 a 2.5 b 3 c inf d -inf e 1e30 f 7 g; BZPOPMIN z 0; BZPOPMAX z 0; BZPOPMIN n z 0; BZMPOP 0 1 z MIN; BZMPOP 0 2 n z MAX COUNT 2; ZRANGE z 0 -1; BZPOPMAX z 0; EXISTS z",
        "SET s 1; RPUSH l 1; ZADD z 1 1; BLPOP n s 0; BLPOP s l 0; BLPOP l s 0; RPUSH l 1; BLPOP z l 0; BZPOPMIN l z 0; BZMPOP 0 2 n s MIN; BLMPOP 0 1 z LEFT",
        "BLMOVE s l LEFT LEFT 0; BLMOVE l s LEFT LEFT 0; BRPOPLPUSH s l 0; BRPOPLPUSH l z 0; LRANGE l 0 -1",
        "BLMOVE l m UP LEFT 0; BLMOVE l m LEFT DOWN x; BLMOVE l m left right x; BLMPOP 0 0 l LEFT; BLMPOP 0 x l LEFT; BLMPOP x 0 l LEFT; BLMPOP 0 1 l UP; BLMPOP 0 1 l LEFT COUNT 0",
        "BLMPOP 0 1 l LEFT COUNT; BLMPOP 0 1 l LEFT COUNT x; BLMPOP 0 3 l LEFT; BLMPOP 0 1 l LEFT COUNT 1 COUNT 1; BLMPOP 0 1 l LEFT BY 1; BZMPOP 0 1 z LEFT; BZMPOP 0 1 z MIN COUNT -1; BZMPOP 0 9 z MIN",
        "BLPOP; BLPOP l; BZPOPMIN z; BLMOVE l m LEFT RIGHT; BRPOPLPUSH l m; BLMPOP 0 1 l; BZMPOP 0 1",
      ])
        await group.send("a", ...all(lines));
    }));

  for (const name of ["BLPOP n", "BZPOPMAX n", "BRPOPLPUSH n m", "BLMOVE n m LEFT RIGHT"])
    test(`${name}: unusual and invalid timeouts are parsed as in Redis`, () =>
      same(async (group) => {
        for (const timeout of TIMEOUTS) await group.send("a", ["MULTI"], [...words(name), timeout], ["EXEC"]);
      }));

  test("commands do not block inside a transaction", () =>
    same(async (group) => {
      await group.send(
        "a",
        ...all(
          "MULTI; BLPOP n 0; BRPOPLPUSH n m 0; BLMOVE n m LEFT LEFT 1; BLMPOP 0 1 n LEFT; BZPOPMIN n 0; BZMPOP 0 1 n MIN; WAIT 3 0; EXEC",
        ),
        ...all("MULTI; RPUSH l 1 2; BLPOP l 0; BRPOPLPUSH l m 0; BLPOP m 0; BLPOP m 0; EXEC"),
      );
    }));
});

describe("a blocked client", () => {
  const waits = [
    ["BLPOP k 0", "RPUSH k 1 2 3"],
    ["BRPOP j k 0", "RPUSH k 1 2 3"],
    ["BLMPOP 0 2 j k LEFT", "RPUSH k 1 2 3"],
    ["BLMPOP 0 2 k j RIGHT COUNT 2", "RPUSH k 1 2 3"],
    ["BLMOVE k m LEFT RIGHT 0", "RPUSH k 1 2 3"],
    ["BRPOPLPUSH k m 0", "RPUSH k 1 2 3"],
    ["BRPOPLPUSH k k 0", "RPUSH k 1 2 3"],
    ["BZPOPMIN j k 0", "ZADD k 1 a 2.5 b 3 c"],
    ["BZPOPMAX k 0", "ZADD k 1 a 2.5 b 3 c"],
    ["BZMPOP 0 2 j k MIN", "ZADD k 1 a 2.5 b 3 c"],
    ["BZMPOP 0 1 k MAX COUNT 9", "ZADD k 1 a 2.5 b 3 c"],
  ] as const;
  for (const [wait, write] of waits)
    test(`${wait} is served by ${write}`, () =>
      same(async (group) => {
        await group.block("a", words(wait), ["PING"], ["GET", "nope"]);
        await group.send("b", words(write), ["TYPE", "k"], ["TYPE", "m"], ["DBSIZE"]);
        await group.send("a", ["LRANGE", "m", "0", "-1"]);
      }));

  // Outside a soak: a list pop, a move and a sorted set pop.
  for (const [wait, write] of variants(waits, 2, 4, 7)) {
    test(`${wait} ignores other types and short-lived keys, and is served by RENAME, COPY, SWAPDB and MOVE`, () =>
      same(async (group) => {
        const isList = write.startsWith("RPUSH");
        await group.block("a", words(wait));
        await group.send("b", ["SET", "k", "1"], ["DEL", "k"], ["HSET", "k", "f", "1"], ["DEL", "k"]);
        await group.send("b", words(isList ? "ZADD k 1 a" : "RPUSH k a"), ["DEL", "k"]);
        await group.send("b", ["MULTI"], words(write), ["DEL", "k"], ["EXEC"]);
        await group.send("b", ["MULTI"], words(write), ["SET", "k", "1"], ["EXEC"], ["DEL", "k"]);
        await group.send("b", words(write.replace(" k ", " other ")), ["RENAME", "other", "k"]);
        await group.untilBlockedCount();
        await group.send("b", ["FLUSHALL"]);
        await group.block("a", words(wait));
        await group.send("b", words(write.replace(" k ", " other ")), ["COPY", "other", "k"]);
        await group.untilBlockedCount();
        await group.send("b", ["FLUSHALL"]);
        await group.block("a", words(wait));
        await group.send(
          "b",
          ["SELECT", "1"],
          words(write),
          ["SWAPDB", "0", "1"],
          ["FLUSHALL"],
          ["SELECT", "0"],
        );
        await group.block("a", words(wait));
        await group.send(
          "b",
          ["SELECT", "1"],
          words(write),
          ["MOVE", "k", "0"],
          ["FLUSHALL"],
          ["SELECT", "0"],
        );
      }));
  }

  // Outside a soak: one command of each family.
  for (const [wait, write] of variants(waits, 0, 3, 4, 5, 8, 9)) {
    test(`${wait} is unblocked by its timeout and by CLIENT UNBLOCK`, () =>
      same(async (group) => {
        const short = wait.replace(/ 0$/, " 0.01").replace(/MPOP 0/, "MPOP 0.01");
        await group.send("a", words(short), ["PING"]);
        await group.block("a", words(wait), ["PING"]);
        await group.send("b", ["CLIENT", "UNBLOCK", "$a"], ["CLIENT", "UNBLOCK", "$a"], words(write), [
          "DEL",
          "k",
        ]);
        await group.block("a", words(wait), ["PING"]);
        await group.send("b", ["CLIENT", "UNBLOCK", "$a", "TIMEOUT"]);
        await group.block("a", words(wait), ["PING"]);
        await group.send("b", ["CLIENT", "UNBLOCK", "$a", "ERROR"]);
        await group.send("b", ["CLIENT", "UNBLOCK", "$a", "ERROR"], ["CLIENT", "UNBLOCK", "9999"]);
      }));
  }
});

describe("several blocked clients", () => {
  test("clients are served in the order in which they blocked", () =>
    same(async (group) => {
      for (const name of ["b", "a", "c"]) await group.block(name, words("BLPOP k 0"));
      await group.send(
        "d",
        words("RPUSH k 1 2"),
        words("LLEN k"),
        words("RPUSH k 3 4 5"),
        words("LRANGE k 0 -1"),
      );
    }));

  test("clients can block on the same key for a list and for a sorted set", () =>
    same(async (group) => {
      await group.block("a", words("BZPOPMIN k 0"));
      await group.block("b", words("BLPOP k 0"));
      await group.block("c", words("BZPOPMAX k 0"));
      await group.send("d", words("RPUSH k 1"), words("ZADD k 1 a 2 b"), words("EXISTS k"));
    }));

  const BEFORE = ["XADD k 0-1 f v", "XGROUP CREATE k g 0 MKSTREAM", "RPUSH k 1", "SET k 1"] as const;
  const OVERWRITES = [
    "ZRANGESTORE k z 0 -1",
    "ZUNIONSTORE k 1 z",
    "RENAME z k",
    "COPY z k REPLACE",
    "SORT z STORE k",
  ] as const;
  const OTHERS = ["XREAD BLOCK 0 STREAMS other $", "BLPOP other 0"].flatMap((other) => [
    [other, false] as const,
    [other, true] as const,
  ]);
  test("overwriting a key with another type serves clients as in Redis, with and without a blocked XREAD on another key", () =>
    same(async (group) => {
      for (const before of variants(BEFORE, 0)) {
        for (const overwrite of OVERWRITES) {
          for (const [other, isInTransaction] of OTHERS) {
            await group.send("d", ["FLUSHALL"], ...all("ZADD z 1 1 2 2"));
            await group.block("a", words(overwrite.startsWith("SORT") ? "BLPOP k 0" : "BZPOPMIN k 0"));
            await group.block("b", words(other));
            const first = [words(before), words(overwrite)];
            await group.send("d", ...(isInTransaction ? [["MULTI"], ...first, ["EXEC"]] : first));
            await group.send("d", ...all("TYPE k; DEL k z; ZADD k 1 1; DEL k; RPUSH k 1; DEL k"));
            await group.send("d", ...all("XADD other 0-1 f v; DEL other; RPUSH other 1"));
          }
        }
      }
    }));

  test("keys are served in the order in which they were created", () =>
    same(async (group) => {
      await group.block("a", words("BLPOP k1 k2 k3 0"));
      await group.send(
        "d",
        ...all("MULTI; RPUSH k3 c; RPUSH k1 a; RPUSH k2 b; EXEC; EXISTS k1 k2 k3 k l m; FLUSHALL"),
      );
      await group.block("a", words("BLPOP k1 k2 k3 0"));
      await group.block("b", words("BLPOP k2 k3 0"));
      await group.send(
        "d",
        ...all(
          "MULTI; RPUSH k2 b; RPUSH k3 c; RPUSH k1 a; LPUSH k2 z; EXEC; EXISTS k1 k2 k3 k l m; FLUSHALL",
        ),
      );
    }));

  test("a served BLMOVE serves the client that is blocked on its destination", () =>
    same(async (group) => {
      await group.block("a", words("BLMOVE k l LEFT RIGHT 0"));
      await group.block("b", words("BLMOVE l m LEFT RIGHT 0"));
      await group.block("c", words("BLPOP m 0"));
      await group.send("d", ...all("RPUSH k 1 2; EXISTS k l m; LRANGE k 0 -1; FLUSHALL"));
      await group.block("a", words("BRPOPLPUSH k k 0"));
      await group.block("b", words("BLPOP k 0"));
      await group.send("d", ...all("RPUSH k 1; EXISTS k; FLUSHALL"));
      await group.block("a", words("BLMOVE k s LEFT RIGHT 0"));
      await group.block("b", words("BLPOP k 0"));
      await group.send("d", ...all("SET s 1; RPUSH k 1 2; LRANGE k 0 -1"));
    }));

  test("a client that disconnects or is killed is not served", () =>
    same(async (group) => {
      await group.block("a", words("BLPOP k 0"));
      await group.block("b", words("BLPOP k 0"));
      await group.block("c", words("BLPOP k 0"));
      await group.disconnect("a");
      await group.send("d", ["CLIENT", "KILL", "ID", "$b"]);
      await group.send("d", words("RPUSH k 1 2"), words("LRANGE k 0 -1"));
    }));

  test("CLIENT REPLY applies to blocked commands, and pipelined requests run after the client is unblocked", () =>
    same(async (group) => {
      await group.block("a", words("CLIENT REPLY OFF"), words("BLPOP k 0"), words("CLIENT REPLY ON"));
      await group.block(
        "b",
        words("CLIENT REPLY SKIP"),
        words("BLPOP k 0"),
        words("BLPOP k 0"),
        words("PING"),
      );
      await group.send("d", words("RPUSH k 1 2 3 4"));
      await group.untilBlockedCount();
      await group.send("d", words("LRANGE k 0 -1"));
    }));

  test("a write pipelined after a blocking command serves other blocked clients", () =>
    same(async (group) => {
      await group.block("a", words("BLPOP k 0"), words("RPUSH l 1"), words("BLPOP m 0"));
      await group.block("b", words("BLPOP l 0"), words("RPUSH m 2"));
      await group.send("d", words("RPUSH k 0"));
      await group.untilBlockedCount();
    }));

  test("serving a blocked client invalidates watched and tracked keys", () =>
    same(async (group) => {
      await group.connect("e", 3);
      await group.send("e", ...all("CLIENT TRACKING ON; LRANGE k 0 -1; LRANGE l 0 -1"));
      await group.block("a", words("BLMOVE k l LEFT LEFT 0"));
      await group.exchange("b", ...all("WATCH l; MULTI; PING"));
      await group.exchange("c", ...all("WATCH k; MULTI; PING"));
      await group.send("d", words("RPUSH k 1"));
      await group.exchange("b", ["EXEC"]);
      await group.exchange("c", ["EXEC"]);
      await group.send("e", ...all("LRANGE l 0 -1"));
      await group.block("a", words("BLPOP k 0"));
      await group.exchange("b", ...all("WATCH k; MULTI; RPUSH k 1; PING; EXEC"));
    }));

  test("serving a blocked client publishes keyspace notifications", () =>
    same(async (group) => {
      await group.connect("e", 2);
      await group.send("d", ...all("CONFIG SET notify-keyspace-events KEA"));
      await group.subscribe("e", ["PSUBSCRIBE", "__key*"]);
      await group.block("a", words("BLMOVE k l LEFT LEFT 0"));
      await group.block("b", words("BZMPOP 0 1 z MIN"));
      await group.block("c", words("BLPOP l 0"));
      await group.send(
        "d",
        ...all("MULTI; RPUSH k 1 2; ZADD z 1 a; EXEC; BLPOP k 0; RPUSH m 1; BLMPOP 0 1 m LEFT"),
      );
      await group.send("d", ["CONFIG", "SET", "notify-keyspace-events", ""]);
      await group.subscribe("e", ["PUNSUBSCRIBE"]);
    }));

  test("INFO statistics and MONITOR report blocked commands as in Redis", () =>
    same(async (group) => {
      await group.connect("m", 2);
      await group.send("d", ["CONFIG", "RESETSTAT"]);
      await group.send("m", ["MONITOR"]);
      await group.block("a", words("BLPOP k 0"));
      await group.block("b", words("BLMOVE k s LEFT LEFT 0"));
      await group.recordInfo("blocked_clients:");
      await group.send("d", ...all("SET s 1; RPUSH k 1 2"));
      await group.recordInfo("blocked_clients:");
      for (const name of ["blpop", "blmove", "lpop", "lmove"])
        await group.recordInfo(`cmdstat_${name}:`, /usec=\d+,|usec_per_call=[^,]*,/g);
      await group.recordInfo("errorstat_WRONGTYPE");
      await group.send("m", ["PING"]);
      group.mask(/\+\d+\.\d+ \[(\d+) [\d.:]+\]/g, "<$1>");
    }));
});

describe("blocked clients and changes of the server's state", () => {
  test("a list that expires before the end of the transaction that created it does not serve a client", () =>
    same(async (group) => {
      await group.block("a", ["BLPOP", "l", "0"]);
      await group.exchange("b", ...all("MULTI; RPUSH l 1; PEXPIRE l 20; DEBUG SLEEP 0.05; EXEC"));
      await group.recordMatch(["CLIENT", "LIST", "ID", "$a"], /(flags=\S+)/);
      await group.exchange("b", ...all("EXISTS l; RPUSH l 2"));
      await group.untilBlockedCount();
    }));

  test("CLIENT PAUSE WRITE lets blocked clients time out, and delays the writes that would serve them", () =>
    same(async (group) => {
      await group.block("a", words("BLPOP k 1"));
      await group.send("d", words("CLIENT PAUSE 100000 WRITE"));
      await group.untilBlockedCount();
      await group.send("d", words("CLIENT UNPAUSE"));
      await group.block("a", words("BLPOP k 0"));
      await group.send("d", words("CLIENT PAUSE 100000 WRITE"));
      await group.block("b", words("RPUSH k 1"));
      await group.send("d", words("CLIENT UNPAUSE"));
      await group.untilBlockedCount();
    }));

  test("blocked clients are disconnected when the server becomes a replica", () =>
    same(async (group) => {
      await group.block("a", words("BLPOP k 0"));
      await group.block("b", words("WAIT 5 0"));
      await group.send("d", words(`REPLICAOF 127.0.0.1 ${await freePort()}`));
      await group.untilClosed("a");
      await group.untilClosed("b");
      await group.send("d", words("REPLICAOF NO ONE"));
    }));

  test("clients are unblocked when their slot is unassigned or the cluster goes down", () =>
    same(async (group) => {
      await group.send("d", words("CONFIG SET cluster-require-full-coverage no"));
      await group.block("a", words("BLPOP k 0"));
      await group.block("b", words("BZPOPMIN l 0"));
      await group.send("d", words("CLUSTER DELSLOTS 7629"));
      await group.untilBlockedCount(1);
      await group.send("d", words("CLUSTER ADDSLOTS 7629"), words("ZADD l 1 a"));
      await group.send("d", words("CONFIG SET cluster-require-full-coverage yes"));
      await group.block("a", words("BLPOP k 0"));
      await group.block("b", words("BLMOVE {k}1 k LEFT LEFT 0"));
      await group.send("d", words("CLUSTER DELSLOTS 1"));
      await group.untilBlockedCount();
      await group.send("d", words("CLUSTER ADDSLOTS 1"));
      await group.send(
        "a",
        words("BLPOP k l 0"),
        words("BLMOVE k l LEFT LEFT 0"),
        words("BLMPOP 0 2 k l LEFT"),
      );
    }, clustered.servers));
});
