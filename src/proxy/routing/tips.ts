// Interprets the tips of a command without keys or with keys on several shards: which nodes of a cluster receive it,
// and how their replies combine. The proxy, the library's `command()` and the dashboard's console follow the result.
import { type CommandSpec, policyOf } from "../../commands/row.ts";
import type { Merge } from "./merge.ts";

export interface FanOut {
  /** "owners" are the owners of the request's keys. A "special" command needs its own routing. */
  readonly targets: "nodes" | "masters" | "owners" | "special";
  /** Undefined if the row defines no way to combine the replies. */
  readonly merge: Merge | undefined;
}

const TARGETS: Readonly<Record<string, FanOut["targets"]>> = {
  all_nodes: "nodes",
  all_shards: "masters",
  multi_shard: "owners",
  special: "special",
};

const MERGES: Readonly<Record<string, FanOut["merge"]>> = {
  agg_sum: "sum",
  agg_min: "least",
  agg_logical_and: "every",
  all_succeeded: "any",
  one_succeeded: "first success",
};

/** Returns undefined for a command that one node answers. */
export function fanOutOf(command: CommandSpec | undefined): FanOut | undefined {
  if (command?.onAllNodes !== undefined) return { targets: "nodes", merge: command.onAllNodes };
  const targets = TARGETS[policyOf(command, "request") ?? ""];
  if (targets === undefined) return undefined;
  const response = policyOf(command, "response");
  if (response !== undefined) return { targets, merge: MERGES[response] };
  if (targets === "owners") return { targets, merge: "in order" };
  return { targets, merge: command?.tips?.includes("nondeterministic_output_order") ? "joined" : undefined };
}

/** True if a key that two shards report would count twice in the merged reply. */
export const isAdditive = (merge: FanOut["merge"]): boolean => merge === "sum" || merge === "joined";
