// Finds the nodes that no fault affects, from the state of the simulated processes, disks and network.
import type { Cluster } from "../cluster.ts";
import type { Server } from "../server.ts";

/** A process whose clock is further ahead than this is blocked in a call. */
const STALL_MS = 200;
/** A disk, an event loop or a route that adds more than this is faulty, but its node is not silent. */
const SLOW_MS = 50;

/** True if the process is running, and is neither frozen nor blocked. */
function isActive({ isRunning, process }: Server, nowMs: number): boolean {
  return isRunning && !process!.isPaused && process!.localMs - nowMs < STALL_MS;
}

function isImpaired({ volume, process }: Server): boolean {
  const hasBadDisk = volume.failsFsync || volume.capacityBytes < Infinity || volume.fsyncMs > SLOW_MS;
  return hasBadDisk || process!.lagMs > SLOW_MS;
}

/**
 * Returns the largest group of active nodes that all reach each other and are reachable by clients. Every other node
 * is then dead, frozen or completely cut off from the group. Returns no nodes during a partial fault, such as a
 * one-way partition, a silent connection or a full disk, because failure detection need not resolve such a fault.
 */
export function workingGroup({ sim, servers }: Cluster): Server[] {
  const { network, nowMs, driver } = sim;
  const routes = (a: string, b: string) => [network.route(a, b), network.route(b, a)];
  const isOpen = (a: string, b: string): boolean =>
    a === b || routes(a, b).every((route) => !route.isCut && route.extraDelayMs <= SLOW_MS);
  const active = servers.filter((server) => isActive(server, nowMs));
  const groups = active.map((a) => active.filter((b) => isOpen(a.host, b.host)));
  const group = groups.reduce((largest, next) => (next.length > largest.length ? next : largest), []);
  const isClean = (a: Server, b: Server): boolean =>
    group.includes(b) ? isOpen(a.host, b.host) : routes(a.host, b.host).every((route) => route.isCut);
  for (const a of group)
    if (isImpaired(a) || !isOpen(a.host, driver.host) || !active.every((b) => isClean(a, b))) return [];
  const processes = new Set([driver, ...group.map(({ process }) => process)]);
  for (const { process, peer, isSilenced, extraDelayMs } of network.sockets)
    if ((isSilenced || extraDelayMs > SLOW_MS) && processes.has(process) && processes.has(peer.process))
      return [];
  return group;
}
