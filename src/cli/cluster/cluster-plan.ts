// Parses and validates the command line of `slotmesh cluster`: the command's own flags, and the directives
// that every node is started with.
import { listenerDirectives } from "../../admin/local-tls.ts";
import { reachableHost } from "../../admin/node-address.ts";
import { BUS_OFFSET } from "../../cluster/options.ts";
import type { EngineBuild } from "../../engine/binary.ts";
import { DiskError } from "../../io/disk.ts";
import { toUnicode } from "../../resp/byte-text.ts";
import { argumentOf, readArguments } from "../../config/arguments.ts";
import { commandTable } from "../../commands/families.ts";
import { COMMANDS } from "../command-line/commands.ts";
import type { Config } from "../../config/config.ts";
import { renameCommands } from "../../config/renamed-commands.ts";
import { DIRECTIVES, findDirective, OTHER_LINES } from "../../config/directives.ts";
import { FatalConfigError } from "../../config/lines.ts";
import { suggestion } from "../../config/nearest.ts";
import { configure } from "../../config/start.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { flagsOf, sharedPathFlags, tlsFlags } from "./node-flags.ts";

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
  /** The host at which the nodes are reached. */
  readonly host: string;
  /** True if the shared configuration sets `masterauth`. */
  readonly hasMasterAuth: boolean;
  /** Undefined without TLS. `directives` has the flags of all TLS settings, including those from the file. */
  readonly tls: { readonly hasCertificate: boolean; readonly directives: readonly string[] } | undefined;
  /** The nodes' `cluster-node-timeout`. */
  readonly nodeTimeoutMs: number;
}

type OwnFlag = keyof typeof COMMANDS.cluster.flags;
const OWN_FLAGS = Object.keys(COMMANDS.cluster.flags) as OwnFlag[];

/** Directives that need a different value on each node, and therefore cannot be shared. */
const PER_NODE_DIRECTIVES = [
  "cluster-port",
  "cluster-announce-port",
  "cluster-announce-tls-port",
  "cluster-announce-bus-port",
  "pidfile",
  "unixsocket",
] as const;

/**
 * Directives that detach a node or make it report to a service manager. They are rejected, because the
 * `slotmesh cluster` process manages the nodes itself.
 */
const DETACHING_DIRECTIVES = ["daemonize", "supervised"] as const;
/** Commands that `slotmesh cluster` and the nodes send. `rename-command` must not rename them. */
const REQUIRED_COMMANDS = ["auth", "cluster", "info", "ping", "psync", "replconf"] as const;
/** Additional commands that sentinels send. */
const SENTINEL_COMMANDS = ["client", "config", "exec", "multi", "publish", "slaveof", "subscribe"] as const;

const SEE_HELP = "(see slotmesh cluster --help)";

/**
 * Returns the cluster to start. Throws a StartError if the command line or the configuration is invalid.
 * @param args the arguments after `cluster`, as byte strings (one character per byte)
 */
export function planCluster(args: readonly string[]): ClusterPlan {
  const { own, rest } = separate(args);
  const sentinels = readCount(own, "sentinels", 0, 0);
  const isCluster = sentinels === 0;
  const masters = readCount(own, "masters", isCluster ? 3 : 1, 1);
  const replicas = readCount(own, "replicas", 1, 0);
  const firstPort = readCount(own, "port", isCluster ? 8001 : 6379, 1);
  const nodes = masters * (1 + replicas);
  const lastPort = firstPort + nodes - 1;
  const sentinelPorts = isCluster ? [] : portsOfSentinels(own, firstPort, lastPort, sentinels);
  if (isCluster && lastPort + BUS_OFFSET > 65535) {
    throw new StartError(
      `${nodes} nodes starting at port ${firstPort} need bus ports up to ${lastPort + BUS_OFFSET}; the highest is 65535`,
    );
  }
  const { config, directives, engine, tls } = readDirectives(rest, firstPort, isCluster, own.has("tls"));
  directives.push(`--cluster-enabled ${isCluster ? "yes" : "no"}`);
  // With `cluster-solo yes`, a node serves every slot until it joins a cluster. Disable that: clients may
  // connect before the cluster is formed, and the node would accept keys of slots that other nodes will own.
  if (isCluster && config.isDefault("cluster-solo")) directives.push("--cluster-solo no");
  // A temporary directory is removed on exit, so snapshots would be useless.
  if (own.get("dir") === undefined && config.isDefault("save")) directives.push('--save ""');
  return {
    sentinelPorts,
    masters,
    replicas,
    ports: Array.from({ length: nodes }, (_, i) => firstPort + i),
    dir: toDirectory(own.get("dir")),
    file: config.file,
    directives,
    engine,
    isJson: own.has("json"),
    hasDashboard: own.has("dashboard"),
    host: reachableHost(config),
    hasMasterAuth: config.text("masterauth") !== "",
    tls,
    nodeTimeoutMs: config.number("cluster-node-timeout"),
  };
}

function portsOfSentinels(
  own: ReadonlyMap<OwnFlag, string>,
  firstPort: number,
  lastPort: number,
  sentinels: number,
): readonly number[] {
  const first = readCount(own, "sentinel-port", firstPort + SENTINEL_OFFSET, 1);
  const last = first + sentinels - 1;
  if (last > 65535)
    throw new StartError(
      `${sentinels} sentinels starting at port ${first} need ports up to ${last}; the highest is 65535`,
    );
  if (first <= lastPort && last >= firstPort)
    throw new StartError("the ports of servers and sentinels overlap: choose others with --sentinel-port");
  return Array.from({ length: sentinels }, (_, i) => first + i);
}

