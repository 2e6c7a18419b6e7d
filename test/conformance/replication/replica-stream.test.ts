// Compares the replication stream with redis-server's, byte by byte. Both servers receive the same requests,
// and each has a fake replica that only records the stream.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { startRedis, startSubject } from "../../support/servers.ts";
import { listenToStream, type StreamListener } from "../../support/replication/stream-listener.ts";

const scope = fileScope();
/**
 * Absolute expiry time far in the future, in Unix milliseconds. Both servers propagate the same timestamp for
 * it.
 */
const FAR_FUTURE_AT_MS = 4_000_000_000_000;
const SHORT_MS = 20;

const listeners: StreamListener[] = [];

beforeAll(async () => {
  const flags = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0, "repl-ping-replica-period": 3600 };
  const servers = await Promise.all([startRedis(scope, flags), startSubject(scope, flags)]);
  for (const server of servers) {
    const listener = await listenToStream(scope, server);
    await listener.client.ok("DEBUG", "SET-ACTIVE-EXPIRE", "0");
    listeners.push(listener);
  }
}, 60_000);

/**
 * The test cases. Each is a list of requests separated by "; ". `~` waits until keys with a TTL of `SHORT_MS`
 * have expired.
 */
const scripts = [
  "MULTI; SET a 1; GET a; EXEC",
  "MULTI; GET a; EXEC",
  "MULTI; SET a 1; SET b 2; EXEC",
  "MULTI; SET a 1; LPUSH a x; SET b 2; EXEC; SET c 3",
  "MULTI; PUBLISH c m; EXEC; MULTI; PUBLISH c m; SET a 1; EXEC",
  "MULTI; SELECT 3; SET a 1; SELECT 0; SET b 2; EXEC; MULTI; SELECT 4; SET a 1; EXEC; SELECT 0; SET a 2",
  `SET a 1 PXAT ${FAR_FUTURE_AT_MS}; GETEX a PERSIST; GETEX a PXAT ${FAR_FUTURE_AT_MS}; PEXPIREAT a ${FAR_FUTURE_AT_MS + 1}; EXPIREAT a 4000000001; PERSIST a`,
  "RPUSH l 1 2 3 4; LMPOP 1 l LEFT COUNT 2; LMOVE l m LEFT RIGHT; RPOPLPUSH l m; BLPOP m 0; BLMOVE m n LEFT RIGHT 0",
  "ZADD z 1 a 2 b 3 c; ZPOPMIN z; ZMPOP 1 z MAX COUNT 1; BZPOPMIN z 0; ZADD z NX 1 a; ZADD z XX 1 a; ZINCRBY z 2 a",
  "SADD s 1; SMOVE s t 1; SPOP t; SADD s 1 2 3; SPOP s 3; SADD s 1; SPOP s 0; SINTERSTORE u s s; SDIFFSTORE u s s",
  "HSET h a 1; HINCRBYFLOAT h a 0.5; INCRBYFLOAT f 1.5; HSETNX h a 2; HDEL h a b; HDEL h a",
  "RPUSH l 3 1 2; SORT l STORE m; SORT none STORE m; RENAME l k; COPY k c; COPY k c REPLACE; DEL k c none; UNLINK none",
  "SETBIT b 9 1; SETBIT b 9 1; BITOP NOT c b; BITOP OR c none; BITOP OR c none; BITFIELD b SET u8 0 9 GET u8 0; BITFIELD b GET u8 0",
  "PFADD p a b; PFADD p a; PFCOUNT p q; PFMERGE q p; PFADD r; PFDEBUG TODENSE p; PFDEBUG TODENSE p; PFDEBUG GETREG q",
  "GEOADD g NX 13.5 38.1 a 14 39 b; GEOADD g 13.5 38.1 a; GEOSEARCHSTORE h g FROMMEMBER a BYRADIUS 1 km; GEORADIUS g 14 39 1 km STORE i; GEORADIUS g 14 39 1 km",
  "SET a 1; DEBUG REPLICATE SET b 2; DEBUG POPULATE 3; DEBUG REPLICATE x; SET a 3",
  `DEL mark; SET e 1 PX ${SHORT_MS}; SET f 1 PX ${SHORT_MS}; ~; RANDOMKEY`,
  `SET e 1 PX ${SHORT_MS}; SET f 1; ~; SCAN 0; SCAN 0`,
  `SET e 1 PX ${SHORT_MS}; ~; GET e; GET e`,
  `SET e 1 PX ${SHORT_MS}; ~; INCR e; INCR e`,
  `HSET e a 1; PEXPIREAT e ${FAR_FUTURE_AT_MS}; PERSIST e; HSET e b 2; DEL e`,
  `SET e 1 PX ${SHORT_MS}; SET f 1 PX ${SHORT_MS}; ~; MGET e f`,
  `SET e 1 PX ${SHORT_MS}; SET f 1 PX ${SHORT_MS}; ~; DEL e f`,
  `SET e 1 PX ${SHORT_MS}; SET f 1 PX ${SHORT_MS}; ~; MULTI; INCR e; GET f; EXEC`,
  `SET e 1 PX ${SHORT_MS}; SET f 1 PX ${SHORT_MS}; ~; MULTI; GET e; EXEC; MULTI; GET f; GET f; EXEC`,
  `SET e 1 PX ${SHORT_MS}; ~; SET e 2 NX; SET e 3 XX; SET e 4 KEEPTTL; GETSET e 5; APPEND e 6`,
  `SET e 1 PX ${SHORT_MS}; SADD s x; ~; SMOVE s e x; SADD e y; SUNIONSTORE e e s`,
  `SET e 1 PX ${SHORT_MS}; RPUSH l x; ~; RENAME l e; LPOP e`,
  ...[
    "SINTERSTORE d s t",
    "SUNIONSTORE d s t",
    "SDIFFSTORE d s t",
    "ZUNIONSTORE d 1 s",
    "ZINTERSTORE d 1 s",
    "ZDIFFSTORE d 1 s",
    "ZRANGESTORE d s 0 -1",
  ].map((store) => `SET d 1 PX ${SHORT_MS}; ~; ${store}; SET d 1; ${store}; ${store}`),
];

