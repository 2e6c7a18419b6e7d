// SORT looks up its BY and GET patterns on the shard of its key, where a key of another shard appears to be missing.
// A cluster node refuses such patterns itself. For independent shards, the proxy finds them.
import { bytesOf } from "../../base/byte-text.ts";
import { readSort } from "../../commands/sort/request.ts";
import type { Row } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import type { SortKeyPattern } from "../../engine/keyspace/values.ts";
import { ReplyError } from "../../resp/errors.ts";
import { hasSortPatterns } from "../connection/access/permissions.ts";
import type { ShardSet } from "../upstream/shard-set.ts";

/** Returns true if the current request has a pattern that no hash tag confines to the partition. */
export function hasUnconfinedPatterns(set: ShardSet, args: Args, row: Row, partition: number): boolean {
  if (set.redirects !== undefined || !hasSortPatterns(row)) return false;
  const [open, close] = bytesOf(set.settings.spread.hashTag);
  const isConfined = ({ ptr, star, arrow }: SortKeyPattern): boolean => {
    if (open === undefined || close === undefined) return false;
    const prefix = args.buffer.subarray(ptr, ptr + star);
    const part = prefix.includes(open) ? prefix : args.buffer.subarray(ptr + star + 1, ptr + arrow);
    const at = part.indexOf(open);
    return (
      at >= 0 && part.indexOf(close, at + 1) > at + 1 && set.partitionOf(part, 0, part.length) === partition
    );
  };
  try {
    const { by, gets, isUnsorted } = readSort(args, row.command.flags.includes("write"), () => {});
    const patterns = isUnsorted ? gets : [by, ...gets];
    return patterns.some((pattern) => typeof pattern === "object" && !isConfined(pattern));
  } catch (error) {
    if (error instanceof ReplyError) return false; // the shard replies with the error
    throw error;
  }
}
