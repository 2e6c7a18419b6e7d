// Okapi BM25 with the usual constants. Some operands are rounded to 32 bits, as in RediSearch's BM25STD, so that the
// scores of the two agree in all digits.

/** The score of a document that does not match. No other score is negative. */
export const NO_MATCH: f64 = -1;

const K1: f32 = 1.2;
const B: f32 = 0.75;

/** @param containing the number of the `documents` that contain the term */
export function inverseFrequency(documents: u32, containing: u32): f64 {
  return Math.log(<f64>(<f32>1 + (<f32>(documents - containing) + 0.5) / (<f32>containing + 0.5)));
}

export function termScore(weight: f64, frequency: f64, length: u32, averageLength: f64): f64 {
  const lengthPart = length == 0 ? 0 : <f64>(B * <f32>length) / averageLength;
  return (weight * frequency * <f64>(K1 + 1)) / (frequency + <f64>K1 * (<f64>(1 - B) + lengthPart));
}
