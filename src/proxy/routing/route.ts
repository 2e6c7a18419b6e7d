// Decides how the proxy routes a command to its shards. The route is derived from the command's key specs and
// from its `request_policy` and `response_policy` tips, which Redis defines for this purpose.
import { type CommandSpec, coversKeyspace } from "../../commands/row.ts";
import type { Row } from "../../commands/table.ts";
import type { Merge } from "./merge.ts";
import { fanOutOf } from "./tips.ts";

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

export function routeOf(command: CommandSpec): Route {
  const { keys = [], flags, coversCluster } = command;
  if (coversCluster === true) return { type: "anyNode" };
  const { targets, merge } = fanOutOf(command) ?? {};
  // For example, the "key" of CLUSTERSCAN is a cursor.
  if (targets === "special") return { type: "refused" };
  // With these merges, the shards' results may differ.
  const canMerge = merge !== undefined && merge !== "least" && merge !== "first success";
  if (keys.length > 0) return targets === "owners" && canMerge ? { type: "split", merge } : { type: "whole" };
  // A command for all nodes is sent only to the masters. Replicas do not need the command: they receive
  // changes from their masters, and the proxy runs no scripts on them.
  const isForAll = (targets === "masters" || targets === "nodes") && !flags.includes("admin");
  return isForAll && canMerge ? { type: "everywhere", merge } : { type: "refused" };
}

/** True if the pool answers a command without keys from the keys or the subscribers of all shards, like KEYS or PUBSUB. */
export function coversAllShards({ command, container, group }: Row): boolean {
  if (container?.fullName === "pubsub") return command.name !== "help";
  return group !== "scripting" && coversKeyspace(command) && fanOutOf(command) !== undefined;
}
