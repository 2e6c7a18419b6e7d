// Checks that a source can be followed with PSYNC, so that a refusal comes before the first write.
import { printableLine } from "../../../base/printable.ts";
import { errorReplyOf, OperatorError } from "../../../client/errors.ts";
import { readInfo } from "../../../client/info.ts";
import type { Part } from "../../../resp/encode.ts";
import type { Deployment } from "../../deployment.ts";
import { shardsWithSlots } from "../../source/psync.ts";
import { SourceMaster } from "../../source/source-master.ts";
import { MARKER_KEY } from "../../target/marker.ts";

/** The commands of a recopy. A server checks the permissions before it redirects a request. */
const PROBES: readonly (readonly [name: string, ...args: Part[]])[] = [
  ["info", "replication"],
  ["pexpiretime", MARKER_KEY],
  ["dump", MARKER_KEY],
  ["multi"],
  ["exec"],
];

/** Rejects with an OperatorError that names what is missing. */
export async function requireFollowable(source: Deployment): Promise<void> {
  await Promise.all(
    shardsWithSlots(source).map(async (shard) => {
      using master = new SourceMaster(shard);
      await requirePermissions(master);
      await requireMasterRole(master);
    }),
  );
}

async function requirePermissions(master: SourceMaster): Promise<void> {
  const replies = await Promise.all(PROBES.map((probe) => master.ask(...probe).then(() => "", errorReplyOf)));
  const denied = PROBES.filter((_, i) => replies[i]?.includes("NOPERM "));
  if (denied.length === 0) return;
  const rules = PROBES.map(([name]) => `+${name}`).join(" ");
  throw new OperatorError(
    `${master.shard.address} denies ${denied.map(([name]) => name.toUpperCase()).join(", ")}, which --follow needs. Grant the source's user %R~* ${rules} +select +time +memory|usage +xinfo|groups +function|list, or pass --method scan.`,
  );
}

/** The lag of a replica is invisible to the replicator, which could neither date expiries nor say when to switch. */
export async function requireMasterRole(master: SourceMaster): Promise<void> {
  const info = await readInfo(master, "replication");
  if (info.get("role") !== "slave") return;
  const address = printableLine(`${info.get("master_host")}:${info.get("master_port")}`);
  throw new OperatorError(
    `${master.shard.address} is a replica, so it may lack the last writes. Use its master ${address} as the source of --follow.`,
  );
}
