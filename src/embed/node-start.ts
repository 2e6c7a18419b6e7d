// Configures and starts one embedded node (a node that runs in the caller's process). By default, the node
// listens on a free port.
import {
  absolute,
  makeDirectory,
  makeTemporaryDirectory,
  pathAndReasonOf,
  readByteText,
  removeDirectory,
} from "../io/disk.ts";
import { expand } from "../io/glob.ts";
import { randomFraction } from "../io/random.ts";
import { fromUnicode } from "../resp/byte-text.ts";
import { Config } from "../config/config.ts";
import { FatalConfigError, type Line } from "../config/lines.ts";
import { applyLines } from "../config/parse.ts";
import { PortInUseError, StartError } from "../io/serving/start-error.ts";
import { configure } from "../config/start.ts";
import { Node } from "../server/node.ts";
import type { Directives, DirectiveValue, OnCrash, ServerOptions } from "./api.ts";
import { EmbeddedNode } from "./node.ts";

export interface NodeOptions extends ServerOptions {
  /** True if the caller removes `dir` after the node stops, so writes to it need not be durable. */
  readonly isTemporary?: boolean | undefined;
}

/** Random ports and their bus ports are chosen below the operating system's ephemeral port range. */
const LOWEST_PORT = 10_001;
const PORT_COUNT = 12_000;
export const MAX_PORT_ATTEMPTS = 100;

export const randomPort = (): number => LOWEST_PORT + Math.floor(randomFraction() * PORT_COUNT);

/**
 * Starts a node. Rejects with a StartError if a directive is invalid, the port is in use or the directory is
 * unusable.
 */
export async function startNode(options: NodeOptions): Promise<EmbeddedNode> {
  const ownsDir = options.dir === undefined;
  const dir = ownsDir ? makeWorkDirectory() : absolute(options.dir);
  try {
    if (!ownsDir) makeDirectory(dir);
    const isDurable = !ownsDir && options.isTemporary !== true;
    return await startOnFreePort(options.port, (port) => {
      const make = (): Node => makeNode(configOf({ ...options.config, port, dir }, isDurable), isDurable);
      return new EmbeddedNode(make(), make, dir, ownsDir, options.onCrash);
    });
  } catch (error) {
    if (ownsDir) removeDirectory(dir);
    throw error;
  }
}

/**
 * Starts a sentinel on a free port. Writes to its directory are not durable.
 * @param file path of the sentinel's configuration file, inside `dir`
 */
export async function startSentinelNode(
  dir: string,
  file: string,
  onCrash: OnCrash | undefined,
): Promise<EmbeddedNode> {
  const role = await import("../server/sentinel/role.ts");
  return await startOnFreePort(undefined, (port) => {
    const flags = ["--port", String(port), "--dir", dir, "--logfile", "node.log", "--bind", "127.0.0.1"];
    const make = (): Node =>
      new Node(configure([file, ...flags].map(fromUnicode), undefined, "sentinel"), false, role);
    return new EmbeddedNode(make(), make, dir, false, onCrash);
  });
}

/** @param port default: a free port */
async function startOnFreePort(
  port: number | undefined,
  make: (port: number) => EmbeddedNode,
): Promise<EmbeddedNode> {
  for (let attempt = 1; ; attempt++) {
    try {
      const node = make(port ?? randomPort());
      await node.start();
      return node;
    } catch (error) {
      // If the port or its bus port is in use, retry with another random port, unless the caller chose the
      // port.
      if (!(error instanceof PortInUseError) || port !== undefined || attempt === MAX_PORT_ATTEMPTS)
        throw error;
    }
  }
}

/** Constructs a node without starting it. Throws a StartError if the configuration is invalid. */
export const makeNode = (config: Config, isDurable: boolean): Node =>
  withStartError(() => new Node(config, isDurable));

/**
 * Makes the value of `requirepass` the default for `masterauth`, so that a node can authenticate to its
 * master whenever it is a replica.
 */
export function withMasterAuth(config: Directives): Directives {
  const password = config["requirepass"];
  return password === undefined ? config : { masterauth: String(password), ...config };
}

/** Directives that apply to a whole process. An embedded node rejects them. */
const PROCESS_DIRECTIVES = ["daemonize", "pidfile", "supervised"] as const;

/**
 * Builds a node's configuration from directives. Throws a StartError if they are invalid.
 * @param isDurable false for a temporary directory, where snapshots are disabled by default
 */
export function configOf(directives: Directives, isDurable: boolean): Config {
  const config = new Config();
  const merged = { logfile: "node.log", ...(isDurable ? {} : { save: "" }), ...directives };
  const lines = Object.entries<DirectiveValue>(merged).map(([name, value]): Line => {
    const words = [name, ...wordsOf(value)].map(fromUnicode);
    return { text: words.join(" "), words, where: "the options" };
  });
  withStartError(() => applyLines(config, lines, { read: readByteText, expand }));
  const conflict = config.conflict();
  if (conflict !== undefined) throw new StartError(conflict);
  const unsupported = PROCESS_DIRECTIVES.find((name) => !config.isDefault(name));
  if (unsupported !== undefined)
    throw new StartError(`${unsupported} is not supported for an embedded node: remove it from config`);
  return config;
}

/**
 * Calls `make` and converts a FatalConfigError to a StartError. A FatalConfigError is meant to point to a
 * line of a configuration file, and an embedded node has no such file.
 */
function withStartError<T>(make: () => T): T {
  try {
    return make();
  } catch (error) {
    if (error instanceof FatalConfigError) throw new StartError(error.message);
    throw error;
  }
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
