// Benchmark: the slotmesh proxy compared with Twemproxy (nutcracker), in front of the same three servers. It
// also measures the effect of a master failover on the proxy's clients, and the cost of a BullMQ job.
import { Scope } from "../test/support/cleanup.ts";
import type { Client } from "../test/support/client.ts";
import { startNutcracker } from "../test/support/proxy/nutcracker.ts";
import { serverLines, startProxy } from "../test/support/proxy/proxy.ts";
import { MASTER, startReplicated, watch } from "../test/support/replication/sentinels.ts";
import { ownAllSlots, type Server, startRedis, startSlotmesh } from "../test/support/servers.ts";
import { measureJobs } from "./bullmq.ts";
import { feed } from "./feed.ts";
import { type Measured, measure, type Target, VALUE_BYTES } from "./load.ts";
import {
  compact,
  type Findings,
  median,
  type Options,
  pairedRatio,
  selectRows,
  type Table,
  times,
} from "./report.ts";

const KEYS = 100_000;
const MANY = 100;

interface Load {
  readonly name: string;
  readonly test: string;
  readonly requests: number;
  readonly args: readonly string[];
  /** The slotmesh proxy uses a pinned database, and Twemproxy database 0 of the same node. */
  readonly isPinned?: true;
}

const standardLoad = (command: "set" | "get", pipeline: number, requests: number): Load => ({
  name: `${command.toUpperCase()} pipeline ${pipeline}`,
  test: command,
  requests,
  args: ["-t", command, "-P", String(pipeline), "-r", String(KEYS), "-c", "50", "-d", String(VALUE_BYTES)],
});

const onPinnedDatabase = (load: Load): Load => ({ ...load, name: `${load.name}, pinned`, isPinned: true });

const SINGLE_KEY_LOADS: readonly Load[] = [
  standardLoad("set", 1, 200_000),
  standardLoad("get", 1, 200_000),
  standardLoad("set", 16, 1_000_000),
  standardLoad("get", 16, 1_000_000),
];

const LOADS: readonly Load[] = [
  ...SINGLE_KEY_LOADS,
  {
    name: `MGET of ${MANY} keys`,
    test: "mget",
    requests: 60_000,
    args: ["-r", String(KEYS), "-c", "50", "mget", ...Array<string>(MANY).fill("key:__rand_int__")],
  },
  ...SINGLE_KEY_LOADS.map(onPinnedDatabase),
];

function runLoad(target: Target, { args, requests, test }: Load, isQuick: boolean): Promise<Measured> {
  const count = String(requests / (isQuick ? 10 : 1));
  const [flags, words] = args.includes("mget")
    ? [args.slice(0, args.indexOf("mget")), args.slice(args.indexOf("mget"))]
    : [args, []];
  return measure(target, ["redis-benchmark", "--csv", "-n", count, ...flags, ...words], test);
}

function* keyRequests(): Generator<string[]> {
  for (let i = 0; i < KEYS; i++) yield ["SET", `key:${String(i).padStart(12, "0")}`, "v".repeat(VALUE_BYTES)];
}

async function startShards(scope: Scope, isPinned: boolean): Promise<readonly Server[]> {
  if (!isPinned) return Promise.all([0, 1, 2].map(() => startRedis(scope)));
  const node = await startSlotmesh(scope, { "cluster-enabled": "yes", "cluster-pinned-databases": "yes" });
  await ownAllSlots(node);
  return [node];
}

async function startTargets(scope: Scope, isPinned: boolean): Promise<readonly Target[]> {
  const shards = await startShards(scope, isPinned);
  const first = shards[0]!;
  const settings = {
    hash: "fnv1a_64",
    distribution: "ketama",
    preconnect: true,
    servers: serverLines(shards),
  };
  const theirs = await startNutcracker(scope, [settings]);
  const ours = await startProxy(scope, isPinned ? { cluster: [first.address], redis_db: 1 } : settings);
  await feed(ours.port, keyRequests());
  if (isPinned) await feed(first.port, keyRequests());
  return [
    { name: "nutcracker", port: theirs.ports[0]!, pid: theirs.child.pid },
    { name: "slotmesh", port: ours.port, pid: ours.child.pid },
    { name: "direct", port: first.port, pid: first.child.pid },
  ];
}

