// Finds the nodes and links that no fault affects, from the state of the simulated processes, disks and network.
import type { Cluster } from "../cluster.ts";
import type { Server } from "../server.ts";

/** A process whose clock is further ahead than this is blocked in a call. */
const STALL_MS = 200;
/** A disk, an event loop or a route that adds more than this is faulty, but its node is not silent. */
const SLOW_MS = 50;

function isImpaired({ volume, process }: Server): boolean {
  const hasBadDisk = volume.failsFsync || volume.capacityBytes < Infinity || volume.fsyncMs > SLOW_MS;
  return hasBadDisk || process!.lagMs > SLOW_MS;
}

/** The faults of a cluster at one instant. */
export class Reachability {
  /** The servers whose process is running, and is neither frozen nor blocked. */
  readonly active: readonly Server[];
  /** The active servers whose disk does not hang. */
  readonly working: readonly Server[];

  constructor(private readonly cluster: Cluster) {
    const { nowMs } = cluster.sim;
    this.active = cluster.servers.filter(
      ({ isRunning, process }) => isRunning && !process!.isPaused && process!.localMs - nowMs < STALL_MS,
    );
    this.working = this.active.filter(({ volume }) => volume.hangsForMs === 0);
  }

  /**
   * True during a fault that failure detection need not resolve: a one-way partition, a silent connection, a slow route
   * or process, or a slow, full or failing disk.
   */
  get hasPartialFault(): boolean {
    const { network, driver } = this.cluster.sim;
    const processes = [driver, ...this.active.map(({ process }) => process!)];
    const isFaulty = (from: string, to: string): boolean => {
      const { isCut, extraDelayMs } = network.route(from, to);
      return extraDelayMs > SLOW_MS || (isCut && (from === driver.host || !network.route(to, from).isCut));
    };
    const isSilent = [...network.sockets].some(
      ({ process, peer, isSilenced, extraDelayMs }) =>
        (isSilenced || extraDelayMs > SLOW_MS) &&
        processes.includes(process) &&
        processes.includes(peer.process),
    );
    const hasFaultyRoute = processes.some((a) => processes.some((b) => a !== b && isFaulty(a.host, b.host)));
    return isSilent || hasFaultyRoute || this.active.some(isImpaired);
  }

  /** True if both servers are active, and the link between them is not cut. */
  connects(a: Server, b: Server): boolean {
    const isOpen = a === b || !this.cluster.sim.network.route(a.host, b.host).isCut;
    return isOpen && this.active.includes(a) && this.active.includes(b);
  }

  /** Changes whenever a process starts or stops working, or a link is cut or healed. */
  get fingerprint(): string {
    const linksOf = (a: Server): string => this.active.map((b) => Number(this.connects(a, b))).join("");
    return this.working.map((server) => `${server.name}.${server.starts}:${linksOf(server)}`).join();
  }

  /** Describes the faults. */
  get words(): string {
    const { working } = this;
    const missing = this.cluster.servers
      .filter((server) => !working.includes(server))
      .map(({ name }) => name);
    const cuts = working.flatMap((a, i) =>
      working.slice(i).flatMap((b) => (this.connects(a, b) ? [] : `${a.name}-${b.name}`)),
    );
    const nodes = missing.length === 0 ? "every node works" : `every node but ${missing.join(" and ")} works`;
    return cuts.length === 0 ? nodes : `${nodes}, with the links ${cuts.join(", ")} cut`;
  }
}
