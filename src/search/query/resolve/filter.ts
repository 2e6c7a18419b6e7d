// Turns a syntax tree into the filter that the engine runs.
import type { Filter } from "../../../engine/search/model.ts";
import { MAX_WEIGHT } from "../../definition/limits.ts";
import { overLimit } from "../errors.ts";
import { MAX_VECTOR_RANGES } from "../limits.ts";
import type { Expression } from "../syntax/tree.ts";
import { type Attributes, readAttributes } from "./attributes.ts";
import type { Bindings } from "./bindings.ts";
import { combine } from "./combine.ts";
import { commonFields } from "./fields.ts";
import { checkedFields } from "./hints.ts";
import { withProximity } from "./restrictions.ts";
import { textFilter, type TextScope } from "./text.ts";
import { missingFilter, valueFilter } from "./values.ts";
import { vectorRangeFilter } from "./vectors.ts";

export class FilterBuilder {
  /** For each VECTOR_RANGE so far, the name that `$yield_distance_as` gives to its distance. */
  readonly rangeNames: (string | undefined)[] = [];
  readonly #bindings: Bindings;

  constructor(bindings: Bindings) {
    this.#bindings = bindings;
  }

  /** Returns undefined for an expression that the query ignores, such as a stop word or its negation. */
  build(expression: Expression, scope: TextScope): Filter | undefined {
    const bindings = this.#bindings;
    switch (expression.kind) {
      case "all":
        return expression;
      case "and":
      case "or": {
        const children = expression.children.flatMap((child) => this.build(child, scope) ?? []);
        return children.length === 0 ? undefined : combine(expression.kind, children);
      }
      case "not":
      case "optional": {
        const child = this.build(expression.child, scope);
        return child && { kind: expression.kind, child };
      }
      case "inFields": {
        const fields = commonFields(
          scope.fields,
          checkedFields(bindings.hints, bindings.textFields(expression.fields)),
        );
        const child = this.build(expression.child, { ...scope, fields, isNamed: true });
        // With a slop of its own, the group stays one operand of an intersection around it.
        return child && withProximity(child, bindings.options);
      }
      case "attributed":
        return this.#attributed(expression, scope);
      case "vectorRange":
        return this.#vectorRange(expression, undefined);
      case "missing":
        return missingFilter(bindings, expression.field);
      case "tags":
      case "range":
      case "radius":
        return valueFilter(bindings, expression, scope.weight);
      default:
        return textFilter(bindings, expression, scope);
    }
  }

  #attributed(expression: Extract<Expression, { kind: "attributed" }>, scope: TextScope): Filter | undefined {
    const { child } = expression;
    const attributes = readAttributes(this.#bindings, expression.attributes, child.kind === "vectorRange");
    if (child.kind === "vectorRange") return this.#vectorRange(child, attributes);
    const weight = Math.min(scope.weight * attributes.weight, MAX_WEIGHT);
    const filter = this.build(child, {
      ...scope,
      weight,
      isPhonetic: attributes.isPhonetic ?? scope.isPhonetic,
    });
    if (filter?.kind !== "and") return filter;
    const { slop = filter.slop, isInOrder = filter.isInOrder } = attributes;
    return { ...filter, slop, isInOrder };
  }

  #vectorRange(
    condition: Extract<Expression, { kind: "vectorRange" }>,
    attributes: Attributes | undefined,
  ): Filter {
    if (this.rangeNames.length === MAX_VECTOR_RANGES) throw overLimit(MAX_VECTOR_RANGES, "vector ranges");
    this.rangeNames.push(attributes?.distanceName);
    return vectorRangeFilter(this.#bindings, condition, attributes?.vectorOptions ?? []);
  }
}
