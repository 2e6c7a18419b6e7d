// Builds intersections and unions that are no deeper than necessary.
import type { Filter } from "../../../engine/search/model.ts";

export const NOTHING: Filter = { kind: "none" };

const hasProximity = (filter: Filter): boolean =>
  filter.kind === "and" && (filter.slop ?? filter.isInOrder) !== undefined;

/** Merges operands of the same kind into one list, and removes those that match nothing. */
export function combine(kind: "and" | "or", operands: readonly Filter[]): Filter {
  const children: Filter[] = [];
  for (const operand of operands) {
    if (operand.kind === kind && !hasProximity(operand)) children.push(...operand.children);
    else if (operand.kind !== "none") children.push(operand);
    else if (kind === "and") return NOTHING;
  }
  return children.length > 1 ? { kind, children } : (children[0] ?? NOTHING);
}
