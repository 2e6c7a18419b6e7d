// Converts between a vector of 32-bit floats and its stored form, which is normalized and may be quantized. The
// operations and their order give the same bits as in Redis, so a replica of a Redis master has the same data.
import { HAMMING, INT8_COSINE, UNIT_COSINE, vectorBytesOf } from "../../vector/metrics";
import { INT8_MAX, Scale, int8Bytes, setRange } from "../../vector/quantized";

/** The numbers are those of the RDB form. */
export const enum Quantization {
  None = 0,
  Int8 = 1,
  Binary = 2,
}

export function metricOf(quantization: Quantization): u32 {
  if (quantization == Quantization.None) return UNIT_COSINE;
  return quantization == Quantization.Int8 ? INT8_COSINE : HAMMING;
}

export function quantizationName(quantization: Quantization): string {
  if (quantization == Quantization.None) return "f32";
  return quantization == Quantization.Int8 ? "int8" : "bin";
}

/** Returns the size of the part of a stored vector that VEMB RAW and the RDB form contain. */
export function rawBytesOf(quantization: Quantization, dimensions: u32): u32 {
  return quantization == Quantization.Int8 ? dimensions : vectorBytesOf(metricOf(quantization), dimensions);
}

/** Scales a vector to length 1, and returns its former length. Returns 1 for a zero vector. */
export function normalize(floats: usize, dimensions: u32): f32 {
  const end = floats + (dimensions << 2);
  let sum: f32 = 0;
  let at = floats;
  for (; at + 16 <= end; at += 16) sum += square(at) + square(at + 4) + square(at + 8) + square(at + 12);
  for (; at < end; at += 4) sum += square(at);
  if (sum == 0) return 1;
  const norm = sqrt(sum);
  for (at = floats; at < end; at += 4) store<f32>(at, load<f32>(at) / norm);
  return norm;
}

function square(at: usize): f32 {
  return load<f32>(at) * load<f32>(at);
}

/** Writes the stored form of a normalized vector. */
export function quantize(quantization: Quantization, floats: usize, dimensions: u32, stored: usize): void {
  if (quantization == Quantization.None) return memory.copy(stored, floats, dimensions << 2);
  memory.fill(stored, 0, vectorBytesOf(metricOf(quantization), dimensions));
  if (quantization == Quantization.Int8) return quantizeToInt8(floats, dimensions, stored);
  for (let i: u32 = 0; i < dimensions; i++) {
    const bit = u32(load<f32>(floats + (i << 2)) > 0) << (i & 7);
    store<u8>(stored + (i >> 3), load<u8>(stored + (i >> 3)) | bit);
  }
}

function quantizeToInt8(floats: usize, dimensions: u32, stored: usize): void {
  let range: f32 = 0;
  for (let i: u32 = 0; i < dimensions; i++) {
    const size = abs(load<f32>(floats + (i << 2)));
    if (size > range) range = size;
  }
  const factor = INT8_MAX / range;
  for (let i: u32 = 0; i < dimensions; i++) {
    const scaled = <f64>(load<f32>(floats + (i << 2)) * factor);
    // A half rounds away from zero.
    if (isFinite(scaled)) store<i8>(stored + i, <i32>(scaled + copysign(0.5, scaled)));
  }
  setRange(stored, int8Bytes(dimensions), range);
}

/** Writes the vector that a stored form stands for. A binary vector has the components 1 and -1, whatever its norm. */
export function dequantize(
  quantization: Quantization,
  stored: usize,
  dimensions: u32,
  norm: f32,
  floats: usize,
): void {
  for (let i: u32 = 0; i < dimensions; i++) {
    let value: f32;
    if (quantization == Quantization.None) value = load<f32>(stored + (i << 2)) * norm;
    else if (quantization == Quantization.Binary)
      value = (load<u8>(stored + (i >> 3)) >> (<u8>(i & 7))) & 1 ? 1 : -1;
    else
      value = ((<f32>load<i8>(stored + i) * Scale.of(stored, int8Bytes(dimensions)).range) / INT8_MAX) * norm;
    store<f32>(floats + (i << 2), value);
  }
}