export async function run(options: Options): Promise<Findings> {
  const parts = [await compareProxies(options), await measureJobs(options)];
  return {
    tables: parts.flatMap(({ tables }) => tables),
    figures: Object.assign({}, ...parts.map(({ figures }) => figures)),
  };
}

async function compareProxies(options: Options): Promise<Findings> {
  const { isQuick, rounds, only } = options;
  const loads = selectRows(LOADS, options);
  if (loads.length === 0) return { tables: [], figures: {} };
  const scope = new Scope();
  try {
    const targets = new Map<Load["isPinned"], readonly Target[]>();
    for (const load of loads) {
      const { isPinned } = load;
      if (!targets.has(isPinned)) targets.set(isPinned, await startTargets(scope, isPinned === true));
      await runLoad(targets.get(isPinned)![1]!, load, isQuick); // JIT warm-up
    }
    const cells = loads.map((): Measured[][] => [[], [], []]);
    for (let round = 0; round < rounds; round++) {
      for (const [i, load] of loads.entries()) {
        for (const [j, target] of targets.get(load.isPinned)!.entries())
          cells[i]![j]!.push(await runLoad(target, load, isQuick));
      }
    }
    const { tables, figures } = present(loads, cells, rounds);
    if (only !== "") return { tables, figures };
    const failovers = await measureFailovers(isQuick ? 1 : rounds * 3);
    return { tables: [...tables, failovers.table], figures: { ...figures, ...failovers.figures } };
  } finally {
    await scope.close();
  }
}

/**
 * A client that sends SET in a loop and sleeps for a millisecond between requests. Without the sleep, the
 * worst latency would only measure CPU contention.
 */
class Writer {
  /** Time of the last successful write, from `performance.now()`. */
  lastMs = 0;
  longestMs = 0;
  failed = 0;
  #isOver = false;
  readonly #done: Promise<void>;

  constructor(client: Client, key: string) {
    this.#done = this.#run(client, key);
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#done;
  }

  async #run(client: Client, key: string): Promise<void> {
    while (!this.#isOver) {
      const startMs = performance.now();
      const { value } = await client.reply("SET", key, startMs);
      const endMs = performance.now();
      this.longestMs = Math.max(this.longestMs, endMs - startMs);
      if (value.kind === "simple") this.lastMs = endMs;
      else this.failed++;
      await Bun.sleep(1);
    }
  }
}

/**
 * Starts two shards behind the proxy and kills the first shard's master.
 * @returns `recoveryMs`, the time from +switch-master to the next successful write to that shard through the
 * proxy; `otherMs` and `otherFailed`, the worst latency and the number of errors on the second shard through
 * the proxy; and `directMs`, the worst latency on the second shard without the proxy
 */
async function failOver(): Promise<{
  recoveryMs: number;
  otherMs: number;
  directMs: number;
  otherFailed: number;
}> {
  const scope = new Scope();
  try {
    const [pair, other] = await Promise.all([0, 1].map(() => startReplicated(scope, ["redis", "redis"])));
    const sentinels = await watch(scope, pair!, ["slotmesh", "slotmesh", "slotmesh"], {
      lines: [`sentinel monitor other 127.0.0.1 ${other![0]!.port} 2`],
    });
    const proxy = await startProxy(scope, {
      hash_tag: "{}",
      sentinels: sentinels.map(({ address }) => address),
      servers: [MASTER, "other"],
    });
    const finder = await proxy.connect();
    const direct = await pair![0]!.connect();
    const keys: string[] = [];
    for (let n = 0; keys.filter(Boolean).length < 2; n++) {
      await finder.ok("SET", `key${n}`, n);
      keys[(await direct.ask("EXISTS", `key${n}`)) === 1 ? 0 : 1] = `key${n}`;
    }
    const listener = await sentinels[0]!.connect();
    await listener.ask("SUBSCRIBE", "+switch-master");
    const [affected, unaffected] = await Promise.all(
      keys.map(async (key) => new Writer(await proxy.connect(), key)),
    );
    const control = new Writer(await other![0]!.connect(), keys[1]!);
    await Bun.sleep(500);
    unaffected!.longestMs = control.longestMs = 0; // discard the warm-up latencies
    process.kill(pair![0]!.child.pid, "SIGKILL");
    await listener.read();
    const switchedMs = performance.now();
    while (affected!.lastMs < switchedMs) await Bun.sleep(1);
    const recoveryMs = affected!.lastMs - switchedMs;
    await Promise.all([affected!.stop(), unaffected!.stop(), control.stop()]);
    const { longestMs, failed } = unaffected!;
    return { recoveryMs, otherMs: longestMs, directMs: control.longestMs, otherFailed: failed };
  } finally {
    await scope.close();
  }
}

