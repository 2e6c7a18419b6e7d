// A load like that of a cache shared by several applications: most data types, values of mixed sizes, expiry,
// scripts, transactions, Pub/Sub, blocked workers, monitoring, and short-lived connections.
import { once } from "node:events";
import { connect } from "node:net";
import { encodeWords } from "../../test/support/load/connection.ts";
import { feed, numbered } from "../feed.ts";

type Requests = readonly (readonly string[])[];
/** Returns the requests of one application-level operation. */
type Operation = () => Requests;

const random = (count: number): number => Math.floor(Math.random() * count);
const id = (prefix: string, count: number): string => `${prefix}:${random(count)}`;
const TEXT = Array.from({ length: 40_000 }, () => Math.random().toString(36).slice(2)).join("");

/** Returns text whose length is distributed log-uniformly. */
function value(minBytes: number, maxBytes: number): string {
  const length = Math.floor(minBytes * (maxBytes / minBytes) ** Math.random());
  const from = random(TEXT.length - length);
  return TEXT.slice(from, from + length);
}

const RATE_LIMITER = `
  local count = redis.call('INCR', KEYS[1])
  if count == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
  return count`;
const UPDATE_SESSION = `
  local session = cjson.decode(redis.call('GET', KEYS[1]) or '{"visits":0}')
  session.visits = session.visits + 1
  session.page = ARGV[1]
  redis.call('SET', KEYS[1], cjson.encode(session), 'EX', 60)
  return session.visits`;

/** Passes a new key to an operation that uses it more than once. */
const withKey =
  (prefix: string, count: number, requestsOf: (key: string) => Requests): Operation =>
  () =>
    requestsOf(`{${id(prefix, count)}}`);

// prettier-ignore
const WEIGHTED_OPERATIONS: readonly (readonly [weight: number, operation: Operation])[] = [
  [200, () => [["GET", id("page", 200_000)]]],
  [120, () => [["SET", id("page", 200_000), value(16, 4096)]]],
  [60, () => [["SET", id("token", 200_000), value(16, 256), "PX", `${100 + random(5000)}`]]],
  [1, () => [["SET", id("file", 100), value(16_384, 262_144)], ["GET", id("file", 100)]]],
  [40, () => [["INCR", id("counter", 50_000)]]],
  [10, () => [["APPEND", id("log", 5000), value(16, 128)]]],
  [20, withKey("pair", 20_000, (key) => [["MSET", `${key}a`, value(8, 64), `${key}b`, "1"], ["MGET", `${key}a`, `${key}b`]])],
  [60, () => [["HSET", id("user", 20_000), id("field", 20), value(8, 100)]]],
  [30, () => [["HGETALL", id("user", 20_000)]]],
  [30, withKey("feed", 5000, (key) => [["LPUSH", key, value(16, 256)], ["LTRIM", key, "0", "49"]])],
  [20, () => [["LRANGE", `{${id("feed", 5000)}}`, "0", "19"]]],
  [40, () => [["SADD", id("tags", 10_000), id("tag", 200)]]],
  [10, () => [["SMEMBERS", id("tags", 10_000)], ["SPOP", id("tags", 10_000)]]],
  [40, () => [["ZADD", id("board", 500), `${random(1e6)}`, id("player", 500)]]],
  [20, () => [["ZRANGE", id("board", 500), "0", "9", "REV", "WITHSCORES"]]],
  [30, () => [["XADD", id("events", 200), "MAXLEN", "~", "200", "*", "data", value(16, 256)]]],
  [10, () => [["XREVRANGE", id("events", 200), "+", "-", "COUNT", "10"]]],
  [10, () => [["PFADD", id("visitors", 100), id("user", 1e6)], ["SETBIT", id("seen", 100), `${random(1e5)}`, "1"]]],
  [10, () => [["GEOADD", id("shops", 500), `${random(90)}`, `${random(80)}`, id("shop", 100)]]],
  [20, () => [["EXPIRE", id("user", 20_000), "30"], ["TTL", id("token", 200_000)]]],
  [20, () => [["DEL", id("page", 200_000)]]],
  [2, () => [["SCAN", `${random(1e6)}`, "COUNT", "50"]]],
  [30, withKey("cart", 20_000, (key) => [["MULTI"], ["HINCRBY", key, id("item", 10), "1"], ["EXPIRE", key, "10"], ["EXEC"]])],
  [5, withKey("stock", 1000, (key) => [["WATCH", key], ["GET", key], ["MULTI"], ["DECR", key], ["EXEC"]])],
  [30, () => [["EVAL", RATE_LIMITER, "1", id("limit", 50_000), "1000"]]],
  [10, () => [["EVAL", UPDATE_SESSION, "1", id("session", 20_000), value(16, 256)]]],
  [20, () => [["PUBLISH", id("news", 10), value(16, 512)]]],
  [5, () => [["LPUSH", "jobs", value(16, 512)], ["LTRIM", "jobs", "0", "999"]]],
];
const OPERATIONS = WEIGHTED_OPERATIONS.flatMap(([weight, each]) => Array<Operation>(weight).fill(each));

