// How much of a shard's history a node has, and the texts that carry the epoch of that position.
import { CONTROL_RECORD_PREFIX } from "./record-stream.ts";

export interface Position {
  /** The epoch of the last master whose stream the data has reached, or NO_EPOCH. */
  readonly epoch: number;
  /** The replication offset. It is at least the end of the data's last write. */
  readonly offset: number;
}

/** The epoch of data that comes from Redis, or from a shard that has never had a replica. */
export const NO_EPOCH = -1;
export const NO_POSITION: Position = { epoch: NO_EPOCH, offset: 0 };

/**
 * Returns true if `a` has later data than `b`. A master begins its epoch with every committed write, so a later epoch
 * wins whatever the offsets are.
 */
export function isAhead(a: Position, b: Position): boolean {
  const areEpochsKnown = a.epoch !== NO_EPOCH && b.epoch !== NO_EPOCH;
  return areEpochsKnown && a.epoch !== b.epoch ? a.epoch > b.epoch : a.offset > b.offset;
}

const EPOCH_PREFIX = `${CONTROL_RECORD_PREFIX}epoch `;

/** Returns the control record with which a master begins an epoch, in its stream and in the RDB of a full sync. */
export const formatEpochRecord = (epoch: number): string => EPOCH_PREFIX + epoch;

/** Returns undefined for any other text. */
export function parseEpochRecord(text: string): number | undefined {
  const digits = text.startsWith(EPOCH_PREFIX) ? text.slice(EPOCH_PREFIX.length) : "";
  return /^\d{1,16}$/.test(digits) ? Number(digits) : undefined;
}

/** The epoch in an AOF or an RDB file. The shard ID voids the files of a node that has moved to another shard. */
export interface SavedEpoch {
  readonly shardId: string;
  readonly epoch: number;
}

export const formatSavedEpoch = ({ shardId, epoch }: SavedEpoch): string => `${shardId} ${epoch}`;

/** Formats 4 to 7 have three more words before the epoch, and a list of replicas after it. */
export function parseSavedEpoch(text: string): SavedEpoch | undefined {
  const [, shardId, epoch] = /^(\S+) (?:\S+ \S+:holders \d+ )?(\d{1,16})(?: |$)/.exec(text) ?? [];
  return shardId === undefined ? undefined : { shardId, epoch: Number(epoch) };
}
