// Refuses a plan that would give a pinned database to a node that cannot store it. The nodes refuse too, but only
// after the earlier steps of the plan. A node that denies INFO is not checked.
import { rangesOf } from "../../base/slot-bitmap.ts";
import { ignoreLoading, OperatorError } from "../../client/errors.ts";
import { isAlive, type LiveCluster, type LiveNode } from "../live-cluster.ts";
import type { SlotMove } from "../reshard/slot-plan.ts";
import type { SlotSurvey } from "../reshard/survey.ts";
import {
  databasesIn,
  highestPinnedIn,
  missingSetting,
  pinnedKeysIn,
  PINNING_REMEDY,
  readPinnedInfo,
} from "./databases.ts";
import { databaseText } from "./location.ts";

/**
 * Rejects with an OperatorError if a database with keys could not follow its slot. Returns lines for the plan.
 * This covers key-by-key moves too, because two nodes with the directive always migrate atomically.
 * @param joiningId a new node that gets the directive before the move
 */
export async function checkPinnedMove(
  cluster: LiveCluster,
  { nodes, nameOf }: SlotSurvey,
  { source, target, slots }: SlotMove,
  joiningId?: string,
): Promise<string[]> {
  const ranges = rangesOf(slots);
  const info = databasesIn(ranges).length === 0 ? undefined : await readPinnedInfo(cluster.node(source));
  const highest = highestPinnedIn(info);
  if (highest === 0) return [];
  const causes = nodes
    .filter((line) => (line.masterId ?? line.id) === target && isAlive(line) && line.id !== joiningId)
    .map(async (line) => {
      const missing = missingSetting(
        await cluster.connectTo(line).then(readPinnedInfo, ignoreLoading),
        highest,
      );
      return missing && `${nameOf(line.id)} lacks ${missing}`;
    });
  const cause = (await Promise.all(causes)).find(Boolean);
  return databasesIn(ranges, highest).flatMap((database) => {
    const keys = pinnedKeysIn(info).get(database);
    if (keys === undefined)
      return cause === undefined
        ? []
        : `Warning: the empty database ${database} becomes unusable, because ${cause}.`;
    const [name, route] = [databaseText(database, keys), `from ${nameOf(source)} to ${nameOf(target)}`];
    if (cause !== undefined)
      throw new OperatorError(
        `database ${name} cannot move ${route}, because ${cause}. Nothing was changed.\n${PINNING_REMEDY}`,
      );
    return `Database ${name} moves ${route}.`;
  });
}

/** Rejects with an OperatorError if the master has pinned databases, and its present or future replica lacks one. */
export async function requirePinningOf(master: LiveNode, replica: LiveNode): Promise<void> {
  const highest = highestPinnedIn(await readPinnedInfo(master));
  const missing = highest === 0 ? undefined : missingSetting(await readPinnedInfo(replica), highest);
  if (missing !== undefined)
    throw new OperatorError(
      `${replica.address} cannot store the pinned databases of ${master.address}, because it lacks ${missing}.\n${PINNING_REMEDY}`,
    );
}

/** @param newMasters the ID of a current master, by the ID of the node that will replicate its shard */
export async function requirePinningReplicas(
  cluster: LiveCluster,
  { nodes }: SlotSurvey,
  newMasters: ReadonlyMap<string, string>,
): Promise<void> {
  for (const [id, master] of newMasters)
    await cluster
      .connectTo(nodes.find((line) => line.id === id)!)
      .then((replica) => requirePinningOf(cluster.node(master), replica))
      .catch(ignoreLoading);
}
