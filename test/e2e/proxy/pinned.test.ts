// A pinned database through the proxy: one server, also across moves and failovers.
import { beforeAll, beforeEach, describe, expect, test } from "bun:test";
import { CommandLink, withLink } from "../../../src/client/command-link.ts";
import { StandaloneSource } from "../../../src/dashboard/polling/standalone-source.ts";
import { pinnedSlotOf } from "../../../src/engine/pinned-slots.ts";
import { ROLE_CHANGED } from "../../../src/resp/errors.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { PinnedDeployment } from "../../support/proxy/pinned.ts";
import { type ProxySettings, startInProcessProxy } from "../../support/proxy/proxy.ts";
import { encodeRequest, type Plain, plain } from "../../support/resp.ts";

const TIMEOUT_MS = 60_000;
const scope = fileScope();
let db: PinnedDeployment;
let client: Client;

const requests = (lines: string): string[][] => lines.split("; ").map((line) => line.split(" "));
const send = (to: Client, lines: string): void => to.write(Buffer.concat(requests(lines).map(encodeRequest)));
const next = async (from: Client): Promise<Plain> => plain((await from.read(TIMEOUT_MS)).value);
const errorOf = async (to: Client, line: string): Promise<string> =>
  String((await to.reply(...line.split(" "))).raw);
const untilBlocked = (count: number): Promise<unknown> =>
  eventually(async () => (await db.blockedCount()) === count, `${count} clients are blocked`);

/** Returns the last reply. */
async function run(to: Client, lines: string): Promise<Plain> {
  return plain((await to.pipeline(requests(lines))).at(-1)!.value);
}

async function connectToProxyWith(settings: ProxySettings): Promise<Client> {
  return (
    await startInProcessProxy(scope, { cluster: [`127.0.0.1:${db.owner.port}`], ...settings })
  ).connect();
}

async function expectClosedWithoutReply(closed: Client): Promise<void> {
  await closed.untilClosed();
  expect(await closed.read().catch(() => undefined)).toBeUndefined();
}

async function failOver(): Promise<void> {
  await db.cluster.until("ok");
  await db.cluster.failover(db.replica);
}

