// Finds the slot migrations because of which the chosen AOFs lack keys.
import { byteText } from "../../../../base/byte-text.ts";
import { slotOf } from "../../../../client/slots.ts";
import { UNFILLED } from "../../../../cluster/slot-table.ts";
import { crc32a } from "../../../../io/hash.ts";
import { AofError, AofScanner } from "../../../../log/aof-scanner.ts";
import { ReplyReader } from "../../../../resp/reply-reader.ts";
import type { AofHistory } from "./history.ts";
import { type AofCluster, myselfIn } from "./shards.ts";

/** At the time of `--until`, the keys of a slot that has moved since were on a node that may have left the cluster. */
export async function checkLaterImports(histories: readonly AofHistory[], gaps: string[]): Promise<void> {
  for (const history of histories) {
    const others = histories.filter((other) => other !== history);
    const slot = findSlotWithoutSource(history, others) ?? (await findKeyWithoutSource(history, others));
    if (slot !== undefined)
      gaps.push(
        `${history.aof.path} has imported slot ${slot} since that time. Add the AOF of the node that had the slot before. If it is there, the nodes' clocks differed: choose a time outside the migration.`,
      );
    else if (history.hasLaterDamage && (others.length > 0 || mayHaveImported(history)))
      gaps.push(
        `${history.aof.path} is damaged after that time, so it does not show whether slots have moved to its node since. Use the AOF of a replica.`,
      );
  }
}

/** A node that has never been in a cluster has no epoch. */
const mayHaveImported = ({ aof: { nodesConf }, hasMigration }: AofHistory): boolean =>
  hasMigration || (nodesConf?.currentEpoch ?? 0) > 0;

/** Compares the control records, which also cover a slot whose keys were deleted before it moved. */
function findSlotWithoutSource(target: AofHistory, others: readonly AofHistory[]): number | undefined {
  for (const slot of target.laterImports) if (!others.some(({ exports }) => exports.has(slot))) return slot;
  for (const [slot, sourceId] of target.laterKeyImports) {
    const isSource = ({ aof: { nodesConf }, keyExporters }: AofHistory): boolean =>
      keyExporters.has(sourceId) || (nodesConf !== undefined && myselfIn(nodesConf).id === sourceId);
    if (!others.some(isSource)) return slot;
  }
  return undefined;
}

/**
 * Compares the commands of MIGRATE, which every server logs: RESTORE-ASKING on the target, and then DEL on the source.
 * If the source has deleted a slot's first later key after its own cut, the same holds for the keys that followed.
 * Returns the slot of a key that no other AOF has deleted after its cut.
 */
async function findKeyWithoutSource(
  target: AofHistory,
  others: readonly AofHistory[],
): Promise<number | undefined> {
  if (!target.hasLaterMigratedKey) return undefined;
  const firstKeys = new Map<number, string>();
  await eachLaterCommand(target, "RESTORE-ASKING", ([key]) => {
    const slot = slotOf(key!, 0, key!.length);
    if (!firstKeys.has(slot)) firstKeys.set(slot, byteText(key!));
  });
  const unmatched = new Map(Array.from(firstKeys, ([slot, key]) => [key, slot]));
  for (const other of others)
    await eachLaterCommand(other, "DEL", (keys) => {
      for (const key of keys) unmatched.delete(byteText(key));
    });
  return unmatched.values().next().value;
}

/**
 * Visits the arguments of each command with this name after the time of `--until`. Stops at any damage, which
 * `checkLaterImports` reports.
 */
async function eachLaterCommand(
  { afterUntil, aof: { files } }: AofHistory,
  name: string,
  visit: (args: readonly Uint8Array[]) => void,
): Promise<void> {
  if (afterUntil === undefined) return;
  const reader = new ReplyReader();
  const scanner = new AofScanner(crc32a, (bytes) => {
    reader.feed(bytes);
    for (let words; (words = reader.nextRaw(() => {}) as Uint8Array[] | undefined);)
      if (words.length > 1 && byteText(words[0]!).toUpperCase() === name) visit(words.slice(1));
  });
  let skippedBytes = afterUntil.offset;
  try {
    for (const file of files.slice(files.indexOf(afterUntil.file)))
      for await (const chunk of file.chunks()) {
        scanner.feed(chunk.subarray(skippedBytes));
        skippedBytes = Math.max(0, skippedBytes - chunk.length);
      }
  } catch (error) {
    if (!(error instanceof AofError)) throw error;
  }
}

/** The target of an open slot has some of its keys. If it owns no slot, no other check misses its AOF. */
export function checkOpenSlots({ owners, shards }: AofCluster, gaps: string[]): void {
  const confs = shards.flatMap(({ aofs }) => aofs.flatMap(({ nodesConf }) => nodesConf ?? []));
  const knownIds = new Set([UNFILLED, ...owners, ...confs.map((conf) => myselfIn(conf).id)]);
  for (const { path, nodesConf } of shards.map(({ aofs }) => aofs[0]!)) {
    const open = nodesConf && [...myselfIn(nodesConf).migrating].find(([, id]) => !knownIds.has(id));
    if (open !== undefined)
      gaps.push(`${path} was migrating slot ${open[0]} to node ${open[1]}. Add the AOF of that node.`);
  }
}
