// Finds the databases of a live server that have keys, also for a user who may not run INFO.
import { ignoreRefused } from "../../../client/errors.ts";
import { readKeyCounts } from "../../../client/info.ts";
import type { CommandLink } from "../../../client/command-link.ts";
import { isError, isRefusal } from "../../../client/replies.ts";
import type { RawReply } from "../../../resp/reply-reader.ts";
import { databaseSlot, type SlotLayout } from "../../key-slots.ts";

/** The number of databases that one pipeline probes. It covers the default of 16, and the first invalid index. */
const PROBED_DATABASES = 17;

export interface Databases {
  /** The number of keys in each database that may have keys. Undefined if the user may not count them. */
  readonly keys: ReadonlyMap<number, number | undefined>;
  /** False if the user may run neither INFO nor SELECT, so that further databases may have keys. */
  readonly isComplete: boolean;
}

/**
 * Returns true for the reply to DBSIZE in a pinned database that has no keys for clients on this node. TRYAGAIN means
 * that the slot is migrating key by key, and NOREPLICAS that a replica lacks the directive. Both need an empty database.
 */
export const isUnserved = (reply: RawReply | undefined): boolean =>
  isError(reply) && /^(MOVED |TRYAGAIN |NOREPLICAS |CLUSTERDOWN Hash slot not served)/.test(reply.message);

/** Removes the pinned databases that have left the node. It asks the node, because a target may be resharded. */
export async function withoutUnserved<T>(
  link: CommandLink,
  layout: SlotLayout,
  keys: ReadonlyMap<number, T>,
): Promise<ReadonlyMap<number, T>> {
  const served = new Map(keys);
  for (const database of keys.keys()) {
    if (databaseSlot(layout, database) === undefined) continue;
    const [, size] = await link.pipeline([["SELECT", database], ["DBSIZE"], ["SELECT", 0]]);
    if (isUnserved(size)) served.delete(database);
  }
  return served;
}

export async function readDatabases(link: CommandLink): Promise<Databases> {
  const keys = await readKeyCounts(link).catch(ignoreRefused);
  return keys === undefined ? await probeDatabases(link) : { keys, isComplete: true };
}

async function probeDatabases(link: CommandLink): Promise<Databases> {
  const keys = new Map<number, number | undefined>();
  for (let first = 0; ; first += PROBED_DATABASES) {
    const numbers = Array.from({ length: PROBED_DATABASES }, (_, i) => first + i);
    const probes = numbers.flatMap((database) => [["SELECT", database], ["DBSIZE"]]);
    const replies = await link.pipeline([...probes, ["SELECT", 0]]);
    let isDenied = false;
    for (const [i, database] of numbers.entries()) {
      const [selected, size] = [replies[2 * i], replies[2 * i + 1]];
      if (database > 0 && isError(selected)) {
        if (/out of range|invalid DB index|cluster mode/i.test(selected.message))
          return { keys, isComplete: !isDenied };
        isDenied = true;
      } else if (database > 0 && isUnserved(size)) continue;
      else if (isRefusal(size)) keys.set(database, undefined);
      else if (link.checked("DBSIZE", size) !== 0) keys.set(database, Number(size));
    }
    if (isDenied) return { keys, isComplete: false };
  }
}
