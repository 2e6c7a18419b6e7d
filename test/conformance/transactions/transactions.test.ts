// Compares MULTI, EXEC, DISCARD and WATCH with redis-server. Each test sends the same requests to both
// servers over one or more connections. Every connection must receive the same bytes.
import { describe, test } from "bun:test";
import { freePort } from "../../support/ports.ts";
import { pickSeed, Random } from "../../support/random.ts";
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
  expectSameInBothProtocols(servers, (protocol) => ({ a: protocol, b: protocol, c: 2 }), dialogue);

describe("one connection", () => {
  for (const lines of [
    "MULTI; EXEC",
    "MULTI; SET k 1; INCR k; GET k; EXEC; GET k",
    "MULTI; SET k 1; DISCARD; GET k; EXEC",
    "EXEC; DISCARD; UNWATCH; MULTI; MULTI; WATCH k; DISCARD",
    "MULTI; MULTI; SET k 1; EXEC",
    "MULTI; WATCH k; SET k 1; EXEC",
    "MULTI; NOSUCH a b; SET k 1; EXEC; GET k",
    "MULTI; CONFIG NOSUCH; SET k 1; EXEC; GET k",
    "MULTI; GET; SET k 1; EXEC; GET k",
    "MULTI; SET k v; INCR k; GETRANGE k x 1; SET k 2; EXEC; GET k",
    "EXEC x; MULTI; EXEC x; EXEC; MULTI x; DISCARD x; DISCARD",
    "MULTI; SET k 1; EXEC x; EXEC; GET k",
    "MULTI; MONITOR; SYNC; EXEC",
    "MULTI; PSYNC ? -1; EXEC",
    "MULTI; SHUTDOWN NOSAVE; EXEC",
    "MULTI; DEBUG SLEEP 0; EXEC",
    "MULTI; SAVE; EXEC; MULTI; PING; EXEC",
    "MULTI; RESET; SET k 1; EXEC",
    "MULTI; PING; PING x; ECHO y; TIME; DISCARD; PING",
    "MULTI; HELLO 3; GET nope; HELLO 2; GET nope; EXEC; GET nope",
    "MULTI; SELECT 3; SET k 3; SELECT 0; GET k; EXEC; SELECT 3; GET k; SELECT 0",
    "MULTI; UNWATCH; EXEC",
    "WATCH; WATCH k; SET k 1; MULTI; SET k 2; EXEC; GET k",
    "WATCH k; MULTI; SET k 2; EXEC; GET k",
    "WATCH k k k; SET k 1; UNWATCH; MULTI; SET k 2; EXEC; GET k",
    "WATCH k; SET k 1; WATCH l; MULTI; EXEC; MULTI; EXEC",
    "WATCH k; SET k 1; MULTI; DISCARD; MULTI; PING; EXEC",
    "WATCH k; SET k 1; MULTI; NOSUCH; EXEC",
    "WATCH k; GET k; STRLEN k; EXISTS k; TOUCH k; MULTI; PING; EXEC",
    "SET k 1; WATCH k; GET k; TOUCH k; OBJECT ENCODING k; MULTI; PING; EXEC",
    "SET k 1; WATCH k; SET k 1; MULTI; PING; EXEC",
    "SET k 1; WATCH k; SET k 1 NX; MULTI; PING; EXEC",
    "SET k 1; WATCH k; SET k 1 XX; MULTI; PING; EXEC",
    "SET k 1; WATCH k; EXPIRE k 100; MULTI; PING; EXEC",
    "SET k 1; WATCH k; PERSIST k; MULTI; PING; EXEC",
    "RPUSH k 1 2; WATCH k; LTRIM k 0 -1; MULTI; PING; EXEC",
    "RPUSH k 1 2; WATCH k; LTRIM k 0 0; MULTI; PING; EXEC",
    "WATCH k; LTRIM k 0 -1; MULTI; PING; EXEC",
    "SET k 1 EX 100; WATCH k; PERSIST k; MULTI; PING; EXEC",
    "SET k 1; WATCH k; DEL k; MULTI; PING; EXEC",
    "WATCH k; DEL k; MULTI; PING; EXEC",
    "WATCH k; SET k 1 PXAT 1; MULTI; PING; EXEC; GET k",
    "WATCH k; SET k 1; PEXPIREAT k 1; MULTI; PING; EXEC; GET k",
    "SET l 1; WATCH k; DEL k l; MULTI; PING; EXEC",
    "WATCH k; SET k 1; DEL k; MULTI; PING; EXEC",
    "SET k 1; WATCH k; RENAME k l; MULTI; PING; EXEC",
    "SET l 1; WATCH k; RENAME l k; MULTI; PING; EXEC",
    "SET l 1; WATCH k; COPY l k; MULTI; PING; EXEC",
    "SET k 1; WATCH k; COPY k l; MULTI; PING; EXEC",
    "SET k 1; WATCH k; MOVE k 1; MULTI; PING; EXEC; FLUSHALL",
    "SET k 1; SELECT 1; WATCH k; SELECT 0; MOVE k 1; MULTI; PING; EXEC; FLUSHALL",
    "SET k 1; SELECT 1; WATCH k; SELECT 0; COPY k k DB 1; MULTI; PING; EXEC; FLUSHALL",
    "SELECT 1; WATCH k; SELECT 0; SET k 1; MULTI; PING; EXEC; FLUSHALL",
    "SET k 1; WATCH k; FLUSHALL; MULTI; PING; EXEC",
    "WATCH k; FLUSHALL; MULTI; PING; EXEC",
    "SET l 1; WATCH k; FLUSHALL; MULTI; PING; EXEC",
    "SET k 1; WATCH k; FLUSHDB; MULTI; PING; EXEC",
    "SET k 1; WATCH k; SELECT 1; FLUSHDB; SELECT 0; MULTI; PING; EXEC",
    "SET k 1; WATCH k; SWAPDB 0 1; MULTI; PING; EXEC; FLUSHALL",
    "SELECT 1; SET k 1; SELECT 0; WATCH k; SWAPDB 0 1; MULTI; PING; EXEC; FLUSHALL",
    "SET l 1; WATCH k; SWAPDB 0 1; MULTI; PING; EXEC; FLUSHALL",
    "SET k 1; WATCH k; SWAPDB 2 1; MULTI; PING; EXEC; FLUSHALL",
    "SET k 1; WATCH k; MULTI; SET k 2; EXEC; MULTI; GET k; EXEC",
    "SET k 1 PX 1; DEBUG SLEEP 0.01; WATCH k; MULTI; PING; EXEC",
    "SET k 1 PX 1; DEBUG SLEEP 0.01; WATCH k; GET k; MULTI; PING; EXEC",
    "SET k 1 PX 1; DEBUG SLEEP 0.01; WATCH k; SET k 1; MULTI; PING; EXEC",
    "SET k 1 PX 1; DEBUG SLEEP 0.01; WATCH k; FLUSHALL; MULTI; PING; EXEC",
    "SET k 1 PX 500; WATCH k; DEBUG SLEEP 0.51; MULTI; PING; EXEC",
    "SET k 1 PX 500; WATCH k; DEBUG SLEEP 0.51; GET k; MULTI; PING; EXEC",
    "MSETNX k 1 l 1; WATCH k; MSETNX k 1 m 1; MULTI; PING; EXEC",
    "WATCH m; MSET k 1 l 1 m 1; MULTI; PING; EXEC",
    "SET k 1; WATCH k; RESTORE k 0 x; SETRANGE k 0 ; APPEND k ; MULTI; PING; EXEC",
    "SET k 1; WATCH k; GETEX k; MULTI; PING; EXEC; WATCH k; GETEX k EX 10; MULTI; PING; EXEC",
    "SET k 1; WATCH k; GETDEL k; MULTI; PING; EXEC",
    "MULTI; CONFIG SET maxmemory-policy noeviction; CONFIG GET maxmemory-policy; EXEC",
    "MULTI; WAIT 1 1000; WAIT 0 0; EXEC",
    "MULTI; COMMAND COUNT x; OBJECT ENCODING; OBJECT HELP x y; EXEC",
    "MULTI; AUTH a b c d; AUTH x; EXEC",
    "MULTI; SWAPDB 0 99; SELECT 99; EXPIRE k x; EXEC",
  ]) {
    test(lines, () =>
      same(async (group) => {
        // Split the requests into writes at DEBUG SLEEP. slotmesh, unlike Redis, uses one timestamp for all
        // requests of a packet, so a key would not expire during a sleep in the same packet. Send the
        // requests that precede DEBUG SLEEP in a single write, so that a short TTL cannot expire between
        // these requests on a busy machine.
        for (const packet of lines.split(/; (?=DEBUG SLEEP)|(?<=SLEEP [\d.]+); /))
          await group.exchange("a", ...all(packet));
        await group.send("a", ["RESET"], ["GET", "k"], ["DBSIZE"]);
      }),
    );
  }

  test("a transaction works when each request arrives in its own packet", () =>
    same(async (group) => {
      for (const line of all("MULTI; SET k 1; GET k; NOSUCH; EXEC; MULTI; GET k; EXEC"))
        await group.exchange("a", line);
    }));

  test("CLIENT REPLY works before and inside a transaction", () =>
    same(async (group) => {
      await group.send("a", ...all("MULTI; CLIENT REPLY SKIP; PING; EXEC; PING; PING"));
      await group.send("a", ...all("CLIENT REPLY OFF; MULTI; PING; SET k 1; EXEC; CLIENT REPLY ON; GET k"));
      await group.send("a", ...all("MULTI; PING; CLIENT REPLY SKIP; EXEC; PING; PING"));
      await group.send("a", ...all("CLIENT REPLY SKIP; MULTI; PING; CLIENT REPLY SKIP; EXEC; PING"));
      await group.send("a", ...all("PING; MULTI; PING; EXEC; PING"));
    }));

  const seed = pickSeed();
  test(`a transaction runs 1000 requests of varying size, seed ${seed}`, () =>
    same(async (group) => {
      const random = new Random(seed);
      const queued: Words[] = Array.from({ length: 1000 }, (_, i) => {
        const size = random.chance(0.1) ? random.below(20_000) : random.below(40);
        return random.chance(0.5) ? ["SET", `k${i % 50}`, "x".repeat(size)] : ["GET", `k${random.below(50)}`];
      });
      await group.exchange("a", ["MULTI"], ...queued, ["EXEC"]);
    }));
});

