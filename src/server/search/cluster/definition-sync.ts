// Brings the definitions to the masters that were down, lost a change in a failover, or joined later.
//
// Only a master with a definition, or with a change to announce, compares its catalog with others, so a cluster without
// indexes has no traffic. A node that returns with a dropped index has a definition, and so learns of the drop.
import { entriesNewerThan } from "../../../catalog/reconciliation.ts";
import { isSuspectedOrFailed } from "../../../cluster/node.ts";
import { activeMasters } from "../../../cluster/shard-queries/shard-slots.ts";
import { soon } from "../../../io/clock.ts";
import type { Log } from "../../../io/serving/log.ts";
import type { IndexDefinition } from "../../../search/definition/model.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { AntiEntropy, COMPARISON_TIMEOUT_MS } from "../../peers/anti-entropy.ts";
import type { SearchPeers } from "./peers.ts";
import type { SharedCatalog } from "./shared-catalog.ts";

/** While nothing changes, a master compares with one peer in this time, on average. */
const INTERVAL_MS = 1000;

interface SyncParts {
  readonly cluster: Cluster;
  readonly log: Log;
  readonly peers: SearchPeers;
  readonly shared: SharedCatalog;
}

export class DefinitionSync {
  readonly #antiEntropy: AntiEntropy<IndexDefinition>;
  #hasDefinitions = false;
  /** True from a change on this master until every reachable master was asked once. */
  #hasNews = false;

  constructor(private readonly parts: SyncParts) {
    const { catalog } = parts.shared;
    this.#antiEntropy = new AntiEntropy<IndexDefinition>({
      ...parts,
      subject: "search indexes",
      adopted: (peer, theirs, done) => {
        const entries = entriesNewerThan(catalog, theirs);
        if (entries.length === 0) return done({ type: "entries", entries });
        parts.peers.ask(peer, { type: "write", entries }, COMPARISON_TIMEOUT_MS, done);
      },
    });
    catalog.onChange((_name, entry, source) => {
      this.#antiEntropy.restart();
      this.#hasDefinitions = entry?.definition !== undefined || catalog.definitions().length > 0;
      if (source === "replayed" || this.#hasNews) return;
      this.#hasNews = true;
      soon(() => this.tick());
    });
  }

  get isActive(): boolean {
    return this.#hasDefinitions || this.#hasNews;
  }

  tick(): void {
    if (!this.isActive) return;
    const { cluster, peers, shared } = this.parts;
    if (!cluster.isMaster) this.#hasNews = false;
    if (!shared.isWritable) return;
    if (this.#hasNews) shared.adopt([]); // forgets the tombstones above the limit
    const { state } = cluster;
    const masters = activeMasters(state).filter(
      (node) => node !== state.myself && !isSuspectedOrFailed(node),
    );
    const antiEntropy = this.#antiEntropy;
    antiEntropy.forgetExcept(state.nodes);
    for (const peer of masters) {
      // A peer that has closed its connection may have restarted without its files.
      const mayHaveRestarted = antiEntropy.phaseOf(peer) === "equal" && !peers.isConnected(peer.id);
      if (mayHaveRestarted || antiEntropy.isDue(peer))
        antiEntropy.compare(peer, masters.length * INTERVAL_MS);
    }
    this.#hasNews = false;
  }
}
