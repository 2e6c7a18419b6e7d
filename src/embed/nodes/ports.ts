// Claims the ports of embedded nodes, so that a stopped node can restart. The random port choice of every process
// skips claimed ports. A claim does not prevent listening, so an explicit `port` is not affected.
import { BUS_OFFSET } from "../../cluster/options.ts";
import { randomFraction } from "../../io/random.ts";
import { runtimeName } from "../../io/runtime.ts";
import { markPort } from "../../io/serving/port-marker.ts";
import { type RealTimeout, startTimeout } from "../../io/time/real-time.ts";

/** Random ports and their bus ports are chosen below the operating system's ephemeral port range. */
export const LOWEST_PORT = 10_001;
const PORT_COUNT = 12_000;
export const MAX_PORT_ATTEMPTS = 100;
/** A single server can always restart, so only this many stopped servers keep their claim and its descriptor. */
const MAX_STOPPED_SERVERS = 8;
/** A stopped server's claim also expires, because its socket keeps a finished Jest test file in memory. */
const STOPPED_SERVER_CLAIM_MS = 60_000;

export const randomPort = (): number => LOWEST_PORT + Math.floor(randomFraction() * PORT_COUNT);

/** The markers of this process, by port number. Claims share a marker if an explicit port is used again. */
const markers = new Map<
  number,
  { readonly claims: Set<PortClaim>; readonly opened: ReturnType<typeof markPort> }
>();

/** A claim on a client port and its default cluster bus port. */
export class PortClaim {
  /** The same for all ports that are a multiple of BUS_OFFSET apart, so that one marker covers both ports. */
  readonly #markedPort: number;

  constructor(readonly port: number) {
    this.#markedPort = BUS_OFFSET + (port % BUS_OFFSET);
  }

  /** Resolves to false if another claim covers the port. `release` must be called in either case. */
  async acquire(): Promise<boolean> {
    if (this.port >= LOWEST_PORT + PORT_COUNT + BUS_OFFSET) return true; // never chosen at random
    const marker = markers.get(this.#markedPort) ?? { claims: new Set(), opened: markPort(this.#markedPort) };
    markers.set(this.#markedPort, marker);
    const isFirst = marker.claims.add(this).size === 1;
    return (await marker.opened) !== "taken" && isFirst;
  }

  release(): void {
    forgetServer(this);
    const marker = markers.get(this.#markedPort);
    if (marker?.claims.delete(this) !== true || marker.claims.size > 0) return;
    markers.delete(this.#markedPort);
    void marker.opened.then((opened) => typeof opened === "object" && opened.close());
  }
}

/**
 * Claims a port. An explicit port is returned even if another claim covers it, and so is a random port if nearly
 * all ports are claimed.
 * @param port default: a random port. A program other than slotmesh may be listening on it.
 */
export async function claimPort(port?: number): Promise<PortClaim> {
  for (let attempt = 1; ; attempt++) {
    const claim = new PortClaim(port ?? randomPort());
    if ((await claim.acquire()) || port !== undefined || attempt === MAX_PORT_ATTEMPTS) return claim;
    claim.release();
  }
}

interface Server {
  readonly isRunning: boolean;
  readonly isChanging: boolean;
}

/** The claims of single servers, in the order of their last start or stop. */
const servers = new Map<PortClaim, { readonly reference: WeakRef<Server>; readonly expiry: RealTimeout }>();

/**
 * Must be called when a single server has started or stopped. Unlike a cluster, a server has no final `stop`, so this
 * function releases the claims of the servers that stopped first.
 */
export function limitServerClaims(claim: PortClaim, server: Server): void {
  // Deno's test sanitizers report a socket that outlives the server, even if it is unreferenced.
  if (runtimeName === "Deno") return claim.release();
  forgetServer(claim);
  const reference = new WeakRef(server);
  const expiry = startTimeout(() => isStopped(reference) && claim.release(), STOPPED_SERVER_CLAIM_MS);
  expiry.unref();
  servers.set(claim, { reference, expiry });
  const stopped = [...servers].filter(([, other]) => isStopped(other.reference));
  for (const [oldest] of stopped.slice(0, -MAX_STOPPED_SERVERS)) oldest.release();
}

function isStopped(reference: WeakRef<Server>): boolean {
  const server = reference.deref();
  return server === undefined || (!server.isRunning && !server.isChanging);
}

function forgetServer(claim: PortClaim): void {
  servers.get(claim)?.expiry.cancel();
  servers.delete(claim);
}
