// Checks that nodes have the memory for the data of their new masters.
import { ignoreLoading } from "../../client/errors.ts";
import type { LiveCluster } from "../live-cluster.ts";
import { Capacity } from "../reshard/memory/capacity.ts";
import { receivedBy, type SlotMove } from "../reshard/slot-plan.ts";
import { measureBytes, type SlotSurvey } from "../reshard/survey.ts";

/**
 * Rejects with a CapacityError if the data does not fit. Returns warnings for the plan.
 * @param newMasters the ID of a current master, by the ID of the node that will replicate its shard
 * @param moves the slots that the masters receive first
 */
export async function checkReplicaMemory(
  cluster: LiveCluster,
  survey: SlotSurvey,
  newMasters: ReadonlyMap<string, string>,
  moves: readonly SlotMove[],
  allowEviction: boolean | undefined,
): Promise<string[]> {
  if (newMasters.size === 0) return [];
  const { bytes, masters, nodes, nameOf } = survey;
  const capacity = await Capacity.read(cluster, survey, allowEviction);
  const sources = masters.filter(({ id }) => moves.some(({ source }) => source === id));
  if (bytes.every((size) => size === 0)) await measureBytes(cluster, { ...survey, masters: sources });
  const checks = Array.from(newMasters, async ([id, master]) => {
    const warnings = await cluster
      .connectTo(nodes.find((line) => line.id === id)!)
      .then((node) => capacity.checkReplica(node, nameOf(id), master, receivedBy(master, moves, bytes)))
      .catch(ignoreLoading);
    return warnings ?? [`Warning: the memory of ${nameOf(id)} was not checked, because it is loading.`];
  });
  return (await Promise.all(checks)).flat();
}
