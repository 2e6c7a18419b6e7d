// Parses and validates the command line of `slotmesh cluster`: the command's own flags, and the directives
// that every node is started with.
import { BUS_OFFSET } from "../../cluster/options.ts";
import type { EngineBuild } from "../../engine/binary.ts";
import { absolute } from "../../io/disk.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { impliedSourceAddress, reachableHost } from "../../local-cluster/node-address.ts";
import { PINNED_DIRECTIVE, wasPinned } from "../../local-cluster/pinned-marker.ts";
import { OwnFlags } from "../command-line/own-flags.ts";
import { readTokens, type TokenEntry } from "../rest/tokens.ts";
import { flagsOf } from "./node-flags.ts";
import { metricsPortsOf, type RequiredPort } from "./ports.ts";
import { checkSharing, readDirectives, type TlsPlan } from "./shared-directives.ts";
import { findStrayData } from "./stray-data.ts";

/** Default distance between the first server's port and the first sentinel's port, as with 6379 and 26379. */
const SENTINEL_OFFSET = 20_000;

export interface ClusterPlan {
  /** Empty in cluster mode. With sentinels, the masters and replicas run with cluster mode disabled. */
  readonly sentinelPorts: readonly number[];
  readonly masters: number;
  /** Number of replicas per master. */
  readonly replicas: number;
  /** Ports of all masters and replicas, ascending, masters first. */
  readonly ports: readonly number[];
  /** In the order of `ports`. Empty without `metrics-port`. */
  readonly metricsPorts: readonly RequiredPort[];
  /** Directory for the nodes' files. Undefined means a temporary directory. */
  readonly dir: string | undefined;
  /** Absolute path of the configuration file all nodes share, if there is one. */
  readonly file: string | undefined;
  /**
   * Flags passed to every node's `slotmesh server`, except the port and directory. Each entry is a single
   * ASCII command-line argument that contains a flag and its values, such as `--cluster-enabled yes`.
   */
  readonly directives: readonly string[];
  readonly engine: EngineBuild;
  /** True if `--json` was given. */
  readonly isJson: boolean;
  readonly hasDashboard: boolean;
  /** True if the nodes have pinned databases. */
  readonly isPinned: boolean;
  readonly proxyPort: number | undefined;
  /** Undefined without `--rest`. Port 0 stands for a free port. */
  readonly rest: { readonly port: number; readonly tokens: readonly TokenEntry[] } | undefined;
  /** The host at which the nodes are reached. */
  readonly host: string;
  /** True if the shared configuration sets `masterauth`. */
  readonly hasMasterAuth: boolean;
  /** Undefined without TLS. */
  readonly tls: TlsPlan | undefined;
  /** The nodes' `cluster-node-timeout`. */
  readonly nodeTimeoutMs: number;
  readonly warnings: readonly string[];
}

/**
 * Returns the cluster to start. Throws a StartError if the command line or the configuration is invalid.
 * @param args the arguments after `cluster`, as byte strings (one character per byte)
 */
export function planCluster(args: readonly string[]): ClusterPlan {
  const own = new OwnFlags("cluster", args);
  const sentinels = own.count("sentinels", 0, 0);
  const isCluster = sentinels === 0;
  if (!isCluster && own.has("proxy-port"))
    throw own.error("--proxy-port needs cluster mode: with --sentinels, run slotmesh proxy");
  const masters = own.count("masters", isCluster ? 3 : 1, 1);
  const replicas = own.count("replicas", 1, 0);
  const firstPort = own.count("port", isCluster ? 8001 : 6379, 1);
  const nodes = masters * (1 + replicas);
  const lastPort = firstPort + nodes - 1;
  const sentinelPorts = isCluster ? [] : portsOfSentinels(own, firstPort, lastPort, sentinels);
  if (isCluster && lastPort + BUS_OFFSET > 65535) {
    throw new StartError(
      `${nodes} nodes starting at port ${firstPort} need bus ports up to ${lastPort + BUS_OFFSET}; the highest is 65535`,
    );
  }
  const { config, directives, engine, tls, given } = readDirectives("cluster", own.rest, firstPort, {
    isCluster,
    hasTlsFlag: own.has("tls"),
  });
  directives.push(`--cluster-enabled ${isCluster ? "yes" : "no"}`);
  // A temporary directory is removed on exit, so snapshots and fsync would be useless. The AOF restores a killed node.
  if (!own.has("dir")) {
    if (config.isDefault("save")) directives.push('--save ""', `--appendonly ${config.text("appendonly")}`);
    if (!given.has("appendfsync")) directives.push("--appendfsync no");
  }
  // The warm-up costs each node seconds of CPU time, which a development machine would not gain back.
  if (!given.has("warm-up")) directives.push("--warm-up no");
  const source = impliedSourceAddress(config);
  if (source !== undefined) directives.push(...flagsOf({ "bind-source-addr": source }));
  const ports = Array.from({ length: nodes }, (_, i) => firstPort + i);
  const dir = own.text("dir");
  const staysPinned =
    isCluster && dir !== undefined && !given.has(PINNED_DIRECTIVE) && wasPinned(absolute(dir));
  if (staysPinned) directives.push(`--${PINNED_DIRECTIVE} yes`);
  return {
    sentinelPorts,
    masters,
    replicas,
    ports,
    metricsPorts: metricsPortsOf(config, ports),
    dir,
    file: config.file,
    directives,
    engine,
    isJson: own.has("json"),
    hasDashboard: own.has("dashboard"),
    isPinned: staysPinned || config.flag(PINNED_DIRECTIVE),
    proxyPort: own.count("proxy-port", undefined, 1),
    rest: planRest(own),
    host: reachableHost(config),
    hasMasterAuth: config.text("masterauth") !== "",
    tls,
    nodeTimeoutMs: config.number("cluster-node-timeout"),
    warnings: [
      ...checkSharing(config, nodes, isCluster),
      ...(dir === undefined ? [] : findStrayData(config, absolute(dir))),
    ],
  };
}

function planRest(own: OwnFlags<"cluster">): ClusterPlan["rest"] {
  if (own.has("rest"))
    return { port: own.count("rest-port", 0, 0), tokens: readTokens(own.text("rest-token-file")) };
  const unused = (["rest-port", "rest-token-file"] as const).find((flag) => own.has(flag));
  if (unused !== undefined) throw own.error(`--${unused} needs --rest`);
  return undefined;
}

function portsOfSentinels(
  own: OwnFlags<"cluster">,
  firstPort: number,
  lastPort: number,
  sentinels: number,
): readonly number[] {
  const first = own.count("sentinel-port", firstPort + SENTINEL_OFFSET, 1);
  const last = first + sentinels - 1;
  if (last > 65535)
    throw new StartError(
      `${sentinels} sentinels starting at port ${first} need ports up to ${last}; the highest is 65535`,
    );
  if (first <= lastPort && last >= firstPort)
    throw new StartError("the ports of servers and sentinels overlap: choose others with --sentinel-port");
  return Array.from({ length: sentinels }, (_, i) => first + i);
}