const operations = (count: number): Requests =>
  Array.from({ length: count }, () => OPERATIONS[random(OPERATIONS.length)]!()).flat();

const PING = encodeWords(["PING"]);
const PONG = "+PONG\r\n";

/**
 * Opens a connection, and sends one batch of requests after another until `nextBatch` returns undefined. A PING
 * ends each batch, so that the replies need no parsing, which would limit the load.
 */
async function runClient(port: number, nextBatch: () => Requests | undefined): Promise<void> {
  const socket = connect({ port, host: "127.0.0.1", noDelay: true });
  let tail = "";
  let isDone = false;
  const send = (): void => {
    const batch = nextBatch();
    isDone = batch === undefined;
    if (batch === undefined) socket.end();
    else socket.write(batch.map(encodeWords).join("") + PING, "latin1");
  };
  socket.on("connect", send).on("data", (chunk: Buffer) => {
    tail = (tail + chunk.toString("latin1", Math.max(0, chunk.length - PONG.length))).slice(-PONG.length);
    if (tail === PONG) send();
  });
  await once(socket, "close");
  if (!isDone) throw new Error("the server closed a connection of the mixed load");
}

async function runSubscriber(port: number, request: readonly string[], signal: AbortSignal): Promise<void> {
  const socket = connect({ port, host: "127.0.0.1" }).resume();
  socket.write(encodeWords(request));
  signal.addEventListener("abort", () => socket.end());
  await once(socket, "close");
}

/** Opens one connection after another, each for the handshake of a client library and a few operations. */
async function runShortClients(port: number, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const handshake = [["HELLO", `${2 + random(2)}`, "SETNAME", id("app", 100)]];
    const batches = [handshake, operations(4), operations(4)];
    await runClient(port, () => batches.shift());
  }
}

/** Writes 48 MiB of the values that the load reads, so that eviction starts with the load. */
export function fillCache(port: number): Promise<void> {
  return feed(
    port,
    numbered(64_000, (i) => ["SET", `page:${i}`, value(16, 4096)]),
  );
}

/** Runs about `count` operations, as fast as the server replies. */
export async function runMixedLoad(port: number, count: number): Promise<void> {
  const controller = new AbortController();
  const { signal } = controller;
  let remaining = count;
  const take = (batchSize: number): Requests => {
    remaining -= batchSize;
    if (remaining <= 0) controller.abort();
    return operations(batchSize);
  };
  const repeat = (batchOf: () => Requests): Promise<void> =>
    runClient(port, () => (signal.aborted ? undefined : batchOf()));
  const times = (clients: number, run: () => Promise<void>): Promise<void>[] =>
    Array.from({ length: clients }, run);
  await Promise.all([
    ...times(20, () => repeat(() => take(32))),
    ...times(20, () => repeat(() => take(1))),
    ...times(2, () => repeat(() => [["BRPOP", "jobs", "0.1"]])),
    ...times(50, () => runShortClients(port, signal)),
    runSubscriber(port, ["SUBSCRIBE", "news:0", "news:1"], signal),
    runSubscriber(port, ["PSUBSCRIBE", "news:*"], signal),
  ]);
}
