// Benchmark: the slotmesh proxy compared with Twemproxy (nutcracker), in front of the same three servers. It
// also measures the effect of a master failover on the proxy's clients, and the cost of a BullMQ job.
import type { Scope } from "../test/support/cleanup.ts";
import type { Client } from "../test/support/client.ts";
import { startNutcracker } from "../test/support/proxy/nutcracker.ts";
import { serverLines, startProxy } from "../test/support/proxy/proxy.ts";
import { MASTER, startReplicated, watch } from "../test/support/replication/sentinels.ts";
import { ownAllSlots, type Server, startRedis7, startSlotmesh } from "../test/support/servers.ts";
import { measureJobs } from "./bullmq.ts";
import { RANDOM } from "./generator/tracks.ts";
import { setAndGet } from "./groups/rows.ts";
import { fill, withScope } from "./load.ts";
import { measureRows, presentRows, type Row, type Variant } from "./peers/groups.ts";
import { CPU, P50, THROUGHPUT } from "./peers/tables.ts";
import { type Findings, median, mergeFindings, type Options, selectRows } from "./report.ts";

const KEYS = 100_000;
const RATIO_NAME = "requests per processor second against nutcracker's";

const SINGLE_KEY_ROWS = setAndGet(KEYS, { 1: 200_000, 16: 1_000_000 });
const MGET = ["MGET", ...Array<string>(100).fill(`key:${RANDOM}`)];
const SHARDED_ROWS: readonly Row[] = [
  ...SINGLE_KEY_ROWS,
  { name: "MGET of 100 keys", command: MGET, pipeline: 1, requests: 60_000, range: KEYS },
];
/** The slotmesh proxy uses a pinned database, and Twemproxy database 0 of the same node. */
const PINNED_ROWS = Array.from(SINGLE_KEY_ROWS, (row) => ({ ...row, name: `${row.name}, pinned` }));

async function startShards(scope: Scope, isPinned: boolean): Promise<readonly Server[]> {
  if (!isPinned) return Promise.all([0, 1, 2].map(() => startRedis7(scope)));
  const node = await startSlotmesh(scope, { "cluster-enabled": "yes", "cluster-pinned-databases": "yes" });
  await ownAllSlots(node);
  return [node];
}

async function startVariants(scope: Scope, isPinned: boolean): Promise<readonly Variant[]> {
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
  await fill(ours, KEYS);
  if (isPinned) await fill(first, KEYS);
  return [
    { name: "nutcracker", port: theirs.ports[0]!, pids: [theirs.child.pid], admins: [] },
    { name: "slotmesh", port: ours.port, pids: [ours.child.pid], admins: [] },
    { name: "direct", port: first.port, pids: [first.child.pid], admins: [] },
  ];
}

export async function run(options: Options): Promise<Findings> {
  const measure = async (all: readonly Row[], isPinned: boolean): ReturnType<typeof measureRows> => {
    const rows = selectRows(all, options);
    if (rows.length === 0) return [];
    return withScope(async (scope) => measureRows(await startVariants(scope, isPinned), rows, options));
  };
  const proxies = presentRows(
    [...(await measure(SHARDED_ROWS, false)), ...(await measure(PINNED_ROWS, true))],
    {
      title: "proxies",
      note: "both use the same three redis-servers, or in the pinned rows one slotmesh node; direct = the first server alone",
      metrics: [CPU, THROUGHPUT, P50],
      ratios: [{ name: RATIO_NAME, metric: CPU, subject: "slotmesh", baseline: "nutcracker" }],
    },
  );
  const failovers =
    options.only === "" ? [await measureFailovers(options.isQuick ? 1 : options.rounds * 3)] : [];
  return mergeFindings([proxies, ...failovers, await measureJobs(options)]);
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
async function failOver(scope: Scope): Promise<{
  recoveryMs: number;
  otherMs: number;
  directMs: number;
  otherFailed: number;
}> {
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
}

async function measureFailovers(count: number): Promise<Findings> {
  const runs: Awaited<ReturnType<typeof failOver>>[] = [];
  for (let i = 0; i < count; i++) runs.push(await withScope(failOver));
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
  return { tables: [table], figures: { "ms from +switch-master to the next write": median(recoveryMs) } };
}