/**
 * Separates the command's own flags from the remaining arguments, which keep their order. A flag can be
 * written as `--name value` (one argument or two) or `--name=value`.
 */
function separate(args: readonly string[]): { own: ReadonlyMap<OwnFlag, string>; rest: readonly string[] } {
  const own = new Map<OwnFlag, string>();
  const rest: string[] = [];
  for (let i = 0; i < args.length; i++) {
    const arg = args[i]!;
    const [, name, value] = /^--([a-z-]+)(?:[= ](.*))?$/s.exec(arg) ?? [];
    const flag = OWN_FLAGS.find((known) => known === name);
    if (flag === undefined) {
      const isNodeArgument =
        name === undefined || name === "engine" || OTHER_LINES.has(name) || findDirective(name) !== undefined;
      if (!isNodeArgument && rest.length === 0) throw unknown(arg);
      rest.push(arg);
      continue;
    }
    const isBoolean = !("value" in COMMANDS.cluster.flags[flag]);
    if ((flag === "tls" || flag === "dashboard") && value !== undefined)
      throw new StartError(`--${flag} takes no value ${SEE_HELP}`);
    const flagValue = isBoolean ? "yes" : (value ?? args[++i]);
    if (flagValue === undefined || flagValue === "")
      throw new StartError(`--${flag} needs a value ${SEE_HELP}`);
    own.set(flag, flagValue);
  }
  return { own, rest };
}

function unknown(arg: string): StartError {
  const known = [...OWN_FLAGS, ...Object.keys(DIRECTIVES)].map((name) => `--${name}`);
  const flag = arg.replace(/[= ].*/s, ""); // the value may be a password
  const hint = suggestion(flag, known);
  return new StartError(`${flag} is neither a flag of slotmesh cluster nor a directive${hint} ${SEE_HELP}`);
}

function readCount(
  own: ReadonlyMap<OwnFlag, string>,
  flag: OwnFlag,
  defaultValue: number,
  min: number,
): number {
  const text = own.get(flag);
  if (text === undefined) return defaultValue;
  const value = /^\d{1,5}$/.test(text) ? Number(text) : -1;
  if (value < min || value > 65535) {
    throw new StartError(`--${flag} must be a number from ${min} to 65535, not '${text}' ${SEE_HELP}`);
  }
  return value;
}

/**
 * Parses the nodes' directives the way each node will, so that an error is reported once, before any node
 * starts.
 * @returns the resulting configuration, and the directives that were given on the command line
 */
function readDirectives(
  args: readonly string[],
  port: number,
  isCluster: boolean,
  hasTlsFlag: boolean,
): { config: Config; directives: string[] } & Pick<ClusterPlan, "engine" | "tls"> {
  try {
    const { stdin, lines, engine = "release" } = readArguments(args);
    if (stdin)
      throw new StartError("slotmesh cluster cannot read directives from standard input: use a file");
    const tls = planTls(args, hasTlsFlag);
    const config = configure([...args, ...flagsOf(listenerDirectives(port, tls !== undefined))]);
    if (isCluster && !config.flag("cluster-enabled"))
      throw new StartError("the nodes of a cluster need cluster-enabled yes");
    for (const name of DETACHING_DIRECTIVES) {
      if (!config.isDefault(name))
        throw new StartError(
          `slotmesh cluster manages its nodes itself and does not support ${name}: set it to no`,
        );
    }
    for (const name of PER_NODE_DIRECTIVES) {
      if (config.text(name) !== "" && config.text(name) !== "0") {
        throw new StartError(
          `${name} must be different on each node, so it cannot be set for all of them: remove it`,
        );
      }
    }
    refuseRenamed(config, isCluster ? REQUIRED_COMMANDS : [...REQUIRED_COMMANDS, ...SENTINEL_COMMANDS]);
    const directives = [...lines.map(argumentOf), ...sharedPathFlags(config), ...(tls?.directives ?? [])];
    if (engine !== "release") directives.push(`--engine ${engine}`);
    return { config, directives, engine, tls };
  } catch (error) {
    if (error instanceof FatalConfigError || error instanceof DiskError) throw new StartError(error.message);
    throw error;
  }
}

/** A configuration that enables TLS for any kind of connection implies `--tls`. */
function planTls(args: readonly string[], hasTlsFlag: boolean): ClusterPlan["tls"] {
  const given = new Set<string | undefined>();
  // Errors are reported when the configuration is read again with the final ports.
  const config = configure(args, undefined, "server", {
    refuse: () => {},
    onApplied: (_, name) => void given.add(name),
  });
  const isConfigured =
    config.number("tls-port") !== 0 || config.flag("tls-cluster") || config.flag("tls-replication");
  if (!hasTlsFlag && !isConfigured) return undefined;
  const hasCertificate = !config.isDefault("tls-cert-file");
  const stray = (["tls-key-file", "tls-ca-cert-file", "tls-client-cert-file"] as const).find(
    (name) => !config.isDefault(name),
  );
  if (!hasCertificate && stray !== undefined)
    throw new StartError(`${stray} needs tls-cert-file: set both, or neither for throwaway certificates`);
  return { hasCertificate, directives: tlsFlags(config, given) };
}

function refuseRenamed(config: Config, needed: readonly string[]): void {
  const table = renameCommands(commandTable, config.renames);
  const missing = needed.filter((name) => table.named(name)?.fullName !== name);
  if (missing.length > 0)
    throw new StartError(`rename-command: the nodes use ${missing.join(", ")}, which must not be renamed`);
}

const toDirectory = (text: string | undefined): string | undefined =>
  text === undefined ? undefined : toUnicode(text);
