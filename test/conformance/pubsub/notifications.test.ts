// Compares keyspace notifications with redis-server. Each entry of `SCRIPTS` is a list of requests, and is
// tested twice: with a separate subscriber, and with the writing client as the subscriber. Another test
// checks that `SCRIPTS` covers the write commands.
import { beforeAll, describe, expect, test } from "bun:test";
import { hasPeer } from "../../support/peers.ts";
import { useServerPair } from "../harness/server-pair.ts";
import { expectSameDialogue } from "../harness/dialogue.ts";
import type { Words } from "../harness/client-group.ts";
import { judgedWrites } from "../harness/judged-rows.ts";

const pair = useServerPair("alone");
const clustered = useServerPair("cluster");

beforeAll(async () => {
  for (const { servers } of [pair, clustered])
    for (const server of [servers.theirs, servers.ours]) {
      const client = await server.connect();
      await client.ok("CONFIG", "SET", "notify-keyspace-events", "KEAmnocSTIV");
      await client.ok("DEBUG", "SET-ACTIVE-EXPIRE", "0");
      client.close();
    }
});

/**
 * Parses requests separated by newlines or `;`, with arguments separated by spaces.
 */
const requests = (text: string): readonly Words[] =>
  text.split(/[\n;]/).map((line) => line.trim().split(" "));

/**
 * DUMP payload of a string. The string is chosen so that the payload's checksum is pure ASCII. Requests in
 * this file are encoded as UTF-8, which would change any other byte.
 */
const DUMPED = "\0\x02ha\n\0NVx\x11xK\x06d";

