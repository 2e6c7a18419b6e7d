// A host is one supervisor with several nodes. This file declares what a host knows about itself.
import type { Address } from "../../client/address.ts";

export interface HostSettings {
  /** The IP address at which the other hosts reach this host's nodes. */
  readonly ip: string;
  /** The nodes' consecutive client ports. */
  readonly ports: readonly number[];
  /** The first node of each listed host, by name or IP address. The list may include this host. */
  readonly peers: readonly Address[];
  /** Number of replicas per master, if the operator has chosen one. */
  readonly replicas: number | undefined;
}

/**
 * What a host remembers across restarts. The topology is not part of it, because the nodes store that. The record
 * only distinguishes a new host from one that has lost its data or was removed.
 */
export interface HostRecord {
  /** Once true, the host never takes part in the formation of a cluster. */
  readonly hasSeenCluster: boolean;
  /** The nodes that have finished joining. If the cluster forgets one of them, it does not join again. */
  readonly joinedIds: readonly string[];
  /** True if the host has found lost nodes with its own name or address. */
  readonly hasPredecessor?: boolean | undefined;
  /** The lost nodes that the host has removed from the cluster. */
  readonly replacedIds?: readonly string[] | undefined;
  /** Number of replicas per master in the cluster that the host has formed or joined. */
  readonly replicas?: number | undefined;
  /** The name under which this host found itself among its peers. */
  readonly hostname?: string | undefined;
  /** The masters of the shards that the host has added, until those have their share of the slots. */
  readonly newMasterIds?: readonly string[] | undefined;
}

export const NEW_RECORD: HostRecord = { hasSeenCluster: false, joinedIds: [] };

export interface RecordStore {
  readonly current: HostRecord;
  /** Saves the changes durably. Throws a DiskError, and then changes nothing. */
  update(changes: Partial<HostRecord>): void;
}

export interface HostLog {
  notice(text: string): void;
  warn(text: string): void;
}

export const addressesOf = ({ ip, ports }: HostSettings): Address[] =>
  ports.map((port) => ({ host: ip, port }));
