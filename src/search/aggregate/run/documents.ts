// Reads the properties that an aggregation loads from a document.
import type { JsonSource, Source } from "../../../engine/search/source.ts";
import type { IndexDefinition } from "../../definition/model.ts";
import { fieldTableOf } from "../../query/resolve/fields.ts";
import type { DocumentInput } from "../model.ts";
import type { Cell, Row, Value } from "../values.ts";

export function loadInputs(
  definition: IndexDefinition,
  inputs: readonly DocumentInput[],
  source: Source,
  row: Row,
): void {
  const fields = fieldTableOf(definition).byName;
  for (const { column, name } of inputs) {
    const field = name === undefined ? undefined : fields.get(name);
    if (name === undefined) row[column] = wholeDocument(source);
    else if (source.type === "HASH") row[column] = source.get(field?.identifier ?? name);
    else if (field !== undefined || name.startsWith("$"))
      row[column] = jsonValue(source, field?.identifier ?? name);
  }
}

function wholeDocument(source: Source): Value[] {
  if (source.type === "JSON") return ["$", source.text(source.match("$")[0]!)];
  const pairs: Value[] = [];
  source.forEach((name, value) => pairs.push(name, value));
  return pairs;
}

/** Of several matches, the first counts. An array or an object becomes JSON text. */
function jsonValue(source: JsonSource, path: string): Cell {
  const [cell] = source.match(path, 1);
  if (cell === undefined) return undefined;
  const type = source.typeOf(cell);
  if (type === "null") return null;
  if (type === "number" || type === "boolean") return source.number(cell);
  return type === "string" ? source.string(cell) : source.text(cell);
}
