// Collects the input of a resharding plan from a running cluster: slot ownership, and the key count and load
// of each slot. Load is the quantity to balance (slots, keys or memory).
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { type SlotRange, slotsIn } from "../../cluster/bus/slot-bitmap.ts";
import { pause } from "../../io/clock.ts";
import { ALL_SLOTS, countSlots, type NodeLine, type NodeView, viewOf } from "../node-view.ts";
import { OperatorError } from "../operator-error.ts";
import { exportsIn, type Job } from "./jobs.ts";
import {
  ignoreErrorReply,
  isAlive,
  type LiveCluster,
  type LiveNode,
  namesOf,
  NodeReplyError,
} from "../live-cluster.ts";
import type { Dialogue } from "../dialogue.ts";
import type { Measure } from "./operation.ts";
import { groupByKeys, loadOf } from "./slot-plan.ts";
import { redisCliFor } from "../redis-cli.ts";
import { countKeys, readSlotMetric, type SlotReading } from "../slot-stats.ts";

const POLL_INTERVAL_MS = 100;
/** slotmesh measures this many keys in about a second, well within the reply timeout. */
const MAX_KEYS_PER_MEASUREMENT = 1_000_000;

export interface Survey {
  readonly nodes: readonly NodeLine[];
  /** The masters that are not marked as failed, including those without slots. */
  readonly masters: readonly NodeLine[];
  /** Key count by slot. */
  readonly keys: Float64Array;
  /** Load by slot: the quantity to balance. */
  readonly loads: Float64Array;
  readonly nameOf: (id: string) => string;
}

/**
 * Waits for running migrations, then queries all masters. Rejects if the cluster needs repair first. The slots
 * count as empty until `measureSlots` has run.
 */
export async function surveyCluster(cluster: LiveCluster, dialogue: Dialogue): Promise<Survey> {
  const view = await untilNoMigrations(cluster, dialogue);
  const nodes = view.nodes.length === 1 ? [onlyNode(cluster, view)] : view.nodes;
  const nameOf = namesOf(nodes);
  const masters = nodes.filter((line) => line.masterId === undefined && isAlive(line));
  const served = countSlots(masters.flatMap(({ slots }) => slots));
  if (served < SLOT_COUNT)
    throw new OperatorError(
      `${SLOT_COUNT - served} slots have no reachable master: start the master, or wait for a replica to take over`,
    );
  const keys = new Float64Array(SLOT_COUNT);
  const loads = new Float64Array(SLOT_COUNT).fill(1);
  return { nodes, masters, keys, loads, nameOf };
}

/** Fills in a survey's `keys` and `loads`. This can be slow, so call it only to move slots. */
export async function measureSlots(
  cluster: LiveCluster,
  { masters, keys, loads }: Survey,
  by: Exclude<Measure, "load">,
): Promise<void> {
  await Promise.all(
    masters.map(async ({ id, slots }) => {
      const node = cluster.node(id);
      for (const [slot, count] of await countKeys(node, slots)) keys[slot] = count;
      if (by !== "slots") await computeLoads(node, slots, by, keys, loads);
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

/**
 * Waits for atomic slot migrations, which finish by themselves. Rejects if a slot is MIGRATING or IMPORTING,
 * because an abandoned key-by-key migration never finishes.
 */
async function untilNoMigrations(cluster: LiveCluster, dialogue: Dialogue): Promise<NodeView> {
  let printed = "";
  for (;;) {
    const view = await cluster.untilAgreed();
    const nameOf = namesOf(view.nodes);
    const masters = view.nodes.filter((line) => line.masterId === undefined && isAlive(line));
    const moving = await Promise.all(
      masters.map(async ({ id }) => {
        const node = cluster.node(id);
        const [open] = (await viewOf(node)).myself.openSlots;
        if (open !== undefined)
          throw new OperatorError(
            `slot ${open} of ${nameOf(id)} has an unfinished key-by-key migration: see ${redisCliFor(cluster.entry.target)} --cluster fix ${node.address}`,
          );
        const jobs = (await exportsOf(node)) ?? [];
        return jobs
          .filter(({ state }) => state === "active")
          .map(
            ({ slots, target }) =>
              `waiting for the migration of slots ${slots} from ${nameOf(id)} to ${nameOf(target)}`,
          );
      }),
    );
    const text = moving.flat().join("\n");
    if (text === "") return await cluster.untilAgreed(); // a migration may have just finished
    if (text !== printed) dialogue.printLine(text);
    printed = text;
    await pause(POLL_INTERVAL_MS);
  }
}

/**
 * Returns the node's export jobs (the atomic slot migrations in which it is the source), or undefined if the
 * node does not support atomic slot migration.
 */
export async function exportsOf(node: LiveNode): Promise<Job[] | undefined> {
  try {
    return exportsIn(await node.ask("CLUSTER", "GETSLOTMIGRATIONS"));
  } catch (error) {
    if (error instanceof NodeReplyError && /unknown (sub)?command/i.test(error.reply)) return undefined;
    throw error;
  }
}

/**
 * Computes the load of each of the node's slots. One extra key is added to every slot, because even an empty
 * slot will receive keys eventually.
 */
async function computeLoads(
  node: LiveNode,
  slots: readonly SlotRange[],
  by: "keys" | "memory",
  keys: Float64Array,
  loads: Float64Array,
): Promise<void> {
  const stats = by === "memory" ? await memoryOfSlots(node, slots, keys) : undefined;
  let bytes = 1;
  if (by === "memory" && stats === undefined) bytes = await averageKeyBytes(node, slots, keys);
  for (const { start, end } of slots)
    for (let slot = start; slot <= end; slot++)
      loads[slot] = (stats?.get(slot) ?? keys[slot]! * bytes) + bytes;
}

/** Returns the bytes used by each slot, or undefined if the node does not report them. */
async function memoryOfSlots(
  node: LiveNode,
  slots: readonly SlotRange[],
  keys: Float64Array,
): Promise<SlotReading | undefined> {
  const found = new Map<number, number>();
  for (const group of groupByKeys(slotsIn(slots), keys, MAX_KEYS_PER_MEASUREMENT)) {
    const range = { start: group[0]!, end: group.at(-1)! };
    const reading = await readSlotMetric(node, "memory-bytes", range).catch(ignoreErrorReply);
    if (reading === undefined) return undefined;
    for (const [slot, bytes] of reading) found.set(slot, bytes);
  }
  return found;
}

async function averageKeyBytes(
  node: LiveNode,
  slots: readonly SlotRange[],
  keys: Float64Array,
): Promise<number> {
  const info = await node.text("INFO", "memory");
  const bytes = Number(/^used_memory_dataset:(\d+)/m.exec(info)?.[1] ?? 0);
  return Math.max(1, bytes / Math.max(1, loadOf(slots, keys)));
}