describe("with running masters", () => {
  beforeAll(async () => {
    const config = { "cluster-node-timeout": 15_000, "notify-keyspace-events": "E$" };
    db = await PinnedDeployment.start(scope, { masters: 2, replicas: 1, config });
  }, TIMEOUT_MS);

  beforeEach(async () => {
    client = await db.connect();
    await client.ok("FLUSHDB");
  });

  test("keyless commands cover the database, and FLUSHALL still needs all shards", async () => {
    expect(await run(client, "SELECT 2; SET other 1; SELECT 1; MSETNX a 1 b 2")).toBe(1);
    expect(
      await run(
        client,
        "MULTI; DBSIZE; KEYS a; SCAN 0 MATCH b COUNT 99; PUBLISH c m; FLUSHDB; RANDOMKEY; EXEC",
      ),
    ).toEqual([2, ["a"], ["0", ["b"]], 0, "OK", null]);
    expect(await errorOf(client, "FLUSHALL")).toContain("fan_out");
    expect(await errorOf(client, "SELECT 16")).toContain("out of range");
    expect(await run(client, "SELECT 2; DBSIZE")).toBe(1);
    await (await connectToProxyWith({ redis_db: 1, fan_out: true })).ok("FLUSHALL");
    expect(await client.ask("DBSIZE")).toBe(0);
    await client.ok("SELECT", 0);
    expect(await errorOf(client, "MSETNX a 1 b 2")).toContain("CROSSSLOT");
  });

  test("the dashboard does not take the owner's replicas for replicas of the proxy", async () => {
    const seeds = [`127.0.0.1:${db.owner.port}`];
    const { port } = await startInProcessProxy(scope, { cluster: seeds, redis_db: 1 });
    const address = { host: "127.0.0.1", port };
    await eventually(async () => (await client.text("INFO", "replication")).includes("slave0:"));
    const report = await withLink(CommandLink.open(address, TIMEOUT_MS, TIMEOUT_MS), (link) =>
      new StandaloneSource([address]).query(link, address),
    );
    expect(report.replicas).toEqual([]);
  });

  test("a user's rules apply", async () => {
    const user = await connectToProxyWith({
      redis_db: 1,
      users: { default: "on nopass ~app:* +@all -flushdb -wait" },
    });
    await user.ok("MSET", "app:a", 1, "app:b", 2);
    for (const line of [
      "MGET app:a b",
      "BLPOP b 0",
      "WATCH b",
      "FLUSHDB",
      "WAIT 0 0",
      "PUBLISH c m",
      "EVAL return 1 b",
    ])
      expect(await errorOf(user, line)).toStartWith("-NOPERM");
  });

  test("a user's current rules apply inside scripts and functions", async () => {
    const users = (keys: string) => ({
      default: `on nopass ${keys} +@all -flushdb`,
      root: "on >p ~* &* +@all",
    });
    const proxy = await startInProcessProxy(scope, {
      cluster: [`127.0.0.1:${db.owner.port}`],
      redis_db: 1,
      users: users("~app:*"),
    });
    const user = await proxy.connect();
    await client.ok("MSET", "app:a", 1, "secret", 2);
    const call = "return(redis.call(unpack(ARGV)))";
    const sha = await client.ask("SCRIPT", "LOAD", call);
    await client.must(
      "FUNCTION",
      "LOAD",
      `#!lua name=acl\nredis.register_function('call', function(_, ARGV) ${call} end)`,
    );
    for (const runner of [`EVAL ${call} 0`, `EVAL_RO ${call} 1 app:a`, `EVALSHA ${sha} 0`, "FCALL call 0"]) {
      expect(await run(user, `${runner} GET app:a`)).toBe("1");
      for (const line of ["GET secret", "FLUSHDB", "SORT_RO app:list GET *"])
        expect(await errorOf(user, `${runner} ${line}`)).toMatch(
          /^-ERR (ACL failure in script|.* ACL permissions)/,
        );
    }
    const readSecret = `EVAL ${call} 0 GET secret`;
    await run(user, `WATCH app:a; MULTI; ${readSecret}`);
    expect(await errorOf(user, "EXEC")).toContain("ACL failure in script");
    expect(await run(user, `AUTH root p; ${readSecret}`)).toBe("2");
    await run(user, "AUTH default x");
    expect(await errorOf(user, readSecret)).toContain("ACL failure in script");
    await proxy.reload({ users: users("~secret") });
    expect(await run(user, readSecret)).toBe("2");
    expect(await errorOf(user, `EVAL ${call} 0 GET app:a`)).toContain("ACL failure in script");
    await user.ok("SELECT", 0);
    expect(await run(user, `EVAL ${call} 1 secret INCR secret`)).toBe(1);
    expect(await errorOf(user, `EVAL ${call} 1 secret GET {secret}x`)).toContain("ACL failure in script");
  });

  test("a request fails at once if the owner denies the proxy's own user", async () => {
    for (const node of db.cluster.nodes)
      await node.command("ACL", "SETUSER", "narrow", "on", ">p", "~*", "+@all", "-select");
    const denied = await connectToProxyWith({ redis_db: 1, redis_user: "narrow", redis_auth: "p" });
    await denied.ok("AUTH", "p");
    expect(await errorOf(denied, "GET a")).toContain("NOPERM");
  });

  test("a script's own error is not taken for a rejection", async () => {
    const script = "redis.call('incr', 'runs') return redis.error_reply('TRYAGAIN later')";
    expect(String((await client.reply("EVAL", script, 0)).raw)).toBe("-TRYAGAIN later\r\n");
    expect(await client.ask("GET", "runs")).toBe("1");
  });

  test("a rejected write is repeated before a later read, but never after a later write", async () => {
    const error = "CLUSTERDOWN The cluster is down";
    db.owner.failOn({ command: "set", times: 1, error });
    expect(await run(client, "SET k 1; GET k")).toBe("1");
    db.owner.failOn({ command: "set", times: 1, error });
    send(client, "SET k 5; INCR k");
    await expectClosedWithoutReply(client);
    expect(await run(await db.connect(), "GET k")).toBe("2");
  });

  test("the remaining replies of a closed client do not disturb the shared connection", async () => {
    db.owner.failOn({ command: "set", times: 1, error: "CLUSTERDOWN The cluster is down" });
    send(client, "SET k 5; INCR k; INCR k; GET k");
    await expectClosedWithoutReply(client);
    expect(await run(await db.connect(), "GET k")).toBe("2");
  });

  test("a demotion repeats a blocked command, but not a script, which has run", async () => {
    for (const command of ["blpop", "eval"])
      db.owner.failOn({ command, times: 1, error: ROLE_CHANGED.message });
    expect(await run(client, "RPUSH jobs a; BLPOP jobs 0")).toEqual(["jobs", "a"]);
    send(client, "EVAL return(1) 0");
    await expectClosedWithoutReply(client);
  });

  test("a script that passes on NOREPLICAS runs once", async () => {
    const fresh = await connectToProxyWith({ redis_db: 1 }); // its owner counts as new
    await db.owner.command("CONFIG", "RESETSTAT");
    await db.owner.command("CONFIG", "SET", "min-replicas-to-write", 9);
    const error = await errorOf(fresh, "EVAL redis.call('publish','c','m')return(redis.pcall('incr','k')) 0");
    await db.owner.command("CONFIG", "SET", "min-replicas-to-write", 0);
    expect(error).toStartWith("-NOREPLICAS");
    expect(await db.owner.command<string>("INFO", "commandstats")).toContain("cmdstat_publish:calls=1,");
  });

  test("a request waits while the slot of its empty database migrates key by key", async () => {
    const { owner } = db;
    const target = db.cluster.nodes.find((node) => node.role === "master" && node !== owner)!;
    const setSlot = (...words: string[]) => owner.command("CLUSTER", "SETSLOT", pinnedSlotOf(1)!, ...words);
    await owner.command("CONFIG", "RESETSTAT");
    await setSlot("MIGRATING", await target.command<string>("CLUSTER", "MYID"));
    send(client, "INCR k");
    await eventually(
      async () => (await owner.command<string>("INFO", "errorstats")).includes("TRYAGAIN"),
      "the owner has rejected the request",
    );
    await setSlot("STABLE");
    expect(await next(client)).toBe(1);
  });

  describe.each([
    ["a move", () => db.move()],
    ["a failover", failOver],
  ])("across %s", (_name, change) => {
    test(
      "pipelined requests run once, in order",
      async () => {
        let [count, isDone] = [0, false];
        const changed = change().finally(() => (isDone = true));
        for (let isLast = false; !isLast;) {
          isLast = isDone;
          const round = requests("INCR n; MULTI; INCR n; SET other 1; EXEC; GET n; PUBLISH c m; INCR n");
          const expected = Array.from({ length: 10 }, () => [
            ++count,
            "OK",
            "QUEUED",
            "QUEUED",
            [++count, "OK"],
            String(count),
            0,
            ++count,
          ]);
          const replies = await client.pipeline(expected.flatMap(() => round));
          expect(replies.map(({ value }) => plain(value))).toEqual(expected.flat());
        }
        await changed;
      },
      TIMEOUT_MS,
    );

    test(
      "WATCH fails, also if the database returns",
      async () => {
        const [late, again] = [await db.connect(), await db.connect()];
        await client.ok("SET", "k", 0);
        for (const each of [client, again]) await each.ok("WATCH", "k");
        await change();
        await (await db.connectDirectly()).ok("SET", "k", 1);
        expect(await run(client, "MULTI; SET k 2; EXEC")).toBeNull();
        expect(await run(again, "WATCH l; MULTI; SET k 2; EXEC")).toBeNull();
        await late.ok("WATCH", "absent");
        await change();
        await run(await db.connectDirectly(), "SET absent 1; DEL absent");
        await change();
        expect(await run(late, "MULTI; SET k 2; EXEC")).toBeNull();
        expect(await run(again, "SET l 1; WATCH k; MULTI; INCR k; EXEC")).toEqual([2]);
      },
      TIMEOUT_MS,
    );

    test(
      "a transaction without keys does not pass WATCH on the former owner",
      async () => {
        await client.ok("WATCH", "k");
        await change();
        await (await db.connectDirectly()).ok("SET", "k", 1);
        expect(await run(client, "MULTI; PUBLISH c m; EXEC")).toBeNull();
      },
      TIMEOUT_MS,
    );

    test(
      "blocked clients stay blocked, and one that has left takes nothing",
      async () => {
        const [gone, reader] = [await db.connect(), await db.connect()];
        await client.must("XADD", "s", "1-1", "f", "old");
        send(gone, "BLPOP jobs 0");
        send(client, "BLPOP other jobs 0; LLEN jobs");
        send(reader, "XREAD BLOCK 0 STREAMS s $");
        await untilBlocked(3);
        await change();
        gone.close();
        const direct = await db.connectDirectly();
        await direct.must("XADD", "s", "2-1", "f", "new");
        expect(await next(reader)).toEqual([["s", [["2-1", ["f", "new"]]]]]);
        await eventually(
          async () => (await reader.text("CLIENT", "LIST")).match(/flags=b/g)?.length === 1,
          "the proxy has noticed the disconnect",
        );
        await untilBlocked(1);
        await direct.must("RPUSH", "jobs", "a", "b");
        expect([await next(client), await next(client)]).toEqual([["jobs", "a"], 1]);
      },
      TIMEOUT_MS,
    );

    test(
      "SCAN misses no key",
      async () => {
        const keys = Array.from({ length: 2000 }, (_, i) => `key:${i}`);
        await client.ok("MSET", ...keys.flatMap((key) => [key, 1]));
        const found = new Set<string>();
        for (let cursor = "0", step = 0; step === 0 || cursor !== "0"; step++) {
          if (step === 5) await change();
          const [after, some] = (await client.ask("SCAN", cursor, "COUNT", 100)) as [string, string[]];
          for (const key of some) found.add(key);
          cursor = after;
        }
        expect(found).toEqual(new Set(keys));
      },
      TIMEOUT_MS,
    );

    test(
      "WAIT confirms the writes to the former owner",
      async () => {
        const other = await db.connect();
        expect(await run(client, "SET k 1; WAIT 1 0")).toBe(1);
        for (const each of [client, other]) await each.ok("SET", "k", 2);
        await change();
        expect(await run(client, "WAIT 1 0")).toBe(1);
        expect(await run(other, "SET k 3; WAIT 1 0")).toBe(1);
        expect(await run(client, "SET k 3; WAIT 1 0")).toBe(1);
      },
      TIMEOUT_MS,
    );

    test(
      "an idle client's cache is invalidated, and tracking continues",
      async () => {
        const cache = await db.connect({ protocol: 3 });
        await run(cache, "DBSIZE; CLIENT TRACKING ON; GET k");
        await change();
        expect(await next(cache)).toEqual(["invalidate", null]);
        send(cache, "STRLEN k");
        while ((await next(cache)) !== 0);
        await client.ok("SET", "k", 1);
        expect(((await next(cache)) as Plain[])[0]).toBe("invalidate");
        cache.close();
      },
      TIMEOUT_MS,
    );
  });

  test(
    "a redirected blocking command has its remaining timeout",
    async () => {
      const target = db.cluster.nodes.find((node) => node.role === "master" && node !== db.owner)!;
      await target.command("CONFIG", "SET", "slowlog-log-slower-than", 0, "slowlog-max-len", 10_000);
      send(client, "BLPOP jobs 1000");
      const mover = await db.connect();
      send(mover, "BLMOVEM batch done LEFT RIGHT 1000 EXACTLY 2 BULK");
      await untilBlocked(2);
      await db.move(target);
      await untilBlocked(2);
      await run(await db.connect(), "RPUSH jobs a; RPUSH batch 1; RPUSH batch 2");
      expect(await next(mover)).toEqual(["1", "2"]);
      expect(await next(client)).toEqual(["jobs", "a"]);
      const slowLog = String(await target.command("SLOWLOG", "GET", -1));
      for (const pattern of [/BLPOP,jobs,([\d.]+)/, /LEFT,RIGHT,([\d.]+),EXACTLY/])
        expect(Number(pattern.exec(slowLog)![1])).toBeWithin(900, 1000);
    },
    TIMEOUT_MS,
  );

  test(
    "scripts, functions and notifications follow a move",
    async () => {
      const subscriber = await db.connect();
      await subscriber.must("SUBSCRIBE", "__keyevent@1__:set");
      const sha = await client.text("SCRIPT", "LOAD", "return redis.call('mset', 'a', 1, 'b', 1)");
      await client.must(
        "FUNCTION",
        "LOAD",
        "#!lua name=l\nredis.register_function('f', function() return redis.call('set', 'c', 1) end)",
      );
      await client.ok("EVALSHA", sha, 0);
      for (const key of "ab") expect(await next(subscriber)).toEqual(["message", "__keyevent@1__:set", key]);
      await db.move();
      await client.ok("EVALSHA", sha, 0);
      await client.ok("FCALL", "f", 0);
      for (const key of "abc") expect(await next(subscriber)).toEqual(["message", "__keyevent@1__:set", key]);
      subscriber.close();
    },
    TIMEOUT_MS,
  );

  test("WAIT waits for a write on the shared connection", async () => {
    expect(await run(client, "WAIT 0 0; SET k 1; WAIT 1 0")).toBe(1);
    const { replica } = db;
    replica.pause();
    const count = await run(client, "SET k 2; WAIT 1 50").finally(() => replica.resume());
    expect(count).toBe(0);
    expect(await run(client, "WAIT 1 0")).toBe(1);
    expect(await run(client, "WAITAOF 0 0 0")).toEqual([0, 0]);
  });

  test(
    "tracking supports OPTIN, and BCAST with REDIRECT to a RESP2 subscriber",
    async () => {
      const [cache, tracker, subscriber] = [
        await db.connect({ protocol: 3 }),
        await db.connect(),
        await db.proxy.connect(),
      ];
      const id = Number(await subscriber.ask("CLIENT", "ID"));
      await subscriber.must("SUBSCRIBE", "__redis__:invalidate");
      await run(cache, "CLIENT TRACKING ON OPTIN; GET a; CLIENT CACHING YES; MULTI; GET c; EXEC; GET b");
      for (const prefix of "bx")
        await tracker.ok("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", prefix, "REDIRECT", id);
      expect(await tracker.ask("CLIENT", "GETREDIR")).toBe(id);
      await run(client, "SET a 1; SET b 1; SET c 1");
      expect(await next(cache)).toEqual(["invalidate", ["c"]]);
      expect(await next(subscriber)).toEqual(["message", "__redis__:invalidate", ["b"]]);
      expect(await errorOf(tracker, "SELECT 0")).toContain("BCAST or REDIRECT");
      expect(await run(cache, "CLIENT TRACKING OFF; SELECT 0")).toBe("OK");
      await client.must("DEL", "b");
      expect(await next(subscriber)).toEqual(["message", "__redis__:invalidate", ["b"]]);
      await db.move();
      // The second invalidation of all keys follows the start of tracking on the new owner.
      for (let i = 0; i < 2; i++)
        expect(await next(subscriber)).toEqual(["message", "__redis__:invalidate", null]);
      await eventually(async () => {
        await client.ok("SET", "x", 1);
        return subscriber.received.includes("$1\r\nx\r\n");
      }, "the new owner reports a change");
      for (const each of [tracker, subscriber]) each.close();
    },
    TIMEOUT_MS,
  );

  test("a lost connection fails WATCH but not WAIT, and invalidates the cache", async () => {
    const cache = await db.connect({ protocol: 3 });
    await run(cache, "CLIENT TRACKING ON; GET k");
    await run(client, "SET l 1; WATCH k");
    await db.owner.command("CLIENT", "KILL", "TYPE", "normal");
    expect(await next(cache)).toEqual(["invalidate", null]);
    expect(await run(cache, "GET l")).toBe("1");
    expect(await run(client, "MULTI; SET k 1; EXEC")).toBeNull();
    expect(await run(client, "WAIT 1 0")).toBe(1);
    cache.close();
  });
});