const SCRIPTS: Readonly<Record<string, string>> = {
  strings: `SET k v;SET k v;SET k v XX;SET k v NX;SET n v XX;SET k v EX 100;SET k v KEEPTTL;SET k v GET;SET k2 v GET;SET k x NX GET
    SETNX k v;SETNX k3 v;SETEX k 100 v;PSETEX k 100000 v;GETSET k w;GETSET k4 w;GETDEL k4;GETDEL k4;GETEX k
    GETEX k EX 50;GETEX k PERSIST;GETEX k PERSIST;GETEX k EXAT 1;GETEX k EX 50;MSET a 1 b 2 a 3;MSETNX a 1 c 2;MSETNX d 1 e 2
    APPEND a x;APPEND a-new x;APPEND a-new ;SETRANGE a 3 y;SETRANGE r 3 y;SETRANGE a 0 ;INCR i;INCRBY i 5;DECR i;DECRBY i 2
    INCRBYFLOAT i 1.5;INCRBYFLOAT f 1.5;INCR a;INCRBYFLOAT a 1`,
  "conditional strings": `SET k v IFEQ a;SET k v IFNE a;SET k w IFEQ v GET;SET k v IFDNE 0000000000000000 EX 100;DIGEST k;DIGEST n
    DELEX k IFEQ w;DELEX k IFEQ v;DELEX k IFNE v;DELEX k;SET k v;DELEX k;SET k v;SET k v PXAT 1;SET k v PXAT 1
    MSETEX 2 a 1 b 2 EX 100;MSETEX 1 a 1 NX;MSETEX 2 a 1 a 3 XX KEEPTTL;BITOP DIFF d a b;BITOP ONE d n;BITOP ONE d n
    INCREX i;INCREX i EX 100;INCREX i EX 100 ENX;INCREX i PERSIST;INCREX i PERSIST;INCREX i UBOUND 1
    INCREX i UBOUND 1 SATURATE;INCREX i PXAT 1;INCREX i PXAT 1;INCREX i BYFLOAT 0.5`,
  "field expiry": `HSETEX h EX 100 FIELDS 3 a 1 b 2 c 3;HEXPIRE h 200 FIELDS 1 a;HPEXPIRE h 100000 NX FIELDS 1 a;HPERSIST h FIELDS 2 a n
    HPERSIST h FIELDS 1 a;HEXPIREAT h 9000000000 FIELDS 1 a;HGETEX h PERSIST FIELDS 1 a;HGETEX h EX 100 FIELDS 1 a;HPEXPIREAT h 1 FIELDS 1 b
    HGETDEL h FIELDS 1 n;HGETDEL h FIELDS 2 a c`,
  "pending entries and producers": `XADD x 1 f v;XADD x 2 f v;XADD x 3 f v;XGROUP CREATE x g 0;XREADGROUP GROUP g c STREAMS x >;XNACK x g FAIL IDS 1 1
    XACKDEL x g IDS 1 2;XACKDEL x g IDS 1 2;XDELEX x ACKED IDS 1 3;XDELEX x DELREF IDS 1 3;XCFGSET x IDMP-MAXSIZE 5;XIDMPRECORD x p i 1-0`,
  bitmaps: `SETBIT b 3 1;SETBIT b 3 1;SETBIT b 90 0;SETBIT new 5 0;BITFIELD b SET u8 0 9;BITFIELD b SET u8 0 9;BITFIELD b GET u8 0;BITFIELD b INCRBY i5 3 1
    BITFIELD_RO b GET u8 0;BITOP AND c b b;BITOP NOT c b;BITOP OR c none;BITOP OR c none`,
  hyperloglogs: `PFADD p a b;PFADD p a;PFADD p;PFADD q;PFADD q;PFCOUNT p;PFCOUNT p;PFMERGE p;PFMERGE q p none;PFCOUNT p q;PFMERGE new none`,
  streams: `XADD x 1-1 f v;XADD x 2-1 f v;XADD x MAXLEN 2 3-1 f v;XADD x NOMKSTREAM MAXLEN 9 4-1 f v;XADD n NOMKSTREAM 1-1 f v;XADD n MAXLEN 0 1-1 f v;XREAD STREAMS x n 0 0
    XGROUP CREATE x g 0;XGROUP CREATE x g 0;XGROUP CREATE new g $ MKSTREAM;XGROUP CREATECONSUMER x g a;XGROUP CREATECONSUMER x g a;XREADGROUP GROUP g a COUNT 2 STREAMS x >
    XREADGROUP GROUP g a STREAMS x 0;XREADGROUP GROUP g a NOACK STREAMS x >;XACK x g 2-1;XACK x g 2-1;XCLAIM x g a 0 3-1;XAUTOCLAIM x g a 0 0;XGROUP SETID x g 0;XGROUP DELCONSUMER x g a
    XGROUP DELCONSUMER x g a;XGROUP DESTROY x g;XGROUP DESTROY x g;XSETID x 9-1;XDEL x 2-1 5-5;XDEL x 5-5;XTRIM x MAXLEN 9;XTRIM x MAXLEN 0;XLEN x;DEL x new`,
  "generic key commands": `SET k v;EXPIRE k 100;EXPIRE k 100 NX;PEXPIRE k 90000;PERSIST k;PERSIST k;EXPIREAT k 99999999999;PEXPIREAT k 99999999999999
    EXPIRE k -1;EXPIRE k 1;SET k v;PEXPIREAT k 1;SET k v;SET l v;RENAME k k2;RENAME k2 l;RENAME l l;RENAMENX l k;SET l v;RENAMENX l k
    COPY k c;COPY k c;COPY k c REPLACE;COPY none c;DEL k none k c;UNLINK k l;SET k v;DEL k;FLUSHDB;SET k v;FLUSHALL;DEL k
    RENAME none x;PERSIST none;EXPIRE none 1`,
  "overwritten keys": `SET v 1;ZADD z 1 a;SADD s a;GEOADD g 1 1 a;HSET k f 1;SET k v;HSET l f 1;SETEX l 100 v;HSET m f 1;MSET m 1 k 2
    SUNIONSTORE k s;BITOP NOT k v;ZUNIONSTORE k 1 z;SORT s ALPHA STORE k;GEORADIUS g 1 1 1 km STORE k;COPY s k REPLACE;MSETEX 1 k v
    ZRANGESTORE k z 0 -1;RENAME v k;COPY z k DB 1;COPY s k DB 1 REPLACE;INCR k;APPEND k 1;INCRBYFLOAT k 1;FLUSHALL`,
  "commands across databases": `SET k v;MOVE k 1;SET k v;MOVE k 1;COPY k k2 DB 1;COPY k k2 DB 1;COPY k k2 DB 1 REPLACE;SWAPDB 0 1;SELECT 1
    SET k w;DEL k k2;SELECT 0;FLUSHALL`,
  "reads of missing keys": `GET n;STRLEN n;GETRANGE n 0 1;SUBSTR n 0 1;MGET n n2;EXISTS n n;TYPE n;TTL n;PTTL n;EXPIRETIME n;PEXPIRETIME n
    DUMP n;TOUCH n n2;LCS n n2;OBJECT ENCODING n;OBJECT IDLETIME n;OBJECT REFCOUNT n;MEMORY USAGE n;GETEX n;GETDEL n
    LLEN n;LINDEX n 0;LRANGE n 0 -1;LPOS n x;HGET n f;HMGET n f;HGETALL n;HKEYS n;HVALS n;HLEN n;HEXISTS n f;HSTRLEN n f
    HRANDFIELD n;HRANDFIELD n 2;HSCAN n 0;SISMEMBER n m;SMISMEMBER n m;SMEMBERS n;SCARD n;SRANDMEMBER n;SRANDMEMBER n 2;SSCAN n 0
    SINTER n n2;SUNION n n2;SDIFF n n2;SINTERCARD 2 n n2;ZSCORE n m;ZMSCORE n m;ZCARD n;ZCOUNT n 0 1;ZLEXCOUNT n - +;ZRANK n m
    ZREVRANK n m;ZRANGE n 0 -1;ZRANGEBYSCORE n 0 1;ZREVRANGE n 0 1;ZREVRANGEBYSCORE n 1 0;ZRANGEBYLEX n - +;ZREVRANGEBYLEX n + -
    ZRANDMEMBER n;ZRANDMEMBER n 2;ZSCAN n 0;ZUNION 2 n n2;ZINTER 2 n n2;ZDIFF 2 n n2;ZINTERCARD 2 n n2;SORT n;SORT_RO n
    GETBIT n 1;BITCOUNT n;BITPOS n 1;BITFIELD n GET u8 0;BITFIELD_RO n GET u8 0;PFCOUNT n;PFCOUNT n n2;GEOPOS n m;GEOHASH n m
    GEODIST n m m;GEOSEARCH n FROMLONLAT 1 1 BYRADIUS 1 km;GEORADIUS n 1 1 1 km
    XLEN n;XRANGE n - +;XREVRANGE n + -;XPENDING n g;XINFO STREAM n;XINFO GROUPS n`,
  "writes to missing keys": `LPOP n;RPOP n;LPOP n 2;LMOVE n n2 LEFT LEFT;RPOPLPUSH n n2;LREM n 0 x;LTRIM n 0 1;LSET n 0 x;LINSERT n BEFORE x y;LPUSHX n x
    RPUSHX n x;LMPOP 2 n n2 LEFT;HDEL n f;SREM n m;SPOP n;SPOP n 2;SMOVE n n2 m;SINTERSTORE d n n2;SUNIONSTORE d n;SDIFFSTORE d n
    ZREM n m;ZPOPMIN n;ZPOPMAX n 2;ZMPOP 2 n n2 MIN;ZREMRANGEBYRANK n 0 1;ZREMRANGEBYSCORE n 0 1;ZREMRANGEBYLEX n - +
    ZRANGESTORE d n 0 -1;ZUNIONSTORE d 1 n;ZINTERSTORE d 1 n;ZDIFFSTORE d 1 n;SORT n STORE d;ZADD n XX 1 m;UNLINK n
    XDEL n 1;XTRIM n MAXLEN 0;XACK n g 1;XSETID n 1;XREADGROUP GROUP g c STREAMS n >;XCLAIM n g c 0 1;XAUTOCLAIM n g c 0 0;XGROUP DESTROY n g`,
  lists: `LPUSH l a b;RPUSH l c;LPUSHX l d;RPUSHX l e;LSET l 0 z;LINSERT l BEFORE z y;LINSERT l AFTER none y;LREM l 0 y;LREM l 0 none;LTRIM l 0 1
    LPOP l;RPOP l;RPUSH l a b c;LPOP l 2;LPOP l 5;RPUSH l a b c;LTRIM l 5 9;RPUSH l a b c;RPOP l 3;RPUSH l a b c;LMOVE l m LEFT RIGHT
    LMOVE l l LEFT RIGHT;RPOPLPUSH l m;LMOVE l m RIGHT LEFT;LMPOP 2 l m LEFT;LMPOP 2 l m RIGHT COUNT 9;RPUSH l a a;LREM l 0 a
    RPUSH l 3 1 2;SORT l STORE s;SORT l STORE l;SORT none STORE l;RPUSH l a;SET l v;LPUSH l x;DEL l;RPUSH l a;RENAME l m;COPY m l
    LPOP l 0;BLPOP l m 1;RPUSH l a;BRPOP l 1;RPUSH l a b;BLMOVE l m LEFT LEFT 1;BRPOPLPUSH l m 1;BLMPOP 1 2 l m LEFT`,
  hashes: `HSET h a 1;HSET h a 1 b 2;HSETNX h a 1;HSETNX h c 1;HMSET h d 1;HINCRBY h a 5;HINCRBY h new 5;HINCRBYFLOAT h a 1.5;HDEL h a
    HDEL h none;HDEL h b c d new;HSET h a 1;DEL h;HINCRBY h2 a 1;HINCRBYFLOAT h3 a 1;HINCRBY h2 a x;HSET h2 a x;HINCRBY h2 a 1`,
  sets: `SADD s a b;SADD s a;SADD s c;SREM s a;SREM s none;SREM s b c;SADD s a;SPOP s;SADD s a;SPOP s 0;SPOP s 9;SADD s a;SADD t b
    SMOVE s t a;SMOVE s t a;SADD s b;SMOVE s t b;SMOVE t t a;SMOVE t t b;SADD s a c;SINTERSTORE d s t;SINTERSTORE d s none
    SUNIONSTORE d s t;SUNIONSTORE d s t;SDIFFSTORE d s t;SDIFFSTORE d t t;SINTERSTORE d s none;SADD n 1 2 3;SADD n x;SET n v;SUNIONSTORE n s`,
  "sorted sets": `ZADD z 1 a 2 b;ZADD z 1 a;ZADD z CH 5 a;ZADD z XX 9 none;ZADD z NX 9 a;ZADD z INCR 1 a;ZADD z XX INCR 1 none;ZADD z2 INCR 1 a
    ZINCRBY z 2 a;ZINCRBY z 2 new;ZINCRBY z3 2 new;ZREM z a;ZREM z none;ZREM z b new;ZADD z 1 a 2 b 3 c 4 d;ZPOPMIN z;ZPOPMAX z;ZPOPMAX z 0
    ZADD z 1 a 2 b 3 c 4 d;ZREMRANGEBYRANK z 0 0;ZREMRANGEBYSCORE z 2 2;ZREMRANGEBYLEX z - (c;ZREMRANGEBYSCORE z 90 99;ZREMRANGEBYRANK z 0 -1
    ZADD z 1 a 2 b;ZADD y 1 b;ZRANGESTORE d z 0 -1;ZRANGESTORE d z 5 9;ZUNIONSTORE d 2 z y;ZINTERSTORE d 2 z y;ZDIFFSTORE d 2 z y
    ZDIFFSTORE d 1 none;ZINTERSTORE d 2 z none;ZMPOP 1 z MIN;ZMPOP 1 z MAX COUNT 9;ZADD z 1 a;BZPOPMIN z 1;ZADD z 1 a;BZPOPMAX z 1
    ZADD z 1 a;BZMPOP 1 1 z MIN;ZADD z nan a`,
  geospatial: `GEOADD g 13 38 p;GEOADD g 13 38 p;GEOADD g CH 13 39 p;GEOADD g XX 1 1 none;GEOSEARCHSTORE d g FROMMEMBER p BYRADIUS 1 km
    GEOSEARCHSTORE d g FROMLONLAT 1 1 BYRADIUS 1 km;GEOSEARCHSTORE d none FROMLONLAT 1 1 BYRADIUS 1 km;GEORADIUS g 13 39 1 km STORE d
    GEORADIUS g 13 39 1 km;GEORADIUSBYMEMBER g p 1 km STOREDIST d;GEORADIUSBYMEMBER g none 1 km STORE d;GEORADIUS g 1 1 1 km STORE d`,
};

