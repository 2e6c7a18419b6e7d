// Promotes replicas on other hosts in place of a host's masters, when the host stops or its disk fails.
import { type Address, addressText } from "../../client/address.ts";
import type { LinkPool } from "../../client/link-pool.ts";
import { monotonicMs, pause } from "../../io/clock.ts";
import { pollUntil } from "../../io/time/polling.ts";
import { isClusterOk, numberIn } from "../../resp/info-fields.ts";
import { shortReasonOf } from "../../client/errors.ts";
import { promote } from "../failover.ts";
import { infoAt } from "../formation/candidates.ts";
import { type Health, isInSync, isLasting, type ProblemKind } from "../health/health.ts";
import { healthAt } from "../health/measure.ts";
import { idOf, isUnreachable, type NodeLine, type NodeReport, type NodeView } from "../node-view.ts";
import { planFailovers } from "../placement/failover-candidates.ts";
import { placeNodes, zonesIn } from "../placement/survey.ts";
import { addressesOf, type HostLog, type HostSettings } from "./host.ts";
import { readState } from "./shared-state.ts";
import { tryReport } from "./survey.ts";

/** No further failover starts after this time. */
const RUN_TIMEOUT_MS = 20_000;
/** A stopping host waits for healthy replicas for this long in total. */
const HEALTH_TIMEOUT_MS = 10_000;
/** The nodes abort a manual failover after five seconds, which a stalled voter or a slow disk can exceed. */
const FAILOVER_ATTEMPTS = 2;
const POLL_INTERVAL_MS = 20;
/** The time allowed for a former master to sync with the new one. */
const CATCH_UP_WAIT = { intervalMs: POLL_INTERVAL_MS, timeoutMs: 2000 };
/** The former masters redirect clients for this long, so that the clients learn the new masters. */
const REDIRECT_MS = 500;
/**
 * The problems with which a replica may still replace a stopping master, best first. A manual failover first
 * brings the replica up to date, whereas after the stop only a replica of the in-sync list can be elected.
 */
const TOLERATED: readonly (ProblemKind | undefined)[] = [
  undefined,
  "indexing",
  "unlisted",
  "lagging",
  "index-memory",
  "persistence",
  "settings",
];

const addressOf = ({ ip, port }: NodeLine): Address => ({ host: ip, port });

interface FailoverRun {
  readonly pool: LinkPool;
  readonly settings: HostSettings;
  readonly log: HostLog;
  /** The nodes to replace if they are masters. */
  readonly nodes: readonly Address[];
  /** If false, the masters keep running, so only a healthy replica replaces one. */
  readonly isStopping: boolean;
  readonly startedAtMs: number;
  /** By the ID of each master of the earlier rounds. Each round updates it. */
  readonly attemptsLeft: Map<string, number>;
}

/** Fails over all masters of a stopping host. Logs each master that remains. */
export const failOverAll = (pool: LinkPool, settings: HostSettings, log: HostLog): Promise<void> =>
  runRounds({ pool, settings, log, nodes: addressesOf(settings), isStopping: true });

/** Fails over the masters among the nodes that have a healthy replica. */
export const failOverUnhealthy = (
  pool: LinkPool,
  settings: HostSettings,
  nodes: readonly Address[],
  log: HostLog,
): Promise<void> => runRounds({ pool, settings, log, nodes, isStopping: false });

async function runRounds(parts: Omit<FailoverRun, "startedAtMs" | "attemptsLeft">): Promise<void> {
  const run = { ...parts, startedAtMs: monotonicMs(), attemptsLeft: new Map<string, number>() };
  // A failover can fail, and one that was under way can make a further node a master.
  while (await runRound(run));
}

