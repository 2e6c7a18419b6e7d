// Measures one load on all servers, in interleaved rounds.
import type { Scope } from "../../test/support/cleanup.ts";
import type { Client } from "../../test/support/client.ts";
import { eventually } from "../../test/support/eventually.ts";
import { parseInfo } from "../../test/support/info.ts";
import { feed } from "../feed.ts";
import type { Timing } from "../generator/timing.ts";
import { ceilingTarget, processorMs } from "../load.ts";
import { median, type Options } from "../report.ts";
import type { Driver, Sender } from "./driver.ts";
import { FLOOR } from "./products.ts";
import { rotate } from "./statistics.ts";
import type { Workload } from "./workloads.ts";

/** The running servers of one product. */
export interface BenchedServer {
  readonly name: string;
  readonly port: number;
  readonly pids: readonly number[];
  /** One connection per node, for INFO. The minimal server and proxies have none. */
  readonly admins: readonly Client[];
  /** Replaces the load's driver, to compare different commands. */
  readonly driver?: Driver;
  /** Runs before each run, to compare different settings of one server. */
  readonly prepare?: () => Promise<unknown>;
}

export interface Sample extends Timing {
  /** CPU time per request of all threads of all nodes, in microseconds. */
  readonly processorUs: number;
}

/** Each server's samples, one per round. */
export type Samples = ReadonlyMap<string, readonly Sample[]>;

type Contender = BenchedServer & { readonly send: Sender };
type Counters = Readonly<Record<string, number>>;

const QUICK_RUN_MS = 20;
/** `--quick` divides a fixed number of requests by this factor. */
export const QUICK_DIVISOR = 20;
/** A server is idle if it uses less than a tenth of a core for this long. */
const IDLE_MS = 10;
const MAX_IDLE_CHECKS = 200;
const FAILURE_COUNTERS = ["total_error_replies", "keyspace_misses"];
/** The shares of reads and writes in a mixed load are approximate. */
const MIN_EFFECTIVE_SHARE = 0.9;

const usedMs = ({ pids }: BenchedServer): number => pids.reduce((sum, pid) => sum + processorMs(pid), 0);

/** Waits until background work has finished, such as garbage collection, compilation and replication. */
export async function untilIdle(deployment: BenchedServer): Promise<void> {
  for (let i = 0; i < MAX_IDLE_CHECKS; i++) {
    const beforeMs = usedMs(deployment);
    await Bun.sleep(IDLE_MS);
    if (usedMs(deployment) - beforeMs < IDLE_MS / 10) return;
  }
}

async function readCounters({ admins }: BenchedServer, { counters }: Workload): Promise<Counters> {
  const infos = await Promise.all(
    admins.map(async (admin) => parseInfo(await admin.text("INFO", "stats", "persistence"))),
  );
  const total = (name: string): number => infos.reduce((sum, info) => sum + Number(info.get(name)), 0);
  return Object.fromEntries(
    [...FAILURE_COUNTERS, ...Object.keys(counters)].map((name) => [name, total(name)]),
  );
}

/** Throws if a run caused an error reply or a miss, or if a counter grew much less than `perRequest`. */
export function checkWork(before: Counters, after: Counters, perRequest: Counters, requests: number): true {
  for (const name of Object.keys(after)) {
    const growth = after[name]! - before[name]!;
    const expected = (perRequest[name] ?? 0) * requests;
    const isValid = expected === 0 ? growth === 0 : growth >= expected * MIN_EFFECTIVE_SHARE;
    if (!isValid) throw new Error(`${name} grew by ${growth}, expected ${expected}`);
  }
  return true;
}

async function runOnce(contender: Contender, workload: Workload, requests: number): Promise<Sample> {
  await contender.prepare?.();
  const before = await readCounters(contender, workload);
  const beforeMs = usedMs(contender);
  const timing = await contender.send(requests);
  await untilIdle(contender);
  const processorUs = ((usedMs(contender) - beforeMs) * 1000) / requests;
  if (contender.admins.length > 0) {
    const isDone = async (): Promise<boolean> =>
      checkWork(before, await readCounters(contender, workload), workload.counters, requests);
    await eventually(isDone, `${contender.name} has executed the load`);
  }
  return { ...timing, processorUs };
}

/** Sends the same number of requests to each server, so that their data sets stay alike. */
async function runRound(
  contenders: readonly Contender[],
  workload: Workload,
  wanted: number,
): Promise<Map<string, Sample>> {
  const inFlight = workload.clients * workload.pipeline;
  const requests = Math.ceil(wanted / inFlight) * inFlight;
  if (workload.refill !== undefined) {
    await feed(
      contenders.map(({ port }) => port),
      workload.refill(requests),
    );
    await Promise.all(contenders.map(untilIdle));
  }
  const samples = new Map<string, Sample>();
  for (const contender of contenders)
    samples.set(contender.name, await runOnce(contender, workload, requests));
  return samples;
}

/** Warms up every server and then measures the rounds. The servers must already contain the load's data. */
export async function measureWorkload(
  scope: Scope,
  deployments: readonly BenchedServer[],
  workload: Workload,
  range: number,
  { isQuick, rounds }: Options,
): Promise<Samples> {
  const { driver, clients, pipeline, runMs, floorValueBytes } = workload;
  const all = [...deployments];
  if (floorValueBytes !== undefined) {
    const { port, pid } = await ceilingTarget(scope, floorValueBytes);
    all.push({ name: FLOOR, port, pids: [pid], admins: [] });
  }
  const contenders: Contender[] = [];
  for (const each of all) {
    const send = await (each.driver ?? driver)(scope, { port: each.port, clients, pipeline, range });
    contenders.push({ ...each, send });
  }

  let requests = workload.requests / (isQuick && runMs === undefined ? QUICK_DIVISOR : 1);
  for (let warmUp = 0; warmUp <= (isQuick ? 0 : workload.warmUps); warmUp++) {
    const samples = await runRound(contenders, workload, requests);
    const rate = median(deployments.map(({ name }) => samples.get(name)!.rate));
    if (runMs !== undefined) requests = (rate * (isQuick ? QUICK_RUN_MS : runMs)) / 1000;
  }
  const measured: Map<string, Sample>[] = [];
  for (let round = 0; round < rounds; round++)
    measured.push(await runRound(rotate(contenders, round), workload, requests));
  return new Map(all.map(({ name }) => [name, measured.map((samples) => samples.get(name)!)]));
}
