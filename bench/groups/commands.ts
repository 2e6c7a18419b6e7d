// Benchmarks: throughput of collection commands (`bun bench commands`) and of bitmap and HyperLogLog commands
// (`bun bench bits`), compared with redis-server.
import type { Argument } from "../../test/support/resp.ts";
import { numbered, type RequestOf } from "../feed.ts";
import { RANDOM } from "../generator/tracks.ts";
import { padded, withScope } from "../load.ts";
import { measureRows, presentRows, type Row } from "../peers/groups.ts";
import { QUICK_DIVISOR } from "../peers/rounds.ts";
import { CPU, THROUGHPUT } from "../peers/tables.ts";
import { type Findings, type Options, selectRows } from "../report.ts";
import { AGAINST_REDIS_SERVER, atDepths, deployPair } from "./rows.ts";

const RANGE = 1_000_000;
const WRITES = 200_000;

type Requests = Iterable<readonly Argument[]>;

/** @param requests the number without pipelining. Pipelined runs send five times as many. */
function onData(name: string, command: string, requests: number, data: () => Requests): Row[] {
  return atDepths(
    name,
    { 1: requests, 16: 5 * requests },
    { command: command.split(" "), range: RANGE, data },
  );
}

/** Each run starts with an empty server, or with the data that `create` returns for the run's number of requests. */
function write(command: string, create: (requests: number) => Requests = () => []): Row[] {
  const words = command.split(" ");
  function* refill(requests: number): Generator<readonly Argument[]> {
    yield ["FLUSHALL", "SYNC"];
    yield* create(requests);
  }
  return atDepths(words[0]!, { 1: WRITES, 16: 5 * WRITES }, { command: words, range: RANGE, refill });
}

const each = (requestOf: RequestOf) => (requests: number) => numbered(requests, requestOf);
const member = (i: number): string => `member:${padded(i)}`;

function* stream(entries: number): Generator<readonly Argument[]> {
  yield ["XGROUP", "CREATE", "stream", "group", "0", "MKSTREAM"];
  yield* numbered(entries, () => ["XADD", "stream", "0-*", "field", "value"]);
}

function* deliveredStream(entries: number): Generator<readonly Argument[]> {
  yield* stream(entries);
  yield* numbered(entries / 10, () => "XREADGROUP GROUP group consumer COUNT 10 STREAMS stream >".split(" "));
}

function* pushes(): Generator<Argument[]> {
  for (let i = 0; i < 10_000; i++) yield ["RPUSH", "list", `element:${String(i).padStart(10, "0")}`];
}

/** Fills a sorted set so that score order, member order and insertion order all differ. */
function* scores(): Generator<Argument[]> {
  for (let i = 0; i < RANGE; i++) yield ["ZADD", "zset", (i * 7919) % RANGE, member((i * 104_729) % RANGE)];
}

function* fields(): Generator<Argument[]> {
  for (let i = 0; i < 50; i++) yield ["HSET", "hash", `field:${i}`, `value:${i * 1000}`];
}

/** Creates two sets of 10 000 members that overlap by half, and one set of 1000 members. */
function* sets(): Generator<Argument[]> {
  for (let i = 0; i < 10_000; i++) yield ["SADD", "{s}a", member(i)];
  for (let i = 0; i < 10_000; i++) yield ["SADD", "{s}b", member(i + 5000)];
  for (let i = 0; i < 1000; i++) yield ["SADD", "{s}c", member(i)];
}