test(
  "after a crash, an unknown outcome closes its client, and other requests wait for the new master",
  async () => {
    db = await PinnedDeployment.start(scope, {
      replicas: 1,
      config: { "cluster-replica-no-failover": "yes", "cluster-node-timeout": 15_000 },
    });
    const [idle, blocked, subscriber, gone] = [
      await db.connect(),
      await db.connect(),
      await db.connect(),
      await db.connect(),
    ];
    const impatient = await connectToProxyWith({ redis_db: 1, timeout: 1000 });
    expect(await run(idle, "RPUSH jobs a; WAIT 1 0")).toBe(1);
    await subscriber.must("SUBSCRIBE", "c");
    send(blocked, "BLPOP none 0");
    await untilBlocked(1);
    const { owner, replica } = db;
    await owner.kill();
    for (const each of [blocked, subscriber]) await expectClosedWithoutReply(each);
    const resubscribed = await db.connect();
    send(resubscribed, "SUBSCRIBE c");
    send(gone, "LPOP jobs");
    send(idle, "RPUSH jobs b");
    send(impatient, "LPOP jobs");
    gone.finish();
    for (const each of [impatient, gone]) await expectClosedWithoutReply(each);
    await replica.command("CLUSTER", "FAILOVER", "TAKEOVER");
    expect([await next(idle), await next(resubscribed)]).toEqual([2, ["subscribe", "c", 1]]);
    expect(await run(idle, "PUBLISH c m")).toBe(1);
    expect(await next(resubscribed)).toEqual(["message", "c", "m"]);
  },
  TIMEOUT_MS,
);

