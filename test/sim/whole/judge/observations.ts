// Everything that the judge reads from a node: its keys, files, directives, role, slots and configEpoch. The judge
// must not read the failover protocol's own state, or it would share the protocol's mistakes. Only progress.ts also
// reads what INFO shows to users.
import { EXPORTED_DATABASE, IMPORTING_DATABASE } from "../../../../assembly/abi.ts";
import type { DiskImage } from "../../io/disk.ts";
import type { Cluster } from "../cluster.ts";
import type { Directives, Server } from "../server.ts";

/** True if the server is running and has the key in database 0. */
export const hasKey = ({ node }: Server, key: Buffer): boolean => node?.keys.isStored(0, key) === true;

/** Like `hasKey`, but also searches the staging databases of atomic slot migrations. */
export const hasKeyAnywhere = ({ node }: Server, key: Buffer): boolean =>
  [0, IMPORTING_DATABASE, EXPORTED_DATABASE].some((database) => node?.keys.isStored(database, key));

/** True if a file of the AOF contains the key's name. An RDB file does not compress a name of up to 20 bytes. */
export const hasKeyInAof = (image: DiskImage, key: Buffer): boolean =>
  image
    .entries()
    .some(([path, content]) => /\.(base|incr)\.(rdb|aof)(\.journal)?$/.test(path) && content.includes(key));

/** A server, or the configuration of several. */
interface Configured {
  readonly directives: Directives;
}

export const hasAof = ({ directives }: Configured): boolean =>
  (directives["appendonly"] ?? (directives["save"] === "" ? "no" : "yes")) === "yes";

export const syncsEveryWrite = (configured: Configured): boolean =>
  hasAof(configured) && (configured.directives["appendfsync"] ?? "always") === "always";

export const isAsynchronous = ({ directives }: Configured): boolean =>
  directives["async-replication"] === "yes";

/** True if the server may not be elected. */
export const isBarred = ({ directives }: Configured): boolean =>
  directives["cluster-replica-no-failover"] === "yes";

export const requiredAcksOf = ({ directives }: Configured): number =>
  Number(directives["cluster-write-acks"] ?? 0);

/** Returns a master's configEpoch. Returns 0 for a node that is down, and for a replica, whose own epoch is obsolete. */
export const configEpochOf = ({ node, isMaster }: Server): number =>
  isMaster ? node!.cluster!.state.myself.configEpoch : 0;

/** True if the server is a master with at least one slot in its own view. */
export const hasSlots = (server: Server): boolean =>
  server.isMaster && server.node!.cluster!.state.myself.slotCount > 0;

/** True if the server is a master that owns the slot in its own view. */
export function claims(server: Server, slot: number): boolean {
  const state = server.node?.cluster?.state;
  return state !== undefined && server.isMaster && state.slots.owner(slot) === state.myself;
}

/** Returns the running server that claims the slot with the greatest configEpoch. */
export function newestClaimant(cluster: Cluster, slot: number): Server | undefined {
  const claimants = cluster.servers.filter((server) => claims(server, slot));
  return claimants.toSorted((a, b) => configEpochOf(b) - configEpochOf(a))[0];
}

/** Returns the ID of the slot's owner in the server's view. */
export const ownerIdOf = ({ node }: Server, slot: number): string | undefined =>
  node?.cluster?.state.slots.owner(slot)?.id;
