// The INFO sections about clients and other nodes.
import { steadyMs } from "../../../io/clock.ts";
import type { Field } from "../../../resp/info-fields.ts";
import { sentinelFields } from "../../../sentinel/commands/fields.ts";
import type { Sections } from "../info.ts";
import type { Parts } from "../parts.ts";
import { PINNED_DATABASES_FIELD } from "../../../engine/pinned-slots.ts";

type PeerParts = Parts<
  "config" | "clients" | "blockedClients" | "tracking" | "replication" | "cluster" | "sentinel"
> & { readonly hold: { readonly isOutdated: boolean } | undefined };

export function peerSections(parts: PeerParts): Sections<"Clients" | "Replication" | "Cluster" | "Sentinel"> {
  const { cluster, config, replication, sentinel } = parts;
  return {
    Clients: () => clientFields(parts),
    Replication: (reader) => replication.fields(reader),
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
  const { blockedClients, clients, cluster, config, replication, tracking } = parts;
  const { largestInputBytes, largestOutputBytes } = clients.checks.totals();
  return [
    ["connected_clients", clients.count - replication.master.replicas.length],
    ["cluster_connections", cluster?.bus.connectionCount ?? 0],
    ...(clients.bound.size > 0 ? [["bound_clients", clients.bound.size] as const] : []),
    ["maxclients", config.number("maxclients")],
    ["client_recent_max_input_buffer", largestInputBytes],
    ["client_recent_max_output_buffer", largestOutputBytes],
    ["blocked_clients", clients.waitingIds.size],
    ["tracking_clients", tracking.clientCount],
    ["clients_in_timeout_table", blockedClients.withTimeoutCount],
  ];
}