describe("several connections", () => {
  test("another client's change to a watched key aborts EXEC", () =>
    same(async (group) => {
      for (const write of all("SET k 1; SET j 1; DEL j; DEL k; APPEND k x; FLUSHALL; PING; EXPIRE k -1")) {
        await group.exchange("a", ["WATCH", "k"], ["MULTI"], ["GET", "k"]);
        await group.exchange("b", ["WATCH", "j", "k"]);
        await group.exchange("c", write);
        await group.exchange("a", ["EXEC"]);
        await group.exchange("b", ["MULTI"], ["PING"], ["EXEC"]);
      }
    }));

  test("a transaction's writes abort other clients' transactions that watch the keys", () =>
    same(async (group) => {
      await group.exchange("a", ...all("WATCH k; MULTI; GET k"));
      await group.exchange("b", ...all("MULTI; SET j 1; EXEC"));
      await group.exchange("a", ["EXEC"]);
      await group.exchange("a", ...all("WATCH k; MULTI; GET k"));
      await group.exchange("b", ...all("MULTI; SET j 1; SET k 1; DEL k; EXEC"));
      await group.exchange("a", ["EXEC"]);
    }));

  test("queued commands do not run before EXEC and are discarded on disconnect", () =>
    same(async (group) => {
      await group.exchange("a", ...all("MULTI; SET k 1"));
      await group.exchange("b", ...all("GET k"));
      await group.exchange("b", ...all("MULTI; SET l 1"));
      await group.disconnect("b");
      await group.exchange("a", ...all("EXEC; GET l"));
    }));

  test("CLIENT LIST shows the transaction state, and CLIENT KILL closes a client in MULTI", () =>
    same(async (group) => {
      await group.exchange("a", ...all("MULTI; GET k; GET k"));
      await group.exchange("b", ...all("WATCH k; SET k 1"));
      for (const name of ["a", "b"]) {
        await group.recordMatch(
          ["CLIENT", "LIST", "ID", `$${name}`],
          /(flags=\S+).*( multi=\S+).*( cmd=\S+)/,
        );
      }
      await group.exchange("b", ...all("CLIENT NO-EVICT ON; MULTI"));
      await group.recordMatch(["CLIENT", "LIST", "ID", "$b"], /(flags=\S+).*( multi=\S+).*( cmd=\S+)/);
      await group.exchange("c", ["CLIENT", "KILL", "ID", "$b"]);
      await group.exchange("a", ["EXEC"]);
    }));
});

