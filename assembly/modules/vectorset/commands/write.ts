// VADD, VREM and VSETATTR. They return the number of changes, or a refusal. Like Redis's, they publish no keyspace events.
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../../../status";
import { NO_ID } from "../../../columns/rows";
import { free } from "../../../heap/heap";
import { deleteKey } from "../../../keyspace/access";
import { noteChange, recordOf } from "../../../kinds/extended";
import { createItem } from "../../../table/item";
import { Args, isWord } from "../../../wire/args";
import { Cause, refuse } from "../../../wire/refusal";
import { BOOLEAN_BYTES, Reply, replyBoolean } from "../../../wire/reply";
import { findForWrite, placeOrDispose, reportWrite } from "../../request";
import { canEverFit } from "../../size";
import { fillMatrix, matrixBytesOf, refuseMatrix } from "../projection";
import { Quantization } from "../quantization";
import { DEFAULT_M, MAX_ASKED_M, MAX_DIMENSIONS, VectorSet } from "../set";
import { VECTOR_SET, VectorSetRecord, vectorSetOf } from "../value";
import { MAX_EF, RequestVector, findElement, integerIn, isOption, refuseVector } from "./argument";

const MIN_M: i64 = 4;
const DEFAULT_EF: u32 = 200;

/** The options of VADD. */
@unmanaged
class Addition {
  /** The dimensions after REDUCE, or 0. */
  reduced: u32;
  quantization: Quantization;
  m: u32;
  ef: u32;
  /** The index of the argument of SETATTR, or 0. */
  attributesAt: u32;
  /** The result: true if the set lacked the element. */
  isNew: bool;
}

