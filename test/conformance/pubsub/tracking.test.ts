// Compares client-side caching (CLIENT TRACKING) with redis-server. Each test sends the same requests to both
// servers over several connections. Every connection must receive the same bytes, with pushes and replies in
// the same order.
import { describe, expect, test } from "bun:test";
import { eventually } from "../../support/eventually.ts";
import { pickSeed, Random } from "../../support/random.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import { type ServerPair, useServerPair } from "../harness/server-pair.ts";
import { expectSameDialogue } from "../harness/dialogue.ts";
import type { ClientGroup, Words } from "../harness/client-group.ts";

const pair = useServerPair("alone");
const clustered = useServerPair("cluster");

const same = (
  protocols: Readonly<Record<string, 2 | 3>>,
  dialogue: (group: ClientGroup) => Promise<void>,
  servers: ServerPair = pair.servers,
): Promise<void> => expectSameDialogue(servers, protocols, dialogue);

const WRITES: readonly Words[] = [
  ["SET", "k", "2"],
  ["SET", "k", "2", "KEEPTTL"],
  ["SET", "nope", "2", "XX"],
  ["SET", "k", "3", "NX"],
  ["GETSET", "k", "3"],
  ["SET", "k", "4", "GET"],
  ["SET", "k", "4", "EX", "100"],
  ["APPEND", "k", "4"],
  ["APPEND", "k", ""],
  ["INCR", "k"],
  ["DECRBY", "k", "7"],
  ["INCRBYFLOAT", "k", "1.5"],
  ["EXPIRE", "k", "100"],
  ["EXPIRE", "k", "100", "NX"],
  ["PEXPIREAT", "k", "99999999999999"],
  ["PERSIST", "k"],
  ["PERSIST", "k"],
  ["GETEX", "k"],
  ["GETEX", "k", "EX", "100"],
  ["GETEX", "k", "PERSIST"],
  ["RENAME", "k", "k2"],
  ["RENAMENX", "k2", "k"],
  ["RENAME", "k", "k"],
  ["COPY", "k", "k3"],
  ["COPY", "k", "k3"],
  ["COPY", "k", "k3", "REPLACE"],
  ["SETRANGE", "k", "0", ""],
  ["SETRANGE", "k", "1", "0"],
  ["TOUCH", "k", "k2", "k3"],
  ["DEL", "nope", "k", "k", "k2", "k3"],
  ["MSET", "k", "1", "k2", "2", "k3", "3", "k", "4"],
  ["UNLINK", "k", "nope", "k2"],
  ["MSETNX", "k", "1", "k3", "2"],
  ["MSETNX", "k", "1", "q", "2"],
  ["SETEX", "k", "10", "1"],
  ["PSETEX", "k", "10000", "1"],
  ["SETNX", "k", "1"],
  ["GETDEL", "k"],
  ["GETDEL", "k"],
  ["SETNX", "k", "1"],
  ["EXPIRE", "k", "-1"],
  ["RESTORE", "k", "0", "\0\xc0\x01\n\0"],
  ["SETRANGE", "k"],
  ["MOVE", "k3", "1"],
  ["SWAPDB", "0", "2"],
  ["SWAPDB", "0", "2"],
  ["INCR", "q", "x"],
  ["SET", "k", "a"],
  ["INCR", "k"],
  ["FLUSHDB"],
  ["FLUSHALL", "ASYNC"],
];
const READ: Words = ["MGET", "k", "k2", "k3", "nope", "q"];

