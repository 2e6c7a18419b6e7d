// The INFO sections with one line per command, error code or database. The metrics read the same data.
import type { Administration } from "../../../commands/administration.ts";
import type { Stats } from "../../base/stats.ts";
import { ratio, type Sections } from "../info.ts";
import type { Parts } from "../parts.ts";

export type SeriesParts = Parts<"config" | "table" | "stats" | "keys">;

interface CommandCounters {
  readonly id: number;
  readonly name: string;
  readonly calls: number;
  readonly us: number;
  readonly rejected: number;
  readonly failed: number;
}

interface CommandLatency {
  readonly name: string;
  readonly points: readonly { readonly percentile: number; readonly us: number }[];
}

type DatabaseSize = Readonly<Record<"database" | "keys" | "expires" | "averageTtlMs", number>>;

export function seriesSections(
  parts: SeriesParts & Parts<"commandLogs">,
): Sections<"Commandstats" | "Errorstats" | "Latencystats" | "Keyspace"> {
  return {
    Commandstats: () =>
      commandCounters(parts).map(({ id, name, calls, us, rejected, failed }) => [
        `cmdstat_${name}`,
        {
          calls,
          usec: us,
          usec_per_call: ratio(us, calls),
          rejected_calls: rejected,
          failed_calls: failed,
          ...slowLogAttributes(parts, id),
        },
      ]),
    Errorstats: () =>
      Array.from(parts.stats.errors, ([code, count]) => [`errorstat_${code}`, { count }] as const).toSorted(
        ([a], [b]) => (a < b ? -1 : 1),
      ),
    Latencystats: () =>
      commandLatencies(parts).map(({ name, points }) => [
        `latency_percentiles_usec_${name}`,
        // A string instead of attributes, because the same percentile may be configured twice.
        points.map(({ percentile, us }) => `p${percentile}=${us.toFixed(3)}`).join(","),
      ]),
    Keyspace: () =>
      databaseSizes(parts).map(({ database, keys, expires, averageTtlMs }) => [
        `db${database}`,
        {
          keys,
          expires,
          avg_ttl: Math.floor(averageTtlMs),
          subexpiry: parts.keys.expiry.expiringHashes(database),
        },
      ]),
  };
}

function slowLogAttributes(
  { commandLogs }: Parts<"commandLogs">,
  id: number,
): Record<string, string | number> {
  const slow = commandLogs.slow.totalsByCommand.get(id);
  if (slow === undefined) return {};
  return {
    slowlog_count: slow.count,
    slowlog_time_ms_sum: ratio(slow.sum, 1000),
    slowlog_time_ms_max: ratio(slow.max, 1000),
  };
}

/** Returns the commands that were called or rejected since the last reset. */
export function commandCounters({ stats, table }: SeriesParts): readonly CommandCounters[] {
  return table.rows
    .filter(({ id }) => stats.calls[id] || stats.rejected[id] || stats.failed[id])
    .map(({ id, fullName }) => ({
      id,
      name: fullName,
      calls: stats.calls[id] ?? 0,
      us: Math.floor(stats.us[id] ?? 0),
      rejected: stats.rejected[id] ?? 0,
      failed: stats.failed[id] ?? 0,
    }));
}

/** Returns each command's latency at the configured percentiles, rounded to a nanosecond. */
export function commandLatencies({ stats, table, config }: SeriesParts): readonly CommandLatency[] {
  if (!config.flag("latency-tracking")) return [];
  const percentiles = config.value("latency-tracking-info-percentiles");
  return table.rows.flatMap(({ id, fullName }) => {
    const histogram = stats.latency[id];
    if (histogram === undefined) return [];
    const usAt = (percentile: number): number => Math.round(histogram.percentile(percentile)) / 1000;
    return {
      name: fullName,
      points: percentiles.map((percentile) => ({ percentile, us: usAt(percentile) })),
    };
  });
}

export function latencyOf(stats: Stats, id: number): ReturnType<Administration["latencyOf"]> {
  const times = stats.latency[id];
  return times === undefined || times.count === 0
    ? undefined
    : { calls: times.count, upTo: times.cumulative() };
}

/** Returns the databases that contain keys. */
export function databaseSizes({ config, keys }: SeriesParts): readonly DatabaseSize[] {
  const sizes: DatabaseSize[] = [];
  for (let database = 0, count = config.number("databases"); database < count; database++) {
    const size = keys.databases.size(database);
    if (size === 0) continue;
    const { expiry } = keys;
    sizes.push({
      database,
      keys: size,
      expires: expiry.expiring(database),
      averageTtlMs: expiry.averageTtlMs(database),
    });
  }
  return sizes;
}