test(
  "the proxy notices that the directive is turned on and off",
  async () => {
    db = await PinnedDeployment.start(scope, { masters: 2, config: { "cluster-pinned-databases": "no" } });
    const set = (value: string): Promise<unknown> =>
      Promise.all(
        db.cluster.nodes.map((node) => node.command("CONFIG", "SET", "cluster-pinned-databases", value)),
      );
    client = await db.proxy.connect();
    expect(await errorOf(client, "SELECT 1")).toContain("not allowed in cluster mode");
    await set("yes");
    expect(await run(client, "SELECT 1; DBSIZE")).toBe(0);
    await set("no");
    await client.ok("SELECT", 2);
    expect(await errorOf(client, "SET k 1")).toContain("not allowed in cluster mode");
    await eventually(
      async () => (await errorOf(client, "SELECT 1")).includes("not allowed"),
      "SELECT is refused",
    );
    await set("yes");
    await eventually(
      async () => (await errorOf(client, "MSETNX a 1 b 2")) === ":1\r\n",
      TIMEOUT_MS,
      "the database is pinned again",
    );
  },
  TIMEOUT_MS,
);

test(
  "a subscriber gets the notifications of a pinned database that no client of its proxy has selected",
  async () => {
    const config = { "cluster-pinned-databases": "no", "notify-keyspace-events": "E$" };
    db = await PinnedDeployment.start(scope, { config });
    const subscriber = await db.proxy.connect();
    await subscriber.must("PSUBSCRIBE", "__*");
    for (const node of db.cluster.nodes)
      await node.command("CONFIG", "SET", "cluster-pinned-databases", "yes");
    // The hash slots of these keys are on different masters.
    await run(await db.connectDirectly(), "MSET a 1 b 1 c 1");
    for (const key of "abc")
      expect(await next(subscriber)).toEqual(["pmessage", "__*", "__keyevent@1__:set", key]);
  },
  TIMEOUT_MS,
);
