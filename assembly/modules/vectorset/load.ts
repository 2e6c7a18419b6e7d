// Reads the RDB form of a vector set (save.ts).
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { Column } from "../../columns/column";
import { idOf } from "../../columns/ids";
import { NO_ID } from "../../columns/rows";
import { alloc, free } from "../../heap/heap";
import { RDB_PAYLOAD_DAMAGED } from "../../rdb/format";
import { Field } from "../../rdb/module/field";
import { Leaf } from "../../tree/node";
import { foundCell, foundLeaf, searchScore } from "../../tree/search";
import { insertCell, releaseTree } from "../../tree/tree";
import { setRange } from "../../vector/quantized";
import { finishRestoration, restoreLink, restoreNode } from "../../vector/restoration";
import { NO_NODE } from "../../vector/store";
import { matrixBytesOf, refuseMatrix } from "./projection";
import { Quantization } from "./quantization";
import { HAS_ATTRIBUTES, HAS_MATRIX, HEADER_FIELDS, MAX_TWIN_ROOM, Part } from "./save";
import { DEFAULT_M, MAX_ASKED_M, MAX_DIMENSIONS, VectorSet } from "./set";

/** The id, the level, the two counts of level 0, and the norm. */
const MIN_PARAMETERS: u64 = 5;
/** Enough for Redis's 17 levels with the greatest M. */
const MAX_PARAMETERS: u64 = 1 << 19;
const NEWEST_NODE_VERSION: u64 = 1;

/** The column has the parameters of the current element. */
@unmanaged
export class Loader extends Column {
  /** A tree (tree/tree.ts) of the names, by saved id. It lacks the first `sequentialCount` nodes. */
  idRoot: usize;
  idHeight: u32;
  /** The number of nodes at the start whose saved id is their number plus 1. For slotmesh's own form, all nodes. */
  sequentialCount: u32;
  dimensions: u32;
  elementCount: u64;
  flags: u32;
  part: Part;
  parameterCount: u32;

  @inline ids(): usize {
    return changetype<usize>(this) + offsetof<Loader>("idRoot");
  }

  @inline parameter(index: u32): u64 {
    return load<u64>(this.at(index));
  }

  /** Returns NO_NODE unless the node with this id has been loaded. */
  nodeOf(id: u64): u32 {
    if (id - 1 < this.sequentialCount) return <u32>id - 1;
    if (searchScore(this.ids(), <f64>id, true) == 0) return NO_NODE;
    return Leaf.score(foundLeaf, foundCell - 1) == <f64>id
      ? idOf(Leaf.item(foundLeaf, foundCell - 1))
      : NO_NODE;
  }
}

/** Frees a set's loader in steps, like `releaseTree`. */
export function releaseLoader(set: VectorSet, budget: u32): bool {
  if (set.loader == 0) return true;
  const loader = changetype<Loader>(set.loader);
  if (!releaseTree(loader.ids(), budget)) return false;
  loader.release();
  free(set.loader);
  set.loader = 0;
  return true;
}

export function loadField(set: VectorSet): i32 {
  if (Field.index == 0) {
    set.loader = alloc(offsetof<Loader>());
    if (set.loader == 0) return REFUSED_OUT_OF_MEMORY;
    memory.fill(set.loader, 0, offsetof<Loader>());
    changetype<Loader>(set.loader).init(sizeof<u64>());
  }
  const loader = changetype<Loader>(set.loader);
  if (Field.index < HEADER_FIELDS) return loadHeaderField(set, loader);
  if (loader.flags & HAS_MATRIX && set.inputDimensions == 0) return loadInputDimensions(set);
  if (loader.flags & HAS_MATRIX && Field.index == HEADER_FIELDS + 1)
    return loadText(set.matrix, set.matrixBytes());
  if (loader.part == Part.Name && set.count == loader.elementCount) {
    if (!Field.isEnd() || !finishRestoration(set.graph())) return RDB_PAYLOAD_DAMAGED;
    assert(releaseLoader(set, u32.MAX_VALUE));
    return 0;
  }
  if (loader.part == Part.Attributes && !(loader.flags & HAS_ATTRIBUTES)) loader.part++;
  const part = loader.part++;
  if (part >= Part.ParameterCount) return loadParameter(set, loader, part);
  if (!Field.isText()) return RDB_PAYLOAD_DAMAGED;
  if (part == Part.Name) return loadName(set);
  if (part == Part.Vector) return loadVector(set);
  return set.setAttributes(set.count - 1, Field.text, Field.textLength) ? 0 : REFUSED_OUT_OF_MEMORY;
}

