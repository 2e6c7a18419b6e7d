// Plans a recovery from a survey. The plan of an interrupted recovery has the steps that remain.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { sum } from "../../base/numbers.ts";
import { slotsIn } from "../../base/slot-bitmap.ts";
import { OperatorError } from "../../client/errors.ts";
import { MAX_RECOVERY_EPOCH, RECOVERY_EPOCH_GAP } from "../../cluster/packet-validation.ts";
import { isAhead } from "../../log/position.ts";
import { namesOf } from "../live-cluster.ts";
import { hasNoRole, isUnreachable, type NodeLine, unfilledSlotsOf } from "../node-view.ts";
import { firstBy } from "../placement/model.ts";
import { isStalled, type RecoverySurvey, type Survivor } from "./survey.ts";

/** A node that is a master after the recovery. */
export interface PlannedMaster {
  readonly node: Survivor;
  /** The lost master that this replica replaces. */
  readonly replaces: NodeLine | undefined;
  /** The slots of which the node has a copy. */
  readonly kept: readonly number[];
  /** The slots without a copy that the node takes, or has taken in an interrupted run. */
  readonly unfilled: number[];
}

export interface RecoveryPlan {
  readonly masters: readonly PlannedMaster[];
  /** The replicas of lost masters that never received the data. They become empty masters. */
  readonly detached: readonly Survivor[];
  /** The key-by-key migrations that continue between the new masters. */
  readonly migrations: readonly { readonly slot: number; readonly source: string; readonly target: string }[];
  readonly survivors: readonly Survivor[];
  readonly survivorIds: readonly string[];
  readonly lost: readonly NodeLine[];
  /** The configEpoch of the first master. Each further master takes the next one. */
  readonly firstEpoch: number;
  readonly nameOf: (id: string) => string;
}

/** The nodes may resolve this obstacle by themselves within seconds. */
export class UnsettledError extends OperatorError {}

/** Returns undefined if there is nothing to recover. Throws an OperatorError if a recovery is not safe. */
export function planRecovery(survey: RecoverySurvey): RecoveryPlan | undefined {
  const { survivors, lost } = survey;
  const lines = survivors.flatMap(({ nodes }) => nodes);
  const nameOf = namesOf(lines.filter(({ ip }) => ip !== ""));
  if (!lines.some(({ slots }) => slots.length > 0)) return undefined;
  requireClearLoss(survey, nameOf);
  const { masters, detached } = chooseCopies(survey);
  const owners: (PlannedMaster | undefined)[] = Array.from({ length: SLOT_COUNT });
  for (const master of masters)
    for (const slot of [...master.kept, ...master.unfilled]) {
      if (owners[slot] !== undefined)
        throw new UnsettledError(`the nodes disagree about the owner of slot ${slot}`);
      owners[slot] = master;
    }
  const spares = survivors.filter(({ myself }) => hasNoRole(myself));
  const importers = [...masters.map(({ node }) => node), ...spares];
  const closed = new Set(survivors.flatMap(({ myself }) => unfilledSlotsOf(myself)));
  const migrations = [...new Set(importers.flatMap(({ myself }) => myself.openSlots))].flatMap((slot) => {
    // A lost master that has returned may still have keys in an unfilled slot.
    const source = closed.has(slot) ? undefined : owners[slot]?.node;
    const target = importers.find((node) => node !== source && node.keys.has(slot));
    return source && target ? { slot, source: source.myself.id, target: target.myself.id } : [];
  });
  const orphans = [...owners.keys()].filter((slot) => owners[slot] === undefined);
  assignOrphans(orphans, masters, importers, [...detached, ...spares], lost);
  const gapsOf = (epoch: number): number => Math.floor(epoch / RECOVERY_EPOCH_GAP);
  // The last step of a recovery forgets the lost masters, whose epochs are from before the gap.
  const isInterrupted = lost.some(
    ({ masterId, configEpoch }) =>
      masterId === undefined &&
      masters.every(({ node }) => gapsOf(node.myself.configEpoch) > gapsOf(configEpoch)),
  );
  const waitsForLostNode = lost.length > 0 && masters.some(({ node }) => isStalled(node));
  if (
    !isInterrupted &&
    !waitsForLostNode &&
    closed.size === 0 &&
    masters.every(({ replaces, unfilled }) => !replaces && unfilled.length === 0)
  )
    return undefined;
  const greatestEpoch = Math.max(...survivors.map(({ currentEpoch }) => currentEpoch));
  const firstEpoch = Math.min(greatestEpoch + RECOVERY_EPOCH_GAP, MAX_RECOVERY_EPOCH);
  const survivorIds = survivors.map(({ myself }) => myself.id);
  return { masters, detached, migrations, survivors, survivorIds, lost, firstEpoch, nameOf };
}

