// The table of the addresses that this thread intercepts. hooks.ts changes it.
import type { Socket } from "node:net";
import { threadState } from "../thread-state.ts";
import type { Dialer, MemoryHost } from "../transport/memory-host.ts";
import type { MemorySocket } from "../transport/memory-socket.ts";

export type UnhandledAction = "warn" | "error" | "bypass";

/** `InterceptChoices` of the public API documents these options. */
export interface Choices {
  readonly onUnhandledRequest?: UnhandledAction | undefined;
  /** The `host port` or the path of each server that requests may reach. */
  readonly realServers?: readonly string[] | undefined;
}

/** Leads the connections for some addresses to in-memory nodes. Every `host` is a result of `canonicalHost`. */
export interface Route {
  /** The global object of the code that added the route. Each Jest test file has its own. */
  readonly realm: object;
  /** Where the nodes listen. Undefined for the route of `slotmesh/intercept`, which leads to another route. */
  readonly memory?: MemoryHost;
  /** Defined after a failed start: each `host port` that no later start has intercepted. */
  readonly refused?: Set<string> | undefined;
  readonly choices?: Choices;
  has(host: string, port: number): boolean;
  hasHost(host: string): boolean;
  /** Settles in a later task. Rejects with ECONNREFUSED if no node listens. */
  dial<T>(host: string, port: number, dialer: Dialer<T>): Promise<MemorySocket<T>>;
  /** `connectInMemory` of the route's own copy of slotmesh. */
  readonly attach: (socket: Socket, route: Route, host: string, port: number) => void;
  /** Removes the route and stops its nodes, because the test file that added it has finished. Never rejects. */
  retire(): Promise<void>;
}

export const table = threadState("routes", () => ({
  /** The first route that has an address gets its connections. */
  routes: [] as readonly Route[],
  /** The host names that lookup.ts has answered for, by the IP address of the answer. */
  names: new Map<string, string>(),
  /**
   * Each `host` and `host port` that has been added to `slotmesh/intercept`.
   * A client may reconnect after its test file has finished. The entries are strings, so they keep no file in memory.
   */
  urlAddresses: new Set<string>(),
  /** The `host port` of each embedded node that uses TCP, until its `stop`, with the realm that started it. */
  embeddedAddresses: new Map<string, object>(),
  /** Called when a node has added an entry to `ownListeners`. */
  onListen: undefined as (() => void) | undefined,
  removeHooks: undefined as (() => void) | undefined,
}));

/** The `host port` or the path of each socket on which this thread's slotmesh listens. */
export const ownListeners = threadState("listeners", () => new Set<string>());

export const LOOPBACK = "127.0.0.1";
/** Other spellings with which a client reaches a server on the loopback interface. */
const LOOPBACK_ALIAS = /^(|localhost|ip6-localhost|0(\.0){0,3}|127(\.0)?\.1|::ffff:7f00:1|[0:]*:0*1?)$/;

export function canonicalHost(host: string): string {
  const plain = host
    .toLowerCase()
    .replace(/^\[|[\].]$/g, "")
    .replace(/^::ffff:(?=.*\.)/, "");
  return LOOPBACK_ALIAS.test(plain) ? LOOPBACK : plain;
}

/** Like `canonicalHost`, but turns an answer of lookup.ts into the host name again. */
export function originalHost(host: string): string {
  const canonical = canonicalHost(host);
  return table.names.get(canonical) ?? canonical;
}

/** Returns the option that replaces an answer of lookup.ts for a real connection, such as one to another port of that host. */
export const originalHostOption = (host = ""): { hostname?: string } =>
  table.names.has(host) ? { hostname: originalHost(host) } : {};

export const findRoute = (host: string, port: number): Route | undefined =>
  table.routes.find((route) => route.has(host, port));

export const findMemoryHost = (ip: string): MemoryHost | undefined =>
  table.routes.find(({ memory }) => memory?.ip === ip)?.memory;

/**
 * Derives an address in 127.128.0.0/9 from a text. It is a loopback address, so nodes in protected mode accept it,
 * and it is the same in every run, so the addresses in a nodes.conf stay valid.
 */
export function privateIpFor(text: string): string {
  let hash = 0x81_1c_9d_c5; // FNV-1a
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x1_00_01_93);
  return `127.${128 | (hash >>> 24)}.${((hash >>> 16) ^ (hash >>> 8)) & 255}.${hash & 255}`;
}

/** Returns the error of node:net for a refused connection. */
export function refusal(host: string, port: number, cause?: unknown): Error {
  const reason = cause === undefined ? "" : ` (slotmesh could not start: ${(cause as Error).message})`;
  const error = new Error(`connect ECONNREFUSED ${host}:${port}${reason}`);
  return Object.assign(error, { code: "ECONNREFUSED", syscall: "connect", address: host, port });
}
