// Finds the AOF with the latest data in a shard that lacks its master's. The time of the last change can mislead,
// because an outdated replica writes to its AOF when it starts or stops. With cluster-write-acks, each AOF has its
// node's position in the replication stream, which decides as it does in an election.
import { OperatorError } from "../../../../client/errors.ts";
import type { NodesConf } from "../../../../cluster/nodes-conf.ts";
import { defaultShardId } from "../../../../cluster/state.ts";
import { AofError, AofScanner } from "../../../../log/aof-scanner.ts";
import { parseAckText } from "../../../../replication/ack-text.ts";
import type { OpenAof } from "./open-aof.ts";
import { type AofShard, myselfIn } from "./shards.ts";

interface Position {
  readonly epoch: number;
  readonly offset: number;
}

const NO_DATA: Position = { epoch: -1, offset: 0 };

/** Rejects with an OperatorError or a DiskError. */
export async function withLatestDataFirst(shard: AofShard): Promise<AofShard> {
  if (shard.hasMaster || shard.aofs.length === 1) return shard;
  let latest = shard.aofs[0]!;
  let highest = NO_DATA;
  let damage: OperatorError | undefined;
  for (const aof of shard.aofs) {
    const position = await positionOf(aof);
    if (position instanceof OperatorError) {
      damage = position;
      continue;
    }
    // A sync rewrites the AOF. So this replica has data and does not use the directive, whatever older files say.
    if (position === undefined && aof === shard.aofs[0] && aof.isRewritten) return shard;
    if (position !== undefined && isLater(position, highest)) [latest, highest] = [aof, position];
  }
  // Without any position, the shard may not use the directive. Then only damage in the chosen AOF matters.
  if (damage !== undefined && highest !== NO_DATA) throw damage;
  return { ...shard, aofs: [latest, ...shard.aofs.filter((aof) => aof !== latest)] };
}

const isLater = (a: Position, b: Position): boolean => (a.epoch - b.epoch || a.offset - b.offset) > 0;

/** Returns undefined if the node has not synced or does not use cluster-write-acks, and an error for a damaged AOF. */
async function positionOf({ files, nodesConf }: OpenAof): Promise<Position | OperatorError | undefined> {
  for (const file of files.filter(({ isBase }) => !isBase).toReversed()) {
    const scanner = new AofScanner(() => {});
    try {
      for await (const chunk of file.chunks()) scanner.feed(chunk);
    } catch (error) {
      if (!(error instanceof AofError)) throw error;
      return new OperatorError(
        `${file.path} is damaged at byte ${error.offset}: ${error.message}. It may have acknowledged writes that the other AOFs of its shard lack. Add the master's AOF, or leave this one out to accept that risk.`,
      );
    }
    const { last } = scanner.ackState;
    if (last === undefined) continue;
    const saved = parseAckText(last.text);
    if (saved === undefined) return undefined;
    const { shardId, inSyncReplicas } = saved;
    // A replica that has changed its shard keeps the old data until its next sync.
    return shardId === shardIdIn(nodesConf!) ? { epoch: inSyncReplicas.epoch, offset: last.offset } : NO_DATA;
  }
  return undefined;
}

function shardIdIn(conf: NodesConf): string {
  const { id, masterId } = myselfIn(conf);
  return conf.shardId ?? defaultShardId(masterId ?? id);
}
