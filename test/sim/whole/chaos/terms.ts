// Tracks whether a promoted or restarted master has acknowledged a write of its own. Until it has, it may serve a
// value that no writer saw acknowledged, and that a later failover undoes.
import type { Cluster } from "../cluster.ts";
import type { Server } from "../server.ts";

/** The term of each master by its address. A term lasts from a promotion or a restart until the next one. */
export type MasterTerms = ReadonlyMap<string, string>;

const termOf = ({ name, starts, node }: Server): string =>
  `${name} ${starts} ${node!.replication.state.history.replId}`;

export class Terms {
  readonly #established: Set<string>;

  /** The current masters have not been promoted or restarted, so their terms count as established. */
  constructor(private readonly cluster: Cluster) {
    this.#established = new Set(this.current().values());
  }

  current(): MasterTerms {
    const masters = this.cluster.servers.filter(({ isMaster }) => isMaster);
    return new Map(masters.map((master) => [master.host, termOf(master)]));
  }

  /** Returns the terms in which a write has been acknowledged. */
  established(): MasterTerms {
    return new Map([...this.current()].filter(([, term]) => this.#established.has(term)));
  }

  /** Returns true if the master at `host` is still in the term that it has in `earlier`. */
  isUnchanged(earlier: MasterTerms, host: string): boolean {
    return earlier.has(host) && earlier.get(host) === this.current().get(host);
  }

  /**
   * Call when a write that has changed data is acknowledged.
   * @param whenSent the terms at the time when the write was sent
   */
  onAcknowledged(whenSent: MasterTerms, host: string): void {
    if (this.isUnchanged(whenSent, host)) this.#established.add(whenSent.get(host)!);
  }
}
