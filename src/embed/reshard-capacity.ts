// Applies the capacity check of the resharding commands to `cluster.reshard()`.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { LiveCluster } from "../admin/live-cluster.ts";
import { Capacity, CapacityError } from "../admin/reshard/memory/capacity.ts";
import { OperatorError } from "../client/errors.ts";
import { MemorySum } from "../server/base/memory-sum.ts";
import type { EmbeddedNode } from "./nodes/node.ts";

/** Rejects with an Error if the slots do not fit the target or its replicas. The migration reports other errors. */
export async function requireCapacity(
  all: readonly EmbeddedNode[],
  slots: readonly number[],
  target: EmbeddedNode,
  allowEviction: boolean,
): Promise<void> {
  const responsive = new Map(
    all.filter((node) => node.isRunning && !node.domain.isPaused).map((node) => [node.cluster.id, node]),
  );
  const { id, state } = target.cluster;
  const source = responsive.get(state.slots.owner(slots[0] ?? 0)?.id ?? "");
  if (source === undefined || source === target || !responsive.has(id)) return;
  const sum = new MemorySum(source.running.keys, slots);
  while (!sum.isDone) sum.step();
  const bytes = new Float64Array(SLOT_COUNT).map((_, slot) => sum.bytes.get(slot) ?? 0);
  const cluster = await LiveCluster.connect(target.target).catch(() => undefined);
  if (cluster === undefined) return;
  try {
    const { myself, nodes } = cluster.entry.initialView;
    const members = {
      masters: [myself],
      nodes: nodes.filter((line) => responsive.has(line.id)),
      nameOf: (each: string): string => String(responsive.get(each)?.port),
    };
    const capacity = await Capacity.read(cluster, members, allowEviction);
    capacity.check([{ source: source.cluster.id, target: id, slots }], bytes);
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error;
    if (!(error instanceof CapacityError)) return;
    const remedy = "Raise the limit, or set an eviction policy and pass allowEviction.";
    throw new Error(`the slot migration failed: OOM: ${error.figures} ${remedy}`, { cause: error });
  } finally {
    cluster.close();
  }
}
