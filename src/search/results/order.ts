// The order of search results, as the engine has it: see `Order`.
import type { Hit, Order, SortValue } from "../../engine/search/model.ts";

const compare = (a: SortValue, b: SortValue): number => (a < b ? -1 : a > b ? 1 : 0);

/** Returns a comparator for `Array.prototype.sort`. */
export function compareHits(order: Order): (a: Hit, b: Hit) => number {
  if (order.by === "score") return (a, b) => compare(b.score, a.score) || compare(a.key, b.key);
  const sign = order.isDescending ? -1 : 1;
  const property = order.by === "distance" ? "distance" : "sortValue";
  return (a, b) => {
    const [x, y] = [a[property], b[property]];
    if (x !== undefined && y !== undefined) return sign * (compare(x, y) || compare(a.key, b.key));
    return Number(x === undefined) - Number(y === undefined) || sign * compare(a.key, b.key);
  };
}
