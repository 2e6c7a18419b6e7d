// The matrix with which REDUCE projects a vector to fewer dimensions: one row of 32-bit floats per output component.
// A set keeps its matrix, because the RDB form contains it, and another server may have chosen other numbers.
import { Cause, Refusal } from "../../wire/refusal";

/** A short request could otherwise ask for 16 GiB. docs/developers/vector-sets.md lists this limit. */
const MAX_MATRIX_NUMBERS: u64 = 1 << 24;

/** Returns the size of a matrix, or 0 if it is too large. */
export function matrixBytesOf(inputs: u32, outputs: u32): u32 {
  const numbers = <u64>inputs * outputs;
  return numbers > MAX_MATRIX_NUMBERS ? 0 : (<u32>numbers) << 2;
}

/** Returns the refusal of a matrix that is too large. */
export function refuseMatrix(prefix: string): i32 {
  return Refusal.begin(prefix, Cause.Size)
    .text("a projection whose input and output dimensions have a product above ")
    .integer(MAX_MATRIX_NUMBERS)
    .status();
}

/** Writes the matrix that Redis uses: the first rows and columns of a Walsh-Hadamard matrix. */
export function fillMatrix(matrix: usize, inputs: u32, outputs: u32): void {
  const size = <f32>(1 / sqrt(<f64>inputs));
  let at = matrix;
  for (let row: u32 = 0; row < outputs; row++)
    for (let column: u32 = 0; column < inputs; column++, at += 4)
      store<f32>(at, popcnt(row & column) & 1 ? -size : size);
}

/** Adds the products in the order of the components, which gives the same bits as in Redis. */
export function project(matrix: usize, input: usize, inputs: u32, output: usize, outputs: u32): void {
  for (let row: u32 = 0; row < outputs; row++) {
    const factors = matrix + ((row * inputs) << 2);
    let sum: f32 = 0;
    for (let at: u32 = 0; at < inputs << 2; at += 4) sum += load<f32>(factors + at) * load<f32>(input + at);
    store<f32>(output + (row << 2), sum);
  }
}
