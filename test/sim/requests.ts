// Builds the input of the cluster's `route` function for requests to simulated nodes.
import type { RouteRequest } from "../../src/cluster/route.ts";
import type { SimNode } from "./sim-node.ts";

export interface RequestOptions {
  readonly keys?: readonly string[];
  readonly asking?: boolean;
  readonly migrate?: boolean;
}

/**
 * Returns a write request for keys of one slot. Without `keys`, the request is for a single key that exists
 * on the node.
 */
export function plainRequest(node: SimNode, slot: number, options: RequestOptions = {}): RouteRequest {
  const { keys, asking = false, migrate = false } = options;
  return {
    slot,
    crossSlot: false,
    multipleKeys: (keys?.length ?? 1) > 1,
    write: true,
    asking,
    readonly: false,
    migrate,
    shardPubsub: false,
    countKeys: () => {
      if (keys === undefined) return { present: 1, missing: 0 };
      const present = keys.filter((key) => node.keys.has(slot, key)).length;
      return { present, missing: keys.length - present };
    },
  };
}
