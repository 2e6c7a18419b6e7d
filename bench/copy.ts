// Benchmark: backup, restore, import and verify through the command line. It compares a restore with
// `redis-cli --cluster import`, measures how long backups delay a writing client, and measures the tool's memory.
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "../test/support/cleanup.ts";
import { startDeployment, type TestDeployment } from "../test/support/copy/deployments.ts";
import { eventually } from "../test/support/eventually.ts";
import { slotmesh } from "../test/support/install/runtimes.ts";
import { tagsFor } from "../test/support/load/slots.ts";
import { Child } from "../test/support/process.ts";
import { tempDir } from "../test/support/temp.ts";
import { feed, numbered } from "./feed.ts";
import { infoField, keyOf, VALUE_BYTES, valueOf, withScope } from "./load.ts";
import { type Waits, waitsDuring } from "./probe.ts";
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

const MASTERS = 3;
/** redis-cli moves one key per round trip, so a larger comparison would take too long. */
const MAX_COMPARED_KEYS = 1_000_000;
const BACKUPS_PER_MASTER = 3;
const SAMPLE_MS = 20;

type Figures = Record<string, number>;

interface Setup {
  readonly keys: number;
  /** A standalone redis-server with the keys. */
  readonly source: TestDeployment;
  /** An RDB file of the source. */
  readonly file: string;
  readonly cluster: TestDeployment;
  /** A path for a backup. */
  readonly directory: string;
}

async function setUp(scope: Scope, keys: number): Promise<Setup> {
  const source = await startDeployment(scope, { product: "redis-7.0" });
  await feed(
    source.port,
    numbered(keys, (i) => ["SET", keyOf(i), valueOf(i)]),
  );
  await source.onMasters("SAVE");
  const file = join(source.masters[0]!.dir, "dump.rdb");
  const cluster = await startDeployment(scope, { masters: MASTERS });
  return { keys, source, file, cluster, directory: join(tempDir(scope), "backup") };
}

interface Cost {
  readonly seconds: number;
  readonly peakMib: number;
  readonly output: string;
}

/** Runs a command to its end. Samples VmHWM, because `getrusage` would include the memory of this process. */
async function costOf(command: readonly string[]): Promise<Cost> {
  const beginMs = performance.now();
  const child = new Child(command);
  let peakKib = 0;
  const sampler = setInterval(() => {
    try {
      const status = readFileSync(`/proc/${child.pid}/status`, "utf8");
      peakKib = Number(/VmHWM:\s+(\d+)/.exec(status)?.[1] ?? peakKib);
    } catch {
      // The process has exited.
    }
  }, SAMPLE_MS);
  const { code, output } = await child.exited;
  clearInterval(sampler);
  if (code !== 0) throw new Error(`${command.join(" ")} exited with ${code}:\n${output.slice(-2000)}`);
  return { seconds: (performance.now() - beginMs) / 1000, peakMib: peakKib / 1024, output };
}

const tool = (...args: readonly string[]): Promise<Cost> => costOf([...slotmesh("bun"), ...args]);

/** Empties the cluster, runs a command that fills it, and checks the number of keys. */
async function load({ cluster, keys }: Setup, fill: () => Promise<Cost>): Promise<Cost> {
  await cluster.empty();
  for (const { port } of cluster.masters)
    await eventually(async () => (await infoField(port, "memory", "lazyfree_pending_objects")) === 0);
  const cost = await fill();
  const found = await cluster.keyCount();
  if (found !== keys) throw new Error(`the cluster has ${found} of ${keys} keys`);
  return cost;
}

const restore = (setup: Setup, path = setup.file): Promise<Cost> =>
  load(setup, () => tool("restore", path, setup.cluster.address, "--yes"));

function backUp({ cluster, directory }: Setup): Promise<Cost> {
  rmSync(directory, { recursive: true, force: true });
  return tool("backup", cluster.address, directory);
}

async function speed(setup: Setup, rounds: number, figures: Figures): Promise<Table> {
  const { keys, source, cluster } = setup;
  const redisCli = ["redis-cli", "--cluster", "import", cluster.address, "--cluster-from", source.address];
  // redis-cli prints a line per key.
  const silent = ["sh", "-c", 'exec "$@" >/dev/null', "sh", ...redisCli, "--cluster-copy"];
  const [theirs, ours]: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round++) {
    theirs.push((await load(setup, () => costOf(silent))).seconds);
    ours.push((await restore(setup)).seconds);
  }
  const faster = pairedRatio(theirs, ours);
  figures["restore against redis-cli: ratio"] = faster;
  const cells = (seconds: number): string[] => [seconds.toFixed(2), compact(keys / seconds)];
  return {
    title: `${compact(keys)} keys loaded into ${MASTERS} masters`,
    note: `strings of ${VALUE_BYTES} bytes; the time of the whole command, for a restore including its checks; medians of ${rounds} runs`,
    columns: ["", "seconds", "keys/s", "ratio"],
    rows: [
      ["redis-cli --cluster import", ...cells(median(theirs)), ""],
      ["slotmesh restore", ...cells(median(ours)), times(faster)],
    ],
  };
}

