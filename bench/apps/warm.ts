// Measures long-running servers: saturated, at fixed rates, and idle with the connections open.
import type { Scope } from "../../test/support/cleanup.ts";
import type { Replay } from "../generator/replay.ts";
import type { Timing } from "../generator/timing.ts";
import { processorMs, residentBytes } from "../load.ts";
import { installedProducts, OURS } from "../peers/products.ts";
import { rotate } from "../peers/statistics.ts";
import { loggedNode } from "../peers/topologies.ts";
import { type Options, selectRows } from "../report.ts";
import type { Application } from "./recording.ts";
import { measureRun, RATES, type Results } from "./samples.ts";

const QUICK_DIVISOR = 50;
/** The requests that create the keys, and those after which slotmesh's JIT compiler has little work left. */
const FIRST_REQUESTS = { peer: 270_000, own: 1_000_000 };
const PACED_SECONDS = 3;
/** A server finishes its background work in the first period, and is measured in each further one. */
const IDLE_MS = 5000;

interface Load {
  readonly name: string;
  readonly requests: number;
  readonly send: (replay: Replay, requests: number) => Timing;
}

interface Contender {
  readonly name: string;
  readonly pid: number;
  readonly replay: Replay;
}

const LOADS: readonly Load[] = [
  { name: "pipeline 16", requests: 130_000, send: (replay, requests) => replay.saturate(requests, 16) },
  { name: "no pipeline", requests: 40_000, send: (replay, requests) => replay.saturate(requests, 1) },
  ...RATES.toReversed().map((rate): Load => ({
    name: `warm, ${rate}/s`,
    requests: rate * PACED_SECONDS,
    send: (replay, requests) => replay.pace(requests, rate),
  })),
];

export async function measureWarm(
  scope: Scope,
  application: Application,
  results: Results,
  options: Options,
): Promise<void> {
  const loads = selectRows(LOADS, options);
  const hasIdleRow = selectRows([{ name: "idle" }], options).length > 0;
  if (loads.length === 0 && !hasIdleRow) return;
  const divisor = options.isQuick ? QUICK_DIVISOR : 1;
  const contenders: Contender[] = [];
  for (const product of installedProducts()) {
    const [{ port, child }] = await loggedNode(scope, product);
    const replay = application(scope, port);
    replay.saturate(FIRST_REQUESTS[product.name === OURS ? "own" : "peer"] / divisor, 16);
    contenders.push({ name: product.name, pid: child.pid, replay });
  }
  for (const load of loads) {
    const runOn = ({ pid, replay }: Contender) =>
      measureRun(pid, load.requests / divisor, (requests) => load.send(replay, requests));
    runOn(contenders[0]!); // each load has some code of its own to compile
    for (let round = 0; round < options.rounds; round++)
      for (const each of rotate(contenders, round)) results.addRun(load.name, each.name, runOn(each));
  }
  if (hasIdleRow) await measureIdle(contenders, results, options.rounds, IDLE_MS / divisor);
}

async function measureIdle(
  contenders: readonly Contender[],
  results: Results,
  rounds: number,
  periodMs: number,
): Promise<void> {
  await Bun.sleep(periodMs);
  for (let round = 0; round < rounds; round++) {
    const beforeMs = contenders.map(({ pid }) => processorMs(pid));
    await Bun.sleep(periodMs);
    for (const [i, { name, pid }] of contenders.entries()) {
      results.add("idle: % of a core", name, (100 * (processorMs(pid) - beforeMs[i]!)) / periodMs);
      results.add("idle: resident MiB", name, residentBytes(pid) / 2 ** 20);
    }
  }
}
