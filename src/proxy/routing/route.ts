// Decides how the proxy routes a command to its shards. The route is derived from the command's key specs and
// from its `request_policy` and `response_policy` tips, which Redis defines for this purpose.
import { type Command, policyOf } from "../../commands/row.ts";
import type { Merge } from "./merge.ts";

export type Route =
  /** Forward the request unchanged. All its keys must belong to one shard. */
  | { readonly type: "whole" }
  /** Split the request by key, and merge the replies. */
  | { readonly type: "split"; readonly merge: Merge }
  /** Send the request to every shard, and merge the replies. */
  | { readonly type: "everywhere"; readonly merge: Merge }
  /** Send the request to one node, which answers for its whole cluster. Independent shards cannot. */
  | { readonly type: "anyNode" }
  /**
   * Reject the request: the command addresses one particular server, and the proxy cannot know which server
   * is meant.
   */
  | { readonly type: "refused" };

const POLICIES: Readonly<Record<string, Merge>> = {
  agg_sum: "sum",
  all_succeeded: "any",
  agg_logical_and: "every",
};

export function routeOf(command: Command): Route {
  const { tips = [], keys = [], flags, coversCluster } = command;
  if (coversCluster === true) return { type: "anyNode" };
  const [request, response] = [policyOf(command, "request"), policyOf(command, "response")];
  const merge = response === undefined ? undefined : POLICIES[response];
  // A `special` command needs its own routing. For example, the "key" of CLUSTERSCAN is a cursor.
  if (request === "special") return { type: "refused" };
  if (keys.length > 0) {
    if (request !== "multi_shard") return { type: "whole" };
    if (response === undefined) return { type: "split", merge: "in order" };
    // Do not split a command with an unsupported response policy. Such a command (MSETNX, for example) must
    // be atomic, and only a single server can guarantee that.
    return merge === undefined ? { type: "whole" } : { type: "split", merge };
  }
  // A command without keys is sent to every shard, but only if its request policy asks for that. `all_nodes`
  // would include replicas, but is treated like `all_shards`. Replicas do not need the command: they receive
  // changes from their masters, and the proxy runs no scripts on them.
  if ((request !== "all_shards" && request !== "all_nodes") || flags.includes("admin"))
    return { type: "refused" };
  if (merge !== undefined) return { type: "everywhere", merge };
  return tips.includes("nondeterministic_output_order")
    ? { type: "everywhere", merge: "joined" }
    : { type: "refused" };
}
