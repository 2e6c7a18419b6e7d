// The INFO sections about clients and other nodes.
import { steadyMs } from "../../../io/clock.ts";
import type { Field } from "../../../resp/info-fields.ts";
import { sentinelFields } from "../../../sentinel/commands/fields.ts";
import type { Sections } from "../info.ts";
import type { Parts } from "../parts.ts";
import { PINNED_DATABASES_FIELD } from "../../../engine/pinned-slots.ts";

interface PeerParts extends Parts<
  | "blockedClients"
  | "blocking"
  | "clients"
  | "cluster"
  | "config"
  | "pubsub"
  | "replication"
  | "sentinel"
  | "tracking"
> {
  readonly hold: { readonly isOutdated: boolean } | undefined;
  readonly transactions: {
    readonly watchedKeyCount: number;
    readonly watches: { readonly clientCount: number };
  };
}

export function peerSections(parts: PeerParts): Sections<"Clients" | "Replication" | "Cluster" | "Sentinel"> {
  const { cluster, config, replication, sentinel } = parts;
  return {
    Clients: () => clientFields(parts),
    Replication: (reader) => {
      const fields = replication.fields(reader);
      const at = fields.findIndex(([name]) => name === "slave_priority");
      return at < 0 ? fields : fields.toSpliced(at, 0, ...masterLinkFields(replication));
    },
    Cluster: () =>
      cluster === undefined
        ? [["cluster_enabled", 0]]
        : [
            ["cluster_enabled", 1],
            ["cluster_config_last_write_status", cluster.isSaved ? "ok" : "err"],
            ...(config.flag("cluster-pinned-databases")
              ? [[PINNED_DATABASES_FIELD, config.number("databases") - 1] as const]
              : []),
            ...(parts.hold?.isOutdated === true ? [["cluster_settings_outdated", 1] as const] : []),
          ],
    Sentinel: () => (sentinel === undefined ? [] : sentinelFields(sentinel.state, steadyMs())),
  };
}

function clientFields(parts: PeerParts): readonly Field[] {
  const { blockedClients, blocking, clients, cluster, config, pubsub, replication, tracking, transactions } =
    parts;
  const { active, largestInputBytes, largestOutputBytes } = clients.checks.totals();
  const { all, onDeletion } = blocking.keyCounts();
  return [
    ["connected_clients", clients.count - replication.master.replicas.length],
    ["cluster_connections", cluster?.bus.connectionCount ?? 0],
    ...(clients.bound.size > 0 ? [["bound_clients", clients.bound.size] as const] : []),
    ["maxclients", config.number("maxclients")],
    ["client_recent_max_input_buffer", largestInputBytes],
    ["client_recent_max_output_buffer", largestOutputBytes],
    ["blocked_clients", clients.waitingIds.size],
    ["tracking_clients", tracking.clientCount],
    ["pubsub_clients", pubsub.clientCount],
    ["watching_clients", transactions.watches.clientCount],
    ["clients_in_timeout_table", blockedClients.withTimeoutCount],
    ["active_clients", active],
    ["total_watched_keys", transactions.watchedKeyCount],
    ["total_blocking_keys", all],
    ["total_blocking_keys_on_nokey", onDeletion],
  ];
}

function masterLinkFields({ replica: { machine, link } }: Parts<"replica">): readonly Field[] {
  const fields: Field[] = [
    ["replica_full_sync_buffer_size", machine.bufferedBytes],
    ["replica_full_sync_buffer_peak", link.peakBufferedBytes],
    ["master_current_sync_attempts", link.currentAttempts],
    ["master_total_sync_attempts", link.totalAttempts],
  ];
  if (link.upSinceMs !== undefined)
    fields.push(["master_link_up_since_seconds", Math.floor((steadyMs() - link.upSinceMs) / 1000)]);
  fields.push(["total_disconnect_time_sec", Math.floor(link.downtimeMs(steadyMs()) / 1000)]);
  return fields;
}
