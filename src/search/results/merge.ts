// Merges the results of shards with disjoint slots into what one node with all their documents would return.
import type { Order, Query } from "../../engine/search/model.ts";
import type { Results } from "./model.ts";
import { compareHits } from "./order.ts";

const NEAREST_FIRST: Order = { by: "distance", isDescending: false };

/** Returns the query that a shard must run, so that `mergeResults` has every row that may be on the page. */
export function shardQuery<Q extends Query>(query: Q): Q {
  const { nearest, order, offset, limit } = query;
  const end = limit === 0 ? 0 : offset + limit;
  const isNearestFirst = order.by === "distance" && !order.isDescending;
  // In any other order, only the distances of all neighbours show which of them are among the cluster's nearest.
  const needsAll = nearest !== undefined && !isNearestFirst && limit > 0;
  return { ...query, offset: 0, limit: needsAll ? nearest.count : end };
}

/** @param parts the results of `shardQuery(query)` */
export function mergeResults({ nearest, order, offset, limit }: Query, parts: readonly Results[]): Results {
  const total = parts.reduce((sum, part) => sum + part.total, 0);
  const rows = parts.flatMap((part) => part.rows);
  const selected =
    nearest === undefined ? rows : rows.toSorted(compareHits(NEAREST_FIRST)).slice(0, nearest.count);
  return {
    total: Math.min(total, nearest?.count ?? total),
    rows: selected.toSorted(compareHits(order)).slice(offset, offset + limit),
  };
}
