// Implements INFO: the fields that client libraries check on connecting, the masters' totals and their addresses.
import { lowerAscii } from "../../base/ascii.ts";
import { bytesOf, fromUnicode } from "../../base/byte-text.ts";
import { addressText } from "../../client/address.ts";
import { moduleFields } from "../../commands/server/built-in-modules.ts";
import { VERSION } from "../../config/version.ts";
import type { Args } from "../../engine/args.ts";
import { steadyMs } from "../../io/clock.ts";
import { processId } from "../../io/process.ts";
import { runtime } from "../../io/runtime.ts";
import { REDIS_VERSION } from "../../resp/redis-version.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { renderSections, type Section } from "../../resp/info-fields.ts";
import type { Reply } from "../../resp/reply.ts";
import { poolExpiryFields } from "../config/certificates.ts";
import { refusalOfEncoded } from "../connection/access/permissions.ts";
import type { ProxyClient } from "../connection/client.ts";
import { MasterInfos } from "../upstream/merged/master-infos.ts";
import { replyLater } from "./merged-commands.ts";
import type { ShardRouter } from "./router.ts";

const DAY_MS = 86_400_000;
const MERGED_SECTIONS = ["clients", "memory", "persistence", "stats", "cpu", "keyspace"];
const SUMMED_STATS =
  `total_commands_processed instantaneous_ops_per_sec total_net_input_bytes total_net_output_bytes
  instantaneous_input_kbps instantaneous_output_kbps expired_keys evicted_keys keyspace_hits keyspace_misses
  total_error_replies`.split(/\s+/);

const SELECT_ZERO = encodeRequest(["SELECT", 0]);

/** True if the client cannot leave the database of `redis_db`. Such a client takes that database for database 0. */
const isConfined = (client: ProxyClient): boolean =>
  client.pool.settings.database !== 0 && refusalOfEncoded(client, SELECT_ZERO) !== undefined;

/** @param masters undefined unless one of the `MERGED_SECTIONS` is requested */
export const proxySectionsOf = ({ pool, client }: ShardRouter, masters?: MasterInfos): readonly Section[] => [
  [
    "Server",
    [
      ["redis_version", REDIS_VERSION],
      ["slotmesh_version", VERSION],
      ["redis_mode", "standalone"],
      ["runtime", runtime],
      ["process_id", processId],
      ["tcp_port", pool.port],
      ["uptime_in_seconds", Math.floor((steadyMs() - pool.startedAtMs) / 1000)],
      ["uptime_in_days", Math.floor((steadyMs() - pool.startedAtMs) / DAY_MS)],
      ...poolExpiryFields(pool.settings),
    ],
  ],
  ["Clients", [["connected_clients", pool.clients.size], ...(masters?.sums("blocked_clients") ?? [])]],
  ["Memory", masters?.memory() ?? []],
  ["Persistence", [["loading", 0], ...(masters?.sums("rdb_changes_since_last_save", "rdb_saves") ?? [])]],
  [
    "Stats",
    [
      ["total_connections_received", pool.acceptedCount],
      ...(masters?.sums(...SUMMED_STATS) ?? []),
      ["unavailable_shards", masters?.missingCount ?? 0],
    ],
  ],
  ["Replication", [["role", "master"]]],
  ["CPU", masters?.sums("used_cpu_sys", "used_cpu_user") ?? []],
  ["Modules", moduleFields(pool.commands.modules)],
  ["Cluster", [["cluster_enabled", 0]]],
  // Tools such as `slotmesh import` take a database that this section does not list for empty.
  ...(masters?.missingCount === 0 && !isConfined(client) ? [["Keyspace", masters.keyspace()] as const] : []),
  [
    "Shards",
    pool.set.shards.map(({ name, address }, i) => {
      const addressLabel = address === undefined ? "?" : addressText(address);
      return [`shard${i}`, { name: fromUnicode(name), addr: fromUnicode(addressLabel) }];
    }),
  ],
];

/** Returns a function that is true for the names of the sections that an INFO request asks for. */
export function sectionFilterOf(args: Args): (name: string) => boolean {
  const requested = new Set<string>();
  for (let i = 1; i < args.count; i++) requested.add(lowerAscii(args.latin1(i)));
  const wantsAll =
    requested.size === 0 || ["all", "everything", "default"].some((word) => requested.has(word));
  return (name) => wantsAll || requested.has(name.toLowerCase());
}

export function info(router: ShardRouter, args: Args): void {
  const isWanted = sectionFilterOf(args);
  const write = (reply: Reply, masters?: MasterInfos): void =>
    reply.verbatim(
      "txt",
      bytesOf(renderSections(proxySectionsOf(router, masters).filter(([name]) => isWanted(name)))),
    );
  if (MERGED_SECTIONS.some(isWanted)) replyLater(router.client, MasterInfos.read(router.set), write);
  else router.client.reply(write);
}
