// Finds the partition of a request that must run on a single shard.
import { findKeys } from "../../commands/getkeys.ts";
import { KeyPositions } from "../../commands/key-finders.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import type { ReplyError } from "../../resp/errors.ts";

interface KeyRouter {
  partitionOfArg(index: number): number;
  /** Returns the CROSSSLOT error for keys in different partitions. */
  crossSlotError(subject: string): ReplyError;
}

const keys = new KeyPositions();

/** Returns 0 for a request without keys. Throws a CROSSSLOT ReplyError. */
export function commonPartition(table: CommandTable, id: number, args: Args, router: KeyRouter): number {
  // A malformed request is forwarded, so that a shard replies with the error.
  if (!findKeys(table, id, args, keys) || keys.count === 0) return 0;
  const partition = router.partitionOfArg(keys.position(0));
  for (let n = 1; n < keys.count; n++) {
    if (router.partitionOfArg(keys.position(n)) === partition) continue;
    const [first, other] = [0, n].map((nth) => args.latin1(keys.position(nth)).slice(0, 128));
    throw router.crossSlotError(`the keys '${first}' and '${other}'`);
  }
  return partition;
}
