// Detects a race between `redis-cli --cluster fix` (`fix` below) and gossip, and reruns the affected test
// case.
//
// If several nodes have keys of a slot that is being migrated, `fix` first makes one node the owner. It then
// sets the slot to IMPORTING on the other nodes and moves their keys to the owner. The new owner's heartbeat
// can reach those nodes between the two steps, especially on a busy machine. A redis-server then deletes its
// keys of the slot before `fix` can move them, while slotmesh keeps them. The race can also make `fix` abort.
// A run with this race cannot be compared with a run without it. cases.ts has separate cases that force this
// order of events.
import type { Tag } from "./tags.ts";

/**
 * Maps a key's suffix (its name after the hash tag) to a space-separated list of `nodeName:valueDigest`, with
 * one entry for each master that has the key.
 */
export type KeyLocations = Readonly<Record<string, string>>;

/**
 * Returns the names of the nodes that deleted keys on their own while `fix` ran. A node qualifies if some
 * keys that only this node had are now missing, and `fix` left at least that many of the node's keys unmoved.
 * A key that `fix` moved and that was lost later does not count.
 * @param output the output of `fix`, which has one dot for each moved key
 */
export function deletersOf(before: KeyLocations, after: KeyLocations, output: string): string[] {
  const keys = Object.entries(before).map(([suffix, places]) => ({ suffix, names: namesIn(places) }));
  const nodeNames = new Set(keys.flatMap(({ names }) => names));
  return [...nodeNames].filter((name) => {
    const had = keys.filter(({ names }) => names.includes(name));
    const lost = had.filter(({ suffix, names }) => names.length === 1 && !(suffix in after));
    return lost.length > 0 && lost.length <= had.length - countMoved(name, output);
  });
}

/**
 * Returns true if `fix` aborted because of the race. In that case DELSLOTS failed on a node because the slot
 * was unassigned there. redis-cli normally ignores this error after confirming that the slot has no owner,
 * but the node had learned of the new owner by then.
 * @param output the output of `fix`
 */
export function gaveUp(output: string): boolean {
  return /^ERR Slot \d+ is already unassigned$/m.test(output);
}

function namesIn(places: string): string[] {
  return places.split(" ").map((place) => place.split(":")[0]!);
}

function countMoved(from: string, output: string): number {
  const moves = output.matchAll(/Moving slot \d+ from (\w+) to \w+: (\.*)/g);
  return [...moves].reduce((sum, [, name, dots = ""]) => sum + (name === from ? dots.length : 0), 0);
}

/** Maximum number of runs of one case. */
export const ATTEMPTS = 5;

/**
 * Runs a case, and reruns it with a fresh slot while the race occurs in any of the clusters.
 * @param tags one hash tag for each attempt
 */
export async function retryOnGossipRace<T extends { readonly hadGossipRace: boolean }>(
  tags: readonly Tag[],
  attempt: (tag: Tag) => Promise<readonly T[]>,
): Promise<readonly T[]> {
  for (let i = 0; ; i++) {
    const ended = await attempt(tags[i]!);
    if (i === ATTEMPTS - 1 || !ended.some(({ hadGossipRace }) => hadGossipRace)) return ended;
  }
}