/** Matches the CLIENT LIST fields for the query buffer, argument memory, output buffer and socket events. */
const BUFFERS = /( qbuf=\S+).*( argv-mem=\S+).*( obl=\S+ oll=\S+ omem=\S+).*( events=\S+)/;

test("CLIENT LIST reports the buffers of running, blocked and incomplete requests", () =>
  same(async (group) => {
    await group.recordMatch(["CLIENT", "LIST"], BUFFERS);
    await group.recordMatch(["CLIENT", "INFO"], BUFFERS);
    // No request follows BLPOP: Redis would parse it ahead and count it in `argv-mem`, and slotmesh in `qbuf`.
    await group.block("a", ["BLPOP", "queue", "another", "0"]);
    await group.recordMatch(["CLIENT", "LIST", "ID", "$a"], BUFFERS);
    await group.exchange("b", ["RPUSH", "queue", "1"]);
    await group.untilBlockedCount();
    await group.sendSplit("b", ["SET", "there", "only half of it"], 30, () =>
      group.recordMatch(["CLIENT", "LIST", "ID", "$b"], BUFFERS),
    );
  }));

describe("transactions are rejected", () => {
  test("over maxmemory, when queueing and at EXEC", () =>
    same(async (group) => {
      await group.exchange("b", ["SET", "big", "x".repeat(100_000)]);
      await group.untilLazyFreed();
      await group.exchange("a", ...all("MULTI; SET k 1; GET k"));
      await group.exchange("b", ...all("CONFIG SET maxmemory 1"));
      await group.exchange("a", ["EXEC"]);
      await group.exchange("a", ...all("MULTI; SET k 1; GET k; EXEC"));
      await group.exchange("a", ...all("MULTI; GET k; DISCARD"));
      await group.exchange("b", ...all("CONFIG SET maxmemory 0"));
      await group.exchange("a", ...all("MULTI; GET k"));
      await group.exchange("b", ...all("CONFIG SET maxmemory 1"));
      await group.exchange("a", ["EXEC"]);
      await group.exchange("b", ...all("CONFIG SET maxmemory 0; GET k"));
    }));

  test("on a replica, including writes queued before REPLICAOF", () =>
    same(async (group) => {
      await group.exchange("a", ...all("MULTI; SET k 1; GET k"));
      await group.exchange("b", ...all("MULTI; GET k"));
      await group.exchange(
        "c",
        ...all(`CONFIG SET replica-serve-stale-data yes; REPLICAOF 127.0.0.1 ${await freePort()}`),
      );
      await group.exchange("a", ["EXEC"]);
      await group.exchange("b", ["EXEC"]);
      await group.exchange("a", ...all("MULTI; SET k 1; GET k; EXEC"));
      await group.exchange("c", ...all("CONFIG SET replica-serve-stale-data no"));
      await group.exchange("a", ...all("MULTI; GET k; EXEC"));
      await group.exchange(
        "c",
        ...all("MULTI; REPLICAOF NO ONE; CONFIG SET replica-serve-stale-data yes; EXEC"),
      );
    }));

  test("before authentication", () =>
    same(async (group) => {
      await group.exchange("c", ...all("CONFIG SET requirepass secret"));
      await group.connect("d", 2);
      await group.exchange("d", ...all("MULTI; GET k; EXEC; DISCARD; AUTH secret; MULTI; GET k; EXEC"));
      await group.exchange("c", ["CONFIG", "SET", "requirepass", ""]);
    }));

  test("with fewer replicas than min-replicas-to-write", () =>
    same(async (group) => {
      await group.exchange("a", ...all("MULTI; SET k 1"));
      await group.exchange("c", ...all("CONFIG SET min-replicas-to-write 1"));
      await group.exchange("a", ["EXEC"]);
      await group.exchange("a", ...all("MULTI; SET k 1; GET k; EXEC; GET k"));
      await group.exchange("c", ...all("CONFIG SET min-replicas-to-write 0"));
    }));
});

