// Promotes replicas on other hosts in place of a stopping host's masters.
import { type Address, addressText } from "../../client/address.ts";
import type { LinkPool } from "../../client/link-pool.ts";
import { monotonicMs, pause } from "../../io/clock.ts";
import { reasonOf } from "../../io/reason.ts";
import { infoFields } from "../../resp/info-fields.ts";
import { promote } from "../failover.ts";
import { askText } from "../formation/candidates.ts";
import { isUnreachable, type NodeLine } from "../node-view.ts";
import { planHandover } from "../placement/handover.ts";
import { placeNodes, zonesIn } from "../placement/survey.ts";
import { addressesOf, type HostLog, type HostSettings } from "./host.ts";
import { readState } from "./shared-state.ts";
import { idOf, type NodeReport, tryReport } from "./survey.ts";
import { hasCaughtUp } from "./sync.ts";

/** No further failover starts after this time. */
const HANDOVER_TIMEOUT_MS = 20_000;
/** The nodes abort a manual failover after five seconds, which a stalled voter or a slow disk can exceed. */
const FAILOVER_ATTEMPTS = 2;
/** The time allowed for a replica to catch up, before a failover and after it. */
const CATCH_UP_TIMEOUT_MS = 2000;
/** The former masters redirect clients for this long, so that the clients learn the new masters. */
const REDIRECT_MS = 500;
const POLL_INTERVAL_MS = 20;

const addressOf = ({ ip, port }: NodeLine): Address => ({ host: ip, port });

/** Logs each master that it cannot hand over. */
export async function handOver(pool: LinkPool, settings: HostSettings, log: HostLog): Promise<void> {
  const deadlineMs = monotonicMs() + HANDOVER_TIMEOUT_MS;
  const attemptsLeft = new Map<string, number>();
  // A failover can fail, and one that was under way can make a further node a master.
  while (await runRound(pool, settings, { attemptsLeft, deadlineMs, log }));
}

interface Round {
  /** By the ID of each master of the earlier rounds. The round updates it. */
  readonly attemptsLeft: Map<string, number>;
  readonly deadlineMs: number;
  readonly log: HostLog;
}

/** Makes one attempt for each master. Returns false if no master has an attempt left. */
async function runRound(pool: LinkPool, settings: HostSettings, round: Round): Promise<boolean> {
  const { attemptsLeft, log } = round;
  const attemptsOf = (node: NodeReport): number => attemptsLeft.get(idOf(node)) ?? FAILOVER_ATTEMPTS;
  const reports = await Promise.all(addressesOf(settings).map((address) => tryReport(pool.ask, address)));
  const own = reports.filter((report) => report !== undefined);
  const masters = own.filter((node) => node.view.myself.slots.length > 0 && attemptsOf(node) > 0);
  if (masters.length === 0) return false;
  const { view, address } = masters[0]!;
  const zones = zonesIn(await pool.ask(address, "CLUSTER", "SHARDS").catch(() => undefined));
  const unreachable = new Set(view.nodes.filter(isUnreachable).map(({ id }) => id));
  const plan = planHandover(placeNodes(view.nodes, zones), new Set(own.map(idOf)), unreachable);
  const demoted: Address[] = [];
  // One failover at a time, because simultaneous elections wait for the same disks and pause longer.
  for (const master of masters) {
    const ids = plan.get(idOf(master)) ?? [];
    const candidates = ids.map((id) => addressOf(view.nodes.find((line) => line.id === id)!));
    const promoted = await promoteFirst(pool, master, candidates, round);
    const isRetry = attemptsLeft.has(idOf(master));
    const mayRetry = promoted === undefined && candidates.length > 0;
    attemptsLeft.set(idOf(master), mayRetry ? attemptsOf(master) - 1 : 0);
    if (promoted !== undefined) {
      demoted.push(master.address);
      log.notice(`Node ${master.address.port} has handed its slots over to ${addressText(promoted)}.`);
    } else if (isRetry && attemptsOf(master) === 0)
      log.warn(`Node ${master.address.port} stops as a master: no replica on a running host was promoted.`);
  }
  if (demoted.length > 0)
    await Promise.all([pause(REDIRECT_MS), ...demoted.map((node) => untilCaughtUp(pool, node))]);
  return true;
}

async function promoteFirst(
  pool: LinkPool,
  master: NodeReport,
  candidates: readonly Address[],
  { deadlineMs, log }: Round,
): Promise<Address | undefined> {
  for (const replica of candidates) {
    if (monotonicMs() > deadlineMs) break;
    try {
      // Without a majority of the masters, the election would only pause the writes.
      const info = infoFields(await askText(pool.ask, master.address, "CLUSTER", "INFO"));
      if (info.get("cluster_state") !== "ok") break;
      if ((await readState(pool.ask, replica))?.activity === "stop") continue;
      if ((await untilCaughtUp(pool, replica)) && (await promote(await pool.linkTo(replica)))) return replica;
    } catch (error) {
      log.warn(`Cannot promote ${addressText(replica)}: ${reasonOf(error)}`);
    }
  }
  return undefined;
}

async function untilCaughtUp({ ask }: LinkPool, replica: Address): Promise<boolean> {
  const deadlineMs = monotonicMs() + CATCH_UP_TIMEOUT_MS;
  while (!(await hasCaughtUp(ask, replica).catch(() => false))) {
    if (monotonicMs() > deadlineMs) return false;
    await pause(POLL_INTERVAL_MS);
  }
  return true;
}
