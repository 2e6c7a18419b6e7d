// The forms of the Pub/Sub, transaction, scripting and connection commands, and GET and SET beside each feature.
import { type Form, reads, writes } from "./form.ts";

const GET_SCRIPT = "`return redis.call('GET', KEYS[1])`";
const LIMITER_SCRIPT =
  "`local n = redis.call('INCR', KEYS[1]) redis.call('PEXPIRE', KEYS[1], ARGV[1]) return n`";
const JSON_SCRIPT = "`local job = cjson.decode(ARGV[1]) job.tries = job.tries + 1 return cjson.encode(job)`";
const JOB = '{"id":12345,"name":"send-mail","to":"ann@example.com","tries":1,"tags":["a","b"]}';
const LOADED = { capture: `SCRIPT LOAD ${GET_SCRIPT}` };

const library = (name: string): string =>
  `\`#!lua name=${name}\nredis.register_function{function_name='${name}', flags={'no-writes'}, ` +
  "callback=function(keys) return redis.call('GET', keys[1]) end}`";
const LIBRARY = { setUp: `FUNCTION LOAD ${library("read")}`, tearDown: "FUNCTION FLUSH" };

const SET = `SET key:# ${"v".repeat(300)}`;
const GET_AND_SET = `GET key:#; ${SET}`;

const notifying = (classes: string): Partial<Form> => ({
  name: `GET; SET with notify-keyspace-events ${classes}`,
  setUp: `CONFIG SET notify-keyspace-events ${classes}`,
  tearDown: "CONFIG SET notify-keyspace-events ``",
});

const limitedTo = (maxmemory: string): Partial<Form> => ({
  setUp: `CONFIG SET maxmemory ${maxmemory} maxmemory-policy allkeys-lru`,
  tearDown: "CONFIG SET maxmemory 0 maxmemory-policy noeviction",
});

export const SERVER_FORMS: readonly Form[] = [
  ...reads("", [
    "PING",
    "ECHO hello",
    "SELECT 0",
    "HELLO 3",
    "RESET",
    "TIME",
    "CLIENT ID",
    "CLIENT GETNAME",
    "CLIENT SETNAME worker",
    "CLIENT SETINFO LIB-NAME ioredis",
    "CLIENT INFO",
    "WAIT 0 0",
    { requests: "AUTH app secret", setUp: "ACL SETUSER app on >secret +@all", tearDown: "ACL DELUSER app" },
    { requests: "INFO", keys: 256 },
    "PUBLISH news:# message",
    "SUBSCRIBE news:#; UNSUBSCRIBE news:#",
    "PSUBSCRIBE news:#*; PUNSUBSCRIBE news:#*",
    "SSUBSCRIBE news:#; SUNSUBSCRIBE news:#",
    { requests: "PUBLISH news message", name: "PUBLISH to a subscriber", bystander: "SUBSCRIBE news" },
    { requests: "PUBLISH news:# message", name: "PUBLISH to a pattern", bystander: "PSUBSCRIBE news:*" },
    { requests: "SPUBLISH news message", bystander: "SSUBSCRIBE news" },
    { requests: "PUBSUB CHANNELS", bystander: "SUBSCRIBE news sport" },
    { requests: "PUBSUB NUMSUB news", bystander: "SUBSCRIBE news" },
    { requests: "PUBSUB NUMPAT", bystander: "PSUBSCRIBE news:*" },
    { requests: "PUBSUB SHARDCHANNELS", bystander: "SSUBSCRIBE news" },
    { requests: "PUBSUB SHARDNUMSUB news", bystander: "SSUBSCRIBE news" },
  ]),
  ...writes("SET key:# 1", [
    "MULTI; INCR key:#; EXPIRE key:# 3600; EXEC",
    "WATCH key:#; MULTI; INCR key:#; EXEC",
    {
      requests: "EVALSHA ? 1 key:# 60000",
      name: "EVALSHA of a rate limiter",
      capture: `SCRIPT LOAD ${LIMITER_SCRIPT}`,
    },
  ]),
  ...reads("SET key:# 1", [
    "MULTI; INCR key:#; DISCARD",
    "WATCH key:#; UNWATCH",
    { requests: `EVAL ${GET_SCRIPT} 1 key:#`, name: "EVAL of GET" },
    { requests: `EVAL_RO ${GET_SCRIPT} 1 key:#`, name: "EVAL_RO of GET" },
    { requests: "EVALSHA ? 1 key:#", name: "EVALSHA of GET", ...LOADED },
    { requests: "EVALSHA_RO ? 1 key:#", name: "EVALSHA_RO of GET", ...LOADED },
    { requests: `EVALSHA ? 0 ${JOB}`, name: "EVALSHA of cjson", capture: `SCRIPT LOAD ${JSON_SCRIPT}` },
    { requests: `SCRIPT LOAD ${GET_SCRIPT}`, name: "SCRIPT LOAD of a cached script" },
    { requests: "SCRIPT EXISTS ?", ...LOADED },
    { requests: "SCRIPT SHOW ?", ...LOADED },
    { requests: "FCALL read 1 key:#", ...LIBRARY },
    { requests: "FCALL_RO read 1 key:#", ...LIBRARY },
    { requests: "FUNCTION LIST", ...LIBRARY },
    { requests: "FUNCTION STATS", ...LIBRARY },
    { requests: "FUNCTION DUMP", ...LIBRARY },
    { requests: "FUNCTION RESTORE ? REPLACE", ...LIBRARY, capture: "FUNCTION DUMP", keys: 256 },
    {
      requests: `FUNCTION LOAD ${library("read#")}; FUNCTION DELETE read#`,
      name: "FUNCTION LOAD; FUNCTION DELETE",
      keys: 256,
    },
    {
      requests: `FUNCTION LOAD ${library("read#")}; FUNCTION FLUSH`,
      name: "FUNCTION LOAD; FUNCTION FLUSH",
      keys: 16,
    },
    { requests: `SCRIPT LOAD ${GET_SCRIPT}; SCRIPT FLUSH`, name: "SCRIPT LOAD; SCRIPT FLUSH", keys: 16 },
  ]),
  ...writes(SET, [
    { requests: GET_AND_SET, name: "GET; SET of 300 bytes" },
    { requests: GET_AND_SET, ...notifying("Ex") },
    { requests: GET_AND_SET, ...notifying("KEA") },
    {
      requests: GET_AND_SET,
      name: "GET; SET with a tracking client",
      bystander: "HELLO 3; CLIENT TRACKING ON; GET other",
      evidence: "tracking_clients",
    },
    { requests: GET_AND_SET, name: "GET; SET with a watched key", bystander: "WATCH other" },
    {
      requests: GET_AND_SET,
      name: "GET; SET with a blocked client",
      bystander: "BLPOP other 0",
      evidence: "blocked_clients",
    },
    { requests: GET_AND_SET, name: "GET; SET below maxmemory", ...limitedTo("1gb") },
    {
      requests: GET_AND_SET,
      name: "GET; SET with eviction",
      ...limitedTo("12mb"),
      keys: 65_536,
      misses: true,
      evidence: "evicted_keys",
    },
  ]),
];
