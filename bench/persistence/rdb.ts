// RDB benchmarks: the time to save and load dump.rdb, and the latency and extra memory during BGSAVE and
// loading.
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Scope } from "../../test/support/cleanup.ts";
import { eventually } from "../../test/support/eventually.ts";
import { freePort } from "../../test/support/ports.ts";
import { type Child, spawn } from "../../test/support/process.ts";
import { Random } from "../../test/support/random.ts";
import type { Argument } from "../../test/support/resp.ts";
import { type Flags, MAIN, type Server, startSlotmesh, startRedis7 } from "../../test/support/servers.ts";
import { feed } from "../feed.ts";
import { infoField, withScope } from "../load.ts";
import { everything, write } from "../pauses.ts";
import { STANDALONE } from "../peers/topologies.ts";
import { waitsDuring } from "../probe.ts";
import { type Findings, inTurns, median, type Options, pairedRatio, ratio, times } from "../report.ts";

const KEYS = 5_000_000;
const TIMEOUT_MS = 300_000;
const SAMPLE_MS = 50;
/** Number of keys per batch of the write load, which runs before and during BGSAVE. */
const WRITES = 100;
/** Duration of the baseline measurement before BGSAVE. */
const IDLE_MS = 5000;
/** Time to wait after loading, so that the server can release its temporary memory. */
const SETTLED_MS = 3000;

interface Subject {
  readonly name: string;
  readonly command: readonly string[];
  readonly start: typeof startSlotmesh;
}

const SUBJECTS: readonly Subject[] = [
  { name: "redis-server", command: ["redis-server"], start: startRedis7 },
  { name: "slotmesh", command: [process.execPath, MAIN, "server"], start: startSlotmesh },
];

interface Costs {
  /** Duration of SAVE, which blocks all clients. */
  readonly saveSeconds: number;
  readonly loadSeconds: number;
  /** Peak memory during loading, minus the memory in use `SETTLED_MS` later. */
  readonly loadExtraBytes: number;
  /** p99.9 latency of PING during loading. Most replies are LOADING errors. */
  readonly loadP999Ms: number;
  /** Duration of loading while a client sends PING. */
  readonly askedLoadSeconds: number;
  readonly backgroundSeconds: number;
  /** p99.9 latency of PING under the write load, before BGSAVE. */
  readonly idleP999Ms: number;
  /** p99.9 latency of PING under the write load, during BGSAVE. */
  readonly p999Ms: number;
  readonly worstMs: number;
  /** Peak memory during BGSAVE, minus the peak before BGSAVE under the same write load. */
  readonly extraBytes: number;
  readonly fileBytes: number;
}

async function costsOf(scope: Scope, { command, start }: Subject, keys: number): Promise<Costs> {
  const server = await start(scope, STANDALONE);
  await feed(server.port, everything(keys, 0));
  const client = await server.connect();
  const startedAtMs = performance.now();
  client.write("SAVE\r\n");
  await eventually(() => client.received.includes("OK"), TIMEOUT_MS, "SAVE has finished");
  const saveSeconds = (performance.now() - startedAtMs) / 1000;
  const fileBytes = statSync(join(server.dir, "dump.rdb")).size;
  const background = await saveInBackground(server, keys);
  await server.stop("SIGKILL");
  const loading = await load(scope, command, server.dir);
  const asked = await loadWhileProbed(scope, command, server.dir);
  return { saveSeconds, fileBytes, ...loading, ...asked, ...background };
}

type Background = Pick<Costs, "backgroundSeconds" | "idleP999Ms" | "p999Ms" | "worstMs" | "extraBytes">;

async function saveInBackground({ port, child }: Server, keys: number): Promise<Background> {
  let backgroundSeconds = 0;
  const random = new Random(2);
  const isSaving = async (): Promise<boolean> =>
    (await infoField(port, "persistence", "rdb_bgsave_in_progress")) === 1;
  const writeMore = (): Promise<void> => feed(port, rewritten(random, keys));
  const [idle, beforeBytes] = await peakDuring(child.pid, () =>
    waitsDuring(port, async () => {
      const endAtMs = performance.now() + IDLE_MS;
      while (!(await isSaving()) && performance.now() < endAtMs) await writeMore();
    }),
  );
  const [waits, peakBytes] = await peakDuring(child.pid, () =>
    waitsDuring(port, async () => {
      const startedAtMs = performance.now();
      await feed(port, [["BGSAVE"]]);
      while (await isSaving()) await writeMore();
      backgroundSeconds = (performance.now() - startedAtMs) / 1000;
    }),
  );
  return {
    backgroundSeconds,
    idleP999Ms: idle.p999Ms,
    p999Ms: waits.p999Ms,
    worstMs: waits.worstMs,
    extraBytes: peakBytes - beforeBytes,
  };
}

/** Yields requests that delete and recreate random keys, which keeps the dataset's size constant. */
function* rewritten(random: Random, keys: number): Generator<readonly Argument[]> {
  for (let i = 0; i < WRITES; i++) {
    const request = write(random.below(keys), random, 0);
    yield ["DEL", request[1]!];
    yield request;
  }
}