describe("keyspace notifications", () => {
  for (const [name, script] of Object.entries(SCRIPTS)) {
    test(`${name}: a separate subscriber receives the same events`, () =>
      expectSameDialogue(pair.servers, { listener: 2, writer: 2 }, async (group) => {
        await group.send("listener", ["PSUBSCRIBE", "__*key*__:*"]);
        await group.send("writer", ...requests(script));
      }));
    test(`${name}: the writing client receives events and replies in the same order`, () =>
      expectSameDialogue(pair.servers, { writer: 3 }, async (group) => {
        await group.send("writer", ["PSUBSCRIBE", "__*key*__:*"]);
        await group.send("writer", ...requests(script));
      }));
  }

  test("RESTORE emits the same events with each option", () =>
    expectSameDialogue(pair.servers, { listener: 2, writer: 3 }, async (group) => {
      for (const connection of ["listener", "writer"])
        await group.send(connection, ["PSUBSCRIBE", "__*key*__:*"]);
      for (const more of [
        ["0"],
        ["0"],
        ["0", "REPLACE"],
        ["1000000", "REPLACE"],
        ["0", "IDLETIME", "5", "REPLACE"],
        ["1", "REPLACE", "ABSTTL"],
        ["1000000"],
        ["1000000", "IDLETIME", "5", "REPLACE"],
      ])
        await group.send("writer", ["RESTORE", "r", more[0]!, DUMPED, ...more.slice(1)], ["GET", "r"]);
    }));

  test("keys that expire on access emit the same events", () =>
    expectSameDialogue(pair.servers, { listener: 2, writer: 3 }, async (group) => {
      for (const connection of ["listener", "writer"])
        await group.send(connection, ["PSUBSCRIBE", "__*key*__:*"]);
      const accesses = [
        "GET k",
        "EXISTS a k",
        "SET k v",
        "DEL k",
        "EXPIRE k 9",
        "RENAME k l",
        "INCR k",
        "RENAME a k",
      ];
      for (const access of accesses) {
        await group.send("writer", ["SET", "a", "1"], ["SET", "k", "v", "PX", "20"]);
        await group.untilElapsed(20);
        await group.send("writer", access.split(" "), ["FLUSHALL"]);
      }
    }));

  test("cluster mode emits the same events", () =>
    expectSameDialogue(clustered.servers, { listener: 2, writer: 2 }, async (group) => {
      await group.send("listener", ["PSUBSCRIBE", "__*key*__:*"]);
      await group.send(
        "writer",
        ...requests("SET {a}1 v;RENAME {a}1 {a}2;COPY {a}2 {a}3;DEL {a}2 {a}3;GET {a}2"),
      );
    }));

  test("a transaction emits events in the order of its changes", () =>
    expectSameDialogue(pair.servers, { listener: 2, writer: 2 }, async (group) => {
      await group.send("listener", ["PSUBSCRIBE", "__*key*__:*"]);
      await group.send(
        "writer",
        ...requests("MULTI;SET k v;INCR i;GETDEL k;LPUSH l a;LPOP l;GET n;DEL i;EXEC"),
      );
    }));
});

