// Finds the slot migrations of which a node is the source. Each migration protocol has its own status command.
import { type NodeLine, parseRange } from "../../admin/node-view.ts";
import { exportsIn, tasksIn } from "../../admin/reshard/jobs.ts";
import type { CommandLink } from "../../client/command-link.ts";
import { ignoreErrorReply } from "../../client/errors.ts";
import type { Info } from "../../resp/info-fields.ts";
import type { Migration } from "./model.ts";

/** The target's node ID, and slot ranges as text. */
type Export = readonly [targetId: string, slots: string];

/** @param clusterInfo the fields of the node's CLUSTER INFO */
export async function migrationsFrom(
  link: CommandLink,
  myself: NodeLine,
  clusterInfo: Info,
  server: string,
): Promise<Migration[]> {
  if (myself.slots.length === 0) return [];
  // The user may lack the permission.
  const atomic = await atomicExports(link, myself.id, clusterInfo, server).catch(ignoreErrorReply);
  const keyByKey = myself.migratingSlots.map(({ slot, targetId }): Export => [targetId, String(slot)]);
  return [...(atomic ?? []), ...keyByKey].map(([targetId, slots]) => ({
    sourceId: myself.id,
    targetId,
    slots: slots.split(" ").map(parseRange),
  }));
}

async function atomicExports(
  link: CommandLink,
  ownId: string,
  clusterInfo: Info,
  server: string,
): Promise<Export[]> {
  if (Number(/^Valkey (\d+)/.exec(server)?.[1]) >= 9) {
    const jobs = exportsIn(await link.ask("CLUSTER", "GETSLOTMIGRATIONS"));
    return jobs.filter(({ state }) => state === "active").map(({ target, slots }) => [target, slots]);
  }
  // The status includes up to 1000 finished tasks, so request it only when a task is active.
  if ((clusterInfo.get("cluster_slot_migration_active_tasks") ?? "0") === "0") return [];
  return tasksIn(await link.ask("CLUSTER", "MIGRATION", "STATUS", "ALL"))
    .filter(({ source, state }) => source === ownId && state === "active")
    .map(({ target, slots }) => [target, slots]);
}