describe("observing a transaction", () => {
  test("commandstats and errorstats count its commands and errors", () =>
    same(async (group) => {
      await group.exchange("a", ["CONFIG", "RESETSTAT"]);
      await group.exchange(
        "a",
        ...all("MULTI; SET k v; INCR k; GET k; EXEC; MULTI; GET; EXEC; WATCH k; SET k 1; MULTI; EXEC"),
      );
      for (const name of ["exec", "multi", "set", "incr", "get", "watch"])
        await group.recordInfo(`cmdstat_${name}:`, /usec=\d+,|usec_per_call=[^,]*,/g);
      for (const name of ["ERR", "EXECABORT"]) await group.recordInfo(`errorstat_${name}:`);
    }));

  test("client tracking covers reads and writes inside and outside it", () =>
    same(async (group) => {
      await group.connect("d", 3);
      await group.connect("e", 3);
      await group.send("d", ...all("CLIENT TRACKING ON; GET k; GET l"));
      await group.send("e", ...all("CLIENT TRACKING ON; GET k; GET l"));
      await group.send("d", ...all("MULTI; SET k 1; SET l 1; GET k; GET m; EXEC"));
      await group.send("e", ...all("SET k 2; SET m 2"));
      await group.send(
        "d",
        ...all(
          "CLIENT TRACKING OFF; CLIENT TRACKING ON OPTIN; CLIENT CACHING YES; MULTI; GET k; GET l; EXEC",
        ),
      );
      await group.send("e", ...all("SET k 2; SET l 2"));
      await group.send("d", ...all("CLIENT CACHING YES; GET k; MULTI; GET l; EXEC"));
      await group.send("e", ...all("SET k 2; SET l 2"));
    }));

  test("MONITOR shows its commands", () =>
    same(async (group) => {
      await group.connect("m", 2);
      await group.send("m", ["MONITOR"]);
      await group.send(
        "a",
        ...all("MULTI; SET k 1; GET k; CONFIG GET x; EXEC; WATCH k; MULTI; NOSUCH; EXEC; MULTI; EXEC x"),
      );
      await group.send("m", ["PING"]);
      group.mask(/\+\d+\.\d+ \[(\d+) [\d.:]+\]/g, "<$1>");
    }));
});

