// Sends the commands of Redis 8 and Valkey through the proxy to two shards. The replies must equal those of
// one server of the same kind.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, PEERS, startPeer } from "../../support/peers.ts";
import { serverLines, startProxy } from "../../support/proxy/proxy.ts";
import { ownAllSlots, type Server, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
const FAR_MS = 4e12;
const KEYS = Array.from({ length: 12 }, (_, i) => `${i}:key`);
const PAIRS = `${KEYS.length} ${KEYS.map((key, i) => `${key} ${i}`).join(" ")}`;

const FIELD = "FIELDS 1 f";
/** Requests for one hash tag. `@` stands for the tag. */
const TAGGED = `SET @s a;SET @s b IFEQ a;DIGEST @s;DELEX @s IFNE b;DELIFEQ @s b;INCREX @n BYINT 3 UBOUND 2 SATURATE
  MSETEX 2 @a 1 @b 2 NX;MSETEX 2 @a 1 @c 2 XX;BITOP DIFF @c @a @b;GET @c
  HSETEX @h PXAT ${FAR_MS} ${FIELD} v;HPEXPIRETIME @h ${FIELD};HEXPIRETIME @h ${FIELD};HEXPIRE @h 9000 ${FIELD}
  HPEXPIRE @h 9000000 ${FIELD};HEXPIREAT @h 4000000000 ${FIELD};HPEXPIREAT @h ${FAR_MS} ${FIELD};HPERSIST @h ${FIELD}
  HTTL @h ${FIELD};HPTTL @h ${FIELD};HGETEX @h PERSIST ${FIELD};HSCAN @h 0 NOVALUES;HGETDEL @h ${FIELD}
  XADD @x 1 f v;XADD @x KEEPREF MAXLEN 9 2 f v;XGROUP CREATE @x g 0;XREADGROUP GROUP g c CLAIM 900000 STREAMS @x >
  XNACK @x g FAIL IDS 1 2;XACKDEL @x g IDS 1 1;XDELEX @x DELREF IDS 1 2;XTRIM @x MAXLEN 0 ACKED
  XADD @y 4000000000000 f v;XCFGSET @y IDMP-MAXSIZE 5;XADD @y IDMPAUTO p * f v;XADD @y IDMPAUTO p * f v
  GEOADD @g 1 1 m;GEOSEARCHSTORE @z @g BYPOLYGON 3 0 0 5 0 0 5;ZRANK @g m WITHSCORE;ZUNION 2 @g @z AGGREGATE COUNT
  MULTI;MSETEX 2 @a 3 @b 4 KEEPTTL;HTTL @h ${FIELD};EXEC`;

/** No peer has these forms of Redis 8.10. */
const NEWEST = `RPUSH @l 1 2 3;LMOVEM @l @m LEFT LEFT COUNT 2 OBO;BLMOVEM @m @l LEFT RIGHT 1 EXACTLY 2 BULK
  SADD @e 1 2;SUNIONCARD 2 @e @f;SDIFFCARD 2 @e @f;XREAD MAXCOUNT 1 MAXSIZE 99 STREAMS @y 0`;

const SPLIT = [
  `MSETEX ${PAIRS} EX 0;MSETEX ${PAIRS} NOSUCH;MSETEX 0 a b;MSETEX x a b;MSETEX 9 a b;MGET ${KEYS.join(" ")}`,
  `MSETEX ${PAIRS} PXAT ${FAR_MS};MSETEX ${PAIRS} KEEPTTL;MGET ${KEYS.join(" ")}`,
  ...KEYS.map((key) => `PEXPIRETIME ${key}`),
].join(";");

for (const kind of ["slotmesh", ...PEERS] as const) {
  describe.skipIf(kind !== "slotmesh" && !hasPeer(kind))(`the proxy in front of ${kind}`, () => {
    const clients = {} as Record<"reference" | "servers" | "cluster", Client>;
    const start = (isCluster: boolean): Promise<Server> => {
      const flags = { "cluster-enabled": isCluster ? "yes" : "no" };
      return kind === "slotmesh" ? startSlotmesh(scope, flags) : startPeer(scope, kind, flags);
    };

    beforeAll(async () => {
      const [node, reference, ...shards] = await Promise.all([true, false, false, false].map(start));
      await ownAllSlots(node!);
      const [sharding, clustered] = await Promise.all([
        startProxy(scope, { servers: serverLines(shards), hash_tag: "{}", distribution: "modula" }),
        startProxy(scope, { cluster: [node!.address] }),
      ]);
      clients.reference = await reference!.connect();
      clients.servers = await sharding.connect();
      clients.cluster = await clustered.connect();
    }, 60_000);

    test("routes and splits the newer commands", async () => {
      const tagged = kind === "slotmesh" ? `${TAGGED};${NEWEST}` : TAGGED;
      const script = [SPLIT, ...["{a}", "{b}"].map((tag) => tagged.replaceAll("@", tag))].join(";");
      for (const line of script.split(/[\n;]/)) {
        const words = line.trim().split(" ");
        const expected = await clients.reference.ask(...words);
        if (kind === "slotmesh") expect(String(expected)).not.toStartWith("-ERR unknown");
        for (const proxy of [clients.servers, clients.cluster])
          expect(await proxy.ask(...words), line).toEqual(expected);
      }
    });

    test.each(["NX", "EX 100 xx", "x".repeat(33)])("does not split MSETEX with %s", async (options) => {
      for (const proxy of [clients.servers, clients.cluster])
        expect(await proxy.ask(...`MSETEX ${PAIRS} ${options}`.split(" "))).toStartWith("-CROSSSLOT");
    });

    test("answers or refuses the commands without keys", async () => {
      // The proxy names the modules whose commands its shards have. Redis has only vector sets, and Valkey has none of them.
      const modules = kind === "valkey" ? [] : await clients.reference.ask("MODULE", "LIST");
      await eventually(async () => Bun.deepEquals(await clients.cluster.ask("MODULE", "LIST"), modules));
      await clients.cluster.ok("CLIENT", "CAPA", "redirect");
      for (const request of [
        "CLUSTERSCAN 0",
        "COMMANDLOG LEN slow",
        "CLUSTER MYSHARDID",
        "CLUSTER FLUSHSLOT 0",
      ])
        expect(await clients.cluster.ask(...request.split(" "))).toContain("not supported by the proxy");
    });

    if (kind !== "redis")
      test("SCRIPT SHOW finds a script that only one shard has", async () => {
        for (const key of KEYS) {
          const script = `return redis.sha1hex(ARGV[1]) -- ${key}`;
          const sha = await clients.servers.text("EVAL", script, 1, key, script);
          expect(await clients.servers.ask("SCRIPT", "SHOW", sha)).toBe(script);
        }
        expect(await clients.servers.ask("SCRIPT", "SHOW", "0".repeat(40))).toStartWith("-NOSCRIPT");
      });

    test("INFO and HELLO report the version of Redis 8.8", async () => {
      expect(await clients.cluster.text("INFO", "server")).toContain("redis_version:8.8.0");
      expect(await clients.cluster.ask("HELLO")).toContain("8.8.0");
    });
  });
}
