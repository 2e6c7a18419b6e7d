// Puts numbers that overflow 32, 53 or 64 bits into numeric arguments, and compares the replies and the resulting
// data with Redis 8.8.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { IS_LONG_RUN } from "../../support/repetitions.ts";
import { plain } from "../../support/resp.ts";
import { startRedis, startSlotmesh } from "../../support/servers.ts";

const withSigns = (numbers: readonly bigint[]): string[] => numbers.flatMap((n) => [`${n}`, `-${n}`]);
const INTEGERS = withSigns(
  IS_LONG_RUN
    ? [31n, 32n, 53n, 63n, 64n].flatMap((bits) => [-3n, -1n, 0n, 1n].map((by) => 2n ** bits + by))
    : [2n ** 32n + 1n, 2n ** 53n - 3n, 2n ** 63n],
);
const FLOATS = withSigns([2_200_000_000n, 2n ** 32n + 1n, 2n ** 64n + 1n]).flatMap((power) => [
  `1e${power}`,
  `0e${power}`,
  `0x1p${power}`,
]);

const SETUP = `FLUSHALL; SET k 10; RPUSH l a b a; SADD s a; HSET h f 1; ZADD z 0 a 5 b; GEOADD g 1 1 a;
  XADD x 1-1 f v; XADD x 2-1 f v; XGROUP CREATE x g 0; XREADGROUP GROUP g c COUNT 1 STREAMS x >`;

/** `#` stands for the number. LSET is missing because Redis truncates its index to 32 bits. */
const WITH_FLOAT = `ZREMRANGEBYSCORE z # +inf; ZCOUNT z -inf (#; ZADD z # m; ZINCRBY z # b; ZUNION 1 z WEIGHTS # WITHSCORES;
  INCRBYFLOAT k #; HINCRBYFLOAT h f #; GEOADD g # 1 b; GEOSEARCH g FROMMEMBER a BYRADIUS # m; BLPOP l #;
  EVAL return(tostring(tonumber(ARGV[1]))) 0 #; EVAL return(tostring(cjson.decode(ARGV[1]))) 0 #`;
const WITH_INTEGER = `INCRBY k #; DECRBY k #; INCREX k BYINT #; GETRANGE k # -1; GETRANGE k 0 #; SETRANGE k # x; GETBIT k #;
  SETBIT k 1 #; BITCOUNT k # -1; BITCOUNT k 0 # BIT; BITPOS k #; BITPOS k 1 #; BITPOS k 1 0 # BIT; BITFIELD k GET i# 0;
  BITFIELD_RO k GET u8 #; BITFIELD k INCRBY i64 0 #; LCS k k IDX MINMATCHLEN #; MSETEX # k v; EXPIRE k #; PEXPIREAT k #;
  SET k v EX #; MOVE k #; COPY k c DB #; SWAPDB 0 #; SCAN 0 MATCH k COUNT #; SORT l ALPHA LIMIT # 1; SORT l ALPHA LIMIT 1 #;
  LINDEX l #; LRANGE l # -1; LTRIM l 0 #; LTRIM l # -1; LPOP l #; LREM l # a; LPOS l a RANK #; LPOS l a COUNT #;
  LPOS l b MAXLEN #; LMPOP # l LEFT; LMPOP 1 l LEFT COUNT #; SPOP s #; SINTERCARD # s; SINTERCARD 1 s LIMIT #; SSCAN s #;
  HINCRBY h f #; HTTL h FIELDS # f; HSETEX h FIELDS # f v; HGETDEL h FIELDS # f; HEXPIRE h # FIELDS 1 f;
  HEXPIRE h 0 FIELDS # f; HSCAN h 0 COUNT #; ZRANGE z # -1; ZREMRANGEBYRANK z 0 #; ZREMRANGEBYRANK z # -1; ZPOPMIN z #;
  ZRANGEBYSCORE z 0 9 LIMIT # 1; ZRANGEBYSCORE z 0 9 LIMIT 0 #; ZUNION # z; ZMPOP # z MIN; ZMPOP 1 z MIN COUNT #;
  ZINTERCARD 1 z LIMIT #; ZADD z # m; GEOSEARCH g FROMMEMBER a BYRADIUS 1 m COUNT #; XADD x #-1 f v; XADD x 3-# f v;
  XDEL x #-1; XTRIM x MAXLEN #; XTRIM x MINID #; XTRIM x MAXLEN ~ 0 LIMIT #; XRANGE x - + COUNT #; XDELEX x IDS # 1-1;
  XREAD COUNT # STREAMS x 0; XCLAIM x g d # 1-1; XAUTOCLAIM x g d # 0; XSETID x 9-9 ENTRIESADDED #; XACKDEL x g IDS # 1-1;
  EVAL return(1) # k; EVAL return(redis.call('INCRBY','n',ARGV[1])) 0 #; EVAL return(tonumber(ARGV[1])) 0 #`;

const requestsOf = (text: string): string[][] => text.split(/;\s+/).map((request) => request.split(" "));

async function outcomes(client: Client, templates: string, number: string): Promise<string[]> {
  const setup = requestsOf(SETUP);
  const requests = requestsOf(templates.replaceAll("#", number));
  const replies = await client.pipeline(
    requests.flatMap((request) => [...setup, request, ["DEBUG", "DIGEST"]]),
  );
  return requests.map((request, i) => {
    const end = (i + 1) * (setup.length + 2);
    return `${request.join(" ")}: ${replies
      .slice(end - 2, end)
      .map(({ value }) => plain(value))
      .join(" ")}`;
  });
}

describe("numbers that overflow", () => {
  const scope = fileScope();
  let theirs: Client, ours: Client;
  beforeAll(async () => {
    theirs = await (await startRedis(scope)).connect();
    ours = await (await startSlotmesh(scope, { "cluster-enabled": "no" })).connect();
  });

  test.each([
    ["exponents", WITH_FLOAT, FLOATS],
    ["integers", WITH_INTEGER, INTEGERS],
  ])("%s", async (_, templates, numbers) => {
    const differences: string[] = [];
    for (const number of numbers) {
      const expected = await outcomes(theirs, templates, number);
      const actual = await outcomes(ours, templates, number);
      differences.push(
        ...expected.flatMap((line, i) => (line === actual[i] ? [] : [`Redis: ${line}`, actual[i]!])),
      );
    }
    expect(differences).toEqual([]);
  });
});
