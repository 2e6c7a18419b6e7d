// Parses and validates the command line of `slotmesh run`.
import { defaultLogin, isAccepted } from "../../admin/users/login.ts";
import { toUnicode } from "../../base/byte-text.ts";
import { quote } from "../../base/words.ts";
import { commandTable } from "../../commands/families.ts";
import { argumentOf, readArguments } from "../../config/arguments.ts";
import type { Config } from "../../config/config.ts";
import { configure } from "../../config/start.ts";
import { configuredUsers } from "../../config/users.ts";
import { PINNED_DIRECTIVE } from "../../local-cluster/pinned-marker.ts";
import { sharedPathFlags } from "../cluster/node-flags.ts";
import { readDirectives } from "../cluster/shared-directives.ts";
import { OwnFlags } from "../command-line/own-flags.ts";

export interface RunPlan {
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** Undefined for a single server. */
  readonly cluster: Readonly<Record<"masters" | "replicas", number | undefined>> | undefined;
  readonly port: number | undefined;
  readonly dir: string | undefined;
  /** The nodes' directives, in redis.conf syntax. */
  readonly configText: string;
  /** The value of `requirepass`, as a byte string. */
  readonly password: string;
  readonly isQuiet: boolean;
}

/**
 * Throws a StartError or a FatalConfigError if the command line is invalid.
 * @param args the arguments after `run`, as byte strings (one character per byte)
 */
export function planRun(args: readonly string[]): RunPlan {
  const separator = args.indexOf("--");
  const own = new OwnFlags("run", args.slice(0, Math.max(separator, 0)));
  if (separator < 0 || !args[separator + 1])
    throw own.error("put the command after --, as in 'slotmesh run -- npm run dev'");
  const isCluster = own.has("cluster");
  const unused = (["masters", "replicas"] as const).find((flag) => own.has(flag) && !isCluster);
  if (unused !== undefined) throw own.error(`--${unused} needs --cluster`);
  const { file, stdin, lines, engine, isSentinel } = readArguments(own.rest);
  if (stdin) throw own.error("standard input belongs to the command: put the directives in a file");
  if (isSentinel || engine !== undefined) throw own.error("--sentinel and --engine are not supported");
  const config = configure(own.rest);
  const ignored = (["dir", "port"] as const).find((name) => !config.isDefault(name) && !own.has(name));
  if (ignored !== undefined)
    throw own.error(`'${ignored}' in a file has no effect: remove it or pass --${ignored}`);
  if (!isAccepted(configuredUsers(config, commandTable), defaultLogin(config)))
    throw own.error("REDIS_URL needs the default user: enable it, and pass its password with --requirepass");
  if (isCluster && readDirectives("run", own.rest, config.number("port")).tls !== undefined)
    throw own.error("--cluster does not support TLS: use slotmesh cluster --tls");
  const flags = [
    ...(isCluster ? [`--${PINNED_DIRECTIVE} yes`] : []), // first, so that the user can override it
    ...(file === undefined ? [] : [`--include ${quote(file)}`]),
    ...lines.map(argumentOf),
    ...sharedPathFlags(config),
    ...impliedFlags(config, isCluster),
  ];
  return {
    command: args.slice(separator + 1).map(toUnicode),
    cluster: isCluster
      ? { masters: own.count("masters", undefined, 1), replicas: own.count("replicas", undefined, 0) }
      : undefined,
    port: own.count("port", undefined, 1),
    dir: own.text("dir"),
    configText: flags.map((flag) => `${flag.slice("--".length)}\n`).join(""),
    password: config.text("requirepass"),
    isQuiet: own.has("quiet"),
  };
}

function impliedFlags(config: Config, isCluster: boolean): string[] {
  const flags: string[] = [];
  if (config.text("logfile") === "") flags.push("--logfile node.log"); // standard output belongs to the command
  if (isCluster && config.text("masterauth") === "")
    flags.push(`--masterauth ${quote(config.text("requirepass"))}`);
  return flags;
}
