// Checks that the snapshots of a cluster's masters have every slot exactly once, and that no master had been replaced.
import { readClusterNodes } from "../../admin/listed-secrets.ts";
import { isAlive, LiveCluster } from "../../admin/live-cluster.ts";
import { type NodeLine, type NodeView, parseView, viewOf } from "../../admin/node-view.ts";
import { addRanges, emptyBitmap, firstShared, rangesOf, rangeText } from "../../base/slot-bitmap.ts";
import { ignoreNodeFailure, OperatorError } from "../../client/errors.ts";
import { withMasters } from "../connected-masters.ts";
import { coverageProblem, type Deployment, REPLY_TIMEOUT_MS, type CopiedShard } from "../deployment.ts";
import type { BackupFile } from "../source/stored/manifest.ts";

/** A failover or a slot migration has invalidated this attempt. Another attempt may succeed. */
export class TopologyChanged extends OperatorError {}

export type FileSlots = Pick<BackupFile, "slots" | "importingSlots">;

/** Returns each master's view, in the order of the shards. */
export function readViews(deployment: Deployment): Promise<NodeView[]> {
  return withMasters(deployment, (masters) => Promise.all(masters.map(viewOf)));
}

/**
 * Returns the slots whose keys count in each master's file. Throws TopologyChanged or an OperatorError.
 * @param masters how each shard's master describes itself at its snapshot
 */
export function assignSlots(shards: readonly CopiedShard[], masters: readonly NodeLine[]): FileSlots[] {
  const replaced = shards.find(({ nodeId }, i) => masters[i]!.id !== nodeId || masters[i]!.masterId);
  if (replaced !== undefined) throw new TopologyChanged(`${replaced.address} is no longer the master`);
  const problem = coverageProblem(
    masters,
    shards.flatMap(({ slots }) => slots),
  );
  if (problem !== undefined)
    throw new TopologyChanged(`${problem}, as during a slot migration or a failover`);
  const migrating = masters.flatMap(({ migratingSlots }) => migratingSlots);
  const lost = migrating.find(({ targetId }) => !masters.some(({ id }) => id === targetId));
  if (lost !== undefined)
    throw new TopologyChanged(
      `slot ${lost.slot} is being migrated to node ${lost.targetId}, which is not a reachable master`,
    );
  const imports = masters.map(importingSlotsOf);
  const contested = imports
    .flat()
    .toSorted((a, b) => a - b)
    .find((slot, i, all) => slot === all[i + 1]);
  if (contested !== undefined)
    throw new OperatorError(
      `two masters are importing slot ${contested}, so its keys are ambiguous: run slotmesh doctor ${shards[0]!.address}`,
    );
  return masters.map(({ slots }, i) => ({ slots, importingSlots: rangesOf(imports[i]!) }));
}

/**
 * A slot counts even if its owner is not migrating it, as after a failover of the owner. The importing master then has
 * the only copy of the keys that have moved.
 */
function importingSlotsOf({ openSlots, migratingSlots }: NodeLine): number[] {
  const migrating = new Set(migratingSlots.map(({ slot }) => slot));
  return openSlots.filter((slot) => !migrating.has(slot));
}

/** Throws TopologyChanged if a master's slots differ. The epoch reveals a slot that has left and returned. */
export function requireSameSlots(before: readonly NodeLine[], after: readonly NodeLine[]): void {
  const signatureOf = ({ id, masterId, configEpoch, slots, openSlots }: NodeLine): string =>
    [id, masterId, configEpoch, slots.map(rangeText), openSlots].join(" ");
  const changed = before.find((line, i) => signatureOf(line) !== signatureOf(after[i]!));
  if (changed !== undefined)
    throw new TopologyChanged(`the slots or the role of ${addressOf(changed)} changed during the backup`);
}

const addressOf = ({ ip, port }: NodeLine): string => `${ip}:${port}`;

/**
 * Call after the snapshots have begun. A master that was replaced before its snapshot may not have known it, and then
 * lacks its successor's writes. The successor knows, and so do the masters that have elected it.
 * Rejects with TopologyChanged.
 */
export async function requireNoFailover(deployment: Deployment, masters: readonly NodeLine[]): Promise<void> {
  const views = await readViews(deployment);
  const ids = new Set(masters.map(({ id }) => id));
  const others = new Map<string, NodeLine>();
  for (const line of views.flatMap(({ nodes }) => nodes))
    if (!ids.has(line.id) && isAlive(line) && line.connected) others.set(line.id, line);
  const lines = [...views, ...(await readReachable(deployment, others.values()))].flatMap(
    (view) => view.nodes,
  );
  const claimants = lines.filter(({ id, slots }) => !ids.has(id) && slots.length > 0);
  for (const master of masters.filter(({ slots }) => slots.length > 0)) {
    if (lines.some(({ id, flags }) => id === master.id && flags.has("fail")))
      throw new TopologyChanged(`the cluster considers ${addressOf(master)} failed`);
    const owned = emptyBitmap();
    addRanges(owned, master.slots);
    const successor = claimants.find(
      ({ configEpoch, slots }) => configEpoch > master.configEpoch && firstShared(owned, slots) !== undefined,
    );
    if (successor !== undefined)
      throw new TopologyChanged(`${addressOf(successor)} has taken over slots of ${addressOf(master)}`);
  }
}

/** A replica that is down must not prevent a backup. */
async function readReachable({ shards }: Deployment, nodes: Iterable<NodeLine>): Promise<NodeView[]> {
  const lines = [...nodes];
  if (lines.length === 0) return [];
  const cluster = await LiveCluster.connect(shards[0]!.target, REPLY_TIMEOUT_MS);
  cluster.close();
  const replies = await Promise.all(
    lines.map((line) =>
      readClusterNodes({ ask: (...request) => cluster.askOnce(line, ...request) }).catch(ignoreNodeFailure),
    ),
  );
  return replies.filter((reply) => typeof reply === "string").map(parseView);
}
