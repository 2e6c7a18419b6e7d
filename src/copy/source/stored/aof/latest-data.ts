// Finds the AOF with the latest data in a shard that lacks its master's. The time of the last change can mislead,
// because an outdated replica writes to its AOF when it starts or stops. So the position in the AOF decides, as it does
// after a restart of the shard. Only the AOFs of Redis, and of its replicas, have none.
import { OperatorError } from "../../../../client/errors.ts";
import type { NodesConf } from "../../../../cluster/nodes-conf.ts";
import { defaultShardId } from "../../../../cluster/state.ts";
import { crc32a } from "../../../../io/hash.ts";
import type { AckState } from "../../../../log/aof-ack-state.ts";
import { AofError, AofScanner } from "../../../../log/aof-scanner.ts";
import { isAhead, NO_POSITION, parseSavedEpoch, type Position } from "../../../../log/position.ts";
import type { OpenAof } from "./open-aof.ts";
import { type AofShard, myselfIn } from "./shards.ts";

/** Rejects with an OperatorError or a DiskError. */
export async function withLatestDataFirst(shard: AofShard): Promise<AofShard> {
  if (shard.hasMaster || shard.aofs.length === 1) return shard;
  const scans: (ScanResult & { readonly aof: OpenAof })[] = [];
  for (const aof of shard.aofs) scans.push({ aof, ...(await scan(aof)) });
  const positioned = scans.flatMap(({ aof, position }) => (position === undefined ? [] : { aof, position }));
  if (positioned.length === 0) return shard;
  for (const { error } of scans) if (error !== undefined) throw error;
  const latest = positioned.reduce((best, each) => (isAhead(each.position, best.position) ? each : best)).aof;
  const newest = scans[0]!;
  // A sync rewrites the AOF, so such a node has data.
  if (newest.position === undefined && (newest.hasDroppedPosition === true || newest.aof.isRewritten))
    throw new OperatorError(
      `cannot tell whether ${newest.aof.path} or ${latest.path} has the later data of their shard: the first has changed last, but has no replication position. Add the master's AOF, or leave one of the two out.`,
    );
  return { ...shard, aofs: [latest, ...shard.aofs.filter((aof) => aof !== latest)] };
}

interface ScanResult {
  /** Undefined if the node has not synced, or if its master keeps no in-sync list. */
  readonly position?: Position | undefined;
  /** True if the node had a position earlier, and has none now. */
  readonly hasDroppedPosition?: boolean;
  /** Set if the AOF is damaged. The position is then the last one before the damage. */
  readonly error?: OperatorError | undefined;
}

async function scan({ files, nodesConf }: OpenAof): Promise<ScanResult> {
  let error: OperatorError | undefined;
  for (const file of files.filter(({ isBase }) => !isBase).toReversed()) {
    const scanner = new AofScanner(crc32a, () => {});
    try {
      for await (const chunk of file.chunks()) scanner.feed(chunk);
    } catch (cause) {
      if (!(cause instanceof AofError)) throw cause;
      error = new OperatorError(
        `${file.path} is damaged at byte ${cause.offset}: ${cause.message}. It may have acknowledged writes that the other AOFs of its shard lack. Add the master's AOF, or leave this one out to accept that risk.`,
      );
    }
    const { last } = scanner.ackState;
    if (last === undefined) continue;
    const position = positionOf(last, nodesConf!);
    return { position, hasDroppedPosition: position === undefined, error };
  }
  return { error };
}

function positionOf({ text, offset }: AckState, conf: NodesConf): Position | undefined {
  const saved = parseSavedEpoch(text);
  if (saved === undefined) return undefined;
  // A replica that has changed its shard keeps the old data until its next sync.
  return saved.shardId === shardIdIn(conf) ? { epoch: saved.epoch, offset } : NO_POSITION;
}

function shardIdIn(conf: NodesConf): string {
  const { id, masterId } = myselfIn(conf);
  return conf.shardId ?? defaultShardId(masterId ?? id);
}
