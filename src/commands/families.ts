// Builds the command table from all command families (groups of related commands). This is the only list of
// families.
import { aclFamily } from "./acl/rows.ts";
import { bitmaps } from "./bitmap/rows.ts";
import { bloomFilters } from "./bloom/rows.ts";
import { clusterFamily, trimSlotsFamily } from "./cluster/rows.ts";
import { commandFamily } from "./command/rows.ts";
import { connectionFamily } from "./connection/rows.ts";
import { countMinSketches } from "./count-min/rows.ts";
import { cuckooFilters } from "./cuckoo/rows.ts";
import type { Family } from "./family.ts";
import { databases, dumpFamily, generic, migrateFamily, migrationFamily } from "./generic/rows.ts";
import { geospatial } from "./geo/rows.ts";
import { hashes } from "./hash/rows.ts";
import { hyperLogLogs } from "./hyperloglog/rows.ts";
import { jsonDocuments } from "./json/rows.ts";
import { blockingLists, lists } from "./list/rows.ts";
import { pubsubFamily } from "./pubsub/rows.ts";
import { replicationFamily, waitFamily } from "./replication/rows.ts";
import { functionFamily } from "./scripting/function-rows.ts";
import { scriptFamily } from "./scripting/rows.ts";
import { searchFamily } from "./search/rows.ts";
import { serverFamily } from "./server/rows.ts";
import { timeSeries } from "./series/rows.ts";
import { sets } from "./set/rows.ts";
import { sorting } from "./sort/rows.ts";
import { streams } from "./stream/rows.ts";
import { strings } from "./string/rows.ts";
import { suggestions } from "./suggestions/rows.ts";
import { tDigests } from "./t-digest/rows.ts";
import { CommandTable } from "./table.ts";
import { topKSketches } from "./top-k/rows.ts";
import { transactionsFamily } from "./transactions/rows.ts";
import { vectorSets } from "./vectorset/rows.ts";
import { blockingSortedSets, sortedSets } from "./zset/rows.ts";

export const families: readonly Family[] = [
  strings,
  bitmaps,
  hyperLogLogs,
  hashes,
  lists,
  sortedSets,
  geospatial,
  sets,
  streams,
  generic,
  sorting,
  databases,
  clusterFamily,
  trimSlotsFamily,
  commandFamily,
  dumpFamily,
  migrationFamily,
  migrateFamily,
  replicationFamily,
  waitFamily,
  connectionFamily,
  pubsubFamily,
  serverFamily,
  transactionsFamily,
  functionFamily,
  scriptFamily,
  blockingLists,
  blockingSortedSets,
  aclFamily,
  bloomFilters,
  cuckooFilters,
  countMinSketches,
  topKSketches,
  tDigests,
  jsonDocuments,
  searchFamily,
  suggestions,
  timeSeries,
  vectorSets,
];

/** The server's command table. It is built once and is immutable. */
export const commandTable = new CommandTable(families);
