// Compares with redis-server which commands count as modifying a key. Many of the commands below are no-ops.
// WATCH, client tracking (default and BCAST mode) and keyspace notifications must all react in the same way
// on both servers.
import { beforeAll, describe, expect, test } from "bun:test";
import { IS_LONG_RUN, repetitions } from "../../support/repetitions.ts";
import { printable } from "../../support/resp.ts";
import { useServerPair } from "../harness/server-pair.ts";
import { expectSameDialogue } from "../harness/dialogue.ts";
import type { Words } from "../harness/client-group.ts";
import { judgedWrites } from "../harness/judged-rows.ts";

const pair = useServerPair("alone");

// Disable active expiry, so that keys expire only on access. Otherwise an expiry could be reported at a
// different point on each server.
beforeAll(async () => {
  for (const server of [pair.servers.theirs, pair.servers.ours]) {
    const client = await server.connect();
    await client.ok("DEBUG", "SET-ACTIVE-EXPIRE", 0);
    client.close();
  }
});

const all = (lines: string): Words[] => lines.split(/\s*[\n;]\s*/).map((line) => line.split(" ").map((word) => (word === '""' ? "" : word))); // prettier-ignore

/**
 * Requests that create the keys before each command: strings (one with a TTL), lists, a hash, sets, sorted
 * sets, a HyperLogLog and a stream with a consumer group. The ID in stream `w` is in the future, so its
 * producers do not expire. Key `q` does not exist.
 */
const SETUP = all(
  "SET t v; SET i 5; SET e v EX 100000; RPUSH l a b a; RPUSH m x; HSET h f 1 g x; SADD s a b; SADD d a; SADD n 3 1 2; ZADD z 1 a 2 b; ZADD y 1 a; PFADD p a; XADD x 1-1 f v; XADD x 2-1 f v; XADD x 3-1 f v; XADD w 4000000000000-0 f v; XGROUP CREATE x g 0; XREADGROUP GROUP g c COUNT 1 STREAMS x >",
);
const KEYS = [..."tielmhsdnzypxwq"];

