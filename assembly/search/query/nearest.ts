// Finds the nearest neighbours among the visible documents that match a query's filter.
import { FILTER_ALL, SEARCH_NO_MEMORY, VECTOR_HNSW } from "../../abi";
import { Scratch } from "../../heap/scratch";
import { Document } from "../store/index";
import { VECTOR_NO_MEMORY } from "../../vector/query";
import { visitCandidates } from "./candidates";
import { distanceFrom, evaluate, isVisible } from "./evaluate";
import { Hit, Ranking } from "./ranking";
import { Run } from "./run";
import { NO_MATCH } from "./scorers";

/** This many candidates are always searched exactly. */
const FEW_CANDIDATES: f64 = 1000;
/** About the number of distances that a graph search computes for each candidate that it keeps. */
const DISTANCES_PER_EF: f64 = 32;

export const NEAREST = Ranking.over(
  memory.data(offsetof<Ranking>(), 4),
  Scratch.at(memory.data(1024, 8), 1024),
);
const OFFERED = changetype<Hit>(memory.data(offsetof<Hit>(), 8));

/** The query for the callbacks of the vector index, which have no parameter for it. */
let current = changetype<Run>(0);

/** Fills NEAREST. A graph that yields too few accepted documents falls back to a scan by itself. */
export function findNearest(run: Run): void {
  const request = run.request;
  const vectors = run.index.field(request.nearestField).vectors();
  const vector = request.part(request.nearestVectorAt);
  const ef = max(request.nearestCount, request.efRuntime);
  NEAREST.begin(request.nearestCount, false);
  if (request.nearestCount == 0) return;
  vectors.prepareQuery(vector);
  // The neighbours that a graph search misses depend on all vectors, also on those of forbidden keys.
  if (request.keyPatternsAt != 0 || hasFewCandidates(run, ef)) return visitCandidates(run, measure);
  current = run;
  if (vectors.search(vector, ef, accepts, offer, spend) == VECTOR_NO_MEMORY) run.fail(SEARCH_NO_MEMORY);
}

/** Returns true if it is cheaper to measure each candidate of the filter than to search the vector index. */
function hasFewCandidates(run: Run, ef: u32): bool {
  const candidates = <f64>run.request.filter().estimate;
  const documents = <f64>run.index.searchable;
  if (candidates <= FEW_CANDIDATES) return true;
  if (run.index.field(run.request.nearestField).algorithm != VECTOR_HNSW) return candidates < documents / 2;
  // The rarer the matches, the more of the graph a search has to cross.
  return candidates < documents && candidates <= <f64>ef * DISTANCES_PER_EF * (documents / candidates);
}

function matches(run: Run, document: Document): bool {
  const filter = run.request.filter();
  return filter.kind == FILTER_ALL || evaluate(run, filter, document, false) != NO_MATCH;
}

function measure(run: Run, document: Document): void {
  if (!matches(run, document)) return;
  const request = run.request;
  const distance = distanceFrom(run, request.nearestField, request.part(request.nearestVectorAt), document);
  if (!isNaN(distance)) keep(run, document, distance);
}

function keep(run: Run, document: Document, distance: f32): void {
  OFFERED.rank = distance;
  OFFERED.distance = distance;
  OFFERED.item = document.item;
  NEAREST.offer(run, OFFERED);
}

function accepts(doc: u32): bool {
  const document = current.index.document(doc);
  return isVisible(current, document) && matches(current, document);
}

function offer(doc: u32, distance: f32): void {
  // The test spares most offers a cache miss on the document's row.
  if (NEAREST.count() == NEAREST.limit && distance > NEAREST.at(0).distance) return;
  keep(current, current.index.document(doc), distance);
}

function spend(steps: u32): bool {
  return current.spend(steps);
}