describe("in a cluster", () => {
  test("keys in different slots fail with CROSSSLOT", () =>
    same(async (group) => {
      await group.exchange("a", ...all("MULTI; SET k 1; SET l 1; EXEC"));
      await group.exchange("a", ...all("MULTI; SET k 1; MGET k l; EXEC; EXEC"));
      await group.exchange(
        "a",
        ...all("WATCH k l; WATCH k; WATCH l; SET {k}1 2; MULTI; SET {k}1 1; GET {k}1; EXEC"),
      );
      await group.exchange(
        "a",
        ...all("MULTI; SELECT 1; CLUSTER KEYSLOT k; CLUSTER COUNTKEYSINSLOT 12706; EXEC"),
      );
    }, clustered.servers));

  test("EXEC fails if the slot became unassigned after queueing, and slot commands work inside MULTI", () =>
    same(async (group) => {
      const id = "0123456789012345678901234567890123456789";
      await group.exchange("b", ...all("SET k 1; WATCH k"));
      await group.exchange("a", ...all("MULTI; GET k; GET {k}2"));
      await group.exchange("c", ...all("CONFIG SET cluster-require-full-coverage no"));
      await group.exchange("c", ...all(`CLUSTER SETSLOT 7629 IMPORTING ${id}; CLUSTER SETSLOT 7629 STABLE`));
      await group.exchange("c", ["CLUSTER", "DELSLOTS", "7629"]);
      await group.exchange("a", ["EXEC"]);
      await group.exchange("a", ...all("MULTI; GET k; EXEC; GET l"));
      await group.exchange("c", ["CLUSTER", "ADDSLOTS", "7629"]);
      await group.exchange("b", ...all("MULTI; PING; EXEC"));
      await group.exchange(
        "c",
        ...all(
          "MULTI; CLUSTER DELSLOTS 7629; CLUSTER ADDSLOTS 7629; CLUSTER BUMPEPOCH; CLUSTER SETSLOT 7629 STABLE; EXEC",
        ),
      );
      await group.exchange("c", ...all("CONFIG SET cluster-require-full-coverage yes"));
    }, clustered.servers));
});