/** VADD key [REDUCE dim] (FP32 blob | VALUES count value...) element [CAS] [NOQUANT | Q8 | BIN] [EF n] [SETATTR json] [M n] */
export function vadd(): i32 {
  if (!Reply.reserve(BOOLEAN_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const addition = changetype<Addition>(memory.data(offsetof<Addition>(), 4));
  let status = readAddition(addition);
  if (status == 0) {
    const entry = findForWrite();
    status = entry == 0 ? createSet(addition) : addToSet(entry, addition);
  }
  if (RequestVector.clear(status) != 0) return status;
  reportWrite(true);
  replyBoolean(addition.isNew);
  return 1;
}

function readAddition(addition: Addition): i32 {
  const isReduced = isWord(2, "REDUCE");
  addition.reduced = isReduced ? <u32>integerIn(3, 1, MAX_DIMENSIONS) : 0;
  const status = RequestVector.read(isReduced ? 4 : 2);
  if (status != 0) return status;
  if (isReduced && (addition.reduced == 0 || addition.reduced > RequestVector.dimensions))
    return refuseVector();
  if (RequestVector.next == Args.count()) return REFUSED_ARITY;
  addition.quantization = Quantization.Int8;
  addition.m = DEFAULT_M;
  addition.ef = DEFAULT_EF;
  addition.attributesAt = 0;
  for (let i = RequestVector.next + 1; i < Args.count(); i++) {
    if (isOption(i, "EF")) {
      addition.ef = <u32>integerIn(++i, 1, MAX_EF);
      if (addition.ef == 0) return refuse("ERR invalid EF");
    } else if (isOption(i, "M")) {
      addition.m = <u32>integerIn(++i, MIN_M, MAX_ASKED_M);
      if (addition.m == 0) return refuse("ERR invalid M");
    } else if (isOption(i, "SETATTR")) addition.attributesAt = ++i;
    else if (isWord(i, "NOQUANT")) addition.quantization = Quantization.None;
    else if (isWord(i, "BIN")) addition.quantization = Quantization.Binary;
    else if (isWord(i, "Q8")) addition.quantization = Quantization.Int8;
    // CAS lets Redis search for the neighbours in a thread.
    else if (!isWord(i, "CAS")) return refuse("ERR invalid option after element");
  }
  return 0;
}

function createSet(addition: Addition): i32 {
  const inputs = RequestVector.dimensions;
  const reduced = addition.reduced;
  if (reduced != 0) {
    const bytes = matrixBytesOf(inputs, reduced);
    if (bytes == 0) return refuseMatrix("ERR slotmesh does not support ");
    if (!canEverFit(bytes, bytes))
      return refuse("ERR the projection does not fit in this node's memory", Cause.Size);
  }
  const entry = VECTOR_SET.createEntry(Args.ptr(1), Args.length(1));
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  const record = recordOf<VectorSetRecord>(entry);
  const isCreated =
    record.allocate() &&
    record.set().create(reduced == 0 ? inputs : reduced, addition.quantization, addition.m) &&
    (reduced == 0 || record.set().addMatrix(inputs));
  if (isCreated && reduced != 0) fillMatrix(record.set().matrix, inputs, reduced);
  return placeOrDispose(entry, isCreated ? putElement(record.set(), addition) : REFUSED_OUT_OF_MEMORY);
}

function addToSet(entry: usize, addition: Addition): i32 {
  if (!VECTOR_SET.isKindOf(entry)) return REFUSED_WRONG_TYPE;
  const set = vectorSetOf(entry);
  if (addition.quantization != set.quantization)
    return refuse("ERR asked quantization mismatch with existing vector set");
  if (addition.m != set.m) return refuse("ERR asked M value mismatch with existing vector set");
  if (set.dimensions != (set.matrix == 0 ? RequestVector.dimensions : addition.reduced))
    return RequestVector.refuseDimensions(set);
  if (addition.reduced != 0 && set.matrix == 0)
    return refuse("ERR cannot add projection to existing set without projection");
  const status = putElement(set, addition);
  if (status == 0) noteChange(recordOf<VectorSetRecord>(entry));
  return status;
}

function putElement(set: VectorSet, addition: Addition): i32 {
  const status = set.matrix == 0 ? 0 : RequestVector.reduce(set);
  if (status != 0) return status;
  const at = addition.attributesAt;
  const hasText = at != 0 && Args.length(at) != 0;
  const attributes: usize = hasText ? createItem(Args.ptr(at), Args.length(at), 0) : 0;
  if (hasText && attributes == 0) return REFUSED_OUT_OF_MEMORY;
  const count = set.count;
  const stored = RequestVector.encode(set);
  set.graph().setEfConstruction(addition.ef);
  const id = set.put(
    Args.ptr(RequestVector.next),
    Args.length(RequestVector.next),
    stored,
    RequestVector.norm,
  );
  if (id == NO_ID) {
    if (hasText) free(attributes);
    return REFUSED_OUT_OF_MEMORY;
  }
  if (at != 0) set.replaceAttributes(id, attributes);
  addition.isNew = set.count > count;
  return 0;
}

/** VREM key element */
export function vrem(): i32 {
  return changeElement((set: VectorSet, id: u32): bool => {
    if (set.count == 1) assert(deleteKey(Args.ptr(1), Args.length(1)));
    else set.removeElement(id);
    return true;
  });
}

/** VSETATTR key element json */
export function vsetattr(): i32 {
  return changeElement((set: VectorSet, id: u32): bool => set.setAttributes(id, Args.ptr(3), Args.length(3)));
}

/** Replies whether the element exists. `change` returns false if out of memory. */
function changeElement(change: (set: VectorSet, id: u32) => bool): i32 {
  if (!Reply.reserve(BOOLEAN_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForWrite();
  if (entry != 0 && !VECTOR_SET.isKindOf(entry)) return REFUSED_WRONG_TYPE;
  const id = entry == 0 ? NO_ID : findElement(vectorSetOf(entry), 2);
  if (id != NO_ID) {
    noteChange(recordOf<VectorSetRecord>(entry));
    if (!change(vectorSetOf(entry), id)) return REFUSED_OUT_OF_MEMORY;
  }
  reportWrite(id != NO_ID);
  replyBoolean(id != NO_ID);
  return i32(id != NO_ID);
}