function loadHeaderField(set: VectorSet, loader: Loader): i32 {
  if (!Field.isInteger()) return RDB_PAYLOAD_DAMAGED;
  const value = Field.integer;
  if (Field.index == 0) {
    loader.dimensions = <u32>value;
    return value != 0 && value <= MAX_DIMENSIONS ? 0 : RDB_PAYLOAD_DAMAGED;
  }
  if (Field.index == 1) {
    loader.elementCount = value;
    return value != 0 ? 0 : RDB_PAYLOAD_DAMAGED;
  }
  if (Field.index == 3) {
    loader.flags = <u32>value;
    return value <= (HAS_MATRIX | HAS_ATTRIBUTES) ? 0 : RDB_PAYLOAD_DAMAGED;
  }
  const quantization = <i32>(value & 0xff);
  const m = value >> 8;
  if (quantization > Quantization.Binary || m > MAX_ASKED_M) return RDB_PAYLOAD_DAMAGED;
  return set.create(loader.dimensions, quantization, m == 0 ? DEFAULT_M : <u32>m) ? 0 : REFUSED_OUT_OF_MEMORY;
}

function loadInputDimensions(set: VectorSet): i32 {
  const inputs = Field.integer;
  if (!Field.isInteger() || inputs < set.dimensions || inputs > MAX_DIMENSIONS) return RDB_PAYLOAD_DAMAGED;
  if (matrixBytesOf(<u32>inputs, set.dimensions) == 0) return refuseMatrix("a vector set with ");
  return set.addMatrix(<u32>inputs) ? 0 : REFUSED_OUT_OF_MEMORY;
}

function loadText(to: usize, bytes: u32): i32 {
  if (!Field.isText() || Field.textLength != bytes) return RDB_PAYLOAD_DAMAGED;
  memory.copy(to, Field.text, bytes);
  return 0;
}

function loadName(set: VectorSet): i32 {
  const count = set.count;
  if (set.intern(Field.text, Field.textLength) == NO_ID) return REFUSED_OUT_OF_MEMORY;
  return set.count > count ? 0 : RDB_PAYLOAD_DAMAGED;
}

/** The node's rows are zeroed, so it has no levels yet, and the padding of its vector is right. */
function loadVector(set: VectorSet): i32 {
  const id = set.count - 1;
  if (!set.index().reserve(id, 1)) return REFUSED_OUT_OF_MEMORY;
  return loadText(set.vectorAt(set.index().store.add(id)), set.rawBytes());
}

function loadParameter(set: VectorSet, loader: Loader, part: Part): i32 {
  if (!Field.isInteger()) return RDB_PAYLOAD_DAMAGED;
  if (part == Part.ParameterCount) {
    loader.parameterCount = <u32>Field.integer;
    return Field.integer >= MIN_PARAMETERS && Field.integer <= MAX_PARAMETERS ? 0 : RDB_PAYLOAD_DAMAGED;
  }
  const index = <u32>(part - Part.FirstParameter);
  if (!loader.reserve(index + 1)) return REFUSED_OUT_OF_MEMORY;
  store<u64>(loader.at(index), Field.integer);
  if (index + 1 < loader.parameterCount) return 0;
  loader.part = Part.Name;
  return restoreElement(set, loader, set.count - 1);
}

function restoreElement(set: VectorSet, loader: Loader, node: u32): i32 {
  const last = loader.parameterCount - 1;
  const levels = <u32>(loader.parameter(1) & 0xff) + 1;
  const version = loader.parameter(1) >> 24;
  if (version > NEWEST_NODE_VERSION) return RDB_PAYLOAD_DAMAGED;
  set.element(node).norm = reinterpret<f32>(<u32>loader.parameter(last));
  if (set.quantization == Quantization.Int8)
    setRange(set.vectorAt(node), set.vectorBytes(), reinterpret<f32>(<u32>(loader.parameter(last) >> 32)));
  restoreNode(set.graph(), node, loader.parameter(3) <= MAX_TWIN_ROOM ? 0 : levels);
  let at: u32 = 2;
  for (let level: u32 = 0; level < levels; level++) {
    if (at + 2 > last || loader.parameter(at) > last - (at + 2)) return RDB_PAYLOAD_DAMAGED;
    const end = at + 2 + <u32>loader.parameter(at);
    for (at += 2; at < end; at++) {
      const earlier = loader.nodeOf(loader.parameter(at));
      if (earlier != NO_NODE) restoreLink(set.graph(), node, earlier, level);
    }
    at += u32(version != 0);
  }
  return at == last ? rememberId(set, loader, node) : RDB_PAYLOAD_DAMAGED;
}

function rememberId(set: VectorSet, loader: Loader, node: u32): i32 {
  const id = loader.parameter(0);
  set.insertions = max(set.insertions, <u32>id);
  if (node == loader.sequentialCount && id == node + 1) loader.sequentialCount++;
  else if (!insertCell(loader.ids(), <f64>id, set.item(node))) return REFUSED_OUT_OF_MEMORY;
  return 0;
}