describe.skipIf(!hasPeer("valkey"))("Valkey's commands", () => {
  const valkey = useServerPair("alone", "valkey");
  const script = requests(`SET k v;DELIFEQ k w;DELIFEQ k v;DELIFEQ k v;GEOADD g 1 1 m
    GEOSEARCHSTORE d g BYPOLYGON 3 0 0 5 0 0 5;GEOSEARCHSTORE d g BYPOLYGON 3 9 9 5 9 9 5`);

  test("have the same events and key flags", () =>
    expectSameDialogue(valkey.servers, { listener: 2, writer: 2 }, async (group) => {
      await group.send("listener", ["CONFIG", "SET", "notify-keyspace-events", "EAmn"], ["PSUBSCRIBE", "*"]);
      await group.send("writer", ...script);
      await group.send("writer", ...script.map((words) => ["COMMAND", "GETKEYSANDFLAGS"].concat(words)));
    }));
});

test("the scripts cover every write command", async () => {
  const scripted = new Set(
    Object.values(SCRIPTS)
      .flatMap(requests)
      .map(([name]) => name!.toLowerCase()),
  );
  const testedElsewhere = new Set(["restore", "restore-asking", "migrate", "pfdebug"]);
  const missing = (await judgedWrites(pair.servers.theirs)).filter(
    (name) => !scripted.has(name) && !testedElsewhere.has(name),
  );
  expect(missing).toEqual([]);
});

