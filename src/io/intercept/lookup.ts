// Answers `dns.lookup` for intercepted host names. The cluster client of ioredis resolves a name itself, and would
// then connect to the real server's IP address. The answer is an address that hooks.ts turns into the name again, so
// the host's other ports stay reachable.
//
// ioredis reads `dns.lookup` when it is loaded, so the hook replaces what that function calls, where that is possible.
import { builtin, runtimeName } from "../runtime.ts";
import { setImmediate } from "../time/real-time.ts";
import { patch } from "./patch.ts";
import { canonicalHost, privateIpFor, table } from "./routes.ts";

interface LookupOptions {
  readonly family?: unknown;
}
type BunLookup = (name: string, options?: LookupOptions) => Promise<unknown>;
type NodeRequest = { oncomplete(error: number, addresses: string[]): void };
type GetAddrInfo = (request: NodeRequest, name: string, family: number, ...rest: unknown[]) => number;
type Lookup = (name: string, ...rest: unknown[]) => unknown;

let isBypassed = false;

/** Runs `connect` for an address that is not intercepted. Its host name may have an intercepted port too. */
export function withRealLookup<T>(connect: () => T): T {
  const wasBypassed = isBypassed;
  isBypassed = true;
  try {
    return connect();
  } finally {
    isBypassed = wasBypassed;
  }
}

/** @param family set by UDP sockets, which need the real address */
function answerFor(name: unknown, family: unknown): string | undefined {
  if (isBypassed || family || typeof name !== "string") return undefined;
  const host = canonicalHost(name);
  if (/^[\d.]+$|:/.test(host) || !table.routes.some((route) => route.hasHost(host))) return undefined;
  const ip = privateIpFor(host);
  table.names.set(ip, host);
  return ip;
}

/** Returns a function that removes the hook. */
export function hookLookup(): () => void {
  if (runtimeName === "Bun")
    return patch<BunLookup>(Bun.dns, "lookup", (lookup) => (name, options) => {
      const address = answerFor(name, options?.family);
      return address === undefined
        ? lookup(name, options)
        : Promise.resolve([{ address, family: 4, ttl: 0 }]);
    });
  const resolver = findNodeResolver();
  if (resolver !== undefined)
    return patch<GetAddrInfo>(resolver, "getaddrinfo", (lookup) => (request, name, family, ...rest) => {
      const address = answerFor(name, family);
      if (address === undefined) return lookup(request, name, family, ...rest);
      setImmediate(() => request.oncomplete(0, [address]));
      return 0;
    });
  return patch<Lookup>(builtin("node:dns"), "lookup", (lookup) => (name, ...rest) => {
    const [done] = rest;
    const address = typeof done === "function" ? answerFor(name, undefined) : undefined;
    if (address === undefined) return lookup(name, ...rest);
    return setImmediate(() => (done as (...result: unknown[]) => void)(null, address, 4));
  });
}

function findNodeResolver(): object | undefined {
  if (runtimeName !== "Node") return undefined;
  try {
    return (process as unknown as { binding(name: string): object }).binding("cares_wrap");
  } catch {
    return undefined; // Node's permission model forbids the call
  }
}
