// Reads the arguments that the commands share, and converts the vector of a request to its stored form.
//
//   buffer: | the request's floats | the projected floats | the stored form |
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parseDouble, parsedDouble } from "../../../base/double";
import { parse, parsedInteger } from "../../../base/integers";
import { Scratch } from "../../../heap/scratch";
import { Args, isWord } from "../../../wire/args";
import { Refusal, refuse } from "../../../wire/refusal";
import { project } from "../projection";
import { dequantize, normalize, quantize } from "../quantization";
import { MAX_DIMENSIONS, VectorSet } from "../set";

export const MAX_EF: i64 = 1000000;
/** The most bytes by which a stored form is longer than its floats. */
const STORED_EXTRA_BYTES: u32 = 32;
const BUFFER = Scratch.at(memory.data(64, 8), 64);

/** Returns an integer argument from `least` to `greatest`, or else 0. */
export function integerIn(index: u32, least: i64, greatest: i64): i64 {
  if (index >= Args.count() || !parse(Args.ptr(index), Args.length(index))) return 0;
  return parsedInteger >= least && parsedInteger <= greatest ? parsedInteger : 0;
}

/** True if the argument is the keyword of an option with a value, and the value follows. */
export function isOption(index: u32, word: string): bool {
  return index + 1 < Args.count() && isWord(index, word);
}

/** Returns the id of the element that an argument names, or NO_ID. */
export function findElement(set: VectorSet, index: u32): u32 {
  return set.find(Args.ptr(index), Args.length(index));
}

export function refuseVector(): i32 {
  return refuse("ERR invalid vector specification");
}

/** The vector of the current request. Call `clear` before the command returns. */
export abstract class RequestVector {
  static floats: usize = 0;
  static dimensions: u32 = 0;
  /** The index of the argument after the vector. */
  static next: u32 = 0;
  /** The length before the normalization, after `encode`. */
  static norm: f32 = 0;

  /** Reads `FP32 blob` or `VALUES count value...`. Returns 0 or a refusal. */
  static read(index: u32): i32 {
    if (isOption(index, "FP32")) {
      const bytes = Args.length(index + 1);
      if (bytes == 0 || bytes % 4 != 0 || bytes >> 2 > MAX_DIMENSIONS) return refuseVector();
      if (!RequestVector.begin(bytes >> 2, index + 2)) return REFUSED_OUT_OF_MEMORY;
      memory.copy(RequestVector.floats, Args.ptr(index + 1), bytes);
      return 0;
    }
    const count = isWord(index, "VALUES") ? <u32>integerIn(index + 1, 1, MAX_DIMENSIONS) : 0;
    if (count == 0 || index + 2 + count > Args.count()) return refuseVector();
    if (!RequestVector.begin(count, index + 2 + count)) return REFUSED_OUT_OF_MEMORY;
    for (let i: u32 = 0; i < count; i++) {
      if (!parseDouble(Args.ptr(index + 2 + i), Args.length(index + 2 + i))) return refuseVector();
      store<f32>(RequestVector.floats + (i << 2), <f32>parsedDouble);
    }
    return 0;
  }

  /** Takes the vector of an element, as VEMB returns it. Returns false if out of memory. */
  static copyElement(set: VectorSet, id: u32, next: u32): bool {
    if (!RequestVector.begin(set.dimensions, next)) return false;
    const stored = set.vectorAt(id);
    dequantize(set.quantization, stored, set.dimensions, set.element(id).norm, RequestVector.floats);
    return true;
  }

  /** Applies the set's matrix. Returns 0 or a refusal. */
  static reduce(set: VectorSet): i32 {
    const inputs = RequestVector.dimensions;
    if (inputs != set.inputDimensions) {
      const refusal = Refusal.begin("ERR Input dimension mismatch for projection - got ").integer(inputs);
      return refusal.text(" but projection expects ").integer(set.inputDimensions).status();
    }
    const projected = RequestVector.floats + (inputs << 2);
    project(set.matrix, RequestVector.floats, inputs, projected, set.dimensions);
    RequestVector.floats = projected;
    RequestVector.dimensions = set.dimensions;
    return 0;
  }

  static refuseDimensions(set: VectorSet): i32 {
    const refusal = Refusal.begin("ERR Vector dimension mismatch - got ").integer(RequestVector.dimensions);
    return refusal.text(" but set has ").integer(set.dimensions).status();
  }

  /** Returns the address of the stored form. The vector must have the set's dimensions. */
  static encode(set: VectorSet): usize {
    const stored = RequestVector.floats + (set.dimensions << 2);
    RequestVector.norm = normalize(RequestVector.floats, set.dimensions);
    quantize(set.quantization, RequestVector.floats, set.dimensions, stored);
    return stored;
  }

  /** Frees the buffer, and returns `status`. */
  static clear(status: i32): i32 {
    BUFFER.clear();
    return status;
  }

  /** A projection never adds dimensions. */
  private static begin(dimensions: u32, next: u32): bool {
    RequestVector.floats = BUFFER.extend(3 * (dimensions << 2) + STORED_EXTRA_BYTES);
    RequestVector.dimensions = dimensions;
    RequestVector.next = next;
    return RequestVector.floats != 0;
  }
}
