// Validates the directives that all nodes of `slotmesh cluster` or `slotmesh host` share.
import { printableLine } from "../../base/printable.ts";
import { commandTable } from "../../commands/families.ts";
import { argumentOf, readArguments } from "../../config/arguments.ts";
import { BUCKET_NOT_SINGLE, type Config } from "../../config/config.ts";
import type { Name } from "../../config/directives.ts";
import { FatalConfigError } from "../../config/lines.ts";
import { renameCommands } from "../../config/renamed-commands.ts";
import { configure } from "../../config/start.ts";
import type { EngineBuild } from "../../engine/binary.ts";
import { absolute, DiskError } from "../../io/disk.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { listenerDirectives } from "../../local-cluster/local-tls.ts";
import { flagsOf, nameOfFlag, sharedPathFlags, tlsFlags } from "./node-flags.ts";

export interface TlsPlan {
  readonly hasCertificate: boolean;
  /** The flags of all TLS settings, including those from the file. */
  readonly directives: readonly string[];
  /** Those flags that only repeat a line of the file. */
  readonly fromFile: readonly string[];
}

/** Directives that need a different value on each node, and therefore cannot be shared. */
const PER_NODE_DIRECTIVES = [
  "cluster-port",
  "cluster-announce-port",
  "cluster-announce-tls-port",
  "cluster-announce-bus-port",
  "pidfile",
  "unixsocket",
] as const;

/** Sharing these ports is right only behind a gateway that distinguishes the nodes. */
const ANNOUNCED_PORTS = [
  "replica-announce-port",
  "cluster-announce-client-port",
  "cluster-announce-client-tls-port",
] as const;

/**
 * Directives that detach a node or make it report to a service manager. They are rejected, because the
 * supervisor manages the nodes itself.
 */
const DETACHING_DIRECTIVES = ["daemonize", "supervised"] as const;
/** Commands that the supervisor and the nodes send. `rename-command` must not rename them. */
const REQUIRED_COMMANDS = ["auth", "cluster", "info", "ping", "psync", "replconf"] as const;
/** Additional commands that sentinels send. */
const SENTINEL_COMMANDS = ["client", "config", "exec", "multi", "publish", "slaveof", "subscribe"] as const;

/**
 * Parses the nodes' directives the way each node will, so that an error is reported once, before any node
 * starts.
 * @returns the resulting configuration, the directives of the command line, and the names of all given directives
 */
export function readDirectives(
  command: "cluster" | "host" | "run",
  args: readonly string[],
  port: number,
  { isCluster = true, hasTlsFlag = false } = {},
): {
  config: Config;
  directives: string[];
  engine: EngineBuild;
  tls: TlsPlan | undefined;
  given: ReadonlySet<string | undefined>;
} {
  try {
    const { stdin, lines, engine = "release" } = readArguments(args);
    if (stdin)
      throw new StartError(`slotmesh ${command} cannot read directives from standard input: use a file`);
    const given = new Set<string | undefined>();
    const tls = planTls(args, hasTlsFlag, given);
    const config = configure([...args, ...flagsOf(listenerDirectives(port, tls !== undefined))]);
    if (config.hasBucket) throw new StartError(BUCKET_NOT_SINGLE);
    if (isCluster && !config.flag("cluster-enabled"))
      throw new StartError("the nodes of a cluster need cluster-enabled yes");
    for (const name of DETACHING_DIRECTIVES) {
      if (!config.isDefault(name))
        throw new StartError(
          `slotmesh ${command} manages its nodes itself and does not support ${name}: set it to no`,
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
    return { config, directives, engine, tls, given };
  } catch (error) {
    if (error instanceof FatalConfigError || error instanceof DiskError) throw new StartError(error.message);
    throw error;
  }
}

/** Checks the directives that suit only a single node. Returns warnings, or throws a StartError. */
export function checkSharing(config: Config, nodes: number, isCluster = true): string[] {
  if (nodes === 1) return [];
  const file = config.path("cluster-config-file");
  if (isCluster && absolute(file, "/dir/node-1") === absolute(file, "/dir/node-2"))
    throw new StartError(
      `cluster-config-file ${printableLine(file)} would be the same file for all ${nodes} nodes: remove the directive, or give a file name without a directory`,
    );
  return ANNOUNCED_PORTS.filter((name) => config.number(name) !== 0).map(
    (name) =>
      `All ${nodes} nodes announce the port of ${name}, which can lead to only one of them: remove the directive.`,
  );
}

/** A configuration that enables TLS for any kind of connection implies `--tls`. Adds the directives' names to `given`. */
function planTls(
  args: readonly string[],
  hasTlsFlag: boolean,
  given: Set<string | undefined>,
): TlsPlan | undefined {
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
  const directives = tlsFlags(config, given);
  const fromFile = directives.filter((flag) => !config.flagged.has(nameOfFlag(flag) as Name));
  return { hasCertificate, directives, fromFile };
}

function refuseRenamed(config: Config, needed: readonly string[]): void {
  const table = renameCommands(commandTable, config.renames);
  const missing = needed.filter((name) => table.named(name)?.fullName !== name);
  if (missing.length > 0)
    throw new StartError(`rename-command: the nodes use ${missing.join(", ")}, which must not be renamed`);
}
