// Sends random request sequences through the proxy to three redis-servers, which run either standalone or as
// a cluster. The replies must match the replies of a single redis-server byte for byte.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { startCluster } from "../../support/cluster.ts";
import { type RunningProxy, serverLines, startProxy } from "../../support/proxy/proxy.ts";
import { type Random, seeded } from "../../support/random.ts";
import { printable, printRequest } from "../../support/resp.ts";
import { type Server, startRedis } from "../../support/servers.ts";

const scope = fileScope();
let reference: Server;
const proxies: Record<string, RunningProxy> = {};

beforeAll(async () => {
  const [first, ...shards] = await Promise.all([0, 1, 2, 3].map(() => startRedis(scope)));
  reference = first!;
  const { servers } = await startCluster(scope, { redis: 3 }, 0);
  const addresses = servers.slice(0, 1).map(({ port }) => `127.0.0.1:${port}`);
  const common = { hash_tag: "{}", fan_out: true };
  proxies["three servers"] = await startProxy(scope, { ...common, servers: serverLines(shards) });
  proxies["a cluster"] = await startProxy(scope, { ...common, cluster: addresses });
}, 60_000);

type Request = readonly (string | number)[];

const TAGS = ["{a}", "{b}", "{c}"];

/** Returns a random request whose reply does not depend on a server's internal ordering. */
function request(random: Random): Request {
  const key = (kind: string, tag = ""): string => `${tag}${kind}${random.below(12)}`;
  const some = <T>(make: () => T): T[] => Array.from({ length: random.between(1, 6) }, make);
  const tag = random.pick(TAGS);
  const word = (): string =>
    random.pick(["", "x", "12", "-3", "a b\r\n", "z".repeat(random.pick([1, 300, 20_000]))]);
  return random.pick<() => Request>([
    () => ["SET", key("s"), word()],
    () => ["GET", key(random.pick(["s", "h"]))],
    () => ["MSET", ...some(() => [key("s"), word()]).flat()],
    () => ["MSET", ...some(() => key("s"))],
    () => ["MGET", ...some(() => key(random.pick(["s", "h"])))],
    () => ["DEL", ...some(() => key(random.pick(["s", "h", "l"])))],
    () => ["UNLINK", ...some(() => key("l"))],
    () => ["EXISTS", ...some(() => key("s"))],
    () => ["TOUCH", ...some(() => key("h"))],
    () => ["INCR", key("s")],
    () => ["APPEND", key("s"), word()],
    () => ["HSET", key("h"), word(), word()],
    () => ["HGET", key("h"), word()],
    () => ["HMGET", key("h"), word(), word()],
    () => ["RPUSH", key("l"), ...some(word)],
    () => ["LRANGE", key("l"), 0, -1],
    () => ["LPOP", key("l"), random.between(0, 3)],
    () => ["SADD", key("t", tag), word()],
    () => ["SUNIONSTORE", key("t", tag), key("t", tag), key("t", tag)],
    () => ["SCARD", key("t", tag)],
    () => ["ZADD", key("z", tag), random.below(9), word()],
    () => ["ZRANGE", key("z", tag), 0, -1, "WITHSCORES"],
    () => ["ZUNION", 2, key("z", tag), key("z", tag)],
    () => ["ZUNION", random.pick(["x", 0, 99]), key("z", tag)],
    () => ["RENAME", key("s", tag), key("s", tag)],
    () => ["MSETNX", key("s", tag), 1, key("s", tag), 2],
    () => ["TYPE", key("h")],
    () => ["PING"],
    () => ["PING", word()],
    () => ["ECHO", word()],
    () => ["DBSIZE"],
    () => ["GET"],
    () => ["SET", key("s"), 1, "NOPE"],
    () => ["NOSUCH", key("s")],
    () => ["CLIENT", "NOSUCH"],
    () => ["EVAL", "return {KEYS[1], ARGV[1]}", 1, key("s"), word()],
    () => ["XADD", key("x"), "1-1", "a", 1],
    () => ["SETBIT", key("s", "bits"), 7, 1],
  ])();
}

/** Returns one random request or, occasionally, a transaction. */
function requests(random: Random): Request[] {
  if (!random.chance(0.1)) return [request(random)];
  const tag = random.pick(TAGS);
  const inside = Array.from({ length: random.below(4) }, (): Request =>
    random.pick<Request>([
      ["SET", `${tag}s`, 1],
      ["INCR", `${tag}s`],
      ["GET", `${tag}s`],
      ["PING"],
      ["LPUSH", `${tag}s`, 1],
      ["GET"],
      ["MULTI"],
      ["WATCH", `${tag}s`],
    ]),
  );
  const end = random.pick(["EXEC", "EXEC", "DISCARD"]);
  return [...(random.chance(0.3) ? [["WATCH", `${tag}s`]] : []), ["MULTI"], ...inside, [end]];
}

test.each([
  ["three servers", 2],
  ["three servers", 3],
  ["a cluster", 2],
  ["a cluster", 3],
] as const)(
  "random requests get the same replies as from one redis-server: %s, RESP%d",
  async (backend, protocol) => {
    await seeded(async (random) => {
      const clients: Client[] = [
        await reference.connect({ protocol }),
        await proxies[backend]!.connect({ protocol }),
      ];
      for (const client of clients) await client.ok("FLUSHALL");
      for (let batch = 0; batch < 60; batch++) {
        const all = Array.from({ length: 50 }, () => requests(random)).flat();
        const replies = await Promise.all(clients.map((client) => client.pipeline(all)));
        for (const [i, words] of all.entries())
          expect(printable(replies[1]![i]!.raw), printRequest(words)).toBe(printable(replies[0]![i]!.raw));
      }
    });
  },
);
