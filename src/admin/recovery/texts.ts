// Formats the plan and the result of a recovery.
import { rangesOf } from "../../cluster/bus/slot-bitmap.ts";
import { printableLine } from "../../resp/printable.ts";
import { rangesText } from "../node-view.ts";
import { count, grouped, sum } from "../text/numbers.ts";
import type { RecoveryPlan } from "./plan.ts";

const FINISH_MIGRATION =
  "with slotmesh rebalance: hosts add no replica until then. Without replicas, set cluster-write-acks to 0 for that time.";

const slotsText = (slots: readonly number[]): string =>
  `${count(slots.length, "slot")} (${rangesText(rangesOf(slots))})`;

/** @param fillLines describes the backup, if there is one */
export function planLines({ masters, lost, nameOf }: RecoveryPlan, fillLines?: readonly string[]): string[] {
  const lines: string[] = [];
  for (const { node, replaces, kept } of masters.filter((master) => master.kept.length > 0)) {
    const name = nameOf(node.myself.id);
    const keys = count(sum(kept.map((slot) => node.keys.get(slot) ?? 0)), "key");
    lines.push(
      replaces === undefined
        ? `Keep ${name} as the master of ${slotsText(kept)}.`
        : `Promote ${name} in place of ${nameOf(replaces.id)}: ${slotsText(kept)}, ${keys}, replication offset ${grouped(node.offset)}.`,
    );
  }
  const receivers = masters.filter(({ unfilled }) => unfilled.length > 0);
  for (const { node, unfilled } of receivers)
    lines.push(`No copy of ${slotsText(unfilled)} has survived. ${nameOf(node.myself.id)} takes them.`);
  if (receivers.length === 0) lines.push("Every slot has a surviving copy, so no backup is needed.");
  else
    lines.push(
      ...(fillLines ?? [
        "Warning: the keys of the slots without a copy are lost. To fill the slots before they take writes, pass --backup.",
      ]),
    );
  if (lost.length > 0)
    lines.push(
      `Remove ${count(lost.length, "lost node")} from the cluster: ${lost.map(({ id }) => nameOf(id)).join(", ")}.`,
      "Warning: writes that only the lost nodes have are given up, even acknowledged ones. If those nodes can return with their disks, start them instead.",
    );
  return lines.map(printableLine);
}

export function closingLines({ masters, migrations }: RecoveryPlan): string[] {
  const open = migrations.map(({ slot }) => slot);
  return [
    `The cluster serves all slots again, with ${count(masters.length, "master")}.`,
    ...(open.length > 0 ? [`Finish the migration of ${slotsText(open)} ${FINISH_MIGRATION}`] : []),
    "Restore the replicas: start the lost hosts with empty directories, or add nodes with slotmesh add-node. With cluster-write-acks, a master accepts writes only then.",
  ];
}
