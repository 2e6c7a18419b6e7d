// Collects the input of a resharding plan from a running cluster: slot ownership, and the key count and size
// of each slot.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { slotsIn } from "../../base/slot-bitmap.ts";
import { OperatorError } from "../../client/errors.ts";
import { isAlive, type LiveCluster, namesOf } from "../live-cluster.ts";
import { ALL_SLOTS, countSlots, type NodeLine, type NodeView } from "../node-view.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { countKeys } from "../slot-stats.ts";
import { readSlotBytes } from "./memory/slot-bytes.ts";
import type { SlotMove } from "./slot-plan.ts";
import { untilNoMigrations } from "./transfer/running.ts";

export interface SlotSurvey {
  readonly nodes: readonly NodeLine[];
  /** The masters that are not marked as failed, including those without slots. */
  readonly masters: readonly NodeLine[];
  /** Interrupted key-by-key migrations, which `SlotMoves` finishes before the moves of its plan. */
  readonly unfinished: readonly SlotMove[];
  /** Key count by slot. */
  readonly keys: Float64Array;
  /** Memory by slot. */
  readonly bytes: Float64Array;
  readonly nameOf: (id: string) => string;
}

/**
 * Waits for running migrations, then queries all masters. Rejects if the cluster needs repair first. The slots
 * count as empty until they are measured.
 */
export async function surveyCluster(cluster: LiveCluster, ui: OperatorUi): Promise<SlotSurvey> {
  const { view, unfinished } = await untilNoMigrations(cluster, ui);
  const nodes = view.nodes.length === 1 ? [onlyNode(cluster, view)] : view.nodes;
  const nameOf = namesOf(nodes);
  const masters = nodes.filter((line) => line.masterId === undefined && isAlive(line));
  const served = countSlots(masters.flatMap(({ slots }) => slots));
  if (served < SLOT_COUNT)
    throw new OperatorError(
      `${SLOT_COUNT - served} slots have no reachable master: start the master, or wait for a replica to take over`,
    );
  const keys = new Float64Array(SLOT_COUNT);
  return { nodes, masters, unfinished, keys, bytes: new Float64Array(SLOT_COUNT), nameOf };
}

/**
 * Throws an OperatorError if a key-by-key migration was interrupted. For operations that do not finish it with
 * `SlotMoves`: a failover of a Redis node would hide the keys that have already moved.
 */
export function requireNoOpenSlots({ unfinished: [move], nameOf }: SlotSurvey): void {
  if (move === undefined) return;
  throw new OperatorError(
    `slot ${move.slots[0]} of ${nameOf(move.source)} has an unfinished key-by-key migration: finish it with slotmesh rebalance`,
  );
}

/** Fills in a survey's `keys`. */
export async function measureKeys(cluster: LiveCluster, { masters, keys }: SlotSurvey): Promise<void> {
  await Promise.all(
    masters.map(async ({ id, slots }) => {
      for (const [slot, count] of await countKeys(cluster.node(id), slots)) keys[slot] = count;
    }),
  );
}

/** Fills in a survey's `bytes`, after `measureKeys`. This can take seconds. */
export async function measureBytes(
  cluster: LiveCluster,
  { masters, keys, bytes }: SlotSurvey,
): Promise<void> {
  await Promise.all(
    masters.map(async ({ id, slots }) => {
      const used = slotsIn(slots).filter((slot) => keys[slot]! > 0);
      const sizes = await readSlotBytes(cluster.node(id), used, keys);
      for (const [i, slot] of used.entries()) bytes[slot] = sizes[i]!;
    }),
  );
}

/**
 * Returns the CLUSTER NODES entry of a single-node cluster, with the missing parts filled in. The node does
 * not know its own address yet. If the node has never been in a cluster, it serves every slot without listing
 * any slot as its own.
 */
function onlyNode({ entry, isAlone }: LiveCluster, { myself }: NodeView): NodeLine {
  return { ...myself, ip: entry.target.host, slots: isAlone ? [ALL_SLOTS] : myself.slots };
}
