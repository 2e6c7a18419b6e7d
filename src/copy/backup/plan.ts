// The plan of a backup: its files, their expected keys, and the guarantee that the servers can give.
import { countSlots } from "../../admin/node-view.ts";
import { count, sum } from "../../base/numbers.ts";
import { columns } from "../../base/table.ts";
import { readDatasetBytes, readKeyCount, withMasters } from "../connected-masters.ts";
import { type Deployment, deploymentText } from "../deployment.ts";
import type { Guarantee } from "../source/stored/manifest.ts";
import { fileNameOf } from "./download.ts";
import { MasterLinks, requireNoOpenSlot } from "./snapshots.ts";

export interface BackupPlan {
  readonly text: string;
  readonly guarantee: Guarantee;
  /** 0 if the user may not run INFO. */
  readonly expectedKeys: number;
  /** See `readDatasetBytes`. */
  readonly datasetBytes: number;
}

/** Pauses nothing and starts no snapshot. Rejects with an OperatorError if a backup cannot succeed. */
export async function planBackup(deployment: Deployment, path: string): Promise<BackupPlan> {
  const { isCluster, shards } = deployment;
  const masters = await MasterLinks.open(deployment);
  masters.close();
  if (!masters.canHold) requireNoOpenSlot(shards);
  const keys = await withMasters(deployment, (all) => Promise.all(all.map(readKeyCount)));
  const rows = shards.map(({ address, slots }, i) => [
    fileNameOf(i),
    address,
    ...(isCluster ? [count(countSlots(slots), "slot")] : []),
    keys[i] === undefined ? "" : count(keys[i], "key"),
  ]);
  const lines = [
    `Back up ${deploymentText(deployment)} to ${path}:`,
    ...columns(rows, 2),
    `Guarantee: ${guaranteeText(masters.guarantee, shards.length)}.`,
  ];
  const expectedKeys = sum(keys.map((each) => each ?? 0));
  const datasetBytes = await readDatasetBytes(deployment);
  return { text: lines.join("\n"), guarantee: masters.guarantee, expectedKeys, datasetBytes };
}

export function guaranteeText(guarantee: Guarantee, shardCount: number): string {
  if (guarantee === "per-shard")
    return "one point in time per shard, not a consistent cut across shards, because these servers have no write hold";
  return shardCount === 1 ? "one point in time" : "one consistent cut across all shards";
}
