// The plan of a backup: its files, their expected keys, and the guarantee that the servers can give.
import { infoFields } from "../../../resp/info-fields.ts";
import { count } from "../../counts.ts";
import { ignoreErrorReply } from "../../live-cluster.ts";
import { countSlots } from "../../node-view.ts";
import { columns } from "../../table.ts";
import { connectServer, type Deployment, deploymentText, type Shard } from "../deployment.ts";
import type { Guarantee } from "../source/stored/manifest.ts";
import { fileNameOf } from "./download.ts";
import { MasterLinks, requireNoOpenSlot } from "./snapshots.ts";

export interface BackupPlan {
  readonly text: string;
  readonly guarantee: Guarantee;
  /** 0 if the user may not run INFO. */
  readonly expectedKeys: number;
}

/** Pauses nothing and starts no snapshot. Rejects with an OperatorError if a backup cannot succeed. */
export async function planBackup(deployment: Deployment, path: string): Promise<BackupPlan> {
  const { isCluster, shards } = deployment;
  const masters = await MasterLinks.open(deployment);
  masters.close();
  if (!masters.canHold) requireNoOpenSlot(shards);
  const keys = await Promise.all(shards.map(countKeys));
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
  const expectedKeys = keys.reduce((sum: number, each = 0) => sum + each, 0);
  return { text: lines.join("\n"), guarantee: masters.guarantee, expectedKeys };
}

export function guaranteeText(guarantee: Guarantee, shardCount: number): string {
  if (guarantee === "per-shard")
    return "one point in time per shard, not a consistent cut across shards, because these servers have no write hold";
  return shardCount === 1 ? "one point in time" : "one consistent cut across all shards";
}

async function countKeys({ target }: Shard): Promise<number | undefined> {
  const server = await connectServer(target);
  const info = await server.ask("INFO", "keyspace").catch(ignoreErrorReply).finally(server.close);
  if (info === undefined) return undefined;
  const databases = [...infoFields(String(info)).values()];
  return databases.reduce((sum, fields) => sum + Number(/^keys=(\d+)/.exec(fields)?.[1] ?? 0), 0);
}
