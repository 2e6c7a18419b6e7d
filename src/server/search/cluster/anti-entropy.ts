// Brings the definitions to the masters that were down, lost a change in a failover, or joined later.
//
// Only a master with a definition, or with a change to announce, compares its catalog with others, so a cluster without
// indexes has no traffic. A node that returns with a dropped index has a definition, and so learns of the drop.
import type { NodeId } from "../../../cluster/bus/message.ts";
import { type ClusterNode, isSuspectedOrFailed } from "../../../cluster/node.ts";
import { monotonicMs, soon } from "../../../io/clock.ts";
import type { Log } from "../../../io/serving/log.ts";
import { printableLine } from "../../../resp/printable.ts";
import type { Response } from "../../../search/cluster/messages.ts";
import { entriesNewerThan } from "../../../search/cluster/reconciliation.ts";
import { activeMasters } from "../../../search/cluster/shard-slots.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { labelOf, type Peers } from "./peers.ts";
import type { SharedCatalog } from "./shared-catalog.ts";

const TIMEOUT_MS = 5000;
const RETRY_MS = 500;
const RETRY_AFTER_REFUSAL_MS = 10_000;
/** While nothing changes, a master compares with one peer in this time, on average. */
const INTERVAL_MS = 1000;

type Progress =
  | { readonly phase: "comparing" }
  | { readonly phase: "equal" | "unavailable" | "refused"; readonly dueAtMs: number };

interface AntiEntropyParts {
  readonly cluster: Cluster;
  readonly log: Log;
  readonly peers: Peers;
  readonly shared: SharedCatalog;
}

export class AntiEntropy {
  /** By peer, for the current content of the catalog. */
  #progress = new Map<NodeId, Progress>();
  #hasDefinitions = false;
  /** True from a change on this master until every reachable master was asked once. */
  #hasNews = false;

  constructor(private readonly parts: AntiEntropyParts) {
    const { catalog } = parts.shared;
    catalog.onChange((_name, entry, source) => {
      this.#progress = new Map();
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
    for (const id of this.#progress.keys()) if (!state.nodes.has(id)) this.#progress.delete(id);
    for (const peer of masters) {
      const progress = this.#progress.get(peer.id);
      if (progress?.phase === "comparing") continue;
      // A peer that has closed its connection may have restarted without its files.
      const mayHaveRestarted = progress?.phase === "equal" && !peers.isConnected(peer.id);
      if (progress === undefined || mayHaveRestarted || progress.dueAtMs <= monotonicMs())
        this.#compare(peer, masters.length * INTERVAL_MS);
    }
    this.#hasNews = false;
  }

  #compare(peer: ClusterNode, intervalMs: number): void {
    const { log, peers, shared } = this.parts;
    // A change of the catalog replaces the map, so the result of an older comparison is not recorded.
    const progress = this.#progress;
    const wasRefused = progress.get(peer.id)?.phase === "refused";
    progress.set(peer.id, { phase: "comparing" });
    const record = (response: Response): void => {
      const { type } = response;
      if (type === "refused" && !wasRefused)
        log.warn(printableLine(`Cannot share the search indexes: ${labelOf(peer)} ${response.text}`));
      const phase = type === "equal" || type === "refused" ? type : "unavailable";
      const delayMs = { equal: intervalMs, refused: RETRY_AFTER_REFUSAL_MS, unavailable: RETRY_MS }[phase];
      progress.set(peer.id, { phase, dueAtMs: monotonicMs() + delayMs });
    };
    peers.ask(peer, { type: "compare", digest: shared.digest }, TIMEOUT_MS, (response) => {
      if (response.type !== "entries" || !shared.adopt(response.entries)) return record(response);
      const entries = entriesNewerThan(shared.catalog, response.entries);
      if (entries.length === 0) return record(response);
      peers.ask(peer, { type: "write", entries }, TIMEOUT_MS, record);
    });
  }
}
