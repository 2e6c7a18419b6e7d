// Runs a search on an index that is ready, and loads the content of the results. One time limit covers all of it.
import type { EngineIndex } from "../../engine/search/index.ts";
import type { Hit, Hits, Query, Visibility } from "../../engine/search/model.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import type { DocumentReader } from "../../search/documents/reader.ts";
import { Highlighter } from "../../search/highlights/highlighter.ts";
import type { SearchRequest } from "../../search/query/request.ts";
import { Budget } from "../../search/results/budget.ts";
import type { Results, Row } from "../../search/results/model.ts";
import { compareHits } from "../../search/results/order.ts";
import { scoreShares } from "./score-shares.ts";

/** Estimates for the objects around the text. */
const BYTES_PER_HIT = 200;
const BYTES_PER_FIELD = 100;
const BYTES_PER_TAG = 50;
/** The most matches that are sorted by a field that is not SORTABLE. */
const MAX_SORTED_MATCHES = 500_000;
const BYTES_PER_COMPARISON = 8;

export interface ReadyIndex {
  readonly definition: IndexDefinition;
  readonly entries: EngineIndex;
  readonly reader: DocumentReader;
}

export function runQuery(
  index: ReadyIndex,
  request: SearchRequest,
  visibility: Visibility,
  isOverdue: () => boolean,
): Results {
  const budget = new Budget(isOverdue);
  const { total, hits } = findHits(index, request, visibility, budget);
  const highlighter = request.markup && new Highlighter(index.definition, request, request.markup, budget);
  const search = (query: Query): readonly Hit[] => index.entries.search(query, visibility, isOverdue).hits;
  const shares = request.explainsScores
    ? scoreShares(index.definition, request, hits, search, budget)
    : undefined;
  const rows = hits.map((hit): Row => {
    const content = index.reader.content(hit.key, request, hit, budget.onWork, highlighter);
    const payload = request.showsPayloads ? index.reader.payload(hit.key, budget.onWork) : undefined;
    budget.keep(BYTES_PER_HIT + hit.key.length + (payload?.length ?? 0));
    for (const [label, value] of content) budget.keep(BYTES_PER_FIELD + label.length + (value?.length ?? 0));
    const { key, score, distance, sortValue } = hit;
    return { key, score, distance, sortValue, content, payload, shares: shares?.get(key) };
  });
  return { total, rows };
}

/** Returns the tags that the visible documents have in a field. */
export function listTags(
  { entries }: ReadyIndex,
  field: number,
  visibility: Visibility,
  isOverdue: () => boolean,
): string[] {
  const budget = new Budget(isOverdue);
  const tags: string[] = [];
  entries.visitTags(field, visibility, isOverdue, (tag) => {
    budget.keep(BYTES_PER_TAG + tag.length);
    tags.push(tag);
  });
  return tags;
}

function findHits(index: ReadyIndex, request: SearchRequest, visibility: Visibility, budget: Budget): Hits {
  const { definition, entries, reader } = index;
  const { order, offset, limit } = request;
  const field = order.by === "field" ? definition.fields[order.field]! : undefined;
  if (order.by !== "field" || field!.isSortable || field!.type === "NUMERIC" || limit === 0)
    return entries.search(request, visibility, budget.isOverdue);

  // The index has no values of this field, so every match is read.
  const all = { ...request, offset: 0, limit: MAX_SORTED_MATCHES };
  const { total, hits } = entries.search(all, visibility, budget.isOverdue);
  if (total > MAX_SORTED_MATCHES)
    throw new ReplyError(`ERR SORTBY needs a SORTABLE field for more than ${MAX_SORTED_MATCHES} matches`);
  const valued = hits.map((hit): Hit => {
    const sortValue = reader.sortValue(hit.key, order.field, budget.onWork);
    budget.keep(BYTES_PER_HIT + (typeof sortValue === "string" ? sortValue.length : 0));
    return Object.assign(hit, { sortValue });
  });
  const compare = compareHits(order);
  valued.sort((a, b) => {
    budget.work(BYTES_PER_COMPARISON);
    return compare(a, b);
  });
  return { total, hits: valued.slice(offset, offset + limit) };
}
