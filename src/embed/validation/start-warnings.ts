// Finds the right option for a start option that has no effect: an unknown option, or a directive that the library sets itself.
import { findDirective } from "../../config/directives.ts";
import { nearest } from "../../config/nearest.ts";
import type { Directives } from "../api.ts";
import { ArgumentError, isObject, type Options } from "./values.ts";
import { warn } from "./warnings.ts";

const INTERCEPT_OPTIONS = ["intercept", "onUnhandledRequest", "realServers"] as const;

export const START_OPTIONS = {
  startServer: ["port", "dir", "config", "users", "tls", "timeoutMs", "onCrash", ...INTERCEPT_OPTIONS],
  openServer: ["dir", "bucket", "port", "config", "timeoutMs", "onCrash", "onError"],
  startCluster: [
    "masters",
    "replicas",
    "port",
    "dir",
    "config",
    "users",
    "tls",
    "timeoutMs",
    "onCrash",
    ...INTERCEPT_OPTIONS,
  ],
  startSentinels: [
    "sentinels",
    "masters",
    "replicas",
    "port",
    "config",
    "users",
    "tls",
    "downAfterMs",
    "timeoutMs",
    "onCrash",
    ...INTERCEPT_OPTIONS,
  ],
} as const;

export type StartFunction = keyof typeof START_OPTIONS;

const PASSWORD = /^(password|pass|auth|authpass|requirepass)$/;

const plainName = (name: string): string => name.toLowerCase().replaceAll(/[-_]/g, "");

/** The names that client libraries and other test servers use, in lower case without separators. */
const SYNONYMS: readonly (readonly [RegExp, string])[] = [
  [PASSWORD, "only config.requirepass and the option 'users' set passwords"],
  [/^(user|username|acl)$/, "define ACL users with the option 'users'"],
  [/^(host|hostname|ip|address)$/, "config.bind sets the address"],
  [/^(ssl|secure)$/, "use the option 'tls'"],
  [/^(db|database)$/, "each client selects its own database"],
  [
    /^(timeout|startup?timeout(ms)?)$/,
    "use the option 'timeoutMs' for the start, or config.timeout for idle clients",
  ],
  [/^(conf|configfile)$/, "config.include reads a configuration file"],
  [/^(seed|login)$/, 'it is an option of createTest from "slotmesh/vitest"'],
];

/** Returns a hint for an unknown option, or undefined if only the most similar name can be suggested. */
export function explainUnknown(method: StartFunction, name: string): string | undefined {
  const plain = plainName(name);
  const optionOf = (each: StartFunction): string | undefined =>
    START_OPTIONS[each].find((option) => option.toLowerCase() === plain);
  if (optionOf(method) !== undefined) return `did you mean '${optionOf(method)}'?`;
  const owners = (["startServer", "startCluster", "startSentinels"] as const).filter(optionOf);
  if (owners.length > 0)
    return `it belongs to ${owners.join(" and ")}; its options are ${START_OPTIONS[method].join(", ")}`;
  const synonym = SYNONYMS.find(([pattern]) => pattern.test(plain));
  if (synonym !== undefined && method !== "openServer") return synonym[1];
  const dashed = name.replaceAll(/(?<=[a-z])(?=[A-Z])|_/g, "-");
  const directive = findDirective(name) ?? findDirective(dashed) ?? findDirective(`cluster-${dashed}`);
  return directive && `'${directive}' is a directive and belongs in config`;
}

/** Throws an ArgumentError if ignoring an option would lose the data, leave the nodes without a password, or divert a client. */
export function refuseMisplaced(method: StartFunction, options: Options): void {
  const config = isObject(options.config) ? options.config : {};
  const directives = new Set(
    Object.keys(config)
      .filter((name) => config[name] !== undefined)
      .map((name) => findDirective(name)),
  );
  const hasLogin = method === "openServer" || options.users !== undefined || directives.has("requirepass");
  const refuse = (name: string, advice: string): never => {
    throw new ArgumentError(`${method} does not accept ${name}: ${advice}`);
  };
  if (directives.has("dir") && options.dir === undefined)
    refuse(
      "config.dir",
      method === "startSentinels" ? "its nodes always use a temporary directory" : "use the option 'dir'",
    );
  if (options["nativeClients"] === "bypass")
    refuse(
      "the option 'nativeClients'",
      "every client reaches an intercepted address in memory, so give the real server another address, and list it in 'realServers'",
    );
  for (const name of Object.keys(options).filter((each) => (options[each] ?? "") !== "")) {
    const plain = plainName(name);
    const meant = /^(data)?dir(ectory)?$/.test(plain)
      ? "dir"
      : nearest(plain, method === "openServer" ? ["bucket"] : []);
    if (meant !== undefined && options[meant] === undefined)
      refuse(`the option '${name}'`, `did you mean '${meant}'?`);
    if (PASSWORD.test(plain) && !hasLogin)
      refuse(`the option '${name}'`, "set config.requirepass or the option 'users'");
  }
}

interface GivenOptions {
  readonly port?: number | undefined;
  readonly dir?: string | undefined;
  readonly config?: Directives | undefined;
  readonly users?: object | undefined;
}

/** Warns about each directive that the library replaces, or that does not apply to these nodes. */
export function warnOfOverrides(method: StartFunction, options: GivenOptions): void {
  for (const [name, value] of Object.entries(options.config ?? {})) {
    const advice = adviceFor(method, findDirective(name) ?? "", String(value), options);
    if (advice !== undefined) warn(`${method} overrides or ignores config.${name}: ${advice}`);
  }
}

function adviceFor(
  method: StartFunction,
  directive: string,
  value: string,
  options: GivenOptions,
): string | undefined {
  const isOn = /^(yes|true)$/i.test(value);
  if (directive === "port") return value === String(options.port) ? undefined : "use the option 'port'";
  if (directive === "dir") return value === options.dir ? undefined : "use the option 'dir'";
  if (method === "startServer") return undefined;
  const hasAuth = Object.keys(options.config!).some((name) => findDirective(name) === "masterauth");
  if (directive === "masteruser" && !hasAuth && "default" in (options.users ?? {}))
    return "with users.default, it also needs config.masterauth";
  if (method === "startCluster") {
    if (directive === "cluster-enabled" && !isOn)
      return "use startServer or startSentinels for nodes without cluster mode";
    return directive === "databases" && value !== "1"
      ? "a cluster has only database 0: use startServer"
      : undefined;
  }
  if (directive === "cluster-enabled") return isOn ? "use startCluster for cluster mode" : undefined;
  if (directive === "cluster-node-timeout") return "use the option 'downAfterMs'";
  return directive === "replicaof" ? "it applies only to the masters; use the option 'replicas'" : undefined;
}
