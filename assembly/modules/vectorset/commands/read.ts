// The commands that describe a set or one element: VCARD, VDIM, VINFO, VISMEMBER, VGETATTR, VEMB and VLINKS.
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { NO_ID } from "../../../columns/rows";
import { distanceBetween } from "../../../vector/metrics";
import { NO_NODE } from "../../../vector/store";
import { Args, isWord } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBoolean,
  replyBulk,
  replyInteger,
  replyMap,
  replyNullArray,
  replyDouble,
  replySimple,
} from "../../../wire/reply";
import { levelsOf, neighbourAt, neighbourCount } from "../neighbours";
import { Quantization, quantizationName } from "../quantization";
import { VectorSet } from "../set";
import { RequestVector, findElement } from "./argument";
import { readSet, replyItem, replyNoElement } from "./reply";

const INFO_FIELDS: u32 = 9;

function replyNumber(value: u32): i32 {
  replyInteger(value);
  return 0;
}

function replyFlag(value: bool): i32 {
  replyBoolean(value);
  return 0;
}

/** VCARD key */
export function vcard(): i32 {
  return readSet(
    (set: VectorSet): i32 => replyNumber(set.count),
    (): i32 => replyNumber(0),
  );
}

/** VDIM key */
export function vdim(): i32 {
  return readSet(
    (set: VectorSet): i32 => replyNumber(set.dimensions),
    (): i32 => refuse("ERR key does not exist"),
  );
}

/** VISMEMBER key element */
export function vismember(): i32 {
  return readSet(
    (set: VectorSet): i32 => replyFlag(findElement(set, 2) != NO_ID),
    (): i32 => replyFlag(false),
  );
}

/** VGETATTR key element */
export function vgetattr(): i32 {
  return readSet((set: VectorSet): i32 => {
    const id = findElement(set, 2);
    return replyItem(id == NO_ID ? 0 : set.element(id).attributes) ? 0 : REFUSED_OUT_OF_MEMORY;
  }, replyNoElement);
}

/** VINFO key */
export function vinfo(): i32 {
  return readSet(replyInfo, (): i32 => {
    replyNullArray();
    return 0;
  });
}

function replyInfo(set: VectorSet): i32 {
  if (!Reply.reserve((1 + 2 * INFO_FIELDS) * MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const graph = set.graph();
  replyMap(INFO_FIELDS);
  replySimple("quant-type");
  replySimple(quantizationName(set.quantization));
  replyField("hnsw-m", set.m);
  replyField("vector-dim", set.dimensions);
  replyField("projection-input-dim", set.inputDimensions);
  replyField("size", set.count);
  replyField("max-level", graph.entry == NO_NODE ? 0 : levelsOf(graph, graph.entry) - 1);
  replyField("attributes-count", set.attributeCount);
  replyField("vset-uid", set.serial);
  replyField("hnsw-max-node-uid", set.insertions);
  return 0;
}

function replyField(name: string, value: u32): void {
  replySimple(name);
  replyInteger(value);
}

/** VEMB key element [RAW] */
export function vemb(): i32 {
  for (let i: u32 = 3; i < Args.count(); i++) if (!isWord(i, "RAW")) return refuse("ERR invalid option");
  return readSet((set: VectorSet): i32 => {
    const id = findElement(set, 2);
    if (id == NO_ID) return replyNoElement();
    return Args.count() > 3 ? replyRawVector(set, id) : RequestVector.clear(replyVector(set, id));
  }, replyNoElement);
}

function replyVector(set: VectorSet, id: u32): i32 {
  if (!Reply.reserve((1 + set.dimensions) * MAX_LINE_BYTES) || !RequestVector.copyElement(set, id, 0))
    return REFUSED_OUT_OF_MEMORY;
  replyArray(set.dimensions);
  for (let i: u32 = 0; i < set.dimensions; i++) replyDouble(load<f32>(RequestVector.floats + (i << 2)));
  return 0;
}

function replyRawVector(set: VectorSet, id: u32): i32 {
  if (!Reply.reserve(set.rawBytes() + 5 * MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const hasRange = set.quantization == Quantization.Int8;
  replyArray(hasRange ? 4 : 3);
  replySimple(quantizationName(set.quantization));
  replyBulk(set.vectorAt(id), set.rawBytes());
  replyDouble(set.element(id).norm);
  if (hasRange) replyDouble(set.rangeAt(id));
  return 0;
}

/** VLINKS key element [WITHSCORES] */
export function vlinks(): i32 {
  if (Args.count() > 4 || (Args.count() == 4 && !isWord(3, "WITHSCORES"))) return REFUSED_ARITY;
  return readSet((set: VectorSet): i32 => {
    const id = findElement(set, 2);
    if (id == NO_ID) return replyNoElement();
    replyArray(levelsOf(set.graph(), id));
    for (let level = levelsOf(set.graph(), id); level-- != 0;)
      if (!replyLinks(set, id, level, Args.count() == 4)) return REFUSED_OUT_OF_MEMORY;
    return 0;
  }, replyNoElement);
}

function replyLinks(set: VectorSet, node: u32, level: u32, hasScores: bool): bool {
  if (!Reply.reserve(MAX_LINE_BYTES)) return false;
  const count = neighbourCount(set.graph(), node, level);
  if (hasScores) replyMap(count);
  else replyArray(count);
  for (let i: u32 = 0; i < count; i++) {
    const other = neighbourAt(set.graph(), node, level, i);
    if (!replyItem(set.element(other).name)) return false;
    if (!hasScores) continue;
    const metric = set.index().store.metric;
    const distance = distanceBetween(metric, set.vectorAt(node), set.vectorAt(other), set.vectorBytes());
    // Redis rounds this score to 32 bits, unlike that of VSIM.
    const score: f32 = 1 - set.dissimilarity(distance);
    replyDouble(score);
  }
  return true;
}