/**
 * Masks the timestamps that come from relative TTLs. Each server converts a relative TTL to PXAT using its
 * own clock.
 */
const withoutTimes = (propagated: string): string =>
  propagated.replace(/PXAT\r\n\$13\r\n1\d{12}/g, "PXAT\r\n$13\r\n(soon)");

/**
 * Rewrites two forms of Redis's stream to the equivalent forms of Redis 7.0, which slotmesh sends. A transaction's
 * first SELECT precedes MULTI, and HINCRBYFLOAT of a field that does not expire is sent as HSET.
 */
const inPortableForm = (propagated: string): string =>
  propagated
    .replaceAll(/(\*1\r\n\$5\r\nMULTI\r\n)(\*2\r\n\$6\r\nSELECT\r\n\$1\r\n\d\r\n)/g, "$2$1")
    .replace(
      "*7\r\n$6\r\nHSETEX\r\n$1\r\nh\r\n$7\r\nKEEPTTL\r\n$6\r\nFIELDS\r\n$1\r\n1\r\n",
      "*4\r\n$$4\r\nHSET\r\n$$1\r\nh\r\n",
    );

test.each(scripts)("%s", async (script) => {
  const propagated: string[] = [];
  for (const { client, next } of listeners) {
    for (const line of script.split("; ")) {
      const untilMs = Date.now() + SHORT_MS * 2;
      if (line === "~") await eventually(() => Date.now() > untilMs, "the short TTLs elapse");
      else void (await client.ask(...line.split(" "))); // some scripts include a failing request
    }
    propagated.push(withoutTimes(await next()));
    await client.must("FLUSHALL");
    await next();
  }
  propagated[0] = inPortableForm(propagated[0]!);
  // RANDOMKEY deletes expired keys in random order.
  const [expected, found] = propagated.map((text) =>
    script.endsWith("RANDOMKEY") ? text.split("\r\n").toSorted() : text.split("\r\n"),
  );
  expect(found).toEqual(expected);
});