describe("invalidations caused by writes", () => {
  const modes = [
    ["default mode", []],
    ["NOLOOP", ["NOLOOP"]],
    ["BCAST", ["BCAST"]],
    ["BCAST with prefixes", ["BCAST", "PREFIX", "k2", "PREFIX", "no", "PREFIX", "q"]],
    ["BCAST with NOLOOP", ["BCAST", "NOLOOP"]],
  ] as const;
  for (const [name, options] of variants(modes, 0, 1, 3)) {
    test(`${name}: the writer and other clients receive the same invalidations as in Redis`, () =>
      same({ writer: 3, other: 3, old: 2 }, async (group) => {
        for (const who of ["writer", "other", "old"])
          await group.send(who, ["CLIENT", "TRACKING", "ON", ...options]);
        for (const write of WRITES) {
          for (const who of ["other", "writer", "old"]) await group.send(who, READ);
          await group.send("writer", write);
        }
      }));
  }

  test("a REDIRECT target receives invalidations after the reply to its own write, and immediately for other writes", () =>
    same({ reader: 3, old: 2, target: 3, other: 2 }, async (group) => {
      for (const who of ["reader", "old"])
        await group.send(who, ["CLIENT", "TRACKING", "ON", "REDIRECT", "$target"]);
      for (const write of WRITES) {
        await group.send("reader", READ);
        await group.send("target", write);
        await group.send("old", READ);
        await group.send("other", write);
      }
    }));

  test("replies and invalidations of a pipeline arrive in order", () =>
    same({ both: 3, target: 3, reader: 3 }, async (group) => {
      await group.send("both", ["CLIENT", "TRACKING", "ON"]);
      await group.send(
        "reader",
        ["CLIENT", "TRACKING", "ON", "REDIRECT", "$target"],
        ...[1, 2, 3].map((n) => ["GET", `k${n}`]),
      );
      await group.send(
        "both",
        ["GET", "k1"],
        ["SET", "k1", "1"],
        ["GET", "k1"],
        ["GET", "k1"],
        ["DEL", "k1", "k2"],
        ["PING"],
      );
      await group.send("reader", ...[1, 2, 3].map((n) => ["GET", `k${n}`]));
      await group.send(
        "target",
        ["PING"],
        ["SET", "k1", "2"],
        ["ECHO", "x"],
        ["MSET", "k2", "2", "k3", "3"],
        ["GET", "k1"],
      );
      await group.send("both", ["CLIENT", "TRACKING", "OFF"], ["CLIENT", "TRACKING", "ON", "BCAST"]);
      await group.send(
        "both",
        ["SET", "b", "1"],
        ["SET", "a", "1"],
        ["GET", "a"],
        ["SET", "b", "2"],
        ["SET", "\xff", "3"],
      );
    }));
});

const INFO: Words = ["CLIENT", "TRACKINGINFO"];
const GETREDIR: Words = ["CLIENT", "GETREDIR"];
const tracking = (...words: readonly string[]): Words => ["CLIENT", "TRACKING", ...words];
const caching = (word: string): Words => ["CLIENT", "CACHING", word];

describe("CLIENT TRACKING options", () => {
  const optionLists: readonly string[] = [
    "on bcast prefix a prefix ab",
    "on bcast prefix a prefix a",
    "on bcast prefix a prefix b",
    "on bcast prefix ba",
    "on bcast prefix c noloop",
    "on bcast",
    "on",
    "on optin",
    "on prefix q",
    "off prefix q optin optout bcast",
    "off",
    "on optin optout",
    "on bcast optin",
    "on optout bcast",
    "on redirect 99999",
    "on redirect -1",
    "on redirect 0",
    "on redirect x",
    "on redirect 99999999999999999999",
    "on redirect",
    "on redirect $other redirect $other",
    "on prefix",
    "maybe",
    "maybe nonsense",
    "on nonsense",
    "ON OptIn",
    "on optout",
    "on optout optin",
    "on",
    "on optin noloop",
    "on optin redirect $other",
    "off",
    "on noloop noloop bcast bcast",
    "off",
    "on optout redirect $me",
    "off redirect 99999",
    "on bcast prefix a\r\nb prefix a\r\n",
    "on bcast prefix a\0b prefix a\0",
    "",
  ];
  for (const protocol of [2, 3] as const)
    test(`valid and invalid combinations get the same replies, RESP${protocol}`, () =>
      same({ me: protocol, other: 3 }, async (group) => {
        for (const words of optionLists) {
          const request = tracking(...words.split(" ").filter((word) => word !== ""));
          await group.send("me", request, INFO, ["CLIENT", "INFO"]);
        }
      }));

  test("CLIENT CACHING applies to the next command other than CLIENT", () =>
    same({ me: 3, other: 3 }, async (group) => {
      await group.send("me", caching("yes"), INFO, GETREDIR, tracking("ON"), caching("yes"), caching("no"));
      await group.send("me", GETREDIR, tracking("ON", "OPTIN"), caching("no"), caching("maybe"), INFO);
      const between: readonly Words[] = [
        ["PING"],
        ["GET", "k"],
        ["GET"],
        ["NOSUCH"],
        ["CLIENT", "GETNAME"],
        ["CLIENT", "NOSUCH"],
        ["CLIENT", "CACHING"],
        ["CLIENT", "GETNAME", "x"],
        ["CLIENT"],
        ["SET", "k", "v"],
        ["MGET", "a", "b"],
        tracking("ON", "OPTIN"),
        tracking("ON"),
      ];
      for (const request of between) {
        await group.send("me", tracking("OFF"), tracking("ON", "OPTIN"), caching("YES"), request, INFO, [
          "GET",
          "seen",
        ]);
        await group.send("other", ["MSET", "k", "1", "seen", "1", "a", "1", "b", "1"]);
        await group.send("me", tracking("OFF"), tracking("ON", "OPTOUT"), caching("NO"), request, INFO, [
          "GET",
          "seen",
        ]);
        await group.send("other", ["MSET", "k", "1", "seen", "1", "a", "1", "b", "1"]);
      }
    }));

  test("RESET and HELLO 2 stop invalidations, and keys read before OFF can be invalidated after ON", () =>
    same({ me: 3, other: 2 }, async (group) => {
      await group.send("me", tracking("ON"), ["GET", "k"], ["GET", "l"], ["HELLO", "2"]);
      await group.send("other", ["SET", "k", "1"]);
      await group.send("me", ["HELLO", "3"], tracking("OFF"));
      await group.send("other", ["SET", "k", "1"]);
      await group.send("me", tracking("ON"));
      await group.send("other", ["SET", "l", "1"]);
      await group.send("me", tracking("OFF"), tracking("ON", "BCAST"));
      await group.send("other", ["SET", "l", "1"]);
      await group.send("me", ["RESET"], INFO, caching("YES"), GETREDIR, ["HELLO", "3"]);
      await group.send("other", ["SET", "l", "1"], ["FLUSHALL"]);
      await group.send("me", INFO);
    }));
});

