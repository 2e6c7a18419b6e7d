// Combines the flags of `slotmesh init` with those of earlier runs, which the directory keeps one per line.
import { toUnicode } from "../../base/byte-text.ts";
import { printableLine } from "../../base/printable.ts";
import { type Address, addressText } from "../../client/address.ts";
import { isIpAddress } from "../../cluster/ip-address.ts";
import { type Flags, usageError } from "../command-line/flags.ts";

/** Leaves room for a second node, and for the bus ports 10000 above. */
const MAX_PORT = 55_534;
const DEFAULT_PORT = 7000;
const DEFAULT_PROXY_PORT = 6379;
const FIRST_UNPRIVILEGED_PORT = 1024;
const NAME = /^(?=.{1,253}$)(?![\d.]+$)\w[\w-]{0,62}(?:\.\w[\w-]{0,62})*$/;

export interface InitHost extends Address {
  /** Further IP addresses for the certificate. */
  readonly ips: readonly string[];
}

export interface InitPlan {
  /** The default port of the first run. */
  readonly port: number;
  /** In the order in which they were added. */
  readonly hosts: readonly InitHost[];
  /** Names and IP addresses for all certificates. */
  readonly names: readonly string[];
  readonly namespace: string | undefined;
  readonly dnsDomain: string;
}

/** Throws an OperatorError if a flag is invalid. */
export function readPlan(flags: Flags, earlier?: InitPlan): InitPlan {
  const givenPort = readNumber("--port", flags.text("port"), MAX_PORT);
  const portOf = (name: string): number =>
    givenPort ?? earlier?.hosts.find(({ host }) => host === name)?.port ?? earlier?.port ?? DEFAULT_PORT;
  const listed = listOf(flags, "hosts").map((word) => readHost(word, portOf));
  const hosts = new Map<string, InitHost>();
  for (const host of [...(earlier?.hosts ?? []), ...listed])
    if (host.ips.length > 0 || !hosts.has(addressText(host))) hosts.set(addressText(host), host);
  const namespace = flags.text("kubernetes") ?? earlier?.namespace;
  if (namespace !== undefined && !/^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/.test(namespace))
    throw invalid(namespace, "a Kubernetes namespace");
  if (namespace === undefined && flags.has("dns-domain"))
    throw usageError("init", "--dns-domain needs --kubernetes");
  if (hosts.size === 0 && namespace === undefined)
    throw usageError("init", "a new directory needs --hosts or --kubernetes");
  return {
    port: earlier?.port ?? givenPort ?? listed[0]?.port ?? DEFAULT_PORT,
    hosts: [...hosts.values()],
    names: [...new Set([...(earlier?.names ?? []), ...listOf(flags, "names").map(checkedName)])],
    namespace,
    dnsDomain: checkedName(flags.text("dns-domain") ?? earlier?.dnsDomain ?? "cluster.local"),
  };
}

/** Returns the flags from which `readPlan` builds the same plan. */
export function planText({ port, hosts, names, namespace, dnsDomain }: InitPlan): string {
  return [
    `--port=${port}`,
    ...hosts.map(
      (host) => `--hosts=${addressText(host)}${host.ips.length > 0 ? "=" : ""}${host.ips.join("+")}`,
    ),
    ...names.map((name) => `--names=${name}`),
    ...(namespace === undefined ? [] : [`--kubernetes=${namespace}`, `--dns-domain=${dnsDomain}`]),
    "",
  ].join("\n");
}

/** Returns the path of a host's folder within the directory. */
export const folderOf = (plan: InitPlan, { host, port }: Address): string =>
  `hosts/${host.replaceAll(":", "_")}${port === plan.port ? "" : `+${port}`}`;

/**
 * The proxy's port depends only on its own host, so that a later run of `init` never changes it. The distance leaves
 * room for the nodes of the machine's other hosts.
 */
export function proxyPortOf({ port }: Address): number {
  const distance = DEFAULT_PORT - DEFAULT_PROXY_PORT;
  return port - distance >= FIRST_UNPRIVILEGED_PORT ? port - distance : port + distance;
}

export function readNumber(what: string, text: string | undefined, max: number): number | undefined {
  if (text === undefined) return undefined;
  if (/^[1-9]\d*$/.test(text) && Number(text) <= max) return Number(text);
  throw usageError("init", `${what} must be a number from 1 to ${max}, not '${printableLine(text)}'`);
}

export const listOf = (flags: Flags, name: string): string[] =>
  flags
    .all(name)
    .flatMap((list) =>
      toUnicode(list)
        .toLowerCase()
        .split(/[,\s]+/),
    )
    .filter(Boolean);

function readHost(word: string, defaultPortOf: (host: string) => number): InitHost {
  const [address = "", ...lists] = word.split("=");
  const [, bracketed, name, port] = /^(?:\[(.+)\]|([^:]+))(?::(\d+))?$/.exec(address) ?? [];
  const ips = lists.flatMap((list) => list.split("+"));
  for (const ip of ips) if (!isIpAddress(ip)) throw invalid(ip, "an IP address");
  const host = checkedName(bracketed ?? name ?? address);
  return { host, port: readNumber(`the port of ${host}`, port, MAX_PORT) ?? defaultPortOf(host), ips };
}

function checkedName(name: string): string {
  if (isIpAddress(name) ? /[1-9a-f]/.test(name) : NAME.test(name)) return name;
  throw invalid(name, "the name or IP address of a machine");
}

const invalid = (text: string, what: string): Error =>
  usageError("init", `'${printableLine(text)}' is not ${what}`);
