// Compares a catalog with those of other nodes, adopts their newer entries, and schedules the next comparisons.
import { printableLine } from "../../base/printable.ts";
import type { Entry } from "../../catalog/catalog.ts";
import type { CatalogResponse, Comparison, Failure } from "../../catalog/messages.ts";
import type { NodeId } from "../../cluster/bus/message.ts";
import type { ClusterNode } from "../../cluster/node.ts";
import { monotonicMs } from "../../io/clock.ts";
import type { Log } from "../../io/serving/log.ts";
import { labelOf } from "./peers.ts";

export const COMPARISON_TIMEOUT_MS = 5000;
const RETRY_MS = 500;
const RETRY_AFTER_REFUSAL_MS = 10_000;

type Progress =
  | { readonly phase: "comparing" }
  | { readonly phase: "equal" | "unavailable" | "refused"; readonly dueAtMs: number };

/** `answer` and `chunk` are responses of search that no comparison gets. */
type Outcome<Definition> = CatalogResponse<Definition> | Failure | { readonly type: "answer" | "chunk" };
type OnOutcome<Definition> = (outcome: Outcome<Definition>) => void;

interface AntiEntropyParts<Definition> {
  /** Names the catalog in the log. */
  readonly subject: string;
  readonly log: Log;
  readonly peers: {
    ask(peer: ClusterNode, request: Comparison, timeoutMs: number, done: OnOutcome<Definition>): void;
  };
  readonly shared: {
    readonly digest: string;
    /** Returns false if the catalog cannot change now. */
    adopt(entries: readonly Entry<Definition>[]): boolean;
  };
  /** Called once this node has adopted a peer's entries. Calls `done` with the outcome of the comparison. */
  readonly adopted: (
    peer: ClusterNode,
    theirs: readonly Entry<Definition>[],
    done: OnOutcome<Definition>,
  ) => void;
}

export class AntiEntropy<Definition> {
  /** By peer, for the current content of the catalog. */
  #progress = new Map<NodeId, Progress>();

  constructor(private readonly parts: AntiEntropyParts<Definition>) {}

  phaseOf({ id }: ClusterNode): Progress["phase"] | undefined {
    return this.#progress.get(id)?.phase;
  }

  isDue({ id }: ClusterNode): boolean {
    const progress = this.#progress.get(id);
    return progress === undefined || (progress.phase !== "comparing" && progress.dueAtMs <= monotonicMs());
  }

  /** Makes all comparisons due. The result of a running comparison is then not recorded. */
  restart(): void {
    this.#progress = new Map();
  }

  forgetExcept(nodes: { has(id: NodeId): boolean }): void {
    for (const id of this.#progress.keys()) if (!nodes.has(id)) this.#progress.delete(id);
  }

  /** @param intervalMs the time until the next comparison, if the catalogs are equal */
  compare(peer: ClusterNode, intervalMs: number): void {
    const { adopted, log, peers, shared, subject } = this.parts;
    const progress = this.#progress;
    const wasRefused = this.phaseOf(peer) === "refused";
    progress.set(peer.id, { phase: "comparing" });
    const record: OnOutcome<Definition> = (outcome) => {
      const { type } = outcome;
      if (type === "refused" && !wasRefused)
        log.warn(printableLine(`Cannot share the ${subject}: ${labelOf(peer)} ${outcome.text}`));
      const phase = type === "equal" || type === "refused" ? type : "unavailable";
      const delayMs = { equal: intervalMs, refused: RETRY_AFTER_REFUSAL_MS, unavailable: RETRY_MS }[phase];
      progress.set(peer.id, { phase, dueAtMs: monotonicMs() + delayMs });
    };
    peers.ask(peer, { type: "compare", digest: shared.digest }, COMPARISON_TIMEOUT_MS, (outcome) => {
      if (outcome.type === "entries" && shared.adopt(outcome.entries)) adopted(peer, outcome.entries, record);
      else record(outcome);
    });
  }
}