test("exceeding tracking-table-max-keys sends an invalidation without a further request", async () => {
  for (const server of [pair.servers.theirs, pair.servers.ours]) {
    const [client, other] = [await server.connect(), await server.connect()];
    await client.must("HELLO", "3");
    await client.ok(...tracking("ON"));
    await client.must("MGET", "k", "l");
    await other.ok("CONFIG", "SET", "tracking-table-max-keys", "1");
    await eventually(() => client.received.includes("invalidate"), "an invalidation arrives");
    await other.ok("CONFIG", "SET", "tracking-table-max-keys", "1000000");
    client.close();
    const isGone = async (): Promise<boolean> =>
      (await other.text("INFO", "clients")).includes("tracking_clients:0");
    await eventually(isGone, "the tracking client has disconnected");
  }
});

test("exceeding tracking-table-max-keys sends an invalidation before the next QUEUED reply", () =>
  same({ me: 3, other: 2 }, async (group) => {
    group.mask(/(?<=invalidate\\r\\n\*1\\r\\n)\$\d\\r\\n(?:k|m|nope)/g, "<key>");
    await group.send("other", ["DEBUG", "PAUSE-CRON", "1"]);
    await group.exchange("me", tracking("ON"), ["MGET", "k", "m"], ["MULTI"]);
    await group.exchange("other", ["CONFIG", "SET", "tracking-table-max-keys", "1"]);
    await group.exchange("me", ["SET", "l", "1"], ["GET", "nope"], ["EXEC"]);
    await group.send(
      "other",
      ["CONFIG", "SET", "tracking-table-max-keys", "1000000"],
      ["DEBUG", "PAUSE-CRON", "0"],
    );
  }));

test("invalidations for evicted keys arrive before the reply of the request that triggered eviction", () =>
  same({ both: 3, other: 3 }, async (group) => {
    const evicting = (policy: string, tenacity: string): Words => [
      "CONFIG",
      "SET",
      "maxmemory-policy",
      policy,
      "maxmemory-eviction-tenacity",
      tenacity,
    ];
    // With tenacity 100, eviction has no time limit and finishes before the request runs.
    await group.send("both", evicting("volatile-ttl", "100"), ["SET", "other", "1"]);
    for (const options of [[], ["NOLOOP"], ["BCAST"]]) {
      await group.send("both", ["CLIENT", "TRACKING", "ON", ...options]);
      await group.send("other", ["CLIENT", "TRACKING", "ON", ...options]);
      await group.send("both", ["SET", "k", "1", "EX", "100"], ["GET", "k"]);
      await group.send("other", ["GET", "k"]);
      await group.send(
        "both",
        ["CONFIG", "SET", "maxmemory", "1"],
        ["GET", "other"],
        ["SET", "k", "2"],
        ["GET", "k"],
      );
      await group.send("both", ["CONFIG", "SET", "maxmemory", "0"], ["CLIENT", "TRACKING", "OFF"]);
      await group.send("other", ["CLIENT", "TRACKING", "OFF"]);
    }
    await group.send("both", evicting("noeviction", "10"));
  }));