/** Runs `work`. Returns its result and the peak memory of the process and its children, in bytes. */
async function peakDuring<T>(pid: number, work: () => Promise<T>): Promise<readonly [T, number]> {
  let peak = memoryOf(pid);
  const sampler = setInterval(() => (peak = Math.max(peak, memoryOf(pid))), SAMPLE_MS);
  try {
    return [await work(), peak];
  } finally {
    clearInterval(sampler);
  }
}

/**
 * Returns the anonymous memory of a process and its children in bytes, counting shared pages once. Linux
 * only.
 */
function memoryOf(pid: number): number {
  try {
    const own = /^Pss_Anon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, "utf8"))?.[1];
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean);
    return children.reduce((sum, child) => sum + memoryOf(Number(child)), Number(own ?? 0) * 1024);
  } catch {
    return 0; // the process has just exited
  }
}

const LOADED = /DB loaded from disk: ([\d.]+) seconds/;
const loadSecondsOf = ({ output }: Child): number => Number(LOADED.exec(output)?.[1]);

/** Starts a server process that loads the files in its `dir`, and does not wait for it. */
export function startLoading(scope: Scope, command: readonly string[], flags: Flags): Child {
  const all = { bind: "127.0.0.1", save: "", ...STANDALONE, ...flags };
  const args = Object.entries(all).flatMap(([flag, value]) => [`--${flag}`, String(value)]);
  return spawn(scope, [...command, ...args]);
}

async function load(
  scope: Scope,
  command: readonly string[],
  dir: string,
): Promise<Pick<Costs, "loadSeconds" | "loadExtraBytes">> {
  const child = startLoading(scope, command, { dir, port: await freePort() });
  const [, peakBytes] = await peakDuring(child.pid, () => child.waitForOutput(LOADED, TIMEOUT_MS));
  await setTimeout(SETTLED_MS);
  const loadExtraBytes = peakBytes - memoryOf(child.pid);
  child.kill("SIGKILL");
  await child.exited;
  return { loadSeconds: loadSecondsOf(child), loadExtraBytes };
}

/**
 * Loads the file while a client sends PING. This measurement needs a separate run, because the client slows
 * down loading.
 */
async function loadWhileProbed(
  scope: Scope,
  command: readonly string[],
  dir: string,
): Promise<Pick<Costs, "loadP999Ms" | "askedLoadSeconds">> {
  const port = await freePort();
  const child = startLoading(scope, command, { dir, port });
  await child.waitForOutput(/Loading RDB produced by/, TIMEOUT_MS); // the port is open by now
  const { p999Ms } = await waitsDuring(port, () => child.waitForOutput(LOADED, TIMEOUT_MS));
  return { loadP999Ms: p999Ms, askedLoadSeconds: loadSecondsOf(child) };
}

export async function measureRdb({ isQuick, rounds }: Options): Promise<Findings> {
  const keys = isQuick ? KEYS / 100 : KEYS;
  const found = await inTurns(SUBJECTS, rounds, (subject) =>
    withScope((scope) => costsOf(scope, subject, keys)),
  );
  const medianOf = (i: number, field: keyof Costs): number => median(found[i]!.map((costs) => costs[field]));
  const row = (name: string, field: keyof Costs, digits: number, unit = 1): (string | number)[] => {
    const [theirs, ours] = [medianOf(0, field) / unit, medianOf(1, field) / unit];
    return [name, theirs.toFixed(digits), ours.toFixed(digits), ratio(theirs, ours)];
  };
  const idleRatio = (i: number): number => {
    const of = (field: keyof Costs): number[] => found[i]!.map((costs) => costs[field]);
    return pairedRatio(of("idleP999Ms"), of("p999Ms"));
  };
  return {
    tables: [
      {
        title: "dump.rdb",
        note: `${keys} keys of mixed types; medians of ${rounds} new servers; before and during BGSAVE, one client writes and another sends PING`,
        columns: ["", ...SUBJECTS.map(({ name }) => name), "ratio"],
        rows: [
          row("load time, s", "loadSeconds", 2),
          row("  extra memory, MiB", "loadExtraBytes", 0, 2 ** 20),
          row("  load time while a client sends PING, s", "askedLoadSeconds", 2),
          row("  its p99.9, ms", "loadP999Ms", 2),
          row("SAVE, s", "saveSeconds", 2),
          row("BGSAVE, s", "backgroundSeconds", 2),
          row("  PING before, p99.9, ms", "idleP999Ms", 2),
          row("  PING during BGSAVE, p99.9, ms", "p999Ms", 2),
          ["  before / meanwhile", ...SUBJECTS.map((_, i) => times(idleRatio(i))), ""],
          row("  PING during BGSAVE, worst, ms", "worstMs", 1),
          row("  extra memory, MiB", "extraBytes", 0, 2 ** 20),
          row("file, MiB", "fileBytes", 0, 2 ** 20),
        ],
      },
    ],
    figures: {
      "loading: speed ratio": medianOf(0, "loadSeconds") / medianOf(1, "loadSeconds"),
      "saving: speed ratio": medianOf(0, "saveSeconds") / medianOf(1, "saveSeconds"),
      "saving: p99.9 ratio to an idle node": idleRatio(1),
    },
  };
}