const collectionRows = ({ isQuick }: Options): Row[] => [
  write(`INCR counter:${RANDOM}`),
  write("LPUSH list xxx"),
  write("LPOP list", each(() => ["LPUSH", "list", "xxx"])),
  write("RPUSH list xxx"),
  write("RPOP list", each(() => ["RPUSH", "list", "xxx"])),
  write(`SADD set element:${RANDOM}`),
  write("SPOP set", each((i) => ["SADD", "set", member(i)])),
  write(`HSET hash element:${RANDOM} xxx`),
  write(`ZADD zset ${RANDOM} element:${RANDOM}`),
  write("ZPOPMIN zset", each((i) => ["ZADD", "zset", (i * 7919) % RANGE, member(i)])),
  write("XADD stream 0-* field value", () => stream(0)),
  write("XREADGROUP GROUP group consumer COUNT 1 STREAMS stream >", stream),
  // The random IDs are those of the stream's entries.
  write(`XACK stream group 0-${RANDOM}`, deliveredStream).map((row) =>
    Object.assign(row, { range: row.requests / (isQuick ? QUICK_DIVISOR : 1) }),
  ),
  write(`MSET${` {k}:${RANDOM} xxx`.repeat(10)}`),
  [100, 300, 500, 600].flatMap((count) => onData(`LRANGE_${count}`, `LRANGE list 0 ${count - 1}`, 10_000, pushes)),
  onData("ZRANGEBYSCORE of 10", `ZRANGEBYSCORE zset ${RANDOM} +inf LIMIT 0 10`, 100_000, scores),
  onData("ZRANK", `ZRANK zset member:${RANDOM}`, 100_000, scores),
  onData("ZREVRANGE of 10", "ZREVRANGE zset 500000 500009", 100_000, scores),
  onData("HGETALL of 50", "HGETALL hash", 30_000, fields),
  onData("SINTER 2 x 10 000", "SINTER {s}a {s}b", 200, sets),
  onData("SMEMBERS of 1000", "SMEMBERS {s}c", 3000, sets),
].flat(); // prettier-ignore

const BITS_BYTES = 1_048_576;

/** Creates two 1 MiB strings with an even mix of set and clear bits. */
function* bitmaps(): Generator<Argument[]> {
  for (const [key, step] of [["{b}a", 7919], ["{b}b", 104_729]] as const)
    yield ["SET", key, Buffer.from(Uint32Array.from({ length: BITS_BYTES / 4 }, (_, i) => (i + 1) * step * 40_503).buffer)];
} // prettier-ignore

/** Creates two dense HyperLogLogs of 100 000 elements, two sparse ones of 400 elements, and two empty ones. */
function* hyperLogLogs(): Generator<Argument[]> {
  for (const [key, count] of [["a", 100_000], ["b", 100_000], ["c", 400], ["d", 400]] as const)
    for (let i = 0; i < count; i += 100)
      yield ["PFADD", `{p}${key}`, ...Array.from({ length: 100 }, (_, n) => `${key}${i + n}`)];
  for (const destination of ["{p}to", "{p}few"]) yield ["PFADD", destination];
} // prettier-ignore

const BIT_ROWS: readonly Row[] = [
  onData("BITCOUNT of 1 MB", "BITCOUNT {b}a", 4000, bitmaps),
  onData("BITOP AND 2 x 1 MB", "BITOP AND {b}to {b}a {b}b", 5000, bitmaps),
  onData("BITOP XOR 2 x 1 MB", "BITOP XOR {b}to {b}a {b}b", 5000, bitmaps),
  onData("BITOP NOT 1 MB", "BITOP NOT {b}to {b}a", 5000, bitmaps),
  onData("PFCOUNT of 2 dense", "PFCOUNT {p}a {p}b", 20_000, hyperLogLogs),
  onData("PFCOUNT of 2 sparse", "PFCOUNT {p}c {p}d", 20_000, hyperLogLogs),
  onData("PFMERGE of 2 dense", "PFMERGE {p}to {p}a {p}b", 20_000, hyperLogLogs),
  onData("PFMERGE of 2 sparse", "PFMERGE {p}few {p}c {p}d", 5000, hyperLogLogs),
  onData("PFADD of one element", `PFADD {p}a element:${RANDOM}`, 100_000, hyperLogLogs),
].flat();

export const runCommands = (options: Options): Promise<Findings> =>
  compare("collection commands", collectionRows(options), options);

export const runBits = (options: Options): Promise<Findings> =>
  compare("bitmap and HyperLogLog commands", BIT_ROWS, options);

/** `--only` may list several commands, as in `lpush,lpop`. */
async function compare(title: string, all: readonly Row[], options: Options): Promise<Findings> {
  const rows = new Set(options.only.split(",").flatMap((only) => selectRows(all, { ...options, only })));
  const results = await withScope(async (scope) => measureRows(await deployPair(scope), [...rows], options));
  const note = `cluster mode on, ${RANGE} random keys`;
  return presentRows(results, { title, note, metrics: [THROUGHPUT, CPU], ratios: AGAINST_REDIS_SERVER });
}
