// The steps that `slotmesh config set` and `slotmesh acl apply` share. Both change every node of a cluster,
// continue if a node fails, and name the failed nodes at the end.
import { countOf } from "../../base/numbers.ts";
import { OperatorError } from "../../client/errors.ts";
import type { LiveCluster } from "../live-cluster.ts";
import type { NodeLine } from "../node-view.ts";

/** Request timeout. A node that takes longer is reported as failed. */
export const ROLLOUT_TIMEOUT_MS = 10_000;

/**
 * What a run does if all nodes have the values already: `store` them as cluster state, or also `save` them in the
 * nodes' files. This completes an earlier run, or an edit of all files.
 */
export type IfUnchanged = "nothing" | "store" | "save";

export function ifUnchangedFor(options: {
  readonly isDryRun: boolean;
  readonly skipsConfirmation: boolean;
}): IfUnchanged {
  if (options.isDryRun) return "nothing";
  return options.skipsConfirmation ? "save" : "store";
}

/** Returns all masters and replicas, including failed ones, ordered by address. */
export const membersOf = ({ entry }: LiveCluster): NodeLine[] =>
  entry.initialView.nodes
    .filter(({ flags }) => !flags.has("handshake"))
    .toSorted((a, b) => a.ip.localeCompare(b.ip) || a.port - b.port);

/**
 * Lists each distinct change once, with its nodes unless it applies to all of them.
 * @param changes the descriptions of the changes, by node address
 */
export function describeChanges(changes: ReadonlyMap<string, readonly string[]>): string[] {
  const addressesByText = new Map<string, string[]>();
  for (const [address, texts] of changes)
    for (const text of texts) addressesByText.getOrInsert(text, []).push(address);
  return Array.from(addressesByText, ([text, addresses]) =>
    addresses.length === changes.size ? `  ${text}` : `  ${text} (on ${addresses.join(", ")})`,
  );
}

export class Rollout {
  /** One line per failed node. */
  readonly failures: string[] = [];
  /** Follows the failures. */
  advice = "Fix the cause, then run the same command again with --yes.";
  /** Sentences about a change that has taken effect, but may not last. */
  readonly shortfalls: string[] = [];

  constructor(readonly nodeCount: number) {}

  /** Runs `work` on all items concurrently and returns the results. Adds each OperatorError to `failures`. */
  async tryEach<Item, Result>(
    items: readonly Item[],
    label: string,
    work: (item: Item) => Promise<Result | undefined>,
  ): Promise<Result[]> {
    const results: Result[] = [];
    for (const outcome of await Promise.allSettled(items.map(work))) {
      if (outcome.status === "rejected") {
        if (!(outcome.reason instanceof OperatorError)) throw outcome.reason;
        this.failures.push(`  ${label}: ${outcome.reason.message}`);
      } else if (outcome.value !== undefined) results.push(outcome.value);
    }
    return results;
  }

  /** Throws an OperatorError that lists the failed nodes and the shortfalls, if there are any. */
  finish(): void {
    if (this.failures.length === 0 && this.shortfalls.length === 0) return;
    if (this.failures.length === 0) throw new OperatorError([...this.shortfalls, this.advice].join("\n"));
    throw new OperatorError(
      [
        `failed on ${countOf(this.failures.length, this.nodeCount, "node")}:`,
        ...this.failures,
        ...this.shortfalls,
        this.advice,
      ].join("\n"),
    );
  }
}
