// Stores the matches of a geospatial search in a sorted set.
import { RECORDED, REFUSED_OUT_OF_MEMORY } from "../status";
import { Notation } from "../base/double";
import { storeAndPropagate } from "../zset/propagate";
import { Result, addResult } from "../zset/result";
import { cellLength, cellMember, readCell, seekCell } from "../zset/zset";
import { Points } from "./points";
import { POLYGON, Shape } from "./shape";

/**
 * Stores the first `count` points in the key at argument `target`, and replies with their number. Only Valkey
 * can repeat a polygon search, so the result of such a search is propagated as DEL and ZADD.
 */
export function storePoints(count: u32, target: u32, isDistanceStored: bool, event: u32): i32 {
  Result.begin();
  for (let i: u32 = 0; i < count; i++) {
    seekCell(Points.rank(i));
    readCell();
    const score = isDistanceStored ? Points.distance(i) / Shape.unit : Points.score(i);
    if (addResult(cellMember, cellLength, score)) continue;
    Result.drop();
    return REFUSED_OUT_OF_MEMORY;
  }
  const status = storeAndPropagate(event, target, Shape.kind == POLYGON || Notation.isUnportable);
  // Each stored member counts as one change.
  return status <= 0 ? status : max(<i32>count, 1) | (status & RECORDED);
}
