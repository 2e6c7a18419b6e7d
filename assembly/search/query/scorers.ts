// The formulas of the scorers. A score is built in three steps: a weight for each term of the query, a share for each
// term that a document has, and factors for the whole document.
import {
  SCORER_BM25,
  SCORER_BM25STD,
  SCORER_BM25STD_TANH,
  SCORER_DISMAX,
  SCORER_DOCSCORE,
  SCORER_HAMMING,
  SCORER_TFIDF,
  SCORER_TFIDF_DOCNORM,
} from "../../abi";
import { Document } from "../store/index";
import { DocumentRecord } from "../store/record";
import { Run } from "./run";

/** The score of a document that does not match. No other score is negative. */
export const NO_MATCH: f64 = -1;

// Some operands are rounded to 32 bits, as in RediSearch, so that the scores of the two agree in all digits.
const K1: f32 = 1.2;
const B: f32 = 0.75;
const TANH_FACTOR: f64 = 4;

function isOkapi(run: Run): bool {
  return run.request.scorer == SCORER_BM25STD || run.request.scorer == SCORER_BM25STD_TANH;
}

/** @param containing the number of documents that contain the term */
export function inverseFrequency(run: Run, containing: u32): f64 {
  const documents = run.documents;
  if (isOkapi(run))
    return Math.log(<f64>(<f32>1 + (<f32>(documents - containing) + 0.5) / (<f32>containing + 0.5)));
  return <f64>(31 - clz(1 + documents / max<u32>(containing, 1))); // the whole part of the binary logarithm
}

export function usesStatistics(run: Run): bool {
  return run.request.scorer < <u32>SCORER_DISMAX;
}

/** @param data a term's data in the record */
export function frequencyOf(run: Run, record: DocumentRecord, data: u32): f64 {
  return run.request.ignoresFrequencies ? 1 : record.frequency(data);
}

export function termScore(run: Run, weight: f64, frequency: f64, length: u32): f64 {
  if (isOkapi(run)) {
    const lengthPart = length == 0 ? 0 : <f64>(B * <f32>length) / run.averageLength;
    return (weight * frequency * <f64>(K1 + 1)) / (frequency + <f64>K1 * (<f64>(1 - B) + lengthPart));
  }
  if (run.request.scorer != SCORER_BM25) return weight * frequency;
  // RediSearch's older formula ignores the document's own length.
  return (weight * frequency) / (frequency + <f64>K1 * (0.5 + 0.5 * run.averageLength));
}

/** Combines the scores of two alternatives that both match. */
export function unite(run: Run, a: f64, b: f64): f64 {
  return run.request.scorer == SCORER_DISMAX ? max(a, b) : a + b;
}

/** True if the score is divided by the distance between the query's words. */
export function penalizesDistance(run: Run): bool {
  return usesStatistics(run) && !isOkapi(run);
}

/** Turns the sum of a document's shares into its score. */
export function documentScore(run: Run, sum: f64, document: Document): f64 {
  const product = sum * <f64>document.score;
  switch (run.request.scorer) {
    case SCORER_BM25STD_TANH:
      return Math.tanh(product / TANH_FACTOR);
    case SCORER_TFIDF:
      return product / highestFrequency(run, document.record);
    case SCORER_TFIDF_DOCNORM:
      return product / <f64>max<u32>(document.length, 1);
    case SCORER_DISMAX:
      return sum;
    case SCORER_DOCSCORE:
      return document.score;
    case SCORER_HAMMING:
      return 0; // it compares payloads, and the host refuses a query for which both exist
    default:
      return product;
  }
}

function highestFrequency(run: Run, record: DocumentRecord): f64 {
  run.spend(record.terms >> 3);
  let highest: f64 = 1;
  for (let i: u32 = 0; i < record.terms; i++)
    highest = max(highest, frequencyOf(run, record, record.entry(i).data));
  return highest;
}
