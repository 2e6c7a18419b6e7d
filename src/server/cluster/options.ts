// Derives the options of the cluster state machine from the directives.
import type { ClusterOptions } from "../../cluster/options.ts";
import type { Config } from "../../config/config.ts";
import type { ClientAttributes } from "../../cluster/bus/message.ts";

/** Directives that the state machine's options depend on. */
export const OPTION_DIRECTIVES = [
  "port",
  "tls-port",
  "tls-replication",
  "cluster-announce-tls-port",
  "cluster-solo",
  "availability-zone",
  "cluster-manual-failover-timeout",
  "cluster-announce-client-ipv4",
  "cluster-announce-client-ipv6",
  "cluster-announce-client-port",
  "cluster-announce-client-tls-port",
  "cluster-node-timeout",
  "cluster-announce-ip",
  "cluster-announce-hostname",
  "cluster-announce-port",
  "cluster-announce-bus-port",
  "cluster-preferred-endpoint-type",
  "cluster-migration-barrier",
  "cluster-allow-replica-migration",
  "cluster-require-full-coverage",
  "cluster-replica-validity-factor",
  "cluster-replica-no-failover",
  "cluster-fast-fail",
  "cluster-write-acks",
  "async-replication",
  "cluster-allow-reads-when-down",
  "cluster-allow-pubsubshard-when-down",
  "repl-ping-replica-period",
] as const;

export function clusterOptionsOf(config: Config, busPort: number): ClusterOptions {
  const isTls = config.flag("tls-cluster");
  const announced = config.number("cluster-announce-port");
  const announcedTls = config.number("cluster-announce-tls-port");
  // As in Redis 7.0, cluster-announce-port alone replaces the TLS port of a TLS cluster.
  const announcesTlsFirst = isTls && announcedTls !== 0;
  return {
    isTls,
    replicatesOverTls: config.flag("tls-replication"),
    port: config.clusterPort,
    otherPort: config.number(isTls ? "port" : "tls-port"),
    busPort,
    announcePort: announcesTlsFirst ? announcedTls : announced,
    announceOtherPort: announcesTlsFirst ? announced : announcedTls,
    announceIp: config.text("cluster-announce-ip"),
    announceBusPort: config.number("cluster-announce-bus-port"),
    hostname: config.text("cluster-announce-hostname"),
    clientAttributes: clientAttributesOf(config),
    preferredEndpoint: config.value("cluster-preferred-endpoint-type"),
    nodeTimeoutMs: config.number("cluster-node-timeout"),
    manualFailoverTimeoutMs: config.number("cluster-manual-failover-timeout"),
    requireFullCoverage: config.flag("cluster-require-full-coverage"),
    migrationBarrier: config.number("cluster-migration-barrier"),
    allowReplicaMigration: config.flag("cluster-allow-replica-migration"),
    validityFactor: config.number("cluster-replica-validity-factor"),
    replicationPingPeriodSec: config.number("repl-ping-replica-period"),
    allowReadsWhenDown: config.flag("cluster-allow-reads-when-down"),
    allowPubsubShardWhenDown: config.flag("cluster-allow-pubsubshard-when-down"),
    fastFail: config.value("cluster-fast-fail"),
    writeAcks: config.number("cluster-write-acks"),
    isAsync: config.flag("async-replication"),
    noFailover: config.flag("cluster-replica-no-failover"),
    solo: config.flag("cluster-solo"),
  };
}

/** Returns the attributes that are set, or undefined if there are none. */
function clientAttributesOf(config: Config): ClientAttributes | undefined {
  const attributes: Required<ClientAttributes> = {
    availabilityZone: config.text("availability-zone"),
    clientIpv4: config.text("cluster-announce-client-ipv4"),
    clientIpv6: config.text("cluster-announce-client-ipv6"),
    clientPort: config.number("cluster-announce-client-port"),
    clientTlsPort: config.number("cluster-announce-client-tls-port"),
  };
  const set = Object.entries(attributes).filter(([, value]) => value !== "" && value !== 0);
  return set.length === 0 ? undefined : Object.fromEntries(set);
}