async function measureFailovers(count: number): Promise<{ table: Table; figures: Record<string, number> }> {
  const runs: Awaited<ReturnType<typeof failOver>>[] = [];
  for (let i = 0; i < count; i++) runs.push(await failOver());
  const recoveryMs = runs.map((each) => each.recoveryMs);
  const otherMs = runs.map((each) => each.otherMs);
  const directMs = runs.map((each) => each.directMs);
  const failed = runs.reduce((sum, { otherFailed }) => sum + otherFailed, 0);
  const formatMs = (ms: number): string => ms.toFixed(1);
  const table = {
    title: "failover of a master behind the proxy",
    note: `${count} times; sentinels with down-after-milliseconds 1000, redis-servers, one client writing to each shard every millisecond`,
    columns: ["", "median ms", "longest ms"],
    rows: [
      [
        "from +switch-master to the next write",
        formatMs(median(recoveryMs)),
        formatMs(Math.max(...recoveryMs)),
      ],
      ["slowest write to another shard", formatMs(median(otherMs)), formatMs(Math.max(...otherMs))],
      ["slowest direct write to that shard", formatMs(median(directMs)), formatMs(Math.max(...directMs))],
      [`writes to another shard that failed: ${failed}`, "", ""],
    ],
  };
  return { table, figures: { "ms from +switch-master to the next write": median(recoveryMs) } };
}

function present(
  loads: readonly Load[],
  cells: readonly (readonly (readonly Measured[])[])[],
  rounds: number,
): Findings {
  const figures: Record<string, number> = {};
  const rows = loads.map(({ name }, i) => {
    const [theirs = [], ours = [], direct = []] = cells[i]!;
    const of = (runs: readonly Measured[], field: keyof Measured): number[] =>
      runs.map((each) => each[field]);
    // A ratio of 2 means that slotmesh serves twice as many requests as Twemproxy in the same CPU time.
    const ratio = pairedRatio(of(theirs, "processorUs"), of(ours, "processorUs"));
    figures[`${name}: requests per processor second against nutcracker's`] = ratio;
    const mid = (runs: readonly Measured[], field: keyof Measured): string =>
      median(of(runs, field)).toFixed(2);
    return [
      name,
      mid(theirs, "processorUs"),
      mid(ours, "processorUs"),
      times(ratio),
      compact(median(of(theirs, "rate"))),
      compact(median(of(ours, "rate"))),
      mid(direct, "p50Ms"),
      mid(theirs, "p50Ms"),
      mid(ours, "p50Ms"),
    ];
  });
  const columns = [
    "50 clients",
    "cpu us nutcracker",
    "cpu us slotmesh",
    "per cpu second",
    "requests/s nutcracker",
    "requests/s slotmesh",
    "p50 ms direct",
    "p50 ms nutcracker",
    "p50 ms slotmesh",
  ];
  const note = `medians of ${rounds} interleaved runs; cpu = proxy CPU time per request; both proxies use the same three redis-servers, or in the pinned rows one slotmesh node`;
  return { tables: [{ title: "proxies", note, columns, rows }], figures };
}