describe("notify-keyspace-events", () => {
  const choose = (chosen: string): Words => ["CONFIG", "SET", "notify-keyspace-events", chosen];
  const classes = [
    "",
    "K",
    "E",
    "A",
    "KA",
    "EA",
    "KEA",
    "KE$",
    "Kg",
    "Ex",
    "K$g",
    "KEm",
    "KEn",
    "KEd",
    "KEt",
    "KElshz",
    "AKEmn",
    "KEoc",
    "AnocmSTIV",
    "KEg$lshzxetda",
    "KEg$lshzxetd",
  ];
  for (const value of [...classes, "Q", "KEQ", "K E"])
    test(`'${value}'`, () =>
      expectSameDialogue(pair.servers, { listener: 2, writer: 2 }, async (group) => {
        await group.send("listener", ["PSUBSCRIBE", "__*key*__:*"]);
        // Reset the directive to KEA first. After rejecting a value, redis-server restores the previous
        // value, but loses its `n` flag if `A` is also set.
        await group.send("writer", choose("KEA"), choose(value), ["CONFIG", "GET", "notify-keyspace-events"]);
        await group.send(
          "writer",
          ...requests("SET k v EX 100;GET none;LPUSH l a;SADD s a;HSET h a 1;ZADD z 1 a;DEL k l s h z"),
        );
      }));

  test("controls whether expired events are emitted", () =>
    expectSameDialogue(pair.servers, { listener: 2, writer: 2 }, async (group) => {
      await group.send("listener", ["PSUBSCRIBE", "__*key*__:*"]);
      for (const value of ["Ex", "KEA", "KEg"]) {
        await group.send("writer", choose(value), ["SET", "k", "v", "PX", "20"]);
        await group.untilElapsed(20);
        await group.send("writer", ["GET", "k"]);
      }
      await group.send("writer", choose("KEAmnocSTIV"));
    }));
});
