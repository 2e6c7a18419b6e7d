// Claims the ports of embedded nodes, so that a stopped node can restart. The random port choice of every process
// skips claimed ports. A claim does not prevent listening, so an explicit `port` is not affected.
import { BUS_OFFSET } from "../../cluster/options.ts";
import { randomFraction } from "../../io/random.ts";
import { markPort } from "../../io/serving/port-marker.ts";
import { PortInUseError } from "../../io/serving/start-error.ts";
import { type RealTimeout, startTimeout } from "../../io/time/real-time.ts";

/** Random ports and their bus ports are chosen below the operating system's ephemeral port range. */
export const LOWEST_PORT = 10_001;
const PORT_COUNT = 12_000;
export const MAX_PORT_ATTEMPTS = 100;
/** Each claim needs a file descriptor, so only this many claims outlast `releaseLater`. */
const MAX_EXPIRING_CLAIMS = 8;
/** In real time. The socket of a claim keeps a finished Jest test file in memory. */
const EXPIRY_MS = 60_000;

export const randomPort = (): number => LOWEST_PORT + Math.floor(randomFraction() * PORT_COUNT);

/** The markers of this process, by port number. Claims share a marker if an explicit port is used again. */
const markers = new Map<
  number,
  { readonly claims: Set<PortClaim>; readonly opened: ReturnType<typeof markPort> }
>();
/** The claims that wait for their expiry, oldest first. */
const expiring = new Map<PortClaim, RealTimeout>();
const owners = new FinalizationRegistry<PortClaim>((claim) => claim.release());

/** A claim on a client port and its default cluster bus port. */
export class PortClaim {
  /** The same for all ports that are a multiple of BUS_OFFSET apart, so that one marker covers both ports. */
  readonly #markedPort: number;

  /** @param isInMemory true for a port of an intercepted node, which no other process can take */
  constructor(
    readonly port: number,
    private readonly isInMemory = false,
  ) {
    this.#markedPort = BUS_OFFSET + (port % BUS_OFFSET);
  }

  /** Resolves to false if another claim covers the port. `release` must be called in either case. */
  async acquire(): Promise<boolean> {
    this.#cancelExpiry();
    if (this.isInMemory) return true;
    if (this.port >= LOWEST_PORT + PORT_COUNT + BUS_OFFSET) return true; // never chosen at random
    const marker = markers.getOrInsertComputed(this.#markedPort, () => ({
      claims: new Set(),
      opened: markPort(this.#markedPort),
    }));
    const isFirst = marker.claims.add(this).size === 1;
    return (await marker.opened) !== "taken" && isFirst;
  }

  release(): void {
    this.#cancelExpiry();
    const marker = markers.get(this.#markedPort);
    if (marker?.claims.delete(this) !== true || marker.claims.size > 0) return;
    markers.delete(this.#markedPort);
    void marker.opened.then((opened) => typeof opened === "object" && opened.close());
  }

  /** Releases the claim when `owner` is garbage collected. */
  releaseWith(owner: object): void {
    owners.register(owner, this);
  }

  /** Releases the claim after a minute, or sooner if many others are waiting too. `acquire` cancels that. */
  releaseLater(): void {
    if (this.isInMemory) return;
    this.#cancelExpiry();
    const expiry = startTimeout(() => this.release(), EXPIRY_MS);
    expiry.unref();
    expiring.set(this, expiry);
    for (const oldest of [...expiring.keys()].slice(0, -MAX_EXPIRING_CLAIMS)) oldest.release();
  }

  #cancelExpiry(): void {
    expiring.get(this)?.cancel();
    expiring.delete(this);
  }
}

/**
 * Claims a port. An explicit port is returned even if another claim covers it, and so is a random port if nearly
 * all ports are claimed.
 * @param port default: a random port. A program other than slotmesh may be listening on it.
 */
export async function claimPort(port?: number, isInMemory = false): Promise<PortClaim> {
  for (let attempt = 1; ; attempt++) {
    const claim = new PortClaim(port ?? randomPort(), isInMemory);
    if ((await claim.acquire()) || port !== undefined || attempt === MAX_PORT_ATTEMPTS) return claim;
    claim.release();
  }
}

/**
 * Claims a port and calls `start`. Releases the claim if `start` rejects.
 * @param port default: a free port
 */
export async function withFreePort<T>(
  port: number | undefined,
  isInMemory: boolean,
  start: (claim: PortClaim) => Promise<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    const claim = await claimPort(port, isInMemory);
    try {
      return await start(claim);
    } catch (error) {
      claim.release();
      // If the port or its bus port is in use, retry with another random port, unless the caller chose the
      // port.
      if (!(error instanceof PortInUseError) || port !== undefined || attempt === MAX_PORT_ATTEMPTS)
        throw error;
    }
  }
}
