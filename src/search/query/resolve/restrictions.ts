// Applies the options of FT.SEARCH that narrow its query: SLOP, INORDER, FILTER, GEOFILTER and INKEYS.
import type { Filter } from "../../../engine/search/model.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { parseNumeric } from "../../analysis/numbers.ts";
import { echo } from "../errors.ts";
import type { SearchOptions } from "../options.ts";
import type { Bindings } from "./bindings.ts";
import { circleFilter } from "./values.ts";

/** Gives SLOP and INORDER to each intersection, unless its attributes say otherwise. */
export function withProximity(filter: Filter, options: SearchOptions): Filter {
  const [slop, isInOrder] = [options.slop, options.flags.has("INORDER")];
  if (slop === undefined && !isInOrder) return filter;
  if ("child" in filter) return { ...filter, child: withProximity(filter.child, options) };
  if (!("children" in filter)) return filter;
  const children = filter.children.map((child) => withProximity(child, options));
  if (filter.kind === "or") return { ...filter, children };
  return { kind: "and", children, slop: filter.slop ?? slop, isInOrder: filter.isInOrder ?? isInOrder };
}

/** Returns further conditions that every result must meet. They add nothing to its score. */
export function restrictionsOf({ fields, options: { ranges, circles, inKeys } }: Bindings): Filter[] {
  const positionOf = (name: string, type: "NUMERIC" | "GEO"): number => {
    const field = fields.byName.get(name);
    if (field?.type !== type) throw new ReplyError(`Expected a ${type} field \`${echo(name)}\``);
    return field.position;
  };
  return [
    ...(inKeys === undefined ? [] : [{ kind: "keys", keys: inKeys } as const]),
    ...ranges.map(({ name, min, max }): Filter => ({
      kind: "range",
      field: positionOf(name, "NUMERIC"),
      min: boundOf(min, "lower"),
      max: boundOf(max, "upper"),
      isMinExcluded: min.startsWith("("),
      isMaxExcluded: max.startsWith("("),
    })),
    ...circles.map(({ name, center, radius, unit }) =>
      circleFilter(positionOf(name, "GEO"), center, radius, unit),
    ),
  ];
}

function boundOf(text: string, side: "lower" | "upper"): number {
  const value = parseNumeric(text.replace(/^\(/, ""));
  if (Number.isNaN(value)) throw new ReplyError(`Bad ${side} range: ${echo(text)}`);
  return value;
}
