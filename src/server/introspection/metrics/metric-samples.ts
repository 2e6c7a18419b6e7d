// The node's counters as Prometheus samples. They come from the same sources as INFO, never from its text.
import { toUnicode } from "../../../base/byte-text.ts";
import { clusterInfoFields } from "../../../cluster/requests/replies.ts";
import { type Field, safeFieldName, safeFieldValue } from "../../../resp/info-fields.ts";
import { type ReplicaStatus, replicaStatus } from "../../replication/replica-status.ts";
import type { Info } from "../info.ts";
import type { Parts } from "../parts.ts";
import { commandCounters, commandLatencies, databaseSizes, type SeriesParts } from "../sections/series.ts";
import type { Labels, Sample } from "./exposition.ts";
import { METRIC_NAMES } from "./names.ts";

interface SampleParts extends SeriesParts, Parts<"master" | "cluster" | "commandLogs" | "latencyMonitor"> {
  readonly info: Info;
}

type FieldValues = ReadonlyMap<string, Field[1]>;

const gauge = (name: string, value: number, labels: Labels = {}): Sample => ({
  name,
  value,
  labels,
  isCounter: false,
});
const counter = (name: string, value: number, labels: Labels): Sample => ({
  name,
  value,
  labels,
  isCounter: true,
});

/** Fields that become the labels of `instance_info`. */
const INSTANCE_LABELS = [
  "role",
  "redis_version",
  "redis_mode",
  "os",
  "maxmemory_policy",
  "tcp_port",
  "run_id",
  "process_id",
  "master_replid",
  "slotmesh_version",
];

/** Metric names of a replica's fields that are labelled with its master's address. */
const MASTER_LINK_METRICS = {
  master_link_status: "master_link_up",
  master_last_io_seconds_ago: "master_last_io_seconds_ago",
  master_sync_in_progress: "master_sync_in_progress",
  slave_repl_offset: "slave_repl_offset",
} as const;

/** Sections with one series per command, error code or database. Every other section has single values. */
const LABELLED_SECTIONS: Readonly<Record<string, (parts: SampleParts) => readonly Sample[]>> = {
  Commandstats: (parts) =>
    commandCounters(parts).flatMap(({ name: cmd, calls, us, rejected, failed }) => [
      counter("commands_total", calls, { cmd }),
      counter("commands_duration_seconds_total", us / 1e6, { cmd }),
      counter("commands_rejected_calls_total", rejected, { cmd }),
      counter("commands_failed_calls_total", failed, { cmd }),
    ]),
  Errorstats: ({ stats }) =>
    Array.from(stats.errors, ([code, count]) =>
      counter("errors_total", count, { err: toUnicode(safeFieldName(code)) }),
    ),
  Latencystats: (parts) =>
    commandLatencies(parts).flatMap(({ name: cmd, points }) =>
      points.map(({ percentile, us }) =>
        gauge("latency_percentiles_usec", us, { cmd, quantile: String(percentile) }),
      ),
    ),
  Keyspace: (parts) =>
    databaseSizes(parts).flatMap(({ database, keys, expires, averageTtlMs }) => {
      const labels = { db: `db${database}` };
      return [
        gauge("db_keys", keys, labels),
        gauge("db_keys_expiring", expires, labels),
        gauge("db_avg_ttl_seconds", Math.floor(averageTtlMs) / 1000, labels),
      ];
    }),
};

export function collectSamples(parts: SampleParts): readonly Sample[] {
  const { cluster, config, info, master } = parts;
  const clusterFields =
    cluster === undefined ? [] : clusterInfoFields(cluster.state, cluster.bus.linksOverLimit);
  const sections = info.read((name) => !(name in LABELLED_SECTIONS));
  const values: FieldValues = new Map([...sections.flatMap(([, fields]) => fields), ...clusterFields]);
  return [
    gauge("up", 1),
    gauge("instance_info", 1, labelsOf(values, INSTANCE_LABELS)),
    ...singleValues(values),
    gauge(
      "start_time_seconds",
      Math.floor(numberOf(values.get("server_time_usec")) / 1e6) - numberOf(values.get("uptime_in_seconds")),
    ),
    gauge("config_maxclients", config.number("maxclients")),
    gauge("config_maxmemory", config.number("maxmemory")),
    ...slowEventSamples(parts),
    ...masterLinkSamples(values),
    ...master.listedReplicas.map(replicaStatus).flatMap(replicaSamples),
    ...Object.entries(LABELLED_SECTIONS).flatMap(([name, read]) => (info.has(name) ? read(parts) : [])),
  ];
}

function singleValues(values: FieldValues): readonly Sample[] {
  return [...values].flatMap(([field, value]) => {
    const metric = METRIC_NAMES.get(field);
    if (metric === undefined) return [];
    return (metric.isCounter ? counter : gauge)(metric.name, numberOf(value), {});
  });
}

function masterLinkSamples(values: FieldValues): readonly Sample[] {
  if (!values.has("master_host")) return [];
  const labels = labelsOf(values, ["master_host", "master_port"]);
  return [
    gauge("slave_info", 1, { ...labels, read_only: labelOf(values.get("slave_read_only")) }),
    ...Object.entries(MASTER_LINK_METRICS).map(([field, name]) =>
      gauge(name, numberOf(values.get(field)), labels),
    ),
  ];
}

function slowEventSamples({ commandLogs: { slow }, latencyMonitor }: SampleParts): readonly Sample[] {
  const [newest] = slow.newest(1);
  return [
    gauge("slowlog_length", slow.length),
    gauge("slowlog_last_id", newest?.id ?? 0),
    gauge("last_slow_execution_duration_seconds", (newest?.value ?? 0) / 1e6),
    ...latencyMonitor.all.flatMap(({ event, samples }) => {
      const { atSeconds, ms } = samples.at(-1)!;
      const labels = { event_name: event };
      return [
        gauge("latency_spike_last", atSeconds, labels),
        gauge("latency_spike_duration_seconds", ms / 1000, labels),
      ];
    }),
  ];
}

function replicaSamples({ ip, port, state, offset, lag }: ReplicaStatus): readonly Sample[] {
  const labels = { slave_ip: ip, slave_port: String(port), slave_state: state };
  return [
    gauge("connected_slave_offset_bytes", offset, labels),
    gauge("connected_slave_lag_seconds", lag, labels),
  ];
}

const labelOf = (value: Field[1] = ""): string =>
  typeof value === "object" ? "" : toUnicode(safeFieldValue(value));

const labelsOf = (values: FieldValues, fields: readonly string[]): Labels =>
  Object.fromEntries(fields.map((field) => [field, labelOf(values.get(field))]));

/** A status word becomes 1 or 0. A field with fixed decimals, such as a ratio, is a numeric string. */
function numberOf(value: Field[1] | undefined): number {
  if (value === "ok" || value === "up") return 1;
  return value === "err" || value === "fail" || value === "down" ? 0 : Number(value);
}
