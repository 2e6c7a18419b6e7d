// The state of a sentinel: its global settings, monitored masters and current epoch, with helpers to resolve
// and compare addresses.
import { isIpAddress } from "../cluster/ip-address.ts";
import type { Address, ChannelId, Instance, InstanceLink, Master } from "./instance.ts";
import type { ScriptQueue } from "./scripts.ts";
import type { SignedHellos } from "./signed-hellos.ts";
import { parseInteger } from "./number.ts";
import { DEFAULT_TIMINGS, type Timings } from "./timings.ts";

/** Any client can name a host in a hello, so resolved hostnames must not accumulate. */
const MAX_UNUSED_ADDRESSES = 1024;

export interface SentinelSettings {
  /**
   * The IP address announced to other sentinels, together with `announcePort`. An empty IP means the
   * connection's local address, and port 0 means the listening port.
   */
  announceIp: string;
  announcePort: number;
  /** Credentials for connecting to other sentinels. An empty string means not set. */
  user: string;
  password: string;
  /** True if instances may be addressed by hostname (`resolve-hostnames`). */
  resolvesHostnames: boolean;
  /** True if hostnames are announced instead of their IP addresses (`announce-hostnames`). */
  announcesHostnames: boolean;
  /** True if SENTINEL SET may not change script paths (`deny-scripts-reconfig`). */
  deniesScriptsReconfig: boolean;
}

export const DEFAULT_SETTINGS: SentinelSettings = {
  announceIp: "",
  announcePort: 0,
  user: "",
  password: "",
  resolvesHostnames: false,
  announcesHostnames: false,
  deniesScriptsReconfig: true,
};

/**
 * The failover steps after which SENTINEL SIMULATE-FAILURE can crash the process, in the order of their bits
 * in the INFO field `sentinel_simulate_failure_flags`.
 */
export const CRASHES = ["crash-after-election", "crash-after-promotion"] as const;
export type Crash = (typeof CRASHES)[number];

/** Information that the state machine needs from the server process. */
export interface Environment {
  readonly port: number;
  /**
   * This sentinel's `requirepass`. Also used to authenticate to other sentinels unless `sentinel-pass` is
   * set.
   */
  readonly password: string;
  isExecutable(path: string): boolean;
}

const HOST_NAME = /^[\w.-]{1,255}$/;

export class SentinelState {
  readonly masters = new Map<string, Master>();
  readonly settings: SentinelSettings = { ...DEFAULT_SETTINGS };
  readonly timings: Timings = { ...DEFAULT_TIMINGS };
  readonly channels = new Map<ChannelId, InstanceLink>();
  readonly crashes = new Set<Crash>();
  currentEpoch = 0;
  /**
   * Time at which TILT mode began, or undefined if the sentinel is not in TILT mode. TILT suspends failure
   * detection and failovers after a clock jump or stall.
   */
  tiltSinceMs: number | undefined;
  /** The number of stalls that have started or prolonged TILT mode. */
  tiltCount = 0;
  /**
   * True if the configuration file reflects the current state. While this is false, the sentinel does not
   * send its vote to other sentinels.
   */
  isSaved = true;
  /** The time of the last warning about an ignored hello or replica, by its reason. */
  readonly warnedAtMs = new Map<string, number>();
  /** The last resolved IP address of each hostname. */
  readonly #addresses = new Map<string, string>();
  #maxAddresses = MAX_UNUSED_ADDRESSES;

  constructor(
    readonly id: string,
    readonly environment: Environment,
    readonly scripts: ScriptQueue,
    /** Without it, no hello is signed or checked. */
    readonly signedHellos?: SignedHellos,
  ) {}

  /** Returns the IP address of a host, or an empty string if the hostname has not been resolved. */
  ipOf({ host }: Address): string {
    return isIpAddress(host) ? host : (this.#addresses.get(host.toLowerCase()) ?? "");
  }

  learnAddress(host: string, ip: string): void {
    if (this.#addresses.size >= this.#maxAddresses) this.#forgetUnusedAddresses();
    this.#addresses.set(host.toLowerCase(), ip);
  }

  #forgetUnusedAddresses(): void {
    const used = new Set(Array.from(this.instances(), ({ address }) => address.host.toLowerCase()));
    for (const { formerAddress } of this.masters.values())
      if (formerAddress !== undefined) used.add(formerAddress.host.toLowerCase());
    for (const host of this.#addresses.keys()) if (!used.has(host)) this.#addresses.delete(host);
    this.#maxAddresses = this.#addresses.size + MAX_UNUSED_ADDRESSES;
  }

  /**
   * Returns the host to report to clients and other instances: the hostname or its IP address, depending on
   * `announce-hostnames`.
   */
  announcedHost(address: Address): string {
    return this.settings.announcesHostnames ? address.host : this.ipOf(address) || address.host;
  }

  /** Returns true for an IP address, and for a well-formed hostname if `resolve-hostnames` is enabled. */
  isValidHost(host: string): boolean {
    return isIpAddress(host) || (this.settings.resolvesHostnames && HOST_NAME.test(host));
  }

  /**
   * Returns true if two addresses have the same port and either the same resolved IP address or the same
   * hostname.
   */
  isSame(a: Address, b: Address): boolean {
    if (a.port !== b.port) return false;
    const ip = this.ipOf(a);
    return (ip !== "" && ip === this.ipOf(b)) || a.host.toLowerCase() === b.host.toLowerCase();
  }

  /** Iterates over all masters and their replicas and sentinels. */
  *instances(): Generator<Instance> {
    for (const master of this.masters.values()) {
      yield master;
      yield* master.replicas.values();
      yield* master.sentinels.values();
    }
  }

  masterAt(address: Address): Master | undefined {
    for (const master of this.masters.values()) if (this.isSame(master.address, address)) return master;
    return undefined;
  }
}

/** Parses a host and a port. Returns the address, or an error message. */
export function parseAddress(state: SentinelState, host: string, port: string): Address | string {
  const number = parseInteger(port);
  if (number === undefined || number < 0 || number > 65_535) return "Invalid port number.";
  const address = { host, port: number };
  return state.isValidHost(host)
    ? address
    : "Can't resolve instance hostname: names need 'sentinel resolve-hostnames yes'.";
}
