// Adds, removes and resets the masters, replicas and other sentinels in a sentinel's state.
import { disconnect, release } from "./connections.ts";
import { createMaster, createPeer, createReplica } from "./new-instances.ts";
import {
  type Address,
  formatHostPort,
  type Instance,
  type InstanceLink,
  type Master,
  type MasterSettings,
  type Peer,
  type Replica,
} from "./instance.ts";
import { createLink } from "./link.ts";
import { currentAddress, isPromoted } from "./phase.ts";
import type { SentinelState } from "./state.ts";
import type { StepContext } from "./step-context.ts";

/** Replicas are never forgotten otherwise, and each restart may give a replica a new address. */
const MAX_REPLICAS = 1024;

function attachToLink<I extends Instance>(instance: I): I {
  instance.link.owners.add(instance);
  return instance;
}

export function defaultSettings({ timings }: SentinelState, quorum: number): MasterSettings {
  return {
    quorum,
    downAfterMs: timings.defaultDownAfter,
    failoverTimeoutMs: timings.defaultFailoverTimeout,
    parallelSyncs: 1,
    rebootDownAfterMs: 0,
    user: "",
    password: "",
    notificationScript: "",
    reconfigScript: "",
    verifiesReplicas: true,
    renamed: new Map(),
  };
}

/** Adds a master. Returns undefined if a master with this name is already monitored. */
export function addMaster(
  state: SentinelState,
  name: string,
  address: Address,
  quorum: number,
  nowMs: number,
): Master | undefined {
  if (state.masters.has(name)) return undefined;
  const settings = defaultSettings(state, quorum);
  const master = attachToLink(createMaster(name, address, settings, createLink(nowMs), nowMs));
  state.masters.set(name, master);
  return master;
}

/** Adds a replica. Returns undefined if it is already known. */
export function addReplica(
  state: SentinelState,
  master: Master,
  address: Address,
  nowMs: number,
): Replica | undefined {
  const name = formatHostPort(state.announcedHost(address), address.port);
  if (master.replicas.has(name)) return undefined;
  const replica = attachToLink(createReplica(master, name, address, createLink(nowMs), nowMs));
  master.replicas.set(name, replica);
  return replica;
}

/**
 * Adds another sentinel to a master. If that sentinel is already known from another master, its connection
 * (link) is shared. Returns undefined if the master already has this sentinel.
 */
export function addPeer(
  state: SentinelState,
  master: Master,
  id: string,
  address: Address,
  nowMs: number,
): Peer | undefined {
  if (master.sentinels.has(id)) return undefined;
  const link = linkOf(state, id) ?? createLink(nowMs);
  const peer = attachToLink(createPeer(master, id, address, link, nowMs));
  master.sentinels.set(id, peer);
  return peer;
}

function linkOf({ masters }: SentinelState, id: string): InstanceLink | undefined {
  for (const { sentinels } of masters.values()) {
    const known = sentinels.get(id);
    if (known !== undefined) return known.link;
  }
  return undefined;
}

export function removePeer(step: StepContext, peer: Peer): void {
  peer.master.sentinels.delete(peer.name);
  release(step, peer);
}

export function removeMaster(step: StepContext, master: Master): void {
  removeReplicas(step, master);
  for (const peer of master.sentinels.values()) removePeer(step, peer);
  release(step, master);
  step.state.masters.delete(master.name);
}

/** Above MAX_REPLICAS, forgets replicas that are down, in the order of their discovery. */
export function pruneReplicas(step: StepContext, { replicas }: Master): void {
  for (const replica of replicas.values()) {
    if (replicas.size <= MAX_REPLICAS) return;
    if (!replica.isDown || isPromoted(replica)) continue;
    replicas.delete(replica.name);
    release(step, replica);
  }
}

function removeReplicas(step: StepContext, { replicas }: Master): void {
  for (const replica of replicas.values()) release(step, replica);
  replicas.clear();
}

/**
 * Clears a master's discovered state, including any failover in progress, and keeps its settings. If a
 * replica has already been promoted, that replica becomes the master, because other sentinels may have
 * learned of the promotion.
 */
export function resetMaster(step: StepContext, master: Master): void {
  for (const peer of master.sentinels.values()) removePeer(step, peer);
  reinitialize(step, master, currentAddress(master));
  step.emitInstanceEvent("warning", "+reset-master", master);
}

function reinitialize(step: StepContext, master: Master, address: Address): void {
  const { nowMs } = step;
  removeReplicas(step, master);
  disconnect(step, master.link);
  const { name, settings, replicas, sentinels, configEpoch, formerAddress, voteEpoch } = master;
  const fresh = createMaster(name, address, settings, createLink(nowMs), nowMs);
  Object.assign(master, { ...fresh, replicas, sentinels, configEpoch, formerAddress, voteEpoch });
  attachToLink(master);
}

/**
 * Records the epoch of a failover, and remembers the master's current address. Call this before changing the
 * address.
 */
export function beginConfigEpoch(master: Master, epoch: number): void {
  master.configEpoch = epoch;
  master.formerAddress = master.address;
}

/** Changes the master's address. All other known servers, including the old master, become its replicas. */
export function changeAddress(step: StepContext, master: Master, to: Address): void {
  const { state, nowMs } = step;
  const addresses = [...Array.from(master.replicas.values(), ({ address }) => address), master.address];
  reinitialize(step, master, to);
  for (const address of addresses) {
    if (state.isSame(address, to)) continue;
    const replica = addReplica(state, master, address, nowMs);
    if (replica !== undefined) step.emitInstanceEvent("notice", "+slave", replica);
  }
  step.save();
}