/** Makes one attempt for each master. Returns false if no master has an attempt left. */
async function runRound(run: FailoverRun): Promise<boolean> {
  const { pool, settings, nodes, isStopping, attemptsLeft, log } = run;
  const attemptsOf = (node: NodeReport): number => attemptsLeft.get(idOf(node)) ?? FAILOVER_ATTEMPTS;
  const reports = await Promise.all(addressesOf(settings).map((address) => tryReport(pool.ask, address)));
  const own = reports.filter((report) => report !== undefined);
  const masters = own
    .filter(({ address }) => nodes.some(({ port }) => port === address.port))
    .filter((node) => node.view.myself.slots.length > 0 && attemptsOf(node) > 0);
  if (masters.length === 0) return false;
  const { view, address } = masters[0]!;
  const isEarly = monotonicMs() - run.startedAtMs < CATCH_UP_WAIT.timeoutMs;
  if (isEarly && (await Promise.all(masters.map((each) => lacksReplicas(pool, view, each)))).includes(true))
    return await pause(POLL_INTERVAL_MS).then(() => true);
  const zones = zonesIn(await pool.ask(address, "CLUSTER", "SHARDS").catch(() => undefined));
  const unreachable = new Set(view.nodes.filter(isUnreachable).map(({ id }) => id));
  const plan = planFailovers(placeNodes(view.nodes, zones), new Set(own.map(idOf)), unreachable);
  const demoted: Address[] = [];
  // One failover at a time, because simultaneous elections wait for the same disks and pause longer.
  for (const master of masters) {
    const ids = plan.get(idOf(master)) ?? [];
    const candidates = ids.map((id) => addressOf(view.nodes.find((line) => line.id === id)!));
    const promoted = await promoteBest(run, master, candidates);
    const isRetry = attemptsLeft.has(idOf(master));
    const mayRetry = promoted === undefined && candidates.length > 0;
    attemptsLeft.set(idOf(master), mayRetry ? attemptsOf(master) - 1 : 0);
    if (promoted !== undefined) {
      demoted.push(master.address);
      log.notice(`Node ${master.address.port} has handed its slots over to ${addressText(promoted)}.`);
    } else if (isStopping && isRetry && attemptsOf(master) === 0)
      log.warn(`Node ${master.address.port} stops as a master: no replica on a running host was promoted.`);
  }
  const untilInSync = (node: Address): Promise<unknown> =>
    pollUntil(() => healthAt(pool.ask, node).then(isInSync, () => false), CATCH_UP_WAIT);
  if (isStopping && demoted.length > 0) await Promise.all([pause(REDIRECT_MS), ...demoted.map(untilInSync)]);
  return true;
}

/** Just after a failover, the former master already replicates, but has not announced its new role on the bus. */
async function lacksReplicas({ ask }: LinkPool, view: NodeView, master: NodeReport): Promise<boolean> {
  if (view.nodes.some(({ masterId }) => masterId === idOf(master))) return false;
  const info = await infoAt(ask, master.address, "INFO", "replication").catch(() => undefined);
  return numberIn(info, "connected_slaves") > 0;
}

async function promoteBest(
  run: FailoverRun,
  master: NodeReport,
  candidates: readonly Address[],
): Promise<Address | undefined> {
  const { pool, startedAtMs, log } = run;
  // Without a majority of the masters, the election would only pause the writes.
  const isClusterUp = (): Promise<boolean> =>
    infoAt(pool.ask, master.address, "CLUSTER", "INFO").then(isClusterOk, () => false);
  if (!(await isClusterUp())) return undefined;
  for (const replica of await rankCandidates(run, candidates)) {
    if (monotonicMs() - startedAtMs > RUN_TIMEOUT_MS || !(await isClusterUp())) break;
    try {
      if (await promote(await pool.linkTo(replica))) return replica;
    } catch (error) {
      log.warn(`Cannot promote ${addressText(replica)}: ${shortReasonOf(error)}`);
    }
  }
  return undefined;
}

/** Returns the candidates that may take over, best first. A stopping host first waits for a healthy, warm one. */
async function rankCandidates(run: FailoverRun, candidates: readonly Address[]): Promise<Address[]> {
  const { pool, isStopping, startedAtMs } = run;
  const measure = async (replica: Address): Promise<{ replica: Address; health: Health }[]> =>
    (await readState(pool.ask, replica))?.activity === "stop"
      ? []
      : [{ replica, health: await healthAt(pool.ask, replica) }];
  const rankOf = ({ health }: { health: Health }): number => TOLERATED.indexOf(health.problem?.kind);
  const isCold = ({ health }: { health: Health }): boolean => health.isWarmingUp === true;
  for (; ; await pause(POLL_INTERVAL_MS)) {
    const running = (await Promise.all(candidates.map((each) => measure(each).catch(() => [])))).flat();
    const mayImprove =
      running.every((each) => rankOf(each) !== 0 || isCold(each)) &&
      running.some(({ health }) => !isLasting(health));
    if (isStopping && mayImprove && monotonicMs() - startedAtMs < HEALTH_TIMEOUT_MS) continue;
    return running
      .filter((each) => (isStopping ? rankOf(each) >= 0 : rankOf(each) === 0))
      .toSorted((a, b) => rankOf(a) - rankOf(b) || Number(isCold(a)) - Number(isCold(b)))
      .map(({ replica }) => replica);
  }
}
