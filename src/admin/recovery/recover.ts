// Implements `slotmesh recover`: survey, plan, confirm, apply. The nodes store all progress, so running it again
// finishes an interrupted recovery.
//
// 1. Each master of the new cluster claims its slots with an epoch that no lost node can have reached. A slot without
//    a copy is claimed as unfilled: its shard does not serve it, and the hosts do not repair the placement.
//    The claim also resets the shard's in-sync list and its voters to nodes that have survived.
// 2. The survivors forget the lost nodes, and so ignore their packets from then on.
// 3. The unfilled slots get their keys from the backup, and are then served.
import { rangesOf, rangeWords, type SlotRange } from "../../base/slot-bitmap.ts";
import { ignoreRefused, OperatorError } from "../../client/errors.ts";
import { readClusterInfo, readInfo } from "../../client/info.ts";
import type { Target } from "../../client/resp-client.ts";
import { DiskError, pathAndReasonOf } from "../../io/disk.ts";
import { pollUntil, retryWhile } from "../../io/time/polling.ts";
import { isClusterOk } from "../../resp/info-fields.ts";
import { copyFunctions } from "../functions.ts";
import type { LiveCluster } from "../live-cluster.ts";
import { hasNoRole, type NodeView, viewOf } from "../node-view.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { forget } from "../placement/forget.ts";
import { planRecovery, type RecoveryPlan, UnsettledError } from "./plan.ts";
import { isStalled, surveySurvivors } from "./survey.ts";
import { closingLines, planLines } from "./texts.ts";

const UNSETTLED_WAIT = { intervalMs: 250, timeoutMs: 3000 };
const AGREEMENT_WAIT = { intervalMs: 50, timeoutMs: 30_000 };
const RERUN = "The recovery has not finished. Run the same command again to finish it.";

/** A master, and the slots that it receives from the backup. */
export interface FillTarget {
  readonly nodeId: string;
  readonly target: Target;
  readonly slots: readonly SlotRange[];
}

export interface Fill {
  /** The state to which the filled slots go back, such as "the backup of 2026-05-04T13:30:00Z". */
  readonly point: string;
  readonly planLines: readonly string[];
  /** Writes the keys that the slots lack. */
  run(): Promise<void>;
}

/** Checks a backup without changing anything. Rejects with an OperatorError or a DiskError. */
export type PrepareFill = (targets: readonly FillTarget[], plan: RecoveryPlan) => Promise<Fill>;

/**
 * Rejects with an OperatorError or a DiskError.
 * @param prepareFill undefined to leave the slots without a copy empty
 */
export async function recover(
  cluster: LiveCluster,
  prepareFill: PrepareFill | undefined,
  ui: OperatorUi,
): Promise<void> {
  const readPlan = (): Promise<RecoveryPlan | undefined> =>
    retryWhile(
      (error) => error instanceof UnsettledError,
      async () => planRecovery(await surveySurvivors(cluster)),
      UNSETTLED_WAIT,
    );
  const plan = await readPlan();
  if (plan === undefined)
    return ui.printLine(
      "There is nothing to recover: no master with slots is lost, and no shard waits for a lost node.",
    );
  await requireSupport(cluster, plan);
  const targets = plan.masters
    .filter(({ unfilled }) => unfilled.length > 0)
    .map(({ node: { myself }, unfilled }) => ({
      nodeId: myself.id,
      target: cluster.node(myself.id).target,
      slots: rangesOf(unfilled),
    }));
  const fill = targets.length > 0 ? await prepareFill?.(targets, plan) : undefined;
  if (!(await ui.confirm(planLines(plan, fill).join("\n"), "Recover the cluster?"))) return;
  // A lost node may have returned during the check of the backup, or before the confirmation.
  const current = await readPlan();
  if (current === undefined || signatureOf(current) !== signatureOf(plan))
    throw new OperatorError(
      "the cluster has changed since the plan was made. Nothing was changed. Run the command again.",
    );
  ui.interruptMessage = () => RERUN;
  try {
    await markReplicas(cluster, current);
    await claimSlots(cluster, current);
    await removeLostNodes(cluster, current);
    await untilResumed(cluster, current);
    await markReplicas(cluster, current); // some have got a new master
    await shareFunctions(cluster, current);
    await fill?.run();
    await serveSlots(cluster, current);
  } catch (error) {
    if (!(error instanceof OperatorError || error instanceof DiskError)) throw error;
    throw new OperatorError(`${pathAndReasonOf(error)}\n${RERUN}`);
  }
  ui.interruptMessage = undefined;
  for (const line of closingLines(current)) ui.printLine(line);
}

const signatureOf = ({ masters }: RecoveryPlan): string =>
  masters
    .map(({ node, kept, unfilled }) => JSON.stringify([node.myself.id, rangesOf(kept), rangesOf(unfilled)]))
    .toSorted()
    .join();

async function requireSupport(cluster: LiveCluster, { masters }: RecoveryPlan): Promise<void> {
  const replicas = masters.flatMap(({ node, replaces }) =>
    replaces ? cluster.node(node.myself.id).address : [],
  );
  const manualStep =
    replicas.length > 0
      ? `run CLUSTER FAILOVER TAKEOVER on the most current replica of each lost master: ${replicas.join(", ")}`
      : "give the slots without a copy to a master with redis-cli, and fill them with slotmesh restore --keep-existing";
  for (const node of masters.map((master) => cluster.node(master.node.myself.id)))
    if ((await node.ask("CLUSTER", "RECOVER", "FILL").catch(ignoreRefused)) === undefined)
      throw new OperatorError(
        `${node.address} rejects CLUSTER RECOVER. Use an administrator's login. On Redis or Valkey, ${manualStep}.`,
      );
}