test("CLIENT GETREDIR returns the redirect target's ID", async () => {
  for (const server of [pair.servers.theirs, pair.servers.ours]) {
    const [me, other] = [await server.connect(), await server.connect()];
    const id = await other.ask("CLIENT", "ID");
    const redirectIds = [await me.ask(...GETREDIR)];
    await me.ok(...tracking("ON", "REDIRECT", String(id)));
    redirectIds.push(await me.ask(...GETREDIR));
    await me.ok(...tracking("ON"));
    redirectIds.push(await me.ask(...GETREDIR));
    expect(redirectIds).toEqual([-1, id, 0]);
  }
});

describe("the tracking table", () => {
  const reads: readonly Words[] = [
    ["GET", "k"],
    ["EXISTS", "k", "k"],
    ["TTL", "k"],
    ["TYPE", "k"],
    ["OBJECT", "ENCODING", "k"],
    ["MEMORY", "USAGE", "m"],
    ["DUMP", "m"],
    ["STRLEN", "k"],
    ["GETRANGE", "k", "0", "x"],
    ["LCS", "k", "l"],
    ["TOUCH", "k"],
    ["SCAN", "0"],
    ["KEYS", "*"],
    ["RANDOMKEY"],
    ["SET", "k", "x", "GET"],
    ["GETEX", "k"],
    ["GETEX", "k", "PERSIST"],
    ["COPY", "k", "z"],
    ["GET", "k", "extra"],
    ["COMMAND", "GETKEYS", "GET", "k"],
  ];
  test("records the keys of read-only commands, even if the command fails", () =>
    same({ me: 3, other: 2 }, async (group) => {
      await group.send("me", ["SET", "k", "v"], tracking("ON"));
      for (const read of reads) {
        await group.send("me", read, ["ECHO", read.join(" ")]);
        await group.send("other", ["MSET", "l", "1", "k", "v", "m", "v"], ["DEL", "z", "m", "l"]);
      }
    }));

  test("INFO counts tracking clients, keys and prefixes", () =>
    same({ me: 3, you: 3, other: 2 }, async (group) => {
      const count = (): Promise<void> => group.recordInfo("tracking_");
      await count();
      await group.send("me", tracking("ON"), ["MGET", "a", "b", "c", "a"], ["GET", "a"]);
      await count();
      await group.send("you", tracking("ON", "OPTIN"), ["MGET", "a", "b", "c"], caching("YES"), [
        "MGET",
        "a",
        "d",
      ]);
      await count();
      await group.send("other", ["SET", "a", "1"], ["DEL", "b"]);
      await count();
      await group.send("you", tracking("OFF"), tracking("ON", "BCAST", "PREFIX", "a", "PREFIX", "b"));
      await group.send("me", tracking("OFF"), tracking("ON", "BCAST", "PREFIX", "b"));
      await count();
      await group.send("you", ["RESET"]);
      await count();
      await group.send("other", ["FLUSHALL"]);
      await count();
    }));

  test("is limited by tracking-table-max-keys", () =>
    same({ me: 3, you: 3, other: 2 }, async (group) => {
      await group.send("me", tracking("ON"));
      await group.send("you", tracking("ON", "REDIRECT", "$me"));
      await group.send("other", ["CONFIG", "SET", "tracking-table-max-keys", "1"]);
      await group.send("me", ["GET", "a"], ["GET", "a"], ["PING"]);
      await group.recordInfo("tracking_");
      await group.send("other", ["CONFIG", "SET", "tracking-table-max-keys", "0"]);
      await group.send("me", ["MGET", ...Array.from({ length: 250 }, (_, i) => `key:${i}`)], ["PING"]);
      await group.recordInfo("tracking_");
      await group.send("me", tracking("ON"), tracking("OFF"));
      // Lowering the limit does not shrink the table at once. While the table is over the limit, the first
      // request evicts up to 100 of the 250 keys, and the next request up to 200 more.
      await group.send("other", ["CONFIG", "SET", "tracking-table-max-keys", "20"]);
      await group.recordInfo("tracking_");
      await group.send("other", ["CONFIG", "SET", "tracking-table-max-keys", "1000000"]);
    }));
});