async function pauses(setup: Setup, rounds: number, figures: Figures): Promise<Table> {
  await restore(setup);
  const backups = BACKUPS_PER_MASTER * rounds;
  const found: Record<"with" | "without", Waits[]> = { with: [], without: [] };
  const holdsMs: number[] = [];
  for (const [index, { port }] of setup.cluster.masters.entries()) {
    const [tag] = tagsFor([Math.floor(((index + 0.5) * 16_384) / MASTERS)]);
    const request = `SET {${tag}} 1`;
    const beginMs = performance.now();
    const repeat = async (): Promise<void> => {
      for (let i = 0; i < backups; i++)
        holdsMs.push(Number(/paused for at most ([\d.]+) ms/.exec((await backUp(setup)).output)![1]));
    };
    found.with.push(await waitsDuring(port, repeat, request));
    const elapsedMs = performance.now() - beginMs;
    found.without.push(await waitsDuring(port, () => Bun.sleep(elapsedMs), request));
  }
  const rows = Object.entries(found).map(([name, waits]) => {
    const worstMs = Math.max(...waits.map((one) => one.worstMs));
    figures[`${name} backups: longest write ms`] = worstMs;
    return [`${name} backups`, worstMs.toFixed(1), Math.max(...waits.map((one) => one.p999Ms)).toFixed(2)];
  });
  const longestHoldMs = Math.max(...holdsMs);
  figures["longest write hold ms"] = longestHoldMs;
  return {
    title: `write latency during ${backups * MASTERS} backups of ${compact(setup.keys)} keys`,
    note: `in ms; one client sends SET in a loop, to each master in turn, and then for the same time without backups; the backups reported write holds of ${median(holdsMs)} ms (median) and ${longestHoldMs} ms (longest)`,
    columns: ["", "longest", "p99.9"],
    rows,
  };
}

async function costs(setup: Setup, rounds: number, figures: Figures): Promise<Table> {
  const { keys, source, cluster, directory } = setup;
  const importBy = (method: string) => () =>
    load(setup, () => tool("import", source.url, cluster.address, "--method", method, "--yes"));
  // Each command works on the result of the command before it.
  const commands: readonly (readonly [string, () => Promise<Cost>])[] = [
    ["import with PSYNC", importBy("psync")],
    ["import with SCAN", importBy("scan")],
    ["backup", () => backUp(setup)],
    ["restore", () => restore(setup, directory)],
    ["verify", () => tool("verify", directory, cluster.address)],
  ];
  const rows: string[][] = [];
  for (const [name, command] of commands) {
    const found: Cost[] = [];
    for (let round = 0; round < rounds; round++) found.push(await command());
    const seconds = median(found.map((cost) => cost.seconds));
    const peakMib = Math.max(...found.map((cost) => cost.peakMib));
    figures[`${name}: keys per second`] = keys / seconds;
    figures[`${name}: peak MiB`] = peakMib;
    rows.push([name, seconds.toFixed(2), compact(keys / seconds), peakMib.toFixed(0)]);
  }
  return {
    title: `the four commands with ${compact(keys)} keys and ${MASTERS} masters`,
    note: `medians of ${rounds} runs; the peak is the tool's greatest resident memory in any run`,
    columns: ["", "seconds", "keys/s", "peak MiB"],
    rows,
  };
}

const PARTS = [
  { name: "speed", measure: speed, maxKeys: MAX_COMPARED_KEYS },
  { name: "pauses", measure: pauses, maxKeys: Infinity },
  { name: "memory", measure: costs, maxKeys: Infinity },
] as const;

export async function run(options: Options): Promise<Findings> {
  const figures: Figures = {};
  const tables: Table[] = [];
  for (const { measure, maxKeys } of selectRows(PARTS, options)) {
    const keys = Math.min(options.keys, maxKeys);
    tables.push(await withScope(async (scope) => measure(await setUp(scope, keys), options.rounds, figures)));
  }
  return { tables, figures };
}
