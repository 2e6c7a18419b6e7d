// Decides whether one document is visible, whether it matches a filter, and with what score. The work depends on the
// document and the filter, but not on the size of the index.
import {
  FILTER_ALL,
  FILTER_AND,
  FILTER_DOCUMENTS,
  FILTER_NOT,
  FILTER_OPTIONAL,
  FILTER_OR,
  FILTER_PHRASE,
  FILTER_RADIUS,
  FILTER_RANGE,
  FILTER_TERMS,
  FILTER_WITHIN,
  SEARCH_WORD_BITS,
} from "../../abi";
import { idOf } from "../../columns/ids";
import { Document } from "../store/index";
import { DocumentRecord } from "../store/record";
import { Node, RadiusNode, RangeNode, WithinNode } from "./filter";
import { isPermitted } from "./permissions";
import { isWithinSlop } from "./proximity";
import { Run } from "./run";
import { NO_MATCH, termScore, unite } from "./scorers";
import { isInCircle } from "./spans";
import { hasTermAt, scoreTerms, termOf } from "./terms";

export function isVisible(run: Run, document: Document): bool {
  const request = run.request;
  if (request.slotsAt != 0 && !document.isInSlots(request.part(request.slotsAt))) return false;
  return !request.isRestricted() || isPermitted(run, document);
}

/**
 * Returns a document's score for a node, or NO_MATCH. Without `isScoring`, only the sign of the result has a meaning.
 * Once the query has failed, the result has none.
 */
export function evaluate(run: Run, node: Node, document: Document, isScoring: bool): f64 {
  if (node.estimate == 0 || !run.spend(1)) return NO_MATCH;
  switch (<i32>node.kind) {
    case FILTER_ALL:
      return termScore(run, 1, 1, document.length);
    case FILTER_TERMS:
      return scoreTerms(run, node, document, isScoring);
    case FILTER_PHRASE: {
      const score = evaluateAll(run, node, document, isScoring);
      return score != NO_MATCH && hasPhrase(run, node, document.record) ? score : NO_MATCH;
    }
    case FILTER_RANGE:
    case FILTER_RADIUS:
      return hasValue(run, node, document.record) ? 0 : NO_MATCH;
    case FILTER_WITHIN:
      return isNaN(distanceWithin(run, changetype<WithinNode>(node), document)) ? NO_MATCH : 0;
    case FILTER_DOCUMENTS:
      return hasId(node, idOf(document.item)) ? 0 : NO_MATCH;
    case FILTER_AND: {
      const score = evaluateAll(run, node, document, isScoring);
      return score == NO_MATCH || !node.hasSlop() || isWithinSlop(run, node, document.record)
        ? score
        : NO_MATCH;
    }
    case FILTER_OR:
      return evaluateAny(run, node, document, isScoring);
    case FILTER_NOT:
      return evaluate(run, node.child(), document, false) == NO_MATCH ? 0 : NO_MATCH;
    case FILTER_OPTIONAL:
      return isScoring || run.hasSlop ? max(evaluateAny(run, node, document, isScoring), 0) : 0;
    default:
      return unreachable();
  }
}

function evaluateAll(run: Run, node: Node, document: Document, isScoring: bool): f64 {
  let sum: f64 = 0;
  for (let child = node.child(); node.contains(child); child = child.sibling()) {
    const score = evaluate(run, child, document, isScoring);
    if (score == NO_MATCH) return NO_MATCH;
    sum += score;
  }
  return sum;
}

function evaluateAny(run: Run, node: Node, document: Document, isScoring: bool): f64 {
  let sum = NO_MATCH;
  for (let child = node.child(); node.contains(child) && run.spend(1); child = child.sibling()) {
    const score = evaluate(run, child, document, isScoring);
    child.isMatch = score != NO_MATCH;
    if (score == NO_MATCH) continue;
    if (!isScoring && !run.hasSlop) return score;
    sum = unite(run, max(sum, 0), score);
  }
  return sum;
}

function hasId(node: Node, doc: u32): bool {
  for (let low: u32 = 0, high = (<u32>(node.end() - node.body())) >> 2; low < high;) {
    const middle = (low + high) >> 1;
    const found = load<u32>(node.body() + (middle << 2));
    if (found == doc) return true;
    if (found < doc) low = middle + 1;
    else high = middle;
  }
  return false;
}

function hasValue(run: Run, node: Node, record: DocumentRecord): bool {
  const numbers = record.numbers(node.field);
  run.spend(numbers.count);
  for (let i: u32 = 0; i < numbers.count; i++) {
    const isMatch =
      node.kind == FILTER_RANGE
        ? changetype<RangeNode>(node).includes(numbers.at(i))
        : isInCircle(changetype<RadiusNode>(node), numbers.at(i));
    if (isMatch) return true;
  }
  return false;
}

/** Returns a document's distance from a vector, or NaN if it has no vector in the field. */
export function distanceFrom(run: Run, field: u32, vector: usize, document: Document): f32 {
  const vectors = run.index.field(field).vectors();
  const doc = idOf(document.item);
  return run.spend(vectors.stepsOf(doc)) ? vectors.distance(doc, vector) : NaN;
}

/** Returns NaN if the document does not match. */
export function distanceWithin(run: Run, node: WithinNode, document: Document): f32 {
  const distance = distanceFrom(run, node.field, node.vector(), document);
  return distance <= node.distance ? distance : NaN;
}

function hasPhrase(run: Run, phrase: Node, record: DocumentRecord): bool {
  const first = phrase.child();
  for (let i: u32 = 0; i < first.count; i++) {
    const data = record.term(termOf(first, i).id);
    for (let n: u32 = 0; data != 0 && n < record.positionCount(data) && run.spend(1); n++) {
      const position = record.position(data, n);
      const isInFields = ((phrase.field >> (position >> SEARCH_WORD_BITS)) & 1) != 0;
      if (isInFields && continuesPhrase(run, phrase, record, position)) return true;
    }
  }
  return false;
}

/** Returns true if the words after a phrase's first follow `position`. */
function continuesPhrase(run: Run, phrase: Node, record: DocumentRecord, position: u32): bool {
  for (let word = phrase.child().sibling(); phrase.contains(word); word = word.sibling())
    if (!run.spend(word.count) || !hasTermAt(word, record, ++position)) return false;
  return true;
}
