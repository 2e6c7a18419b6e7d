// Finds the AOF with the latest data in a shard that lacks its master's. The time of the last change can mislead,
// because an outdated replica writes to its AOF when it starts or stops. With cluster-write-acks, each AOF has its
// node's position in the replication stream, which decides as it does in an election.
import { OperatorError } from "../../../../client/errors.ts";
import type { NodesConf } from "../../../../cluster/nodes-conf.ts";
import { defaultShardId } from "../../../../cluster/state.ts";
import { crc32a } from "../../../../io/hash.ts";
import type { AckState } from "../../../../log/aof-ack-state.ts";
import { AofError, AofScanner } from "../../../../log/aof-scanner.ts";
import { parseSavedEpoch } from "../../../../log/position.ts";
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
  const newest = shard.aofs[0]!;
  let latest = newest;
  let highest = NO_DATA;
  let damage: OperatorError | undefined;
  let usesDirective = false;
  let isNewestInDoubt = false;
  for (const aof of shard.aofs) {
    const { position, hasDroppedPosition = false, error } = await scan(aof);
    damage ??= error;
    usesDirective ||= position !== undefined;
    if (aof === newest && position === undefined) {
      isNewestInDoubt = hasDroppedPosition;
      // A sync rewrites the AOF. So this replica has data and does not use the directive, whatever older files say.
      if (aof.isRewritten && !hasDroppedPosition && error === undefined) return shard;
    }
    if (position !== undefined && isLater(position, highest)) [latest, highest] = [aof, position];
  }
  // Without the directive, only damage in the chosen AOF matters.
  if (usesDirective && damage !== undefined) throw damage;
  if (isNewestInDoubt && latest !== newest)
    throw new OperatorError(
      `cannot tell whether ${newest.path} or ${latest.path} has the later data of their shard: the first has changed last, but its node had left the shard's history or turned cluster-write-acks off. Add the master's AOF, or leave one of the two out.`,
    );
  return { ...shard, aofs: [latest, ...shard.aofs.filter((aof) => aof !== latest)] };
}

const isLater = (a: Position, b: Position): boolean => (a.epoch - b.epoch || a.offset - b.offset) > 0;

interface ScanResult {
  /** Undefined if the node has not synced, or does not use cluster-write-acks. */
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
  return saved.shardId === shardIdIn(conf) ? { epoch: saved.epoch, offset } : NO_DATA;
}

function shardIdIn(conf: NodesConf): string {
  const { id, masterId } = myselfIn(conf);
  return conf.shardId ?? defaultShardId(masterId ?? id);
}
