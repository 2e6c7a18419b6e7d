// A schema with every type of field, and a compact notation for the filters that the query parser builds for it.
import { DERIVED_MARKS, type Filter, type TermPattern } from "../../../src/engine/search/model.ts";
import { ReplyError } from "../../../src/resp/errors.ts";
import { parseDefinition } from "../../../src/search/definition/parse.ts";
import { parseSearch } from "../../../src/search/query/parse.ts";
import type { SearchRequest } from "../../../src/search/query/request.ts";

const SCHEMA = [
  "name TEXT note TEXT code TEXT NOSTEM owner TEXT PHONETIC dm:en",
  "color TAG sku TAG CASESENSITIVE size NUMERIC shop GEO a.b TAG",
  "flat VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2",
  "graph VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2",
  "maker TEXT PHONETIC dm:en",
];

/** The arguments of FT.CREATE after the name. */
export const SHOP_OPTIONS = `SCHEMA ${SCHEMA.join(" ")}`;

const SHOP = parseDefinition(["shop", ...SHOP_OPTIONS.split(" ")]);

/** The vector [2]. */
export const VECTOR = "\x00\x00\x00\x40";

/** `options` are separated by spaces. */
export const parse = (query: string, options = ""): SearchRequest =>
  parseSearch(SHOP, [query, ...options.split(" ").filter(Boolean)]);

/** Returns the filter in the notation of `show`, or the text of the error reply. */
export function outcome(query: string, options = ""): string {
  try {
    return show(parse(query, options).filter);
  } catch (error) {
    if (error instanceof ReplyError) return error.message;
    throw error;
  }
}

const nameOf = (field: number): string => SHOP.fields[field]!.name;

function showFields(mask: number): string {
  if (mask === 0xffff_ffff) return "";
  const fields = SHOP.fields.filter((field) => field.type === "TEXT" && mask & (1 << field.textNumber));
  return `${fields.map(({ name }) => name).join()}:`;
}

function showPattern(pattern: TermPattern): string {
  const text = pattern.text.replace(DERIVED_MARKS.stem, "+").replace(DERIVED_MARKS.phonetic, "<");
  if (pattern.kind === "fuzzy") return `${text}~${pattern.distance}`;
  return { exact: text, prefix: `${text}*`, suffix: `*${text}`, infix: `*${text}*` }[pattern.kind];
}

/** `+` marks a stem, `<` a phonetic code, and `^` a weight. */
function show(filter: Filter): string {
  switch (filter.kind) {
    case "all":
    case "none":
    case "keys":
      return filter.kind;
    case "and":
    case "or":
      return `${filter.kind}(${filter.children.map(show).join(" ")})`;
    case "not":
    case "optional":
      return `${filter.kind}(${show(filter.child)})`;
    case "term":
      return (
        showFields(filter.fields) +
        showPattern(filter.pattern) +
        (filter.weight === 1 ? "" : `^${filter.weight}`)
      );
    case "phrase":
      return `${showFields(filter.fields)}"${filter.words.join(" ")}"`;
    case "tag":
      return `${nameOf(filter.field)}{${showPattern(filter.pattern)}}`;
    case "range":
      return `${nameOf(filter.field)}${filter.isMinExcluded ? "(" : "["}${filter.min} ${filter.max}${filter.isMaxExcluded ? ")" : "]"}`;
    case "radius":
      return `${nameOf(filter.field)}[${filter.center.longitude} ${filter.center.latitude} ${filter.meters}m]`;
    case "within":
      return `${nameOf(filter.field)}[${filter.vector.join()} within ${filter.distance}]`;
  }
}
