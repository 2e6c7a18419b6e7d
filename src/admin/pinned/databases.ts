// Finds out from INFO whether a node has pinned databases, and where each of them lives.
import type { SlotRange } from "../../base/slot-bitmap.ts";
import { ignoreErrorReply } from "../../client/errors.ts";
import { readInfo, type Requester } from "../../client/info.ts";
import { PINNED_DATABASES_FIELD, PINNED_SLOTS, pinnedDatabaseOf } from "../../engine/pinned-slots.ts";
import { type Info, keyCountsIn, numberIn } from "../../resp/info-fields.ts";
import type { DatabaseLocation } from "./location.ts";

export const PINNED_DIRECTIVE = "cluster-pinned-databases";
export const ENABLE_PINNING = `slotmesh config set ${PINNED_DIRECTIVE} yes`;
export const PINNING_REMEDY = `All nodes must run slotmesh, with the same 'databases'. Then run: ${ENABLE_PINNING}`;

/** Returns 0 unless the directive is on. */
export const highestPinnedIn = (info: Info | undefined): number => numberIn(info, PINNED_DATABASES_FIELD);

export const isPinning = (info: Info | undefined): boolean => highestPinnedIn(info) > 0;

/** Returns the setting that a node lacks to store the pinned databases up to `highest`. */
export function missingSetting(info: Info | undefined, highest: number): string | undefined {
  if (info === undefined || highestPinnedIn(info) >= highest) return undefined;
  return isPinning(info) ? `databases ${highest + 1}` : `${PINNED_DIRECTIVE} yes`;
}

/** Reads the sections of INFO that this file uses. Returns undefined if the node denies INFO. */
export const readPinnedInfo = (node: Requester): Promise<Info | undefined> =>
  readInfo(node, "cluster", "keyspace", "search").catch(ignoreErrorReply);

/** Returns the key count of each pinned database of which the node has keys. */
export const pinnedKeysIn = (info: Info | undefined): ReadonlyMap<number, number> =>
  new Map([...keyCountsIn(info)].filter(([database]) => database > 0 && database <= highestPinnedIn(info)));

/** Returns the pinned databases of which the node has search indexes. */
export const indexedPinnedIn = (info: Info | undefined): number[] =>
  (info?.get("search_index_databases")?.split(",") ?? [])
    .map(Number)
    .filter((database) => database > 0 && database <= highestPinnedIn(info));

/** Returns the number of keys that COUNTKEYSINSLOT omits in database 0. */
export function pinnedKeysInSlot(info: Info | undefined, slot: number): number {
  const database = pinnedDatabaseOf(slot);
  return database === undefined ? 0 : (pinnedKeysIn(info).get(database) ?? 0);
}

/** Returns the databases up to `highest` that belong to these slots. */
export const databasesIn = (slots: readonly SlotRange[], highest = PINNED_SLOTS.length): number[] =>
  PINNED_SLOTS.slice(0, highest).flatMap((slot, i) =>
    slots.some(({ start, end }) => start <= slot && slot <= end) ? i + 1 : [],
  );

interface DescribedNode {
  readonly id: string;
  readonly slots: readonly SlotRange[];
  readonly info?: Info | undefined;
}

/** Returns undefined if no node has the directive. Omits a database whose slot has no owner. */
export function locateDatabases(nodes: readonly DescribedNode[]): DatabaseLocation[] | undefined {
  const highest = Math.max(0, ...nodes.map(({ info }) => highestPinnedIn(info)));
  if (highest === 0) return undefined;
  const locations = nodes.flatMap(({ id, slots, info }) =>
    databasesIn(slots, highest).map((database) => ({
      database,
      slot: PINNED_SLOTS[database - 1]!,
      masterId: id,
      keys: isPinning(info) ? (pinnedKeysIn(info).get(database) ?? 0) : undefined,
    })),
  );
  return locations.toSorted((a, b) => a.database - b.database);
}
