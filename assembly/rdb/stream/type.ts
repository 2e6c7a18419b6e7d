// Chooses the RDB type of a stream. Type 19 lacks NACKed IDs, idempotent producers, and the active times of
// consumers.
import { nackedTotal } from "../../streamstore/claimorder";
import { groupTotal } from "../../streamstore/groups";
import { IdTree } from "../../streamstore/idtree";
import { Names } from "../../streamstore/names";
import { idempotentStreamTotal } from "../../streamstore/producers";
import { Consumer, Group, Stream } from "../../streamstore/stream";
import {
  RDB_TYPE_STREAM_2,
  RDB_TYPE_STREAM_3,
  RDB_TYPE_STREAM_4,
  RDB_TYPE_STREAM_5,
  RDB_VERSION,
  RDB_VERSION_NEWEST,
  RDB_VERSION_PRODUCERS,
  RDB_VERSION_SHARED,
} from "../format";
import { readerVersion } from "../write";

/**
 * Returns an RDB version that stores all streams exactly. Streams can also be written for any older reader,
 * without losing an entry or a pending ID (see out.ts).
 */
export function rdbVersionForStreams(): u32 {
  if (nackedTotal != 0) return RDB_VERSION_NEWEST;
  if (idempotentStreamTotal != 0) return RDB_VERSION_PRODUCERS;
  return groupTotal != 0 ? RDB_VERSION_SHARED : RDB_VERSION;
}

/** Returns the oldest type that stores as much of the stream as `readerVersion` allows. */
export function rdbTypeOfStream(stream: usize): u32 {
  const keepsActiveTimes = readerVersion >= <u32>RDB_VERSION_SHARED;
  const groups = Stream.groups(stream);
  let type: u32 = RDB_TYPE_STREAM_2;
  for (let i: u32 = 0; i < Names.count(groups); i++) {
    const group = Names.at(groups, i);
    if (readerVersion == RDB_VERSION_NEWEST && IdTree.count(Group.nacked(group)) != 0)
      return RDB_TYPE_STREAM_5;
    if (keepsActiveTimes && needsActiveTimes(group)) type = RDB_TYPE_STREAM_3;
  }
  const readsProducers = readerVersion == RDB_VERSION_PRODUCERS || readerVersion == RDB_VERSION_NEWEST;
  return readsProducers && Stream.idempotence(stream) != 0 ? RDB_TYPE_STREAM_4 : type;
}

/** A loader of type 19 takes each consumer's seen time as its active time. */
function needsActiveTimes(group: usize): bool {
  const consumers = Group.consumers(group);
  for (let i: u32 = 0; i < Names.count(consumers); i++) {
    const consumer = Names.at(consumers, i);
    if (Consumer.activeAt(consumer) != Consumer.seenAt(consumer)) return true;
  }
  return false;
}
