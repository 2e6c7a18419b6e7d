// Builds the fields that a search returns for one document.
import type { Hit } from "../../engine/search/model.ts";
import type { JsonCell, JsonSource, Source } from "../../engine/search/source.ts";
import { formatValue, parseNumeric } from "../analysis/numbers.ts";
import type { Field, IndexDefinition } from "../definition/model.ts";
import { type ReturnedField, returnsAllMatches, type SearchRequest } from "../query/request.ts";
import type { Content } from "../results/model.ts";
import { sortText } from "./builder.ts";

/** Null is a JSON null, and undefined is a missing value. */
type Value = string | null | undefined;

/** In RETURN and LOAD, this name stands for the key. */
export const KEY_NAME = "__key";

export class ContentBuilder {
  readonly #definition: IndexDefinition;
  readonly #fieldsByName: ReadonlyMap<string, Field>;

  constructor(definition: IndexDefinition) {
    this.#definition = definition;
    this.#fieldsByName = new Map(definition.fields.map((field) => [field.name, field]));
  }

  build(source: Source, request: SearchRequest, hit: Hit): Content {
    if (request.content === "none") return [];
    if (source.type === "JSON" && returnsAllMatches(this.#definition, request.dialect))
      return this.#allMatches(source, request, hit);
    const hasOwnValues = request.distanceName !== undefined || request.order.by === "field";
    if (request.content === "all" && source.type === "HASH" && !hasOwnValues) {
      const pairs: [string, string][] = [];
      source.forEach((name, value) => name !== this.#definition.payloadField && pairs.push([name, value]));
      return pairs;
    }
    const values =
      request.content === "all"
        ? this.#whole(source, request, hit)
        : this.#selected(source, request.content, request, hit);
    return [...values].filter((entry): entry is [string, string | null] => entry[1] !== undefined);
  }

  /** Without RETURN, the distance and the sort field precede the document. A hash omits its payload. */
  #whole(source: Source, { distanceName, order }: SearchRequest, hit: Hit): Map<string, Value> {
    const values = new Map<string, Value>();
    if (distanceName !== undefined) values.set(distanceName, distanceOf(hit));
    if (order.by === "field") {
      const field = this.#definition.fields[order.field]!;
      const value = fieldValue(source, field);
      values.set(field.name, field.isSortable ? sortText(field, value ?? undefined) : value);
    }
    if (source.type === "JSON") values.set("$", source.text(source.match("$")[0]!));
    else
      source.forEach(
        (name, value) =>
          name !== distanceName && name !== this.#definition.payloadField && values.set(name, value),
      );
    return values;
  }

  /** Of several entries with one label, the first counts. */
  #selected(
    source: Source,
    returned: readonly ReturnedField[],
    { distanceName }: SearchRequest,
    hit: Hit,
  ): Map<string, Value> {
    const values = new Map<string, Value>();
    for (const { source: name, label } of returned) {
      if (values.has(label)) continue;
      values.set(label, name === distanceName ? distanceOf(hit) : this.#named(source, name, hit.key));
    }
    return values;
  }

  /** The form of dialects 3 and 4. */
  #allMatches(source: JsonSource, { content, distanceName, order }: SearchRequest, hit: Hit): Content {
    const sortName = order.by === "field" ? this.#definition.fields[order.field]!.name : undefined;
    const defaults = [...new Set([distanceName, sortName, "$"])].filter((name) => name !== undefined);
    const returned =
      typeof content === "string" ? defaults.map((name) => ({ source: name, label: name })) : content;
    return returned.flatMap(({ source: name, label }) => {
      const path = this.#fieldsByName.get(name)?.identifier ?? (name.startsWith("$") ? name : undefined);
      const value =
        name === distanceName
          ? distanceOf(hit)
          : path === undefined
            ? this.#named(source, name, hit.key)
            : matchesText(source, path);
      return value === undefined ? [] : [[label, value] as const];
    });
  }

  #named(source: Source, name: string, key: string): Value {
    const field = this.#fieldsByName.get(name);
    if (field !== undefined) return fieldValue(source, field);
    const value = source.type === "HASH" ? source.get(name) : pathValue(source, name);
    return value === undefined && name === KEY_NAME ? key : value;
  }
}

const distanceOf = ({ distance }: Hit): Value => (distance === undefined ? undefined : formatValue(distance));

/** Returns the value of a field of the schema. Of several matches of a JSON path, the first counts. */
export function fieldValue(source: Source, field: Field): Value {
  if (source.type === "JSON") {
    const [cell] = source.match(field.identifier, 1);
    if (cell === undefined) return undefined;
    return field.isSortable ? sortedValue(source, cell) : jsonValue(source, cell);
  }
  const text = source.get(field.identifier);
  return text !== undefined && field.type === "NUMERIC" ? formatValue(parseNumeric(text)) : text;
}

function pathValue(source: JsonSource, path: string): Value {
  const [cell] = path.startsWith("$") ? source.match(path, 1) : [];
  return cell === undefined ? undefined : jsonValue(source, cell);
}

function matchesText(source: JsonSource, path: string): Value {
  const cells = source.match(path);
  return cells.length === 0 ? undefined : `[${cells.map((cell) => source.text(cell)).join(",")}]`;
}

function jsonValue(source: JsonSource, cell: JsonCell): Value {
  switch (source.typeOf(cell)) {
    case "null":
      return null;
    case "boolean":
    case "number":
      return formatValue(source.number(cell));
    case "string":
      return source.string(cell);
    case "array":
    case "object":
      return source.text(cell);
  }
}

/** RediSearch returns a SORTABLE field as it is sorted: an array as its first item, and a boolean as a word. */
function sortedValue(source: JsonSource, cell: JsonCell): Value {
  const type = source.typeOf(cell);
  if (type === "boolean") return source.text(cell);
  const value = type === "array" ? source.firstItem(cell) : cell;
  return value === undefined ? undefined : (jsonValue(source, value) ?? undefined);
}