async function claimSlots(cluster: LiveCluster, plan: RecoveryPlan): Promise<void> {
  for (const { myself } of plan.detached)
    await cluster.node(myself.id).ask("CLUSTER", "REPLICATE", "NO", "ONE");
  // A master without slots has a record too if it has replicas, and would wait for its lost voters once it gets slots.
  const spares = plan.survivors.filter(
    (node) =>
      hasNoRole(node.myself) &&
      node.status !== undefined &&
      !plan.masters.some((master) => master.node === node),
  );
  for (const [i, { myself }] of spares.entries())
    await cluster
      .node(myself.id)
      .ask("CLUSTER", "RECOVER", "CLAIM", plan.firstEpoch + plan.masters.length + i);
  // The surviving masters come first, so each has its new epoch before the cluster accepts writes again.
  for (const [i, { node, unfilled }] of plan.masters.entries()) {
    const link = cluster.node(node.myself.id);
    await link.ask("CLUSTER", "RECOVER", "CLAIM", plan.firstEpoch + i, ...rangeWords(rangesOf(unfilled)));
  }
}

/** Follows the claims, because a restarted node may refuse writes until it reaches half of the masters. */
async function shareFunctions(cluster: LiveCluster, { masters }: RecoveryPlan): Promise<void> {
  const donor = masters.find(({ kept }) => kept.length > 0)?.node.myself.id;
  if (donor === undefined) return;
  for (const { node } of masters.filter(({ kept }) => kept.length === 0)) {
    const link = cluster.node(node.myself.id);
    await link.ask("CLUSTER", "RECOVER", "FILL");
    await copyFunctions(cluster.node(donor), link, "keep");
  }
}

async function removeLostNodes(cluster: LiveCluster, plan: RecoveryPlan): Promise<void> {
  const { masters, survivorIds, lost, migrations } = plan;
  const nodes = survivorIds.map((id) => cluster.node(id));
  const lostIds = new Set(lost.map(({ id }) => id));
  const hasNewOwners = ({ nodes: lines }: NodeView): boolean =>
    lines.every(({ id, slots }) => slots.length === 0 || !lostIds.has(id));
  const agreed = async (): Promise<NodeView[] | false> => {
    const views = await Promise.all(nodes.map(viewOf));
    return views.every(hasNewOwners) && views;
  };
  const views = await pollUntil(agreed, AGREEMENT_WAIT);
  if (views === undefined) throw new OperatorError("some nodes have not learned the new owners of the slots");
  for (const { slot, source, target } of migrations) {
    await cluster.node(target).ask("CLUSTER", "SETSLOT", slot, "IMPORTING", source);
    await cluster.node(source).ask("CLUSTER", "SETSLOT", slot, "MIGRATING", target);
  }
  // A replica cannot forget its master. Most replicas have followed the promoted one by now.
  for (const { myself } of views.filter((view) => lostIds.has(view.myself.masterId ?? ""))) {
    const promoted = masters.find(({ replaces }) => replaces?.id === myself.masterId)?.node.myself.id;
    await cluster.node(myself.id).ask("CLUSTER", "REPLICATE", ...(promoted ? [promoted] : ["NO", "ONE"]));
  }
  // The masters come last, because the plan recognizes an interrupted recovery by them.
  for (const { id } of lost.toSorted(
    (a, b) => Number(a.masterId === undefined) - Number(b.masterId === undefined),
  ))
    await Promise.all(nodes.map((node) => forget(node, id)));
}

/** A master that has restarted first compares its data with the surviving replicas, and may yield to one of them. */
async function untilResumed(cluster: LiveCluster, { masters }: RecoveryPlan): Promise<void> {
  for (const node of masters.map((master) => cluster.node(master.node.myself.id))) {
    const hasResumed = async (): Promise<boolean> =>
      !isStalled({ status: (await readInfo(node, "replication")).get("in_sync_status") });
    if (!(await pollUntil(hasResumed, AGREEMENT_WAIT)))
      throw new OperatorError(`${node.address} still serves no clients: see its log`);
  }
}

/** A replica that runs Redis or Valkey refuses the request. */
async function markReplicas(cluster: LiveCluster, { masters, survivorIds }: RecoveryPlan): Promise<void> {
  const words = rangeWords(rangesOf(masters.flatMap(({ unfilled }) => unfilled)));
  const replicaIds = survivorIds.filter((id) => !masters.some(({ node }) => node.myself.id === id));
  for (const id of words.length > 0 ? replicaIds : [])
    await cluster
      .node(id)
      .ask("CLUSTER", "RECOVER", "MARK", ...words)
      .catch(ignoreRefused);
}

async function serveSlots(cluster: LiveCluster, { masters, survivorIds }: RecoveryPlan): Promise<void> {
  // The replicas come first, so that a failover cannot close a slot that has taken writes.
  for (const id of survivorIds.filter((each) => !masters.some(({ node }) => node.myself.id === each)))
    await cluster.node(id).ask("CLUSTER", "RECOVER", "FINISH").catch(ignoreRefused);
  // The masters with unfilled slots come last, because the plan recognizes an interrupted recovery by them.
  const ordered = masters.toSorted((a, b) => a.unfilled.length - b.unfilled.length);
  const nodes = ordered.map(({ node }) => cluster.node(node.myself.id));
  for (const node of nodes) await node.ask("CLUSTER", "RECOVER", "FINISH");
  const isUp = async (): Promise<boolean> =>
    (await Promise.all(nodes.map(readClusterInfo))).every(isClusterOk);
  if (!(await pollUntil(isUp, AGREEMENT_WAIT)))
    throw new OperatorError("the cluster is still down: see slotmesh doctor");
}
