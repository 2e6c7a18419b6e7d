// Benchmark: worst-case latency while large amounts of data are deleted. It unlinks, overwrites, expires or
// trims collections with millions of elements. It then writes, reads, expires and flushes millions of keys
// that share one hash tag. slow-commands.ts adds the commands that only a newer peer has.
import { must } from "../test/support/client.ts";
import type { Argument } from "../test/support/resp.ts";
import { feed } from "./feed.ts";
import { ourTarget, redisTarget, type Target, withScope } from "./load.ts";
import { waitsDuring } from "./probe.ts";
import { selectRows, type Findings, type Options } from "./report.ts";
import { measureSlowCommands } from "./slow-commands.ts";

const ELEMENTS = 10_000_000;
const PER_REQUEST = 100;
const VALUE = "v".repeat(16);
/** The measurement continues this long after each command, to include freeing memory in the background. */
const AFTER_MS = 3000;

const numbers = (from: number): number[] => Array.from({ length: PER_REQUEST }, (_, i) => from + i);
const entries = (from: number): Argument[][] =>
  numbers(from).map((i) => ["XADD", "{t}big", `${i + 1}-1`, "field", VALUE]);

interface Drop {
  readonly name: string;
  /** Returns the requests that add `PER_REQUEST` elements. */
  readonly grow: (from: number) => readonly (readonly Argument[])[];
  readonly request: string;
}

const DROPS: readonly Drop[] = [
  {
    name: "hash unlinked",
    request: "UNLINK {t}big",
    grow: (from) => [["HSET", "{t}big", ...numbers(from).flatMap((i) => [`field:${i}`, VALUE])]],
  },
  {
    name: "set overwritten",
    request: "SET {t}big x",
    grow: (from) => [["SADD", "{t}big", ...numbers(from).map((i) => `member:${i}`)]],
  },
  {
    name: "zset expired",
    request: "PEXPIRE {t}big 10",
    grow: (from) => [["ZADD", "{t}big", ...numbers(from).flatMap((i) => [(i * 7919) % 1000, `member:${i}`])]],
  },
  {
    name: "list unlinked",
    request: "UNLINK {t}big",
    grow: (from) => [["RPUSH", "{t}big", ...numbers(from).map((i) => `element:${i}`)]],
  },
  { name: "stream deleted", request: "DEL {t}big", grow: entries },
  { name: "stream trimmed", request: "XTRIM {t}big MAXLEN 1", grow: entries },
];

function* grown({ grow }: Drop, elements: number): Generator<readonly Argument[]> {
  for (let i = 0; i < elements; i += PER_REQUEST) yield* grow(i);
}

function* tagged(keys: number): Generator<readonly Argument[]> {
  for (let i = 0; i < keys; i++) yield ["SET", `{t}${i}`, VALUE];
}

function* touched(keys: number): Generator<readonly Argument[]> {
  for (let i = 0; i < keys / 10; i++) {
    const key = `{t}${(i * 7919) % keys}`;
    yield i % 2 === 0 ? ["EXISTS", key] : ["PEXPIRE", key, 1 + (i % 2000)];
  }
}

async function measureWorstLatencies(
  target: Target,
  elements: number,
  options: Options,
): Promise<[string, number][]> {
  const during = async (work: () => Promise<unknown>): Promise<number> =>
    (await waitsDuring(target.port, work)).worstMs;
  const duringRequest = (request: string): Promise<number> =>
    during(async () => {
      await must(target, ...request.split(" "));
      await Bun.sleep(AFTER_MS);
    });
  const found: [string, number][] = [["nothing done", await during(() => Bun.sleep(AFTER_MS))]];
  for (const drop of selectRows(DROPS, options)) {
    const grew = await during(() => feed(target.port, grown(drop, elements)));
    if (drop.name !== "stream trimmed") found.push([`${drop.name.split(" ")[0]} grown`, grew]);
    found.push([drop.name, await duringRequest(drop.request)]);
    await must(target, "DEL", "{t}big");
  }
  if (selectRows([{ name: "keys of one tag" }], options).length === 0) return found;
  found.push(["keys of one tag written", await during(() => feed(target.port, tagged(elements)))]);
  found.push([
    "keys of one tag read, given expiries",
    await during(() => feed(target.port, touched(elements))),
  ]);
  found.push(["keys of one tag flushed", await duringRequest("FLUSHALL ASYNC")]);
  return found;
}

export async function run(options: Options): Promise<Findings> {
  const elements = options.isQuick ? ELEMENTS / 50 : ELEMENTS;
  const measure = (start: typeof ourTarget): Promise<[string, number][]> =>
    withScope(async (scope) => measureWorstLatencies(await start(scope), elements, options));
  const [theirs, ours] = [await measure(redisTarget), await measure(ourTarget)];
  const slow = await measureSlowCommands(options);
  return {
    tables: [
      {
        title: "worst latency during bulk writes and deletions",
        note: `${elements} elements in one key, then as many keys with one hash tag; worst PING latency in ms (during bulk writes, a PING waits behind a batch of 1000 requests)`,
        columns: ["what", "redis-server", "slotmesh"],
        rows: ours.map(([name, ms], i) => [name, theirs[i]![1].toFixed(1), ms.toFixed(1)]),
      },
      ...slow.tables,
    ],
    figures: { ...Object.fromEntries(ours.map(([name, ms]) => [`worst ms: ${name}`, ms])), ...slow.figures },
  };
}
