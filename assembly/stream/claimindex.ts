// Lets the host build a large group's time index (streamstore/claimorder.ts) in steps, before the group's first
// XREADGROUP CLAIM runs. Nothing here counts as an access to the key.
import { STEP_ITEMS } from "../keyspace/steps";
import { indexByTime, isTimeIndexComplete } from "../streamstore/claimorder";
import { findGroup } from "../streamstore/groups";
import { IdTree } from "../streamstore/idtree";
import { Group } from "../streamstore/stream";
import { Args } from "../wire/args";
import { peek, openedStream } from "./access";
import { readingGroup } from "./delivery";
import { GREATER, ReadOptions, isSingleChar, parseReadOptions } from "./read";

/**
 * Returns the argument index of the next key after `argument` for which the current XREADGROUP would index many IDs,
 * or 0 if there is none. Start with an `argument` of 0.
 */
export function nextKeyToIndex(argument: u32): u32 {
  if (argument == 0 && parseReadOptions(true) < 0) return 0;
  if (ReadOptions.minIdleMs < 0 || ReadOptions.groupAt == 0) return 0;
  const end = ReadOptions.keysAt + ReadOptions.keys;
  for (let at = max(argument + 1, ReadOptions.keysAt); at < end; at++) {
    if (!isSingleChar(at + ReadOptions.keys, GREATER)) return 0;
    const group = peek(Args.ptr(at), Args.length(at)) ? readingGroup() : 0;
    if (group == 0) return 0;
    if (!isTimeIndexComplete(group) && IdTree.count(Group.pending(group)) > STEP_ITEMS) return at;
  }
  return 0;
}

/** Returns the argument index of the group's name, after `nextKeyToIndex`. */
export function readGroupArgument(): u32 {
  return ReadOptions.groupAt;
}

/** Indexes the next pending IDs of a group. Returns true if more remain and memory has sufficed. */
export function indexPendingIds(key: usize, length: u32, name: usize, nameLength: u32): bool {
  const group = peek(key, length) ? findGroup(openedStream, name, nameLength) : 0;
  return group != 0 && indexByTime(openedStream, group, STEP_ITEMS) && !isTimeIndexComplete(group);
}
