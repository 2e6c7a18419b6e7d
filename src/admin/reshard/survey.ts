// Collects the input of a resharding plan from a running cluster: slot ownership, and the key count and size
// of each slot.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { slotsIn } from "../../cluster/bus/slot-bitmap.ts";
import { pause } from "../../io/clock.ts";
import { ALL_SLOTS, countSlots, type NodeLine, type NodeView, viewOf } from "../node-view.ts";
import { OperatorError } from "../operator-error.ts";
import { exportsIn, type Job } from "./jobs.ts";
import { isAlive, type LiveCluster, type LiveNode, namesOf, NodeReplyError } from "../live-cluster.ts";
import type { Dialogue } from "../dialogue.ts";
import { readSlotBytes } from "./memory/slot-bytes.ts";
import { redisCliFor } from "../redis-cli.ts";
import { countKeys } from "../slot-stats.ts";

const POLL_INTERVAL_MS = 100;

export interface Survey {
  readonly nodes: readonly NodeLine[];
  /** The masters that are not marked as failed, including those without slots. */
  readonly masters: readonly NodeLine[];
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
  return { nodes, masters, keys, bytes: new Float64Array(SLOT_COUNT), nameOf };
}

/** Fills in a survey's `keys`. */
export async function measureKeys(cluster: LiveCluster, { masters, keys }: Survey): Promise<void> {
  await Promise.all(
    masters.map(async ({ id, slots }) => {
      for (const [slot, count] of await countKeys(cluster.node(id), slots)) keys[slot] = count;
    }),
  );
}

/** Fills in a survey's `bytes`, after `measureKeys`. This can take seconds. */
export async function measureBytes(cluster: LiveCluster, { masters, keys, bytes }: Survey): Promise<void> {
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