/** Throws unless the tool and the survivors agree about which nodes are lost. */
function requireClearLoss({ survivors, lost }: RecoverySurvey, nameOf: (id: string) => string): void {
  const lostIds = new Set(lost.map(({ id }) => id));
  const entryId = survivors[0]!.myself.id;
  for (const { myself, nodes } of survivors) {
    const viewer = nameOf(myself.id);
    if (myself.slots.length > 0 && !nodes.some(({ id }) => id === entryId))
      throw new UnsettledError(
        `${viewer} does not know ${nameOf(entryId)}. Give the address of a node that has not been removed from the cluster.`,
      );
    for (const line of nodes.filter((each) => !hasNoRole(each))) {
      const name = `the ${line.masterId === undefined ? "master" : "replica"} ${nameOf(line.id)}`;
      if (isUnreachable(line) && !lostIds.has(line.id))
        throw new UnsettledError(
          `${name} still answers, although ${viewer} cannot reach it. Repair the network, or stop that node for good.`,
        );
      if (!isUnreachable(line) && lostIds.has(line.id))
        throw new UnsettledError(
          `${name} does not answer, but ${viewer} has a link to it. Check this machine's network, or wait for cluster-node-timeout.`,
        );
    }
  }
}

/** Returns the surviving masters, and the most current replica of each lost master. */
function chooseCopies({ survivors, lost }: RecoverySurvey): {
  masters: PlannedMaster[];
  detached: Survivor[];
} {
  const asMaster = (node: Survivor, replaces?: NodeLine): PlannedMaster => {
    const unfilled = new Set(unfilledSlotsOf(node.myself));
    const kept = slotsIn((replaces ?? node.myself).slots).filter((slot) => !unfilled.has(slot));
    return { node, replaces, kept, unfilled: [...unfilled] };
  };
  const masters = survivors.filter(({ myself }) => myself.slots.length > 0).map((node) => asMaster(node));
  const detached: Survivor[] = [];
  for (const { id } of lost) {
    const copies: PlannedMaster[] = [];
    for (const node of survivors.filter(({ myself }) => myself.masterId === id)) {
      const replaces = node.nodes.find((line) => line.id === id);
      const slots = slotsIn(replaces?.slots ?? []);
      if (slots.length === 0) continue;
      if (node.isEmptyCopy || slots.some((slot) => node.keys.has(slot)))
        copies.push(asMaster(node, replaces));
      else detached.push(node);
    }
    const isLatest = ({ node }: PlannedMaster): boolean =>
      !copies.some((other) => isAhead(other.node.position, node.position));
    // The key count breaks a tie, because a Redis replica that has restarted may not know its offset.
    const best = firstBy(copies, (copy) => [Number(!isLatest(copy)), -sum(copy.node.keys.values())]);
    if (best !== undefined) masters.push(best);
  }
  return { masters, detached };
}

/**
 * Adds the slots without a copy to `masters`. A slot goes to the master that was importing it. The
 * other slots of a lost shard go to a spare node, or else in equal parts to all masters.
 */
function assignOrphans(
  orphans: readonly number[],
  masters: PlannedMaster[],
  importers: readonly Survivor[],
  spares: readonly Survivor[],
  lost: readonly NodeLine[],
): void {
  const add = (node: Survivor): PlannedMaster =>
    masters.find((master) => master.node === node) ??
    masters[masters.push({ node, replaces: undefined, kept: [], unfilled: [] }) - 1]!;
  const formerOwners = new Map(lost.flatMap(({ id, slots }) => slotsIn(slots).map((slot) => [slot, id])));
  const empty = orphans.filter((slot) => {
    const importer = importers.find(({ keys }) => keys.has(slot));
    if (importer !== undefined) add(importer).unfilled.push(slot);
    return importer === undefined;
  });
  for (const slots of Map.groupBy(empty, (slot) => formerOwners.get(slot)).values()) {
    const free = spares.filter((spare) => !masters.some(({ node }) => node === spare));
    const spare = firstBy(free, ({ myself }) => [
      masters.filter(({ node }) => node.myself.ip === myself.ip).length,
    ]);
    const receivers = spare === undefined ? masters : [add(spare)];
    if (receivers.length === 0)
      throw new OperatorError("no surviving node can take the slots. Add an empty node with CLUSTER MEET.");
    for (const [i, slot] of slots.entries())
      receivers[Math.floor((i * receivers.length) / slots.length)]!.unfilled.push(slot);
  }
}
