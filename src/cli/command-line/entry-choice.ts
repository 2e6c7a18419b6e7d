// Chooses the host of a profile through which a subcommand reaches the cluster.
import { isUnreachable, viewOf } from "../../admin/node-view.ts";
import { withHint } from "../../admin/text/connection-hints.ts";
import { CommandLink } from "../../client/command-link.ts";
import { ConnectionError, ignoreNodeFailure, OperatorError } from "../../client/errors.ts";
import { readClusterInfo } from "../../client/info.ts";
import type { Target } from "../../client/resp-client.ts";
import { waitAtMost } from "../../io/clock.ts";

const TIMEOUT_MS = 5000;
/** The other hosts are asked only if the first one has not reported a working cluster by then. */
const HEAD_START_MS = 500;
/** This many masters are asked whether a host is still a member. The first answer counts. */
const MAX_WITNESSES = 3;

/** Best first. An empty host, or one in a minority, answers too, but it knows less about the cluster. */
const STATES = ["working", "member", "answering"] as const;
type Outcome = (typeof STATES)[number] | ConnectionError;
type Open = (target: Target) => CommandLink;

/** Rejects with a ConnectionError if none of several hosts answers. A single host is returned untried. */
export async function chooseEntry(targets: readonly [Target, ...Target[]]): Promise<Target> {
  const [first, ...others] = targets;
  if (others.length === 0) return first;
  const links: CommandLink[] = [];
  const outcomes: Promise<Outcome>[] = [];
  let chosen: Target | undefined;
  let onChosen: () => void;
  const choice = new Promise<void>((resolve) => (onChosen = resolve));
  const open = (target: Target): CommandLink => {
    const link = new CommandLink({ ...target, wantsNodeAddresses: true }, TIMEOUT_MS, TIMEOUT_MS);
    links.push(link);
    return link;
  };
  const ask = async (target: Target): Promise<Outcome> => {
    const outcome = await outcomeOf(open(target), open);
    if (outcome === "working") chosen ??= target;
    if (chosen !== undefined) onChosen();
    return outcome;
  };
  outcomes.push(ask(first));
  await waitAtMost(HEAD_START_MS, outcomes[0]!);
  if (chosen === undefined) outcomes.push(...others.map(ask));
  await Promise.race([choice, Promise.all(outcomes)]);
  for (const link of links) link.close();
  return chosen ?? bestOf(targets, await Promise.all(outcomes));
}

async function outcomeOf(link: CommandLink, open: Open): Promise<Outcome> {
  try {
    await link.opened;
    const info = await readClusterInfo(link);
    if (info.get("cluster_known_nodes") === "1") return "answering";
    if (await isRemoved(link, open))
      return new ConnectionError(`${link.address} was removed from the cluster`);
    return info.get("cluster_state") === "ok" ? "working" : "member";
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error;
    return error instanceof ConnectionError ? error : "answering";
  }
}

/** A removed node keeps its view and reports a working cluster, so the masters in that view are asked. */
async function isRemoved(link: CommandLink, open: Open): Promise<boolean> {
  const view = await viewOf(link).catch(ignoreNodeFailure);
  if (view === undefined) return false;
  const { myself, nodes } = view;
  const masters = nodes.filter((line) => line !== myself && line.slots.length > 0 && !isUnreachable(line));
  const verdicts = masters.slice(0, MAX_WITNESSES).map(async ({ id, ip, port }) => {
    const theirs = await viewOf(open({ ...link.target, host: ip, port }));
    if (theirs.myself.id !== id) throw new OperatorError(`${ip}:${port} is another node`);
    return theirs.nodes.every((line) => line.id !== myself.id);
  });
  return await Promise.any(verdicts).catch(() => false);
}

function bestOf(targets: readonly Target[], outcomes: readonly Outcome[]): Target {
  const best = STATES.find((state) => outcomes.includes(state));
  if (best !== undefined) return targets[outcomes.indexOf(best)]!;
  const reasons = outcomes.map((error, i) => (withHint(error, targets[i]!) as Error).message);
  throw new ConnectionError(["no host of the profile answers:", ...reasons].join("\n  "));
}
