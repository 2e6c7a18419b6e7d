// Finds the right option for a start option that has no effect: an unknown option, or a directive that the library sets itself.
import { findDirective } from "../../config/directives.ts";
import type { Directives } from "../api.ts";
import { warn } from "./warnings.ts";

const INTERCEPT_OPTIONS = ["intercept", "onUnhandledRequest", "realServers", "nativeClients"] as const;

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

/** The names that client libraries and other test servers use, in lower case without separators. */
const SYNONYMS: readonly (readonly [RegExp, string])[] = [
  [
    /^(password|pass|auth|authpass)$/,
    "the nodes require no password unless config.requirepass or the option 'users' sets one",
  ],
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
  const plain = name.toLowerCase().replaceAll(/[-_]/g, "");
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
  if (directive === "dir" && method === "startSentinels") return "its nodes always use a temporary directory";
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
