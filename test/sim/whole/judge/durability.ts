// Decides from the state of processes and disks which acknowledged writes must survive.
//
// A write is excused only if a fault has destroyed its last copy. A copy is the key in a running process, even a frozen
// or unreachable one, or in the AOF of a node with `appendfsync always`. A copy that a node discards by itself, for
// example in a full sync, excuses nothing.
//
// A replica's copy counts only as far as the replica has been current: it had a write when the client got the reply. The
// copy in an outdated process counts only with `appendfsync always`, and no copy counts with `cluster-replica-no-failover`.
import type { DiskImage } from "../../io/disk.ts";
import type { Cluster } from "../cluster.ts";
import type { Server } from "../server.ts";
import {
  claims,
  hasKey,
  hasKeyAnywhere,
  hasKeyInAof,
  isBarred,
  newestClaimant,
  requiredAcksOf,
  syncsEveryWrite,
} from "./observations.ts";
import type { Probe, Write } from "./probe.ts";

/** A master lists a new replica within this time of its first write. */
const LISTING_MS = 500;

const NO_FILES: DiskImage = new Map();

/** Returns the files on which a server's writes survive a power failure. */
const durableFilesOf = (server: Server): DiskImage =>
  syncsEveryWrite(server) ? server.volume.image() : NO_FILES;

export class Durability {
  /** Writes whose last copy a fault has destroyed. */
  readonly #destroyed = new Set<Write>();
  /** Writes that too few nodes had when they were acknowledged. */
  readonly #premature = new Set<Write>();
  /** For each unacknowledged write, the number of copies that faults have destroyed. */
  readonly #endedCopies = new Map<Write, number>();
  /** The nodes that had the newest write when it was acknowledged. */
  #current: readonly Server[];
  /** When each server first had a write at its acknowledgement. */
  readonly #firstCopiesAtMs = new Map<Server, number>();
  /** The number of the last write for which each server was current. */
  readonly #lastNumbers = new Map<Server, number>();

  /** @param excusesLosses false if every acknowledged write must survive, whichever copies are destroyed */
  constructor(
    private readonly cluster: Cluster,
    private readonly probe: Probe,
    private readonly excusesLosses: boolean,
  ) {
    this.#current = cluster.servers;
    for (const server of cluster.servers) this.#firstCopiesAtMs.set(server, -Infinity);
  }

  onAck(write: Write): void {
    const { key } = write;
    const copies = this.cluster.servers.filter((server) =>
      server.isRunning ? hasKeyAnywhere(server, key) : hasKeyInAof(durableFilesOf(server), key),
    );
    // Without this check, a master that did not wait for its replicas would be excused by its own crash.
    if (copies.length + (this.#endedCopies.get(write) ?? 0) <= requiredAcksOf(write.server))
      this.#premature.add(write);
    if (write.process.isAlive) this.#destroyed.delete(write);
    if (write !== this.probe.newestAcked) return;
    const { nowMs } = this.cluster.sim;
    const isNew = (server: Server): boolean =>
      nowMs - this.#firstCopiesAtMs.getOrInsert(server, nowMs) < LISTING_MS;
    this.#current = copies.filter(
      (server) => server === write.server || !(isNew(server) || isBarred(server)),
    );
    for (const server of this.#current) this.#lastNumbers.set(server, write.number);
  }

  #counts(server: Server, write: Write): boolean {
    if (claims(server, this.probe.slot)) return true;
    if (isBarred(server) && server !== this.probe.newestAcked?.server) return false;
    if (this.#current.includes(server)) return true;
    return syncsEveryWrite(server) && write.number <= (this.#lastNumbers.get(server) ?? 0);
  }

  /** Call just before a server's process ends. With `appendfsync always`, the disk must have every acknowledged write. */
  onExit(ending: Server): void {
    if (!syncsEveryWrite(ending)) this.#onDestroyed(ending, (key) => hasKeyAnywhere(ending, key));
  }

  /** Call after a fault has changed the files of a stopped server. */
  onDiskReplaced(server: Server, before: DiskImage): void {
    if (syncsEveryWrite(server)) this.#onDestroyed(server, (key) => hasKeyInAof(before, key));
  }

  /** Covers unacknowledged writes too, whose reply may be in transit. */
  #onDestroyed(victim: Server, hadKey: (key: Buffer) => boolean): void {
    // A shard that has given the slot away may keep its keys for a while, but nothing can bring them back.
    const servers = this.cluster.shards
      .filter((shard) => shard.includes(victim) || shard.some((server) => claims(server, this.probe.slot)))
      .flat();
    const disks = new Map(servers.map((server) => [server, durableFilesOf(server)]));
    const hasCopy = (server: Server, key: Buffer): boolean =>
      (server !== victim && hasKey(server, key)) || hasKeyInAof(disks.get(server)!, key);
    for (const write of this.probe.writes) {
      const { key } = write;
      if (!hadKey(key)) continue;
      if (write.ackedAtMs === undefined)
        this.#endedCopies.set(write, (this.#endedCopies.get(write) ?? 0) + 1);
      if (!servers.some((server) => this.#counts(server, write) && hasCopy(server, key)))
        this.#destroyed.add(write);
    }
  }

  /** The acknowledged writes that must survive. */
  get required(): Write[] {
    const isExcused = (write: Write): boolean =>
      this.excusesLosses && this.#destroyed.has(write) && !this.#premature.has(write);
    return this.probe.writes.filter((write) => write.ackedAtMs !== undefined && !isExcused(write));
  }

  /** Describes the required writes that the slot's master lacks. Returns undefined if it has them all. */
  problem(): string | undefined {
    const { required } = this;
    const master = newestClaimant(this.cluster, this.probe.slot);
    if (master === undefined) return `no running node owns slot ${this.probe.slot}`;
    const lost = required.filter(({ key }) => !hasKey(master, key));
    if (lost.length === 0) return undefined;
    const describe = ({ number, server, ackedAtMs }: Write): string =>
      `write ${number} (${server.name} at ${ackedAtMs!.toFixed(1)} ms)`;
    const range = `from ${describe(lost[0]!)} to ${describe(lost.at(-1)!)}`;
    return `lost writes: the master ${master.name} lacks ${lost.length} of ${required.length} acknowledged writes, ${range}`;
  }
}
