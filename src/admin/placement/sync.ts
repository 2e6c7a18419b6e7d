// Waits until replicas are healthy, and gives up on a replica that makes no progress.
import { ignoreLoading, OperatorError } from "../../client/errors.ts";
import { monotonicMs } from "../../io/clock.ts";
import type { Info } from "../../resp/info-fields.ts";
import { countOnline, type Health, healthOf, isInSync, isLasting } from "../health/health.ts";
import { readHealthInfo } from "../health/measure.ts";
import type { LiveCluster } from "../live-cluster.ts";
import type { NodeLine } from "../node-view.ts";

const POLL_INTERVAL_MS = 50;
/** The total time that a replica may spend neither loading, indexing, warming up, nor advancing its offset. */
const MAX_IDLE_MS = 60_000;
const BUSY_PROBLEMS: ReadonlySet<string | undefined> = new Set(["loading", "full-sync", "indexing"]);
const LOADING: Info = new Map([["loading", "1"]]);

/**
 * Waits until each replica has reached an offset that its master had while it was streaming to all of them. Each
 * must also be on the in-sync list, if it can be. Rejects with an OperatorError if a node fails or a replica is stuck.
 * @param candidate the ID of a replica that must also be able to take over
 */
export async function untilInSync(
  cluster: LiveCluster,
  master: NodeLine,
  replicas: readonly NodeLine[],
  nameOf: (id: string) => string,
  candidate?: string,
): Promise<void> {
  let target: Info | undefined;
  for (let idleMs = 0, lastLagBytes = Infinity; ;) {
    const polledAtMs = monotonicMs();
    const upstream = await healthInfoOf(cluster, master);
    if (upstream.get("role") !== "master")
      throw new OperatorError(`${nameOf(master.id)} is no longer a master`);
    const infos = await Promise.all(replicas.map((line) => healthInfoOf(cluster, line)));
    const isLinked = infos.every((info) => healthOf(info, upstream).lagBytes !== undefined);
    const isStreaming = isLinked && countOnline(upstream) >= replicas.length;
    const isSameHistory = target?.get("master_replid") === upstream.get("master_replid");
    target = isStreaming ? (isSameHistory ? target : upstream) : undefined;
    const healths = infos.map((info) => healthOf(info, target ?? upstream));
    const chosen = healths.find((_, i) => replicas[i]!.id === candidate);
    const mayTakeOver = chosen?.problem === undefined && chosen?.isWarmingUp !== true;
    if (isStreaming && healths.every(isInSync) && mayTakeOver) return;

    const failure = (health: Health): OperatorError => {
      const text = health.problem?.text ?? `is not online on ${nameOf(master.id)}; see its log`;
      return new OperatorError(`${nameOf(replicas[healths.indexOf(health)]!.id)} ${text}`);
    };
    if (chosen !== undefined && isLasting(chosen)) throw failure(chosen);
    if (idleMs > MAX_IDLE_MS) throw failure(healths.find((health) => !isInSync(health)) ?? healths[0]!);
    await cluster.pause(POLL_INTERVAL_MS);
    const lagBytes = isStreaming ? Math.max(...healths.map((health) => health.lagBytes!)) : Infinity;
    const isBusy = healths.some(
      ({ problem, isWarmingUp }) => isWarmingUp || BUSY_PROBLEMS.has(problem?.kind),
    );
    if (lagBytes >= lastLagBytes && !isBusy) idleMs += monotonicMs() - polledAtMs;
    lastLagBytes = lagBytes;
  }
}

/** A node that is loading its data refuses a new connection's first request. */
export async function healthInfoOf(cluster: LiveCluster, line: NodeLine): Promise<Info> {
  return (await cluster.connectTo(line).then(readHealthInfo).catch(ignoreLoading)) ?? LOADING;
}
