// Converts the RDB value of a t-digest to the form that RedisBloom writes. slotmesh saves the order of buffered
// observations in the fractions of the weights (assembly/modules/tdigest/rdb.ts), and a server may insist on integers.
import { type Parse, ValueParser } from "../../rdb/value-parser.ts";

const DOUBLE_BYTES = 8;
/** The compression, the minimum and the maximum. */
const LEADING_DOUBLES = 3;
/** The counts of unmerged nodes and of compressions. */
const TRAILING_INTEGERS = 2;
/** The merged and the unmerged weight. */
const TRAILING_DOUBLES = 2;

/**
 * Returns a copy in which every buffered observation is a centroid.
 * @param value a t-digest that the engine has accepted, starting with its module ID
 */
export function withWholeWeights(value: Uint8Array): Uint8Array {
  const copy = new Uint8Array(value);
  new ValueParser(function* (input): Parse {
    yield* input.length();
    for (let i = 0; i < LEADING_DOUBLES; i++) yield* readDouble(input);
    yield* readInteger(input); // the capacity
    const nodes = yield* readInteger(input);
    for (let i = 0; i < TRAILING_INTEGERS; i++) yield* readInteger(input);
    for (let i = 0; i < TRAILING_DOUBLES + nodes; i++) yield* readDouble(input); // also the means
    for (let i = 0; i < nodes; i++) {
      const weight = yield* readDouble(input);
      weight.setFloat64(0, Math.floor(weight.getFloat64(0, true)), true);
    }
  }).feed(copy);
  return copy;
}

function* readInteger(input: ValueParser): Parse<number> {
  yield* input.length(); // the opcode
  return yield* input.length();
}

/** Returns a view of the input. */
function* readDouble(input: ValueParser): Parse<DataView> {
  yield* input.length(); // the opcode
  const { buffer, byteOffset } = yield* input.bytes(DOUBLE_BYTES);
  return new DataView(buffer, byteOffset, DOUBLE_BYTES);
}
