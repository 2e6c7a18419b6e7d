// Answers `dns.lookup` for intercepted host names. node-redis and the cluster client of ioredis resolve the name
// themselves. The answer is an address that hooks.ts turns into the name again, so
// the host's other ports stay reachable.
//
// ioredis reads `dns.lookup` when it is loaded, so the hook replaces what that function calls, where that is possible.
import { builtin, runtimeName } from "../runtime.ts";
import { threadState } from "../thread-state.ts";
import { setImmediate } from "../time/real-time.ts";
import { defineValue, patch } from "./patch.ts";
import { canonicalHost, privateIpFor, table } from "./routes.ts";

type LookupOptions = Partial<Record<"family" | "flags" | "hints" | "all", unknown>>;
type BunLookup = (name: string, options?: LookupOptions) => Promise<unknown>;
type NodeRequest = { oncomplete(error: number, addresses: string[]): void };
type BunRequest = Readonly<Record<"hostname" | "family", unknown>>;
type GetAddrInfo = (
  request: NodeRequest,
  name: string,
  family: number,
  hints: number,
  ...rest: unknown[]
) => number;
type Lookup = (name: string, ...rest: unknown[]) => unknown;

let isBypassed = false;

/** Runs `connect` or `listen` for an address that is not intercepted. Its host name may have an intercepted port too. */
export function withRealLookup<T>(open: () => T): T {
  const wasBypassed = isBypassed;
  isBypassed = true;
  try {
    return open();
  } finally {
    isBypassed = wasBypassed;
  }
}

/** @param hasOptions truthy for the lookups of sockets, which need the real address. Redis clients set no family or hints. */
function answerFor(name: unknown, hasOptions: unknown): string | undefined {
  if (isBypassed || hasOptions || typeof name !== "string") return undefined;
  const host = canonicalHost(name);
  if (/^[\d.]+$|:/.test(host) || !table.routes.some((route) => route.hasHost(host))) return undefined;
  const ip = privateIpFor(host);
  table.names.set(ip, host);
  return ip;
}

/** Returns the functions that remove the hooks. */
export function hookLookups(): (() => void)[] {
  if (runtimeName !== "Bun") return [hookCallbackLookup(), hookPromiseLookup()];
  return [hookBunLookup(), hookBunRequests(), hookCallbackLookup(), hookPromiseLookup()];
}

function hookPromiseLookup(): () => void {
  return patch<Lookup>(builtin("node:dns/promises"), "lookup", (lookup) => (name, options) => {
    const { family, hints, all } = (
      typeof options === "number" ? { family: options } : (options ?? {})
    ) as LookupOptions;
    const address = answerFor(name, family || hints || all);
    return address === undefined ? lookup(name, options) : Promise.resolve({ address, family: 4 });
  });
}

function hookBunLookup(): () => void {
  return patch<BunLookup>(Bun.dns, "lookup", (lookup) => (name, options) => {
    const address = answerFor(name, options?.family || options?.flags);
    return address === undefined ? lookup(name, options) : Promise.resolve([{ address, family: 4, ttl: 0 }]);
  });
}

/**
 * Answers for a `lookup` that was imported earlier. The resolver of Bun 1.5 cannot be replaced, but the prototype of
 * its requests can. The system is still asked for the name, and its answer is ignored.
 */
function hookBunRequests(): () => void {
  const prototype = threadState("dns-request", findBunRequestPrototype);
  if (prototype === Object.prototype) return () => {};
  Object.defineProperty(prototype, "oncomplete", {
    configurable: true,
    set(this: BunRequest, complete: NodeRequest["oncomplete"]) {
      const address = answerFor(this.hostname, this.family);
      defineValue(this, "oncomplete", address === undefined ? complete : () => {});
      if (address !== undefined) setImmediate(() => complete.call(this, 0, [address]));
    },
  });
  return () => void Reflect.deleteProperty(prototype, "oncomplete");
}

/** Only the lookup of a name returns a request. The system resolves this one without the network. */
const findBunRequestPrototype = (): object =>
  Object.getPrototypeOf(
    withRealLookup(() => builtin("node:dns").lookup("127.1", () => {}) as unknown) ?? {},
  ) as object;

function hookCallbackLookup(): () => void {
  const resolver = findNodeResolver();
  if (resolver !== undefined)
    return patch<GetAddrInfo>(
      resolver,
      "getaddrinfo",
      (lookup) =>
        (request, name, family, hints, ...rest) => {
          const address = answerFor(name, family || hints);
          if (address === undefined) return lookup(request, name, family, hints, ...rest);
          setImmediate(() => request.oncomplete(0, [address]));
          return 0;
        },
    );
  return patch<Lookup>(builtin("node:dns"), "lookup", (lookup) => (name, ...rest) => {
    const [done] = rest;
    const address = typeof done === "function" ? answerFor(name, undefined) : undefined;
    if (address === undefined) return lookup(name, ...rest);
    return setImmediate(() => (done as (...result: unknown[]) => void)(null, address, 4));
  });
}

function findNodeResolver(): object | undefined {
  if (runtimeName !== "Node") return undefined;
  const { noDeprecation } = process;
  Reflect.set(process, "noDeprecation", true); // `binding` would warn under --pending-deprecation
  try {
    return (process as unknown as { binding(name: string): object }).binding("cares_wrap");
  } catch {
    return undefined; // Node's permission model forbids the call
  } finally {
    Reflect.set(process, "noDeprecation", noDeprecation);
  }
}
