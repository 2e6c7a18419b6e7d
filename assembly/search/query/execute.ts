// Runs a query: plans its filter, counts the results, and keeps those of the requested page.
import {
  FILTER_ALL,
  FILTER_RANGE,
  ORDER_BY_DISTANCE,
  ORDER_BY_FIELD,
  ORDER_BY_SCORE,
  ORDER_NONE,
  SEARCH_OVERDUE,
  SEARCH_TEXT_FLAG,
} from "../../abi";
import { idOf } from "../../columns/ids";
import { leadingValue } from "../../columns/names";
import { takeSearchHits } from "../../env";
import { Scratch } from "../../heap/scratch";
import { Document, SearchIndex } from "../store/index";
import { Numbers } from "../store/record";
import { hasExactCandidates, visitCandidates } from "./candidates";
import { distanceWithin, evaluate } from "./evaluate";
import { WithinNode } from "./filter";
import { NEAREST, findNearest } from "./nearest";
import { plan } from "./plan";
import { clearProximity, distancePenalty } from "./proximity";
import { Hit, Ranking } from "./ranking";
import { Request, Run } from "./run";
import { NO_MATCH, documentScore, penalizesDistance } from "./scorers";
import { clearSpans } from "./spans";
import { clearTerms, listTermCounts } from "./terms";

/** After `execute`: the results up to the end of the page. Those of the page are in order. */
export const RESULTS = Ranking.over(
  memory.data(offsetof<Ranking>(), 4),
  Scratch.at(memory.data(1024, 8), 1024),
);
export const RUN = changetype<Run>(memory.data(offsetof<Run>(), 8));
const OFFERED = changetype<Hit>(memory.data(offsetof<Hit>(), 8));
/** The hits that the host receives at once. Their records stay in the processor's cache until it has read them. */
const BATCH_HITS: u32 = 256;

/** Returns the number of results, or the SEARCH_ constant for which the query failed. */
export function execute(index: SearchIndex, request: Request): i32 {
  const run = RUN;
  run.begin(index, request);
  RESULTS.begin(request.limit == 0 ? 0 : request.offset + request.limit, request.isDescending != 0);
  plan(run, request.filter());
  if (run.failure == 0) collect(run);
  if (!isStreamed(request)) RESULTS.sort(run, request.offset);
  completePage(run);
  clearProximity();
  clearTerms();
  clearSpans();
  NEAREST.hits.clear();
  return run.failure != 0 ? run.failure : <i32>run.total;
}

/**
 * Counts the documents with each term of a filter that has no other conditions, and lists the counts in place of the
 * hits. Returns 0, or the SEARCH_ constant for which the request failed.
 */
export function countTerms(index: SearchIndex, request: Request): i32 {
  RUN.begin(index, request);
  plan(RUN, request.filter());
  listTermCounts(RUN, RESULTS.hits);
  clearTerms();
  return RUN.failure;
}

/**
 * Without an order, the host gets the hits in batches, so they need no memory. The order of the candidates depends on
 * forbidden documents too, so a query with key patterns is sorted by key instead.
 */
function isStreamed(request: Request): bool {
  return request.order == ORDER_NONE && request.keyPatternsAt == 0;
}

function stream(run: Run, hit: Hit): void {
  if (RESULTS.count() == BATCH_HITS) {
    completePage(run);
    if (run.failure == 0 && !takeSearchHits(RESULTS.hits.start, RESULTS.hits.length))
      run.fail(SEARCH_OVERDUE);
    RESULTS.hits.length = 0;
  }
  RESULTS.append(run, hit);
}

function collect(run: Run): void {
  if (run.request.nearestVectorAt == 0) return visitCandidates(run, consider);
  findNearest(run);
  for (let i: u32 = 0; i < NEAREST.count() && run.spend(4); i++) {
    const document = run.index.document(idOf(NEAREST.at(i).item));
    addResult(run, document, ranksByScore(run) ? scoreOf(run, document) : 0, NEAREST.at(i).distance);
  }
}

function ranksByScore(run: Run): bool {
  return run.request.order == ORDER_BY_SCORE && RESULTS.limit != 0;
}

function consider(run: Run, document: Document): void {
  const filter = run.request.filter();
  const isScoring = ranksByScore(run) && filter.kind != FILTER_RANGE; // a range scores 0
  const score =
    isScoring || !hasExactCandidates(run, filter) ? evaluate(run, filter, document, isScoring) : 0;
  if (score == NO_MATCH) return;
  const distance: f32 = run.request.order == ORDER_BY_DISTANCE ? rangeDistance(run, document) : NaN;
  addResult(run, document, ranksByScore(run) ? weigh(run, score, document) : 0, distance);
}

function addResult(run: Run, document: Document, score: f64, distance: f32): void {
  run.total++;
  run.resultLength += <f64>document.length;
  if (RESULTS.limit == 0) return;
  const hit = OFFERED;
  hit.score = score;
  hit.distance = distance;
  hit.item = document.item;
  hit.record = document.record;
  hit.text = 0;
  const request = run.request;
  if (request.order == ORDER_BY_FIELD) rankByValue(hit, document.record.sortValue(request.orderField));
  else if (request.order == ORDER_BY_DISTANCE) hit.rank = distance;
  else hit.rank = -score;
  if (isStreamed(request)) stream(run, hit);
  else RESULTS.offer(run, hit);
}

function rankByValue(hit: Hit, value: usize): void {
  if (value == 0) {
    hit.rank = NaN;
  } else if (load<u32>(value) < <u32>SEARCH_TEXT_FLAG) {
    hit.rank = changetype<Numbers>(value).at(0);
  } else {
    hit.rank = leadingValue(value + 4, load<u32>(value) - SEARCH_TEXT_FLAG);
    hit.text = value;
  }
}

/** Computes the scores and distances that the order did not need. */
function completePage(run: Run): void {
  const request = run.request;
  if (!request.needsScores && run.within == null) return;
  for (let i = request.offset; i < RESULTS.count() && run.spend(1); i++) {
    const hit = RESULTS.at(i);
    const document = run.index.document(idOf(hit.item));
    if (request.needsScores && request.order != ORDER_BY_SCORE) hit.score = scoreOf(run, document);
    if (isNaN(hit.distance)) hit.distance = rangeDistance(run, document);
  }
}

function rangeDistance(run: Run, document: Document): f32 {
  const within = run.within;
  return within == null ? NaN : distanceWithin(run, changetype<WithinNode>(within), document);
}

/** Returns the score of a result. As in RediSearch, neighbours without a filter score 0. */
function scoreOf(run: Run, document: Document): f64 {
  const filter = run.request.filter();
  const isUnfiltered = run.request.nearestVectorAt != 0 && filter.kind == FILTER_ALL;
  return weigh(run, isUnfiltered ? 0 : evaluate(run, filter, document, true), document);
}

/** Completes the last evaluation's score. An infinite weight can make it NaN, which has no place in an order. */
function weigh(run: Run, sum: f64, document: Document): f64 {
  let score = documentScore(run, sum, document);
  if (penalizesDistance(run)) score /= distancePenalty(run, run.request.filter(), document.record);
  return isNaN(score) ? 0 : score;
}
