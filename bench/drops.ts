// Benchmark: worst-case latency while large amounts of data are deleted. It unlinks, overwrites, expires or
// trims collections with millions of elements. It then writes, reads, expires and flushes millions of keys
// that share one hash tag. slow-commands.ts adds the commands that only a newer peer has.
import { Scope } from "../test/support/cleanup.ts";
import { Client } from "../test/support/client.ts";
import type { Argument } from "../test/support/resp.ts";
import { feed } from "./feed.ts";
import { ourTarget, redisTarget, type Target } from "./load.ts";
import { waitsDuring } from "./probe.ts";
import { selectRows, type Findings, type Options } from "./report.ts";
import { measureSlowCommands } from "./slow-commands.ts";

const ELEMENTS = 10_000_000;
const PER_REQUEST = 100;
const VALUE = "v".repeat(16);
/** The measurement continues this long after each command, to include freeing memory in the background. */
const AFTER_MS = 3000;

const numbers = (from: number): number[] => Array.from({ length: PER_REQUEST }, (_, i) => from + i);
const GROW: Readonly<Record<string, (from: number) => readonly (readonly Argument[])[]>> = {
  hash: (from) => [["HSET", "{t}big", ...numbers(from).flatMap((i) => [`field:${i}`, VALUE])]],
  set: (from) => [["SADD", "{t}big", ...numbers(from).map((i) => `member:${i}`)]],
  zset: (from) => [["ZADD", "{t}big", ...numbers(from).flatMap((i) => [(i * 7919) % 1000, `member:${i}`])]],
  list: (from) => [["RPUSH", "{t}big", ...numbers(from).map((i) => `element:${i}`)]],
  stream: (from) => numbers(from).map((i) => ["XADD", "{t}big", `${i + 1}-1`, "field", VALUE]),
  trimmed: (from) => GROW.stream!(from),
};

function* grown(kind: string, elements: number): Generator<readonly Argument[]> {
  for (let i = 0; i < elements; i += PER_REQUEST) yield* GROW[kind]!(i);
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
  client: Client,
  elements: number,
  options: Options,
): Promise<[string, number][]> {
  const during = async (work: () => Promise<unknown>): Promise<number> =>
    (await waitsDuring(target.port, work)).worstMs;
  const ask = (...args: readonly Argument[]): (() => Promise<unknown>) => {
    return async () => {
      await client.ask(...args);
      await Bun.sleep(AFTER_MS);
    };
  };
  const found: [string, number][] = [];
  const ends: Readonly<Record<string, () => Promise<unknown>>> = {
    hash: ask("UNLINK", "{t}big"),
    set: ask("SET", "{t}big", "x"),
    zset: ask("PEXPIRE", "{t}big", 10),
    list: ask("UNLINK", "{t}big"),
    stream: ask("DEL", "{t}big"),
    trimmed: ask("XTRIM", "{t}big", "MAXLEN", 1),
  };
  const kinds = [
    { kind: "hash", name: "hash unlinked" },
    { kind: "set", name: "set overwritten" },
    { kind: "zset", name: "zset expired" },
    { kind: "list", name: "list unlinked" },
    { kind: "stream", name: "stream deleted" },
    { kind: "trimmed", name: "stream trimmed" },
  ];
  found.push(["nothing done", await during(() => Bun.sleep(AFTER_MS))]);
  for (const { kind, name: word } of selectRows(kinds, options)) {
    const grew = await during(() => feed(target.port, grown(kind, elements)));
    if (kind !== "trimmed") found.push([`${kind} grown`, grew]);
    found.push([word, await during(ends[kind]!)]);
    await client.ask("DEL", "{t}big");
  }
  if (selectRows([{ name: "keys of one tag" }], options).length === 0) return found;
  found.push(["keys of one tag written", await during(() => feed(target.port, tagged(elements)))]);
  found.push([
    "keys of one tag read, given expiries",
    await during(() => feed(target.port, touched(elements))),
  ]);
  found.push(["keys of one tag flushed", await during(ask("FLUSHALL", "ASYNC"))]);
  return found;
}

export async function run(options: Options): Promise<Findings> {
  const elements = options.isQuick ? ELEMENTS / 50 : ELEMENTS;
  const columns: [string, number][][] = [];
  for (const start of [redisTarget, ourTarget]) {
    const scope = new Scope();
    try {
      const target = await start(scope);
      const client = await Client.open(target.port);
      try {
        columns.push(await measureWorstLatencies(target, client, elements, options));
      } finally {
        client.close();
      }
    } finally {
      await scope.close();
    }
  }
  const [theirs, ours] = columns;
  const slow = await measureSlowCommands(options);
  return {
    tables: [
      {
        title: "worst latency during bulk writes and deletions",
        note: `${elements} elements in one key, then as many keys with one hash tag; worst PING latency in ms (during bulk writes, a PING waits behind a batch of 1000 requests)`,
        columns: ["what", "redis-server", "slotmesh"],
        rows: ours!.map(([name, ms], i) => [name, theirs![i]![1].toFixed(1), ms.toFixed(1)]),
      },
      ...slow.tables,
    ],
    figures: { ...Object.fromEntries(ours!.map(([name, ms]) => [`worst ms: ${name}`, ms])), ...slow.figures },
  };
}