const COMMANDS: Readonly<Record<string, string>> = {
  strings: `SET t v;SET t v NX;SET t v XX;SET q v XX;SET q v NX;SET t v KEEPTTL;SET e v KEEPTTL;SET e v;SET t v GET;SET t v NX GET;SET l v;SET l v GET
    SET t v EXAT 1;SETNX t v;SETNX q v;SETEX t 100000 v;PSETEX e 100000000 v;GETSET t v;GETSET q v;GETSET l v;GETEX t;GETEX e;GETEX t PERSIST;GETEX e PERSIST
    GETEX e EX 100000;GETEX t EX 100000;GETEX t EXAT 1;GETEX q;GETEX q EX 10;GETDEL t;GETDEL q;GETDEL l;APPEND t "";APPEND q "";APPEND t x;APPEND l x
    SETRANGE t 0 "";SETRANGE q 0 "";SETRANGE q 5 "";SETRANGE t 0 v;SETRANGE q 5 x;SETRANGE l 0 "";INCR t;INCR q;DECR i;INCRBY i 0;DECRBY i 0;DECRBY q 0
    INCRBYFLOAT i 0;INCRBYFLOAT q 0;INCRBYFLOAT t 1;MSET t v i 5;MSET t v t v;MSETNX t v q v;MSETNX q v;MSETNX q v q w`,
  "conditional strings": `DELEX t IFEQ v;DELEX t IFEQ w;DELEX q;SET t v IFEQ v;SET t v IFNE v;INCREX i;INCREX i UBOUND 5;INCREX i UBOUND 5 SATURATE;INCREX q
    MSETEX 2 t v q v EX 100000;MSETEX 2 t v q v NX`,
  "field expiry": `HEXPIRE h 100000 FIELDS 1 f;HEXPIRE h 100000 XX FIELDS 1 f;HPEXPIRE h 0 FIELDS 2 f g;HEXPIREAT h 9000000000 FIELDS 1 none;HPEXPIREAT h 1 FIELDS 1 f
    HPERSIST h FIELDS 1 f;HGETEX h EX 100000 FIELDS 1 f;HGETEX h FIELDS 1 f;HGETDEL h FIELDS 1 f;HGETDEL h FIELDS 1 none;HSETEX h EX 100000 FIELDS 1 f 1;HSETEX h FNX FIELDS 1 f 1`,
  "pending entries and producers": `XNACK x g FAIL IDS 1 1-1;XNACK x g FAIL IDS 1 2-1;XACKDEL x g IDS 1 1-1;XACKDEL x g IDS 1 2-1;XDELEX x IDS 1 3-1;XDELEX x ACKED IDS 1 1-1
    XCFGSET x IDMP-MAXSIZE 5;XCFGSET x IDMP-MAXSIZE 100;XIDMPRECORD w p i 4000000000000-0`,
  bitmaps: `SETBIT t 1 1;SETBIT t 1 0;SETBIT t 99 0;SETBIT i 1 0;SETBIT q 0 0;SETBIT l 1 1;BITFIELD t SET u8 0 118;BITFIELD t SET u8 0 0;BITFIELD t GET u8 0;BITFIELD q SET u8 0 0
    BITFIELD q GET u8 0;BITFIELD t INCRBY u8 0 0;BITFIELD t OVERFLOW FAIL SET u1 0 5;BITFIELD l SET u8 0 1;BITOP AND t t t;BITOP NOT q t;BITOP OR t q;BITOP OR q q;BITOP XOR l t i
    BITOP AND q t l;BITOP OR e t`,
  hyperloglogs: `PFADD p a;PFADD p b;PFADD p;PFADD q;PFADD q a;PFADD t a;PFADD l a;PFCOUNT q;PFCOUNT p q;PFMERGE p;PFMERGE p p;PFMERGE q p;PFMERGE q;PFMERGE p q;PFMERGE t p
    PFMERGE q t;PFDEBUG TODENSE p;PFDEBUG ENCODING p;PFDEBUG GETREG p;PFDEBUG TODENSE q`,
  geospatial: `GEOADD z 1 1 a;GEOADD z XX 1 1 none;GEOADD q 1 1 a;GEOADD t 1 1 a;GEOADD q XX 1 1 a;GEOSEARCHSTORE q z FROMMEMBER a BYRADIUS 1 m;GEOSEARCHSTORE z z FROMMEMBER a BYRADIUS 9 m
    GEOSEARCHSTORE t q FROMMEMBER a BYRADIUS 1 m;GEOSEARCHSTORE q q FROMMEMBER a BYRADIUS 1 m;GEOSEARCHSTORE y z FROMLONLAT 1 1 BYRADIUS 1 m;GEORADIUS z 1 1 1 m
    GEORADIUS z 1 1 1 m STORE y;GEORADIUSBYMEMBER z a 1 m STORE q;GEORADIUSBYMEMBER z a 1 m STOREDIST t;GEORADIUSBYMEMBER q a 1 m STORE y`,
  keys: `EXPIRE t -1;EXPIRE q 10;EXPIRE e 100000;EXPIRE t 100 XX;EXPIRE e 100 NX;EXPIRE e 1 GT;EXPIRE e 999999999 LT;EXPIRE t 10 GT;EXPIRE t 10 LT;EXPIRE e -1 GT
    PEXPIRE e 100000000;PEXPIRE t 100000000;EXPIREAT t 1;EXPIREAT t 99999999999;EXPIREAT q 1;PEXPIREAT t 1;PEXPIREAT t 99999999999999;PEXPIREAT e 1 GT
    PERSIST t;PERSIST e;PERSIST q;DEL q;DEL t q;DEL t t;DEL q t i;UNLINK q;UNLINK q t;UNLINK l h;RENAME t t;RENAME t q;RENAME q t;RENAME q q;RENAME t i;RENAME l t
    RENAMENX t t;RENAMENX t i;RENAMENX t q;RENAMENX q t;COPY t t;COPY t i;COPY t i REPLACE;COPY t q;COPY t q REPLACE;COPY q t;COPY q t REPLACE;COPY t t DB 1
    COPY t t DB 0;COPY e t REPLACE;MOVE t 0;MOVE t 1;MOVE q 1;MOVE t 99;TOUCH t q;EXISTS t;OBJECT ENCODING t;RESTORE t 0 bad;RESTORE q 0 bad;RESTORE-ASKING q 0 bad
    SWAPDB 0 0;SWAPDB 0 1;SWAPDB 1 2;SORT l ALPHA;SORT q STORE q;SORT q STORE t;SORT l ALPHA STORE l;SORT n STORE d;SORT n STORE q;SORT t STORE q;SORT l STORE q
    FLUSHDB;FLUSHALL;FLUSHALL ASYNC`,
  lists: `RPUSH l x;LPUSH q x;LPUSH t x;LPUSHX q x;RPUSHX q x;RPUSHX l x;LPOP q;RPOP q;LPOP l 0;RPOP l 0;LPOP q 0;LPOP l;RPOP l 9;LPOP t;LSET l 0 a;LSET l 9 x;LSET q 0 x
    LINSERT l BEFORE none x;LINSERT q BEFORE a x;LINSERT l AFTER a x;LREM l 0 none;LREM q 0 a;LREM l 1 a;LREM m 0 x;LTRIM l 0 -1;LTRIM q 0 1;LTRIM l 5 9;LTRIM l 0 0
    LTRIM l -9 9;LMOVE l l LEFT LEFT;LMOVE l l LEFT RIGHT;LMOVE m m LEFT RIGHT;LMOVE m m LEFT LEFT;LMOVE m l LEFT LEFT;LMOVE q l LEFT LEFT;LMOVE l q LEFT LEFT
    LMOVE q q LEFT LEFT;LMOVE l t LEFT LEFT;LMOVE m q LEFT RIGHT;RPOPLPUSH m m;RPOPLPUSH l l;RPOPLPUSH q l;RPOPLPUSH m l;BLMOVE l l LEFT LEFT 1;BLMOVE m m LEFT RIGHT 1
    BLMOVE m l LEFT LEFT 1;BRPOPLPUSH m m 1;BRPOPLPUSH m q 1;LMPOP 2 q l LEFT;LMPOP 1 q LEFT;LMPOP 2 l m LEFT COUNT 9;LMPOP 1 m RIGHT;BLMPOP 1 2 q l LEFT
    BLMPOP 1 1 m LEFT;BLPOP q l 1;BLPOP m 1;BRPOP m l 1`,
  hashes: `HSET h f 1;HSET h f 2;HSET h f 1 g x;HSET h new 1;HSET q f 1;HSET t f 1;HMSET h f 1;HMSET h f 1 new 2;HSETNX h f 9;HSETNX h new 9;HSETNX q f 9;HDEL h none;HDEL q f
    HDEL h f;HDEL h f g;HDEL h f f;HINCRBY h f 0;HINCRBY h g 1;HINCRBY q f 0;HINCRBY h f 1;HINCRBYFLOAT h f 0;HINCRBYFLOAT q f 0;HINCRBYFLOAT h g 1`,
  sets: `SADD s a;SADD s a b;SADD s c;SADD s a c;SADD q a;SADD t a;SREM s none;SREM q a;SREM s a;SREM d a;SREM s a none;SPOP q;SPOP q 3;SPOP s 0;SPOP d;SPOP d 1;SPOP d 5;SPOP n 3
    SMOVE s d a;SMOVE s d b;SMOVE s d none;SMOVE s s a;SMOVE s s none;SMOVE q d a;SMOVE q q a;SMOVE s q a;SMOVE d s a;SMOVE d q a;SMOVE d d a;SMOVE s t a;SMOVE t s a
    SINTERSTORE d d;SINTERSTORE d s d;SINTERSTORE q s none;SINTERSTORE d q;SINTERSTORE q q;SINTERSTORE t q;SINTERSTORE t s;SINTERSTORE q t;SUNIONSTORE s s;SUNIONSTORE q q
    SUNIONSTORE d q;SUNIONSTORE t s;SUNIONSTORE s s d;SDIFFSTORE d d d;SDIFFSTORE q s s;SDIFFSTORE s s q;SDIFFSTORE s s;SDIFFSTORE t q`,
  "sorted sets": `ZADD z 1 a;ZADD z CH 1 a;ZADD z XX 5 none;ZADD q XX 5 none;ZADD q 1 a;ZADD z NX 5 a;ZADD z GT 0 a;ZADD z LT 9 a;ZADD z GT CH 9 a;ZADD z INCR 0 a;ZADD z NX INCR 1 a
    ZADD z XX INCR 1 none;ZADD q XX INCR 1 a;ZADD z GT INCR -1 a;ZADD z 1 a 2 b;ZADD z 9 a;ZADD z 1 a 1 new;ZADD t 1 a;ZADD z nan a;ZADD z INCR nan a;ZINCRBY z 0 a
    ZINCRBY z 0 new;ZINCRBY z 1 a;ZINCRBY q 0 a;ZREM z none;ZREM q a;ZREM z a;ZREM y a;ZREM z a none;ZPOPMIN q;ZPOPMIN z 0;ZPOPMAX z 0;ZPOPMIN q 0;ZPOPMIN y;ZPOPMIN z 9
    ZPOPMAX z;ZMPOP 1 q MIN;ZMPOP 2 q z MIN;ZMPOP 1 y MAX COUNT 5;BZPOPMIN z 1;BZPOPMAX q y 1;BZMPOP 1 1 z MIN;BZMPOP 1 2 q y MAX;ZREMRANGEBYRANK z 5 9
    ZREMRANGEBYRANK q 0 1;ZREMRANGEBYRANK z 0 -1;ZREMRANGEBYRANK z 0 0;ZREMRANGEBYSCORE z 5 9;ZREMRANGEBYSCORE q 0 9;ZREMRANGEBYSCORE z 1 1;ZREMRANGEBYSCORE z 9 1
    ZREMRANGEBYLEX z [x [y;ZREMRANGEBYLEX z - +;ZREMRANGEBYLEX q - +;ZREMRANGEBYLEX z + -;ZRANGESTORE z z 0 -1;ZRANGESTORE q z 5 9;ZRANGESTORE y z 5 9
    ZRANGESTORE y q 0 -1;ZRANGESTORE t q 0 -1;ZRANGESTORE t z 0 -1;ZRANGESTORE q q 0 -1;ZUNIONSTORE z 1 z;ZUNIONSTORE q 1 q;ZUNIONSTORE y 1 q;ZUNIONSTORE t 1 z
    ZUNIONSTORE q 2 z s;ZINTERSTORE z 1 z;ZINTERSTORE y 2 y q;ZINTERSTORE q 2 z y;ZINTERSTORE t 1 q;ZDIFFSTORE y 1 y;ZDIFFSTORE y 2 y y;ZDIFFSTORE q 2 z z;ZDIFFSTORE q 1 z`,
  streams: `XADD x 9-1 f v;XADD x 1-1 f v;XADD q 1-1 f v;XADD q NOMKSTREAM 1-1 f v;XADD t 1-1 f v;XADD x MAXLEN 1 9-1 f v;XADD x MAXLEN 9 9-1 f v;XADD x MAXLEN 0 9-1 f v
    XADD q MAXLEN 0 9-1 f v;XDEL x 9-9;XDEL x 1-1;XDEL x 3-1 2-1 1-1 1-1;XDEL q 1-1;XDEL t 1-1;XTRIM x MAXLEN 9;XTRIM x MAXLEN 1;XTRIM x MAXLEN 0;XTRIM x MAXLEN ~ 1;XTRIM q MAXLEN 0
    XTRIM x MINID 0;XTRIM x MINID 9;XSETID x 9-1;XSETID x 3-1;XSETID x 1-1;XSETID q 1-1;XGROUP CREATE x g $;XGROUP CREATE x h $;XGROUP CREATE q g $;XGROUP CREATE q g $ MKSTREAM
    XGROUP SETID x g 0;XGROUP SETID x g 1-1;XGROUP SETID x h 0;XGROUP DESTROY x g;XGROUP DESTROY x h;XGROUP DESTROY q h;XGROUP CREATECONSUMER x g c;XGROUP CREATECONSUMER x g d
    XGROUP DELCONSUMER x g c;XGROUP DELCONSUMER x g d;XACK x g 1-1;XACK x g 2-1;XACK x h 1-1;XACK q g 1-1;XCLAIM x g c 0 1-1;XCLAIM x g d 0 1-1;XCLAIM x g d 0 2-1;XCLAIM q g d 0 2-1
    XCLAIM x g d 0 2-1 FORCE;XCLAIM x g d 0 9-1 FORCE;XCLAIM x g d 0 9-1 LASTID 2-1;XCLAIM x g c 999999 1-1;XCLAIM x g d 999999 1-1;XAUTOCLAIM x g c 0 0;XAUTOCLAIM x g d 0 0
    XAUTOCLAIM x g d 0 9;XAUTOCLAIM x g c 999999 0;XAUTOCLAIM x g d 999999 0;XREADGROUP GROUP g c STREAMS x >;XREADGROUP GROUP g d STREAMS x >;XREADGROUP GROUP g c STREAMS x 0
    XREADGROUP GROUP g d STREAMS x 0;XREADGROUP GROUP g c STREAMS x 5;XREADGROUP GROUP g c NOACK STREAMS x >;XREADGROUP GROUP g d NOACK STREAMS x >;XREADGROUP GROUP h c STREAMS x >
    XREADGROUP GROUP g c STREAMS q >;XREADGROUP GROUP g d BLOCK 1 STREAMS x >;XREADGROUP GROUP g c STREAMS x x > >;XREADGROUP GROUP g c STREAMS x x > 0;XREAD STREAMS x 0
    XREAD STREAMS x 9;XREAD BLOCK 1 STREAMS x 0`,
}; // prettier-ignore