describe("invalidations on expiry, flush and disconnect", () => {
  for (const options of [[], ["NOLOOP"], ["BCAST"], ["BCAST", "NOLOOP"]])
    test(`lazy and active expiry invalidate keys: ${options.join(" ") || "default mode"}`, () =>
      same({ me: 3, other: 2 }, async (group) => {
        await group.send("other", ["DEBUG", "SET-ACTIVE-EXPIRE", "0"]);
        await group.send("me", tracking("ON", ...options));
        const keys = ["e1", "e2", "e3", "e4"];
        // The clock is constant in a transaction, so a stall cannot expire a key before it is read.
        const setAndRead = (names: Words, read: Words): Promise<void> =>
          group.send("me", ["MULTI"], ...names.map((key) => ["SET", key, "v", "PX", "100"]), read, ["EXEC"]);
        await setAndRead(keys, ["MGET", ...keys]);
        await group.untilElapsed(100);
        await group.send("me", ["GET", "e1"], ["GET", "e1"], ["DEL", "e2"], ["SET", "e3", "v"]);
        await group.send("other", ["GET", "e4"]);
        await setAndRead(["active"], ["GET", "active"]);
        await group.send("other", ["DEBUG", "SET-ACTIVE-EXPIRE", "1"]);
        await group.untilKeyCount(1);
      }));

  test("FLUSHALL and FLUSHDB notify the caller, other tracking clients and redirect targets", () =>
    same({ me: 3, old: 2, peer: 3, target: 3, broadcast: 3, quiet: 3 }, async (group) => {
      for (const who of ["me", "peer"]) await group.send(who, tracking("ON"), ["GET", "k"]);
      await group.send("quiet", tracking("ON", "NOLOOP"), ["GET", "k"]);
      await group.send("old", tracking("ON", "REDIRECT", "$target"), ["GET", "k"]);
      await group.send("broadcast", tracking("ON", "BCAST", "PREFIX", "z"));
      await group.send("me", ["PING"], ["FLUSHALL"], ["SET", "k", "1"], ["FLUSHDB"], ["GET", "k"]);
      await group.send("quiet", ["FLUSHDB", "SYNC"], ["FLUSHDB", "wrong"]);
      await group.send("old", ["FLUSHALL"]);
      await group.send("target", ["FLUSHALL"]);
      await group.send("me", ["SET", "k", "1"]);
    }));

  test("a closed redirect target is reported as tracking-redir-broken", () =>
    same({ me: 3, old: 2, target: 3, other: 2 }, async (group) => {
      for (const who of ["me", "old"])
        await group.send(who, tracking("ON", "REDIRECT", "$target"), ["GET", "k"], INFO);
      await group.disconnect("target");
      await group.send("me", INFO);
      await group.send("other", ["SET", "k", "1"]);
      for (const who of ["me", "old"]) await group.send(who, INFO, ["CLIENT", "INFO"], ["GET", "k"]);
      await group.send("me", ["SET", "k", "2"], ["FLUSHALL"], tracking("ON", "REDIRECT", "$other"), INFO, [
        "GET",
        "k",
      ]);
      await group.send("other", ["SET", "k", "1"]);
      await group.send("me", tracking("OFF"), tracking("ON", "BCAST", "REDIRECT", "$old"), INFO, [
        "SET",
        "k",
        "2",
      ]);
      await group.disconnect("old");
      await group.send("me", ["SET", "k", "2"], ["PING"]);
      await group.send("me", INFO);
    }));

  test("killing a tracking client removes its tracking state", () =>
    same({ me: 3, also: 3, other: 2 }, async (group) => {
      await group.send("me", tracking("ON", "BCAST"));
      await group.send("also", tracking("ON"), ["GET", "k"]);
      await group.send("other", ["CLIENT", "KILL", "ID", "$me"], ["SET", "k", "1"]);
      await group.recordInfo("tracking_");
      await group.send("also", ["GET", "k"]);
    }));

  test("CLIENT REPLY OFF and SKIP do not suppress invalidations", () =>
    same({ me: 3, other: 2 }, async (group) => {
      const replyOff: Words = ["CLIENT", "REPLY", "OFF"];
      const replyOn: Words = ["CLIENT", "REPLY", "ON"];
      await group.send(
        "me",
        tracking("ON"),
        ["GET", "k"],
        ["CLIENT", "REPLY", "SKIP"],
        ["SET", "k", "2"],
        ["GET", "k"],
      );
      await group.send("me", replyOff, ["SET", "k", "3"], ["GET", "k"], ["FLUSHALL"], replyOn);
      await group.send(
        "me",
        tracking("ON", "REDIRECT", "$me"),
        ["GET", "k"],
        replyOff,
        ["SET", "k", "3"],
        replyOn,
      );
    }));
});

