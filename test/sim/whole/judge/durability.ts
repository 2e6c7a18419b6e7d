// Decides from the state of processes and disks which acknowledged writes must survive.
//
// A write is excused only if the end of a process destroyed its last copy. A copy is the key in a running process,
// even a frozen or unreachable one, or on the disk of a node with `appendfsync always`. A copy that a node discards
// by itself, for example in a full sync, excuses nothing.
import type { Cluster } from "../cluster.ts";
import type { Server } from "../server.ts";
import {
  claims,
  hasKey,
  hasKeyAnywhere,
  hasKeyOnDisk,
  newestClaimant,
  requiredAcksOf,
  syncsEveryWrite,
} from "./observations.ts";
import type { Probe, Write } from "./probe.ts";

export class Durability {
  /** Writes whose last copy ended with a process. */
  readonly #destroyed = new Set<Write>();
  /** Writes that too few processes had when they were acknowledged. */
  readonly #premature = new Set<Write>();
  /** For each unacknowledged write, the number of processes that had it when they ended. */
  readonly #endedCopies = new Map<Write, number>();

  /** @param excusesLosses false if every acknowledged write must survive, whichever processes end */
  constructor(
    private readonly cluster: Cluster,
    private readonly probe: Probe,
    private readonly excusesLosses: boolean,
  ) {}

  /** A node with `appendfsync always` must have a write on disk before it replies, and no fault destroys a disk. */
  #canExcuse(write: Write): boolean {
    return this.excusesLosses && !syncsEveryWrite(write.server) && !this.#premature.has(write);
  }

  /** Without this check, a master that did not wait for its replicas would be excused by its own crash. */
  onAck(write: Write): void {
    if (!this.#canExcuse(write)) return;
    const running = this.cluster.servers.filter((server) => hasKeyAnywhere(server, write.key)).length;
    if (running + (this.#endedCopies.get(write) ?? 0) <= requiredAcksOf(write.server))
      this.#premature.add(write);
  }

  /** Call just before a server's process ends. Covers unacknowledged writes too, whose reply may be in transit. */
  onExit(ending: Server): void {
    // A shard that has given the slot away may keep its keys for a while, but nothing can bring them back.
    const servers = this.cluster.shards
      .filter((shard) => shard.includes(ending) || shard.some((server) => claims(server, this.probe.slot)))
      .flat();
    const others = servers.filter((server) => server !== ending);
    const disks = servers.filter(syncsEveryWrite);
    for (const write of this.probe.writes) {
      const { key } = write;
      if (!this.#canExcuse(write) || !hasKeyAnywhere(ending, key)) continue;
      if (write.ackedAtMs === undefined)
        this.#endedCopies.set(write, (this.#endedCopies.get(write) ?? 0) + 1);
      if (!others.some((server) => hasKey(server, key)) && !disks.some((server) => hasKeyOnDisk(server, key)))
        this.#destroyed.add(write);
    }
  }

  /** The acknowledged writes that must survive. */
  get required(): Write[] {
    const isExcused = (write: Write): boolean => this.#destroyed.has(write) && this.#canExcuse(write);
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