/** Returns the first case of each command. */
const firstCases = (cases: readonly Words[]): Words[] =>
  cases.filter((words) => words === cases.find(([command]) => command === words[0]));

/** Outside a soak, a test watches only the command's own keys, an existing key and a missing key. */
const watchedKeys = (command: Words): string[] =>
  KEYS.filter((key) => IS_LONG_RUN || [...command, "t", "q"].includes(key));

for (const [name, lines] of Object.entries(COMMANDS)) {
  const commands = repetitions(firstCases(all(lines)), all(lines));
  describe(name, () => {
    test("the same commands abort a transaction that watches a key", async () => {
      const [theirs, ours] = await Promise.all(
        [pair.servers.theirs, pair.servers.ours].map(async (server) => {
          const client = await server.connect();
          const found: string[] = [];
          for (const command of commands) {
            const keys = watchedKeys(command);
            const requests = keys.flatMap((key) => [["FLUSHALL"], ...SETUP, ["WATCH", key], command, ["MULTI"], ["PING"], ["EXEC"]]); // prettier-ignore
            const replies = await client.pipeline(requests);
            const execs = keys.map((key, i) => {
              const end = (i + 1) * (SETUP.length + 6) - 1;
              return `${key} ${printable(replies[end]!.raw)} ${printable(replies[end - 3]!.raw)}`;
            });
            found.push(`${command.join(" ")}: ${execs.join("  ")}`);
          }
          client.close();
          return found;
        }),
      );
      expect(ours).toEqual(theirs!);
    });

    test("the same commands send tracking invalidations and keyspace notifications", async () => {
      for (const server of [pair.servers.theirs, pair.servers.ours]) {
        const client = await server.connect();
        await client.ok("CONFIG", "SET", "notify-keyspace-events", "KEAn");
        client.close();
      }
      for (const command of commands)
        await expectSameDialogue(
          pair.servers,
          { writer: 2, reader: 3, cache: 3, listener: 2 },
          async (group) => {
            await group.send("writer", ...SETUP);
            await group.send("reader", ["CLIENT", "TRACKING", "ON"], ["EXISTS", ...KEYS]);
            await group.send("cache", ["CLIENT", "TRACKING", "ON", "BCAST"]);
            await group.send("listener", ["PSUBSCRIBE", "__key*__:*"]);
            await group.send("writer", command);
            await group.send("reader", ["EXISTS", ...KEYS]);
            await group.send("writer", ["MULTI"], command, ["SET", "t", "end"], ["EXEC"]);
          },
        );
    });
  });
}

test("the cases cover every write command except MIGRATE", async () => {
  const named = new Set(Object.values(COMMANDS).flatMap(all).map(([name]) => name!.toLowerCase())); // prettier-ignore
  const missing = (await judgedWrites(pair.servers.theirs)).filter((name) => !named.has(name));
  expect(missing).toEqual(["migrate"]); // MIGRATE needs a second server: see openslots/migrate.test.ts
});
