// A source that reads a snapshot of every master with PSYNC, as a replica does.
import { NodeReplyError } from "../../client/errors.ts";
import type { Deployment, CopiedShard } from "../deployment.ts";
import type { KeySource } from "../model.ts";
import { LinkLost } from "./link-input.ts";
import { isTemporary, PsyncRefused, ReplicaLink } from "./replica-link.ts";
import { fractionOf, ShardSnapshot } from "./shard-snapshot.ts";
import type { ValueDecoder } from "./values.ts";

/** A master without slots has no keys. */
export const shardsWithSlots = ({ shards }: Deployment): CopiedShard[] =>
  shards.filter(({ slots }) => slots.length > 0);

/** Reads all masters in parallel. Each master's keys are from one point in time. */
export function psyncSource(deployment: Deployment, decoder: ValueDecoder): KeySource {
  let snapshots: readonly ShardSnapshot[] = [];
  return {
    get fraction(): number {
      return fractionOf(snapshots);
    },
    async read(sink) {
      snapshots = shardsWithSlots(deployment).map(
        (shard) => new ShardSnapshot(shard, decoder, { isRdbOnly: true }),
      );
      try {
        await Promise.all(snapshots.map(async (snapshot) => (await snapshot.read(sink)).link.close()));
      } finally {
        for (const snapshot of snapshots) snapshot.close();
      }
    },
  };
}

/** Returns true if every master allows REPLCONF and PSYNC. Starts no snapshot. */
export async function canPsync(deployment: Deployment): Promise<boolean> {
  return (await Promise.all(shardsWithSlots(deployment).map(allowsPsync))).every(Boolean);
}

/** A server checks the user's permissions before it parses the offset. */
async function allowsPsync({ target }: CopiedShard): Promise<boolean> {
  let link: ReplicaLink | undefined;
  try {
    link = await ReplicaLink.open(target);
    await link.ask("PSYNC", "?", "probe");
    return true;
  } catch (error) {
    // A proxy may close the connection at a command that it does not support.
    if (error instanceof PsyncRefused || error instanceof LinkLost) return false;
    if (link === undefined || !(error instanceof NodeReplyError)) throw error;
    return isTemporary(error.reply) || error.reply.includes("not an integer");
  } finally {
    link?.close();
  }
}