describe("random requests", () => {
  const KEYS = ["a", "ab", "abc", "b", "{a}b", "\xff\0"];

  function request(random: Random): Words {
    const key = (): string => random.pick(KEYS);
    // BCAST with NOLOOP is left out here and tested separately. If two such clients redirect to one
    // connection, redis-server sends their invalidations in unspecified order.
    const option = (): readonly string[] =>
      random.pick([[], ["NOLOOP"], ["OPTIN"], ["OPTOUT"], ["BCAST"], ["BCAST", "PREFIX", "a"]]);
    return random.weighted<Words>([
      [8, () => ["GET", key()]],
      [3, () => ["EXISTS", key(), key()]],
      [6, () => ["SET", key(), "1"]],
      [2, () => ["SET", key(), "1", random.pick(["NX", "XX", "GET", "KEEPTTL"])]],
      [3, () => ["DEL", key(), key(), key()]],
      [2, () => ["INCR", key()]],
      // Use absolute times. With relative TTLs, the result of GT and LT would depend on the clock.
      [
        2,
        () => ["EXPIREAT", key(), random.pick(["4000000000", "5000000000"]), random.pick(["NX", "GT", "LT"])],
      ],
      [2, () => ["PERSIST", key()]],
      [2, () => ["GETEX", key(), "PX", "100000"]],
      [2, () => ["GETDEL", key()]],
      [2, () => ["COPY", "a", "{a}b"]],
      [2, () => ["RENAME", "{a}b", "a"]],
      [1, () => ["FLUSHALL"]],
      [1, () => ["HELLO", random.pick(["2", "3"])]],
      [
        3,
        () =>
          tracking("ON", ...option(), ...random.pick([[], ["REDIRECT", random.pick(["$x", "$y", "$z"])]])),
      ],
      [2, () => tracking("OFF")],
      [3, () => caching(random.pick(["YES", "NO"]))],
      [1, () => INFO],
      [1, () => ["RESET"]],
      [1, () => ["CLIENT", "REPLY", "SKIP"]],
    ]);
  }

  for (const mode of variants(["alone", "cluster"] as const, 0))
    test(`three connections read, write and change tracking options, ${mode}`, async () => {
      const seed = pickSeed();
      const random = new Random(seed);
      const script = Array.from({ length: repetitions(100, 400) }, () => ({
        who: random.pick(["x", "y", "z"]),
        // CLIENT REPLY SKIP suppresses the reply to the next request. If it came last, it would suppress the
        // reply that `group.send` waits for. End with an extra PING, whose reply may be suppressed instead.
        requests: [...Array.from({ length: random.between(1, 4) }, () => request(random)), ["PING"]],
      }));
      const servers = mode === "alone" ? pair.servers : clustered.servers;
      const dialogue = async (group: ClientGroup): Promise<void> => {
        // The invalidation for a flush contains a null instead of keys. If two clients redirect to one
        // connection, that connection receives two nulls, each in its client's RESP version. Their order
        // varies, because redis-server's cron rotates the client list, so mask the nulls.
        group.mask(/(invalidate\\r\\n)(?:_|\$-1)/g, "$1all");
        for (const { who, requests } of script) await group.send(who, ...requests);
      };
      try {
        await same({ x: 3, y: 3, z: 2 }, dialogue, servers);
      } catch (error) {
        throw new Error(`repeat with SLOTMESH_SEED=${seed}`, { cause: error });
      }
    });
});
