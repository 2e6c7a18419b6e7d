// Fixed cases in which a client of a cluster's proxy expects the behaviour of a single server.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { PinnedDeployment } from "../../support/proxy/pinned.ts";
import { plain, type Plain } from "../../support/resp.ts";
import { type Server, startRedis } from "../../support/servers.ts";

const USERS = {
  default: "on nopass ~* &* +@all",
  // As `slotmesh init` defines this user.
  app: "on >pw ~* &* +@all -@dangerous -function -script +script|load +script|exists +info +client|list",
  narrow: "on >pw ~{a}:own* &own +@all -@dangerous -del",
};

type Connect = (database: number, username?: string) => Promise<Client>;

const scope = fileScope();
let redis: Server;
let deployment: PinnedDeployment;
beforeAll(async () => {
  redis = await startRedis(
    scope,
    {},
    { config: Object.entries(USERS).map((user) => `user ${user.join(" ")}`) },
  );
  deployment = await PinnedDeployment.start(
    scope,
    { config: { "cluster-node-timeout": 60_000 } },
    { users: USERS },
  );
}, 60_000);

function connectorOf(server: Pick<Server, "connect">): Connect {
  return async (database, username) => {
    const client = await server.connect(username === undefined ? {} : { username, password: "pw" });
    await client.ok("SELECT", database);
    return client;
  };
}

/** Runs a conversation on both servers, and returns the result that they share. */
async function onBoth<T>(converse: (connect: Connect) => Promise<T>): Promise<T> {
  const expected = await converse(connectorOf(redis));
  expect(await converse(connectorOf(deployment.proxy))).toEqual(expected);
  return expected;
}

async function pipeline(client: Client, requests: string): Promise<Plain[]> {
  const replies = await client.pipeline(requests.split("; ").map((request) => request.split(" ")));
  return replies.map(({ value }) => plain(value));
}

test.each(["a", "b", "c"])("a script publishes to the shard channel %s", async (channel) => {
  const message = await onBoth(async (connect) => {
    const [subscriber, client] = [await connect(1), await connect(1)];
    await subscriber.must("SSUBSCRIBE", channel);
    expect(await client.ask("EVAL", "return redis.call('SPUBLISH', ARGV[1], 'text')", 0, channel)).toBe(1);
    return plain((await subscriber.read()).value);
  });
  expect(message).toEqual(["smessage", channel, "text"]);
});

test("a transaction runs INFO between its writes", async () => {
  await onBoth(async (connect) => {
    const replies = await pipeline(await connect(3), "MULTI; SET a 1; INFO keyspace; SET b 1; EXEC");
    expect(replies.pop()).toEqual(["OK", expect.stringContaining("db3:keys=1,"), "OK"]);
    return replies;
  });
});

test.each(["script", "transaction"])("a client and a %s continue each other's SCAN", async (other) => {
  const keys = Array.from({ length: 300 }, (_, i) => `key:${i}`);
  const found = await onBoth(async (connect) => {
    const client = await connect(4);
    await client.ok("MSET", ...keys.flatMap((key) => [key, 1]));
    const scan = async (cursor: string, isDirect: boolean): Promise<Plain> => {
      if (isDirect) return client.must("SCAN", cursor);
      if (other === "script") return client.must("EVAL", "return redis.call('SCAN', ARGV[1])", 0, cursor);
      return ((await pipeline(client, `MULTI; SCAN ${cursor}; EXEC`))[2] as Plain[])[0]!;
    };
    const seen = new Set<string>();
    for (let cursor = "0", call = 0; call === 0 || cursor !== "0"; call++) {
      expect(call).toBeLessThan(keys.length);
      const [next, page] = (await scan(cursor, call % 2 === 0)) as [string, string[]];
      for (const key of page) seen.add(key);
      cursor = next;
    }
    return seen;
  });
  expect(found).toEqual(new Set(keys));
});

for (const other of [0, 2])
  test.each([1, other])(
    `WATCH lasts through SELECT ${other}, with a write in database %d`,
    async (written) => {
      const replies = await onBoth(async (connect) => {
        const client = await connect(1);
        const before = await pipeline(client, `SET a 1; WATCH a; SELECT ${other}; EXISTS missing`);
        await (await connect(written)).ok("SET", "a", 2);
        return [...before, ...(await pipeline(client, "SELECT 1; MULTI; GET a; EXEC"))];
      });
      expect(replies.at(-1)).toEqual(written === 1 ? null : ["1"]);
    },
  );

for (const database of [0, 1])
  test.each([
    ["app", "SET {a}:any 1", true],
    ["app", "KEYS *", false],
    ["narrow", "SET {a}:own 1", true],
    ["narrow", "PUBLISH own text", true],
    ["narrow", "SET {a}:foreign 1", false],
    ["narrow", "DEL {a}:own", false],
    ["narrow", "PUBLISH foreign text", false],
  ])(`a script on database ${database} has the permissions of %s: %s`, async (user, command, isAllowed) => {
    const request = ["EVAL", "return redis.call(unpack(ARGV))", 1, "{a}:own", ...command.split(" ")];
    const [reply] = await onBoth(async (connect) => {
      const client = await connect(database, user);
      const replies = await client.pipeline([request, ["MULTI"], request, ["EXEC"]]);
      // The restriction must not stay on a connection that clients share.
      await (await connect(database)).must("EVAL", "return redis.call('DEL', KEYS[1])", 1, "{a}:foreign");
      return replies.map(({ value }) => plain(value));
    });
    expect(!String(reply).startsWith("-")).toBe(isAllowed);
  });

test.each([0, 1])("CLIENT LIST has fd, idle and cmd on database %d", async (database) => {
  const found = await onBoth(async (connect) => {
    await pipeline(await connect(database), `CLIENT SETNAME listed-${database}; GET a`);
    const lines = (await (await connect(database)).text("CLIENT", "LIST")).split("\n");
    const line = lines.find((each) => each.includes(` name=listed-${database} `))!;
    expect(line).toMatch(/ fd=\d+ .*\bidle=\d+ /);
    return line.match(/\b(db|cmd)=\S+/g)?.join(" ");
  });
  expect(found).toBe(`db=${database} cmd=get`);
});

test.each([0, 1])("a refusal names the command on database %d", async (database) => {
  const client = await connectorOf(deployment.proxy)(database);
  expect(await client.ask("BGSAVE")).toMatch(/^-ERR .*bgsave/i);
  expect(await client.ask("CONFIG", "REWRITE")).toMatch(/^-ERR .*config[ |]rewrite/i);
  expect(await client.ask("FLUSHALL")).toMatch(/^-ERR .*flushall/i);
});

test.each([
  ["declared", ["return 1", 2, "a", "b"]],
  ["undeclared", ["return redis.call('GET', 'b')", 1, "a"]],
])("a script with %s keys of several slots gets the hint of a pinned database", async (_kind, args) => {
  const client = await deployment.proxy.connect();
  expect(await client.ask("EVAL", ...args)).toMatch(/^-.*\/1\b/);
});
