// Finds the nodes that have survived a loss, and the slots in which they have keys.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { slotsIn } from "../../base/slot-bitmap.ts";
import { NodeReplyError, OperatorError, shortReasonOf } from "../../client/errors.ts";
import { readClusterInfo } from "../../client/info.ts";
import { NO_EPOCH, type Position } from "../../log/position.ts";
import { infoFields, keyCountsIn, numberIn } from "../../resp/info-fields.ts";
import type { LiveCluster } from "../live-cluster.ts";
import { type NodeLine, type NodeView, viewOf } from "../node-view.ts";
import { highestPinnedIn, pinnedKeysInSlot } from "../pinned/databases.ts";

export interface Survivor extends NodeView {
  readonly currentEpoch: number;
  /** The highest pinned database, or 0. */
  readonly highestPinned: number;
  /** How much of its shard's history a replica has. */
  readonly position: Position;
  /** The `in_sync_status` of INFO. Undefined if the node's shard has no record. */
  readonly status: string | undefined;
  /** True for a replica that has no keys because its master had none. */
  readonly isEmptyCopy: boolean;
  /** The key count of each slot that the node has open, or of which it has keys that may be the only copy. */
  readonly keys: ReadonlyMap<number, number>;
}

/** True for a master that serves no client until other nodes reply. */
export const isStalled = ({ status }: Pick<Survivor, "status">): boolean =>
  status === "recovering" || status === "blocked";

export interface RecoverySurvey {
  /** The nodes that answer, each with its own view. The entry node is the first. */
  readonly survivors: readonly Survivor[];
  /** The nodes that a survivor knows, and that do not answer. */
  readonly lost: readonly NodeLine[];
}

/** Rejects with an OperatorError if a node runs but cannot be queried, for example while it loads its data. */
export async function surveySurvivors(cluster: LiveCluster): Promise<RecoverySurvey> {
  const views = [await viewOf(await cluster.connectTo(cluster.entry.initialView.myself))];
  const seen = new Set([cluster.entry.id]);
  const lost: NodeLine[] = [];
  // The loop also visits the views that it appends, because the entry node may not know every node.
  for (const { nodes } of views) {
    const lines = nodes.filter(({ id, flags }) => !seen.has(id) && !flags.has("handshake"));
    const answers = await Promise.all(lines.map((line) => tryView(cluster, line)));
    for (const line of lines) seen.add(line.id);
    views.push(...answers.filter((view) => view !== undefined));
    lost.push(...lines.filter((_, i) => answers[i] === undefined));
  }
  const isStable = new Uint8Array(SLOT_COUNT);
  for (const { myself } of views) for (const slot of slotsIn(myself.slots)) isStable[slot] = 1;
  for (const { myself } of views) for (const slot of myself.openSlots) isStable[slot] = 0;
  const slots = [...isStable.keys()].filter((slot) => isStable[slot] === 0);
  const hasMaster = ({ myself }: NodeView): boolean =>
    views.some((view) => view.myself.id === myself.masterId);
  const survivors = views.map((view) => readSurvivor(cluster, view, hasMaster(view) ? [] : slots));
  return { survivors: await Promise.all(survivors), lost };
}

/** Returns undefined if the node does not answer, or if another node answers at its address. */
async function tryView(cluster: LiveCluster, line: NodeLine): Promise<NodeView | undefined> {
  if (line.flags.has("noaddr")) return undefined;
  try {
    return await viewOf(await cluster.connectTo(line));
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error;
    if (!(error instanceof NodeReplyError) && !shortReasonOf(error).includes("certificate")) return undefined;
    throw new OperatorError(`a node is running, but cannot be queried: ${error.message}`);
  }
}

async function readSurvivor(
  cluster: LiveCluster,
  view: NodeView,
  slots: readonly number[],
): Promise<Survivor> {
  const node = cluster.node(view.myself.id);
  const [info, clusterInfo] = [infoFields(await node.text("INFO")), await readClusterInfo(node)];
  const counts = await node.pipeline(slots.map((slot) => ["CLUSTER", "COUNTKEYSINSLOT", slot]));
  const keys = slots.map(
    (slot, i) =>
      [
        slot,
        Number(node.checked("CLUSTER COUNTKEYSINSLOT", counts[i])) + pinnedKeysInSlot(info, slot),
      ] as const,
  );
  const open = new Set(view.myself.openSlots);
  const offset = numberIn(info, "slave_repl_offset");
  const epoch = Number(info.get("data_epoch") ?? NO_EPOCH);
  const wasLinked = info.get("master_link_down_since_seconds") !== "-1";
  return {
    ...view,
    currentEpoch: numberIn(clusterInfo, "cluster_current_epoch"),
    highestPinned: highestPinnedIn(info),
    position: { epoch, offset },
    status: info.get("in_sync_status"),
    isEmptyCopy: (epoch !== NO_EPOCH || (wasLinked && offset > 1)) && keyCountsIn(info).size === 0,
    keys: new Map(keys.filter(([slot, count]) => count > 0 || open.has(slot))),
  };
}
