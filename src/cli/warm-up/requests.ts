// The requests of the warm-up: a sample of what applications send. Optimized code is discarded when it meets a new
// kind of value, so the sample has hits and misses, short and long values, and small and large numbers.
import { bytesOf } from "../../base/byte-text.ts";
import { digest } from "../../io/hash.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { SCRIPTS } from "./scripts.ts";

const HANDSHAKE = `
  ACL SETUSER app on nopass ~* &* +@all -@admin; HELLO @protocol AUTH @user password
  CLIENT SETINFO LIB-NAME library; client setname application; info; SELECT 0; PING
  EVAL @COUNTER 1 counter 60; EVAL @UNLOCK 1 lock token; SCRIPT LOAD @BUCKET
  eval @JOB 4 job waiting delayed events @json; EVAL @newScript 4 job waiting delayed events @json`;

/** The lines leave no collection larger than they found it, so they can repeat. */
const TRAFFIC = `
  GET text; SET text @value; GET text; set text @value EX 3600; EXPIRE text 600; TTL text; get missing
  SET text @value PX 600000; MGET text missing counter; PEXPIRE text 60000; PTTL text; UNLINK text
  SETEX text 60 @value; GETEX text EX 90; EXISTS text; MSET one 1 two 2; INCR one; DEL one two text
  SET lock token NX PX 30000; SET lock other NX PX 30000; EVALSHA #UNLOCK 1 lock token; EVALSHA #UNLOCK 1 lock token
  evalsha #COUNTER 1 counter 60; EVALSHA #COUNTER 1 counter 60; DECRBY counter 2; EVALSHA #BUCKET 1 bucket 0.01
  EVALSHA #JOB 4 job waiting delayed events @json; EVAL @COUNTER 1 counter 60; INCRBYFLOAT counter 0.5; DEL counter
  HSET hash name @value visits 1; HGET hash name; HINCRBY hash visits 1; HGETALL hash; HDEL hash name visits
  RPUSH list a b @value d; LRANGE list 0 -1; LTRIM list 0 2; LPOP list; LLEN list; BRPOP list 1; BLPOP list 0.5
  SADD set a b 3; SISMEMBER set a; SMEMBERS set; SCARD set; SREM set a b 3
  ZADD scores 1.5 a 1700000000000 b; ZINCRBY scores 2 a; ZRANGE scores 0 -1 WITHSCORES; ZSCORE scores a
  BZPOPMIN scores 1; ZCARD scores; ZREMRANGEBYSCORE scores -inf +inf
  XGROUP CREATE stream group 0 MKSTREAM; XADD stream 1-1 field @value; XRANGE stream - + COUNT 10
  XREADGROUP GROUP group worker COUNT 10 BLOCK 1000 STREAMS stream >; XACK stream group 1-1; DEL stream
  MULTI; SET text @value PX 60000; INCR visits; EXPIRE visits 60; EXEC
  WATCH text; GET text; MULTI; DEL text visits; EXEC
  PUBLISH channel @value; SCAN 0 MATCH b* COUNT 100; LPUSH jobs @value; INFO`;

/** What two further clients send, so that the traffic has messages to deliver and a client to unblock. */
const SUBSCRIBER = "SUBSCRIBE channel";
const WORKER = "BRPOP jobs 60";

const JSON_TEXT = JSON.stringify({
  name: "welcome",
  at: 1_700_000_000_000,
  attempts: 0,
  options: { remove: true, delay: 1500, factor: 0.5, parent: null, tags: ["a/b", "c".repeat(40)] },
});

const VALUE_BYTES = [5, 40, 300, 2000];
/** The number of different samples. */
export const VARIANTS = VALUE_BYTES.length;

export type Sample = Readonly<
  Record<"handshake" | "traffic" | "subscriber" | "worker", readonly Uint8Array[]>
>;

/** In the texts above, `@name` stands for a value or a script's source, and `#name` for a script's SHA-1. */
export function encodeSample(variant: number): Sample {
  const values = new Map([
    ["@protocol", String(2 + (variant % 2))],
    ["@user", variant === 1 ? "app" : "default"],
    ["@value", "v".repeat(VALUE_BYTES[variant]!)],
    ["@json", JSON_TEXT],
    // A request that spans several reads.
    ["@newScript", `${`-- ${"comment ".repeat(10)}\n`.repeat(200 + variant)}${SCRIPTS["JOB"]}`],
  ]);
  for (const [name, source] of Object.entries(SCRIPTS))
    values.set(`@${name}`, source).set(`#${name}`, digest("sha1", bytesOf(source)));
  const encode = (text: string): Uint8Array[] =>
    text
      .trim()
      .split(/\s*[;\n]\s*/)
      .map((request) => encodeRequest(request.split(" ").map((word) => values.get(word) ?? word)));
  return {
    handshake: encode(HANDSHAKE),
    traffic: encode(TRAFFIC),
    subscriber: encode(SUBSCRIBER),
    worker: encode(WORKER),
  };
}
