// Chooses the host of a profile through which a subcommand reaches the cluster.
import { mayContainAny } from "../../admin/listed-hosts.ts";
import { isUnreachable, type NodeView, viewOf } from "../../admin/node-view.ts";
import { withHint } from "../../admin/text/connection-hints.ts";
import { addressText } from "../../client/address.ts";
import { CommandLink } from "../../client/command-link.ts";
import { ConnectionError, ignoreNodeFailure, OperatorError } from "../../client/errors.ts";
import { readClusterInfo } from "../../client/info.ts";
import type { Target } from "../../client/resp-client.ts";
import { waitAtMost } from "../../io/clock.ts";
import { printWarning } from "../../io/process.ts";

const TIMEOUT_MS = 5000;
/** Once a host has reported a working cluster, the others have this long to answer. */
const GRACE_MS = 500;
/** This many masters are asked whether a host is still a member. The first answer counts. */
const MAX_WITNESSES = 3;

/** Best first. An empty host, or one in a minority, answers too, but it knows less about the cluster. */
const STATES = ["working", "member", "answering", "alone", "removed"] as const;

interface HostReport {
  readonly target: Target;
  readonly state: (typeof STATES)[number];
  /** Undefined if the host is alone or refuses CLUSTER NODES. */
  readonly view?: NodeView;
  /** The IDs of the nodes in `view`. */
  readonly ids?: ReadonlySet<string>;
}

type Outcome = HostReport | ConnectionError;
type Open = (target: Target) => CommandLink;

const isReport = (outcome: Outcome): outcome is HostReport => !(outcome instanceof ConnectionError);

/** Rejects with a ConnectionError if none of several hosts answers. A single host is returned untried. */
export async function chooseEntry(targets: readonly [Target, ...Target[]]): Promise<Target> {
  if (targets.length === 1) return targets[0];
  const outcomes = await askAll(targets);
  const reports = outcomes.filter(isReport);
  const best = bestOf(reports);
  if (best !== undefined) {
    for (const warning of warningsFor(best, reports, targets)) printWarning(warning);
    return best.target;
  }
  const reasons = outcomes.map((outcome, i) =>
    isReport(outcome)
      ? `${addressText(outcome.target)} was removed from the cluster`
      : (withHint(outcome, targets[i]!) as Error).message,
  );
  throw new ConnectionError(["no host of the profile answers:", ...reasons].join("\n  "));
}

/** Keeps the order of the targets. Omits slow hosts if another host works and its cluster matches the profile. */
async function askAll(targets: readonly Target[]): Promise<Outcome[]> {
  const links: CommandLink[] = [];
  const open = (target: Target): CommandLink => {
    const link = new CommandLink({ ...target, wantsNodeAddresses: true }, TIMEOUT_MS, TIMEOUT_MS);
    links.push(link);
    return link;
  };
  const outcomes = new Map<Target, Outcome>();
  const { promise: working, resolve: onWorking } = Promise.withResolvers<void>();
  const all = Promise.all(
    targets.map(async (target) => {
      const outcome = await outcomeOf(target, open);
      outcomes.set(target, outcome);
      if (isReport(outcome) && outcome.state === "working") onWorking();
    }),
  );
  await Promise.race([working, all]);
  await waitAtMost(GRACE_MS, all);
  const reports = [...outcomes.values()].filter(isReport);
  const best = bestOf(reports);
  if (best !== undefined && isDoubtful(best, reports, targets)) await all;
  for (const link of links) link.close();
  return targets.flatMap((target) => outcomes.get(target) ?? []);
}

async function outcomeOf(target: Target, open: Open): Promise<Outcome> {
  const link = open(target);
  try {
    await link.opened;
    const info = await readClusterInfo(link);
    if (info.get("cluster_known_nodes") === "1") return { target, state: "alone" };
    const state = info.get("cluster_state") === "ok" ? "working" : "member";
    const view = await viewOf(link).catch(ignoreNodeFailure);
    if (view === undefined) return { target, state };
    const ids = new Set(view.nodes.map(({ id }) => id));
    return { target, state: (await isRemoved(target, view, open)) ? "removed" : state, view, ids };
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error;
    return error instanceof ConnectionError ? error : { target, state: "answering" };
  }
}

/** A removed node keeps its view and reports a working cluster, so the masters in that view are asked. */
async function isRemoved(target: Target, { myself, nodes }: NodeView, open: Open): Promise<boolean> {
  const masters = nodes.filter((line) => line !== myself && line.slots.length > 0 && !isUnreachable(line));
  const verdicts = masters.slice(0, MAX_WITNESSES).map(async ({ id, ip, port }) => {
    const theirs = await viewOf(open({ ...target, host: ip, port }));
    if (theirs.myself.id !== id) throw new OperatorError(`${ip}:${port} is another node`);
    return theirs.nodes.every((line) => line.id !== myself.id);
  });
  return await Promise.any(verdicts).catch(() => false);
}

const sharesNodes = (a: HostReport, b: HostReport): boolean =>
  a.view?.nodes.some(({ id }) => b.ids?.has(id)) === true;

const countPeers = (report: HostReport, reports: readonly HostReport[]): number =>
  reports.filter((other) => other !== report && sharesNodes(report, other)).length;

/** A profile names no cluster, so the cluster with the most hosts counts as the profile's. */
function bestOf(reports: readonly HostReport[]): HostReport | undefined {
  const usable = reports.filter(({ state }) => state !== "removed");
  const peers = new Map(usable.map((report) => [report, countPeers(report, usable)]));
  return usable.toSorted(
    (a, b) => peers.get(b)! - peers.get(a)! || STATES.indexOf(a.state) - STATES.indexOf(b.state),
  )[0];
}

/** True if nothing connects the host's cluster with another host of the profile. */
function isDoubtful(report: HostReport, reports: readonly HostReport[], targets: readonly Target[]): boolean {
  const { target, view } = report;
  const others = targets.filter((other) => other !== target);
  return view !== undefined && countPeers(report, reports) === 0 && !mayContainAny(view, target, others);
}

function warningsFor(best: HostReport, reports: readonly HostReport[], targets: readonly Target[]): string[] {
  const using = `using ${addressText(best.target)}`;
  if (best.state === "alone")
    return [`${using}, which knows no other node: no host of the profile reports a cluster`];
  const foreign = reports.filter((other) => best.view && other.view && !sharesNodes(best, other));
  if (foreign.length > 0)
    return foreign.map(
      ({ target }) => `${using}: the profile's ${addressText(target)} belongs to another cluster`,
    );
  if (!isDoubtful(best, reports, targets)) return [];
  return [
    `${using}, which may belong to another cluster: it lists no other host of the profile as a member. ` +
      "Check its nodes with slotmesh status, and update the profile if the hosts have changed",
  ];
}
