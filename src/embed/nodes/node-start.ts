// Configures and starts one embedded node (a node that runs in the caller's process). By default, the node
// listens on a free port.
import { defaultLogin, isAccepted } from "../../admin/users/login.ts";
import { fromUnicode } from "../../base/byte-text.ts";
import type { Config } from "../../config/config.ts";
import { configure, withStartError } from "../../config/start.ts";
import { absolute, makeDirectory, makeTemporaryDirectory, pathAndReasonOf } from "../../io/disk.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { impliedSourceAddress, reachableHost } from "../../local-cluster/node-address.ts";
import { Node } from "../../server/node.ts";
import type { ServerOptions } from "../api.ts";
import { warn } from "../validation/warnings.ts";
import { resumeClock } from "./clock.ts";
import type { Interception } from "./interception.ts";
import { configOf } from "./node-config.ts";
import { EmbeddedNode } from "./node.ts";
import { LOWEST_PORT, type PortClaim, withFreePort } from "./ports.ts";
import { EmbeddedTls } from "./tls.ts";

/** The options that all nodes of a handle share. */
export interface SharedOptions extends Pick<ServerOptions, "config" | "users" | "onCrash"> {
  readonly certificates: EmbeddedTls | undefined;
  readonly interception?: Interception | undefined;
}

export interface NodeOptions extends SharedOptions {
  /** Default: a free port. */
  readonly port: number | undefined;
  readonly dir: string;
  /** True if `dir` is removed after the node stops, so writes to it need not be durable. */
  readonly isTemporary: boolean;
  /** True if the node itself removes `dir`. Default: false. */
  readonly ownsDir?: boolean;
  /** True for the node of `startServer`. Default: false. */
  readonly isSingle?: boolean;
}

/**
 * Starts a node. Rejects with a StartError if a directive is invalid, the port is in use or the directory is
 * unusable.
 */
export async function startNode(options: NodeOptions): Promise<EmbeddedNode> {
  const { dir, isTemporary } = options;
  makeDirectory(dir);
  resumeClock(dir);
  return await startOnFreePort(options, (claim) => {
    const make = (): Node => {
      options.certificates?.restoreFiles();
      return makeNode(nodeConfig(options, claim.port, dir, !isTemporary), !isTemporary);
    };
    return new EmbeddedNode(make(), make, { ...options, claim });
  });
}

/** Returns the certificates for the `tls` option, or undefined if the option is not set. */
export async function certificatesFor(
  { tls, config }: ServerOptions,
  dir: string,
): Promise<EmbeddedTls | undefined> {
  if (tls !== true) return undefined;
  return await EmbeddedTls.create(dir, reachableHost(configOf({ ...config, port: LOWEST_PORT }, false)));
}

/**
 * Starts a sentinel. Writes to its directory are not durable.
 * @param file path of the sentinel's configuration file, inside `dir`
 */
export async function startSentinelNode(
  dir: string,
  file: string,
  options: SharedOptions & Pick<NodeOptions, "port">,
): Promise<EmbeddedNode> {
  const { certificates, interception } = options;
  const role = await import("../../server/sentinel/role.ts");
  return await startOnFreePort(options, (claim) => {
    const { port } = claim;
    const own = { port, dir, logfile: "node.log", bind: interception?.memory.ip ?? "127.0.0.1" };
    const directives = Object.entries(certificates?.directives(port, own) ?? own);
    const flags = directives.flatMap(([name, value]) => [`--${name}`, String(value)]);
    const make = (): Node =>
      new Node(configure([file, ...flags].map(fromUnicode), undefined, "sentinel"), false, role);
    return new EmbeddedNode(make(), make, { ...options, dir, claim });
  });
}

async function startOnFreePort(
  { port, interception }: Pick<NodeOptions, "port" | "interception">,
  make: (claim: PortClaim) => EmbeddedNode,
): Promise<EmbeddedNode> {
  return await withFreePort(port, interception !== undefined, async (claim) => {
    const node = make(claim);
    await node.start();
    return node;
  });
}

/** Constructs a node without starting it. Throws a StartError if the configuration is invalid. */
export function makeNode(config: Config, isDurable: boolean): Node {
  const node = withStartError(() => new Node(config, isDurable));
  const password = config.text("requirepass");
  if (password !== "" && !isAccepted(node.layers.access.acl.users, defaultLogin(config)))
    warn("config.requirepass has no effect, because users.default or the ACL file defines the default user");
  return node;
}

/** Builds the configuration of a master or a replica. Throws like `configOf`. */
export function nodeConfig(
  { config, users, certificates, interception, isSingle }: SharedOptions & Pick<NodeOptions, "isSingle">,
  port: number,
  dir: string,
  isDurable: boolean,
): Config {
  const directives = { ...config, ...interception?.directives(port), port, dir };
  const result = configOf(certificates?.directives(port, directives) ?? directives, isDurable, users);
  const source = isSingle || interception !== undefined ? undefined : impliedSourceAddress(result);
  if (source !== undefined) result.set([["bind-source-addr", source]]);
  return result;
}

/** Creates a temporary directory and returns its absolute path. Throws a StartError on failure. */
export function makeWorkDirectory(): string {
  try {
    return absolute(makeTemporaryDirectory("slotmesh-"));
  } catch (error) {
    throw new StartError(
      `cannot create a temporary directory in ${pathAndReasonOf(error)} (check TMPDIR, or TEMP on Windows)`,
    );
  }
}
