// Host name resolution with the system resolver (getaddrinfo). It follows /etc/hosts and /etc/resolv.conf,
// and the runtimes do not cache its results. Bun's c-ares resolver would keep an answer for its whole TTL.
import { contained, FaultDomain } from "./fault-domain.ts";
import { builtin } from "./runtime.ts";

/** Resolves to all addresses of a name; none if the lookup fails. */
export type Resolver = (name: string) => Promise<readonly string[]>;

async function lookUp(name: string): Promise<readonly string[]> {
  try {
    const found = await builtin("node:dns/promises").lookup(name, { all: true });
    return found.map(({ address }) => address);
  } catch {
    return [];
  }
}

/** Resolves a name with the options of node:net, which interception leaves alone. Rejects if the lookup fails. */
export async function resolveForConnect(name: string): Promise<readonly string[]> {
  const { promises, ADDRCONFIG } = builtin("node:dns");
  const found = await promises.lookup(name, { all: true, hints: ADDRCONFIG });
  return found.map(({ address }) => address);
}

let lastQueued: Promise<unknown> = Promise.resolve();

/**
 * Runs one lookup at a time in this process. A lookup occupies a thread of the pool that also runs fsync, for
 * many seconds if no DNS server replies. On a small machine, Bun's pool has only two threads.
 */
function lookUpInTurn(name: string): Promise<readonly string[]> {
  const domain = FaultDomain.current;
  const result = lastQueued.then(() => (domain?.hasEnded === true ? [] : lookUp(name)));
  lastQueued = result;
  return result;
}

let backgroundResolver: Resolver = lookUpInTurn;

/** Replaces the resolver of `resolveInBackground`, for the simulator. Returns the previous one. */
export function replaceResolver(next: Resolver): Resolver {
  const previous = backgroundResolver;
  backgroundResolver = next;
  return previous;
}

/** Resolves a host name to its first address. Returns undefined if the lookup fails. */
export async function resolveHost(name: string): Promise<string | undefined> {
  return (await lookUp(name))[0];
}

/**
 * Resolves a host name for a node's periodic work, without delaying the node's disk operations.
 * @param done called once, in the caller's fault domain, with all addresses; none if the lookup fails
 */
export function resolveInBackground(name: string, done: (addresses: readonly string[]) => void): void {
  void backgroundResolver(name).then(contained(done));
}
