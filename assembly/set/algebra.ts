// Set intersection, union and difference, over the input sets in `Sets` (gather.ts).
//
// Result members are written to the reply (INTO_REPLY), added to a new set (INTO_SET) or only counted
// (INTO_NOTHING). The "current member" is the member that an iteration has just visited (see member.ts).
//
//   intersection   iterates over the smallest set and keeps the members that all other sets contain
//   union          adds all members to a new set, which removes duplicates
//   difference     either looks up each member of the first set in the other sets, or copies the first set
//                  and removes the members of the other sets, whichever is estimated to be cheaper
import { SetBuild } from "./build";
import { Sets } from "./gather";
import { replyMember } from "./member";
import { SetWalk } from "./walk";

export const INTO_REPLY: u32 = 0;
export const INTO_SET: u32 = 1;
export const INTO_NOTHING: u32 = 2;

/** Number of members that the last `intersect` or `subtractEach` produced. */
export let foundMembers: u32 = 0;

/** Sends the current member to the destination `to`. Returns false if out of memory. */
function emitMember(to: u32): bool {
  foundMembers++;
  if (to == INTO_REPLY) return replyMember();
  return to == INTO_NOTHING || SetBuild.add(true);
}

/**
 * Emits up to `limit` members that all sets contain. A limit of 0 means no limit. Returns false if out of
 * memory.
 */
export function intersect(to: u32, limit: u32): bool {
  foundMembers = 0;
  const smallest = Sets.smallest();
  if (smallest == 0) return true;
  Sets.prepareLookups(smallest);
  for (let position = SetWalk.first(smallest); position != 0; position = SetWalk.next(smallest, position)) {
    if (!isInAll(smallest)) continue;
    if (!emitMember(to)) return false;
    if (foundMembers == limit) break;
  }
  return true;
}

/** Returns true if every set other than `own` contains the current member. */
function isInAll(own: usize): bool {
  for (let i: u32 = 0; i < Sets.count(); i++) {
    if (Sets.at(i) != own && !Sets.has(i)) return false;
  }
  return true;
}

/** Adds the members of all sets to the set under construction, until it has `limit`. Returns false if out of memory. */
export function unite(limit: u32 = u32.MAX_VALUE): bool {
  for (let i: u32 = 0; i < Sets.count(); i++) {
    if (!addAll(Sets.at(i), limit)) return false;
  }
  return true;
}

function addAll(set: usize, limit: u32 = u32.MAX_VALUE): bool {
  if (set == 0) return true;
  const areNew = SetBuild.count() == 0;
  for (let position = SetWalk.first(set); position != 0; position = SetWalk.next(set, position)) {
    if (SetBuild.count() == limit) break;
    if (!SetBuild.add(areNew)) return false;
  }
  return true;
}

/** Returns true if `subtractEach` is estimated to be cheaper than `subtractAll`. */
export function isFirstSmall(): bool {
  return (<u64>Sets.size(0) * Sets.present()) >> 1 <= Sets.total();
}

/** Emits up to `limit` members of the first set that no other set contains. Returns false if out of memory. */
export function subtractEach(to: u32, limit: u32 = u32.MAX_VALUE): bool {
  foundMembers = 0;
  const first = Sets.at(0);
  if (first == 0) return true;
  Sets.prepareLookups(first);
  for (let position = SetWalk.first(first); position != 0; position = SetWalk.next(first, position)) {
    if (!isInOthers() && !emitMember(to)) return false;
    if (foundMembers == limit) break;
  }
  return true;
}

/** Returns true if any set other than the first contains the current member. */
function isInOthers(): bool {
  for (let i: u32 = 1; i < Sets.count(); i++) {
    if (Sets.at(i) != 0 && Sets.has(i)) return true;
  }
  return false;
}

/**
 * Copies the first set into the set under construction, then removes the members of the other sets. Returns
 * false if out of memory.
 */
export function subtractAll(): bool {
  if (Sets.at(0) == 0) return true;
  if (!addAll(Sets.at(0))) return false;
  for (let i: u32 = 1; i < Sets.count() && SetBuild.count() != 0; i++) {
    const set = Sets.at(i);
    if (set == 0) continue;
    for (let position = SetWalk.first(set); position != 0; position = SetWalk.next(set, position))
      SetBuild.remove();
  }
  return true;
}
