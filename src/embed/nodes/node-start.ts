// Configures and starts one embedded node (a node that runs in the caller's process). By default, the node
// listens on a free port.
import {
  absolute,
  makeDirectory,
  makeTemporaryDirectory,
  pathAndReasonOf,
  readByteText,
} from "../../io/disk.ts";
import { expand } from "../../io/glob.ts";
import { fromUnicode } from "../../resp/byte-text.ts";
import { impliedSourceAddress, reachableHost } from "../../launch/node-address.ts";
import { defaultLogin, isAccepted } from "../../admin/users/login.ts";
import { Config } from "../../config/config.ts";
import { type Line, throwConfigError } from "../../config/lines.ts";
import { applyLines, type LineListener } from "../../config/parse.ts";
import { PortInUseError, StartError } from "../../io/serving/start-error.ts";
import { configure, withStartError } from "../../config/start.ts";
import { Node } from "../../server/node.ts";
import type { AclUsers, Directives, DirectiveValue, ServerOptions } from "../api.ts";
import { resumeClock } from "./clock.ts";
import type { Interception } from "./interception.ts";
import { EmbeddedNode } from "./node.ts";
import { claimPort, LOWEST_PORT, MAX_PORT_ATTEMPTS, type PortClaim } from "./ports.ts";
import { EmbeddedTls } from "./tls.ts";
import { userLines } from "./users.ts";
import { warn } from "../validation/warnings.ts";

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
  for (let attempt = 1; ; attempt++) {
    const claim = await claimPort(port, interception !== undefined);
    try {
      const node = make(claim);
      await node.start();
      return node;
    } catch (error) {
      claim.release();
      // If the port or its bus port is in use, retry with another random port, unless the caller chose the
      // port.
      if (!(error instanceof PortInUseError) || port !== undefined || attempt === MAX_PORT_ATTEMPTS)
        throw error;
    }
  }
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

/** Directives that apply to a whole process. An embedded node ignores them. */
const PROCESS_DIRECTIVES = [
  "daemonize",
  "pidfile",
  "supervised",
  "set-proc-title",
  "proc-title-template",
] as const;

const LISTENER: LineListener = {
  refuse: throwConfigError,
  onIgnored: ({ words }, why) => warn(`the directive '${words[0]}' is ignored: ${why}`),
};

/**
 * Builds a node's configuration from directives. Throws a StartError if they are invalid.
 * @param isDurable false for a temporary directory, where snapshots are disabled by default
 */
export function configOf(directives: Directives, isDurable: boolean, users: AclUsers = {}): Config {
  const config = new Config();
  const merged = { logfile: "node.log", ...(isDurable ? {} : { save: "" }), ...directives };
  const lines = Object.entries<DirectiveValue>(merged).map(([name, value]): Line => {
    const words = [name, ...wordsOf(value)].map(fromUnicode);
    return { text: words.join(" "), words, where: "the options" };
  });
  withStartError(() =>
    applyLines(config, [...lines, ...userLines(users)], { read: readByteText, expand }, LISTENER),
  );
  const conflict = config.conflict();
  if (conflict !== undefined) throw new StartError(conflict);
  // The node logs these too, but by default to a file that `stop` removes.
  const ignored = config
    .ignoredDirectives()
    .filter((name) => !PROCESS_DIRECTIVES.some((each) => each === name));
  for (const warning of [...config.lineWarnings, ...config.ignoredDirectiveWarnings(ignored)]) warn(warning);
  for (const name of PROCESS_DIRECTIVES)
    if (!config.isDefault(name)) warn(`the directive '${name}' has no effect on an embedded node`);
  for (const name of ["port", "dir"] as const)
    if (config.included.has(name))
      warn(`the directive '${name}' of an included file is ignored: use the option '${name}'`);
  return config;
}

function wordsOf(value: DirectiveValue): readonly string[] {
  if (typeof value === "boolean") return [value ? "yes" : "no"];
  return typeof value === "object" ? value.map(String) : [String(value)];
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
