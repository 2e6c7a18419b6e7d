// Parses FT.SEARCH: first the options, then the query string into a syntax tree (syntax/), whose names are then
// resolved against the index's definition (resolve/).
import { ALL_FIELDS, type FieldMask, type Order } from "../../engine/search/model.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { IndexDefinition } from "../definition/model.ts";
import { echo, unsupported } from "./errors.ts";
import { resolveMarkup } from "./markup.ts";
import { parseOptions } from "./options.ts";
import { returnsAllMatches, type SearchRequest } from "./request.ts";
import { Bindings } from "./resolve/bindings.ts";
import { combine, NOTHING } from "./resolve/combine.ts";
import { maskOf } from "./resolve/fields.ts";
import { FilterBuilder } from "./resolve/filter.ts";
import { checkedFields, checkPositions } from "./resolve/hints.ts";
import { restrictionsOf, withProximity } from "./resolve/restrictions.ts";
import { resolveKnn } from "./resolve/vectors.ts";
import { parseQuery } from "./syntax/parser.ts";

/** `words` starts with the query string. Throws a ReplyError for every request that cannot run. */
export function parseSearch(definition: IndexDefinition, words: readonly string[]): SearchRequest {
  const options = parseOptions(words);
  const { dialect, statedDialect = dialect, offset, limit, returned, flags, timeoutMs } = options;
  if (options.scorer === "HAMMING" && options.payload !== undefined && definition.payloadField !== undefined)
    throw unsupported("SCORER HAMMING with payloads");
  if (returnsAllMatches(definition, statedDialect) && (options.highlights ?? options.summaries))
    throw unsupported(`HIGHLIGHT or SUMMARIZE with DIALECT ${statedDialect} on a JSON index`);
  const bindings = new Bindings(definition, options, words[0]!);
  const tree = parseQuery(words[0]!, dialect, bindings.isStopWord);

  const builder = new FilterBuilder(bindings);
  const scope = {
    fields: checkedFields(definition.hints, defaultFields(bindings)),
    isNamed: false,
    weight: 1,
  };
  const filter = tree.expression && builder.build(tree.expression, scope);
  // Neighbours without a filter score 0, also with restrictions.
  const isUnfiltered = tree.knn !== undefined && (filter === undefined || filter.kind === "all");
  const conditions = isUnfiltered ? [] : [withProximity(filter ?? NOTHING, options)];
  for (const condition of conditions) checkPositions(definition.hints, condition);
  conditions.push(...restrictionsOf(bindings));
  const knn = tree.knn && resolveKnn(bindings, tree.knn, conditions.length > 0);
  const distanceName = chooseDistanceName(bindings, knn?.distanceName, builder.rangeNames);
  const showsScores = flags.has("WITHSCORES");
  if (flags.has("EXPLAINSCORE") && !showsScores) throw new ReplyError("ERR EXPLAINSCORE needs WITHSCORES");
  return {
    filter: conditions.length === 0 ? { kind: "all" } : combine("and", conditions),
    nearest: knn?.nearest,
    order: chooseOrder(bindings, distanceName, knn !== undefined && !showsScores),
    offset,
    limit,
    needsScores: showsScores,
    scorer: options.scorer,
    ignoresFrequencies: definition.hints.includes("NOFREQS"),
    dialect: statedDialect,
    content: flags.has("NOCONTENT") || returned?.length === 0 ? "none" : (returned ?? "all"),
    markup: resolveMarkup(definition, options),
    distanceName,
    showsScores,
    explainsScores: flags.has("EXPLAINSCORE"),
    showsPayloads: flags.has("WITHPAYLOADS"),
    showsSortKeys: flags.has("WITHSORTKEYS"),
    timeoutMs,
  };
}

/** Returns the TEXT fields that INFIELDS names. Its other names select nothing. */
function defaultFields({ options: { inFields = [] }, fields }: Bindings): FieldMask {
  if (inFields.length === 0) return ALL_FIELDS;
  return maskOf(inFields.map((name) => fields.byName.get(name)).filter((field) => field?.type === "TEXT"));
}

/** A hit has one distance: that of the KNN clause, or else that of the query's only VECTOR_RANGE. */
function chooseDistanceName(
  { fields }: Bindings,
  knnName: string | undefined,
  rangeNames: readonly (string | undefined)[],
): string | undefined {
  const rangeName = rangeNames.find((name) => name !== undefined);
  if (rangeName !== undefined && (knnName !== undefined || rangeNames.length > 1)) {
    throw unsupported("$yield_distance_as on a VECTOR_RANGE beside another vector clause");
  }
  const name = knnName ?? rangeName;
  if (name !== undefined && fields.byName.has(name)) {
    throw new ReplyError(`Property \`${echo(name)}\` already exists in schema`);
  }
  return name;
}

function chooseOrder(bindings: Bindings, distanceName: string | undefined, prefersDistance: boolean): Order {
  const { sortBy } = bindings.options;
  if (sortBy === undefined)
    return prefersDistance ? { by: "distance", isDescending: false } : { by: "score" };
  const { name, isDescending } = sortBy;
  if (name === distanceName) return { by: "distance", isDescending };
  const field = bindings.fields.byName.get(name);
  if (field === undefined) throw new ReplyError(`Property \`${echo(name)}\` not loaded nor in schema`);
  return { by: "field", field: field.position, isDescending };
}
