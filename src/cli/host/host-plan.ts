// Parses and validates the command line of `slotmesh host`, and completes it from the machine's resources.
import { initialReplicas } from "../../admin/host/formation.ts";
import type { HostSettings } from "../../admin/host/host.ts";
import { countNodes, MIN_SHARE_BYTES, type Resources, shareOf } from "../../admin/host/sizing.ts";
import { parseAddress } from "../../admin/live-cluster.ts";
import { count } from "../../base/numbers.ts";
import { type Address, addressText } from "../../client/address.ts";
import { OperatorError } from "../../client/errors.ts";
import type { Config } from "../../config/config.ts";
import { parseMemory } from "../../config/kinds.ts";
import type { EngineBuild } from "../../engine/binary.ts";
import { absolute, listDirectory } from "../../io/disk.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { metricsPortsOf, requireDistinct, type RequiredPort, withBusPorts } from "../cluster/ports.ts";
import { checkSharing, readDirectives, type TlsPlan } from "../cluster/shared-directives.ts";
import { findStrayData } from "../cluster/stray-data.ts";
import { OwnFlags } from "../command-line/own-flags.ts";

const DEFAULT_PORT = 7000;
/** A list as a template engine prints it, such as `[a:7000,b:7000]`. The brackets of an IPv6 address do not match. */
const BRACKETED_LIST = /^\[(?![\da-f]*:[\da-f]*:[\w:.%-]*\])(.*)\]$/is;

export interface HostPlan extends Omit<HostSettings, "ip"> {
  /** An absolute path. */
  readonly dir: string;
  /** The configuration file and the directives, as arguments of `slotmesh server`. */
  readonly nodeArgs: readonly string[];
  /** The configuration that `nodeArgs` gives. */
  readonly config: Config;
  readonly tls: TlsPlan | undefined;
  readonly engine: EngineBuild;
  /** The memory of each node. */
  readonly shareBytes: number;
  readonly proxyPort: number | undefined;
  readonly httpPort: number | undefined;
  readonly isInsecure: boolean;
  readonly warnings: readonly string[];
}

/**
 * Throws a StartError if the command line or the configuration is invalid.
 * @param args the arguments after `host`, as byte strings (one character per byte)
 */
export function planHost(args: readonly string[], machine: Resources): HostPlan {
  const own = new OwnFlags("host", args);
  const port = own.count("port", DEFAULT_PORT, 1);
  const dirFlag = own.text("dir");
  if (dirFlag === undefined) throw own.error("--dir is required");
  const dir = absolute(dirFlag);
  const { config, engine, tls } = readDirectives("host", own.rest, port);
  if (tls?.hasCertificate === false)
    throw new StartError("TLS needs tls-cert-file, tls-key-file and tls-ca-cert-file");
  const peers = readPeers(own, port);
  const replicas = own.count("replicas", undefined, 0);
  const memoryBytes = readMemory(own) ?? machine.memoryBytes;
  const existing = countNodeDirectories(dir);
  const wanted = countNodes({ ...machine, memoryBytes }, initialReplicas({ replicas, peers }));
  const nodes = own.count("nodes", existing || wanted, 1);
  if (nodes < existing)
    throw new StartError(
      `${dir} contains ${existing} nodes, but --nodes is ${nodes}: drain the last nodes, then remove their directories`,
    );
  const shareBytes = shareOf(memoryBytes, nodes);
  if (shareBytes < MIN_SHARE_BYTES && config.isDefault("maxmemory"))
    throw new StartError(
      `${Math.floor(memoryBytes / 2 ** 20)} MiB is too little memory for ${count(nodes, "node")}: raise --memory, lower --nodes, or set maxmemory`,
    );
  const plan: HostPlan = {
    dir,
    ports: Array.from({ length: nodes }, (_, i) => port + i),
    peers,
    replicas,
    nodeArgs: own.rest,
    config,
    tls,
    engine,
    shareBytes,
    proxyPort: own.count("proxy-port", undefined, 1),
    httpPort: own.count("http-port", undefined, 1),
    isInsecure: own.has("insecure"),
    warnings: [...config.lineWarnings, ...checkSharing(config, nodes), ...findStrayData(config, dir, nodes)],
  };
  requireDistinct(portsOf(plan));
  return plan;
}

function countNodeDirectories(dir: string): number {
  return Math.max(0, ...listDirectory(dir).map((name) => Number(/^node-(\d{1,4})$/.exec(name)?.[1] ?? 0)));
}

function readPeers(own: OwnFlags<"host">, defaultPort: number): Address[] {
  const list = (own.text("peers") ?? "").trim().replace(BRACKETED_LIST, "$1");
  const words = list.split(/[,\s"']+/).filter(Boolean);
  // An empty list would make the host form a cluster of its own.
  if (own.has("peers") && words.length === 0) throw own.error("--peers needs a value");
  try {
    const peers = words.map((word) => parseAddress(/:\d+$/.test(word) ? word : `${word}:${defaultPort}`, ""));
    if (peers.some(({ host }) => !/^[\w.:%-]*[a-z.:][\w.:%-]*$/i.test(host)))
      throw new OperatorError("each peer must be a host name or an IP address, with an optional port");
    return [...new Map(peers.map((peer) => [addressText(peer), peer])).values()];
  } catch (error) {
    if (error instanceof OperatorError) throw own.error(`--peers: ${error.message}`);
    throw error;
  }
}

function readMemory(own: OwnFlags<"host">): number | undefined {
  const text = own.text("memory");
  if (text === undefined) return undefined;
  const bytes = Number(parseMemory(text) ?? 0);
  if (bytes === 0) throw own.error(`--memory must be a size such as 48gb, not '${text}'`);
  return bytes;
}

export function portsOf(plan: HostPlan): RequiredPort[] {
  const optional = (port: number | undefined, name: string): RequiredPort[] =>
    port === undefined ? [] : [{ port, what: `port ${port}, ${name},` }];
  return [
    ...withBusPorts(plan.ports),
    ...metricsPortsOf(plan.config, plan.ports),
    ...optional(plan.proxyPort, "the proxy port"),
    ...optional(plan.httpPort, "the HTTP port"),
  ];
}
