// Formats the plan and the result of a recovery.
import { count, grouped, sum } from "../../base/numbers.ts";
import { printableLine } from "../../base/printable.ts";
import { rangesOf } from "../../base/slot-bitmap.ts";
import { rangesText } from "../node-view.ts";
import { databasesIn } from "../pinned/databases.ts";
import type { PlannedMaster, RecoveryPlan } from "./plan.ts";

const FINISH_MIGRATION =
  "with slotmesh rebalance: hosts add no replica until then. Without replicas, set cluster-write-acks to 0 for that time.";

const slotsText = (slots: readonly number[]): string =>
  `${count(slots.length, "slot")} (${rangesText(rangesOf(slots))})`;

/** @param fill describes the backup, if there is one */
export function planLines(
  plan: RecoveryPlan,
  fill?: { readonly point: string; readonly planLines: readonly string[] },
): string[] {
  const { masters, lost, nameOf } = plan;
  const lines: string[] = [];
  for (const { node, replaces, kept } of masters.filter((master) => master.kept.length > 0)) {
    const name = nameOf(node.myself.id);
    const keys = count(sum(kept.map((slot) => node.keys.get(slot) ?? 0)), "key");
    lines.push(
      replaces === undefined
        ? `Keep ${name} as the master of ${slotsText(kept)}${node.status === "recovering" ? ", unless a running replica has newer data" : ""}.`
        : `Promote ${name} in place of ${nameOf(replaces.id)}: ${slotsText(kept)}, ${keys}, replication offset ${grouped(node.position.offset)}.`,
    );
  }
  const receivers = masters.filter(({ unfilled }) => unfilled.length > 0);
  for (const { node, unfilled } of receivers)
    lines.push(`No copy of ${slotsText(unfilled)} has survived. ${nameOf(node.myself.id)} takes them.`);
  if (receivers.length === 0) lines.push("Every slot has a surviving copy, so no backup is needed.");
  else
    lines.push(
      ...(fill?.planLines ?? [
        "Warning: the keys of the slots without a copy are lost. To fill the slots before they take writes, pass --backup.",
      ]),
    );
  lines.push(...databaseLines(plan, fill?.point), ...leftoverLines(plan));
  if (lost.length > 0)
    lines.push(
      `Remove ${count(lost.length, "lost node")} from the cluster: ${lost.map(({ id }) => nameOf(id)).join(", ")}.`,
      "Warning: writes that only the lost nodes have are given up, even acknowledged ones. If those nodes can return with their disks, start them instead.",
    );
  return lines.map(printableLine);
}

/** Lists which databases go back to which point. */
function databaseLines({ masters, survivors, nameOf }: RecoveryPlan, point: string | undefined): string[] {
  const highest = Math.max(...survivors.map(({ highestPinned }) => highestPinned));
  const lineOf = (outcome: string, slots: readonly number[]): string[] => {
    const pinned = databasesIn(rangesOf(slots), highest);
    const whole =
      pinned.length === 0
        ? ""
        : `, and all of database${pinned.length === 1 ? "" : "s"} ${pinned.join(", ")}`;
    return slots.length === 0 ? [] : [`${outcome}: ${count(slots.length, "slot")} of database 0${whole}.`];
  };
  // A master that has restarted may lack writes that a lost replica has.
  const mayLackWrites = ({ node, replaces }: PlannedMaster): boolean =>
    replaces !== undefined || node.status === "recovering";
  const unchanged = masters.flatMap((master) => (mayLackWrites(master) ? [] : master.kept));
  const filled = masters.flatMap(({ unfilled }) => unfilled);
  return [
    ...lineOf("Unchanged", unchanged),
    ...masters.filter(mayLackWrites).flatMap(({ node, replaces, kept }) => {
      const source = `${nameOf(node.myself.id)}${replaces ? "" : " or a running replica"}`;
      return lineOf(`Back to the last write that ${source} received`, kept);
    }),
    ...lineOf(point === undefined ? "Lost" : `Back to ${point}`, filled),
  ];
}

/** Lists the keys that survivors have in the slots without a whole copy, as after an interrupted migration. */
function leftoverLines({ masters, survivors, nameOf }: RecoveryPlan): string[] {
  const receivers = new Map(masters.flatMap(({ node, unfilled }) => unfilled.map((slot) => [slot, node])));
  return survivors.flatMap((node) => {
    const name = nameOf(node.myself.id);
    const own = [...node.keys].filter(([slot]) => receivers.has(slot));
    const kept = sum(own.map(([slot, keys]) => (receivers.get(slot) === node ? keys : 0)));
    const stranded = sum(own.map(([, keys]) => keys)) - kept;
    const warning = `Warning: ${name} has ${count(stranded, "key")} in slots that another node takes. First run BGSAVE there, and copy the file for slotmesh restore --keep-existing.`;
    return [
      ...(kept > 0 ? [`${name} keeps the ${count(kept, "key")} that it already has in those slots.`] : []),
      ...(stranded > 0 ? [warning] : []),
    ];
  });
}

export function closingLines({ masters, migrations }: RecoveryPlan): string[] {
  const open = migrations.map(({ slot }) => slot);
  return [
    `The cluster serves all slots again, with ${count(masters.length, "master")}.`,
    ...(open.length > 0 ? [`Finish the migration of ${slotsText(open)} ${FINISH_MIGRATION}`] : []),
    "If a lost host's disk turns up, move its directory aside before the host starts: its nodes would delete their keys.",
    "Restore the replicas: start the lost hosts with empty directories, or add nodes with slotmesh add-node. With cluster-write-acks, a master accepts writes only then.",
  ];
}
