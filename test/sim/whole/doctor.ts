// Runs `slotmesh doctor` against simulated nodes.
import { diagnose } from "../../../src/admin/doctor/diagnosis.ts";
import type { FindingId } from "../../../src/admin/doctor/model.ts";
import { ClusterSurveyor } from "../../../src/admin/doctor/survey.ts";
import { LiveCluster } from "../../../src/admin/live-cluster.ts";
import type { Address } from "../../../src/client/address.ts";

/** Joins the remedies of findings that have the same ID. */
export async function remediesAt(entry: Address): Promise<Map<FindingId, string>> {
  const cluster = await LiveCluster.connect(entry, 1000);
  const { findings } = diagnose(await new ClusterSurveyor().survey(cluster).finally(() => cluster.close()));
  const remedies = new Map<FindingId, string>();
  for (const { id, remedy } of findings) remedies.set(id, `${remedies.get(id) ?? ""}${remedy}\n`);
  return remedies;
}

/** Returns the address that a remedy gives to a command. */
export function addressAfter(command: string, remedy = ""): Address {
  const [, host, port] = new RegExp(`${command} ([\\d.]+):(\\d+)`).exec(remedy) ?? [];
  if (host === undefined) throw new Error(`the remedy lacks ${command}: ${remedy}`);
  return { host, port: Number(port) };
}
