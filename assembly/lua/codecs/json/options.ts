// The options of a `cjson` table. src/scripting/libraries/json.ts creates and sets them.
import * as At from "../../layout";

/** How to encode NaN and infinity. */
export const enum InvalidNumbers {
  Reject,
  Write,
  WriteNull,
}

/** A userdata block of ten 32-bit words. */
@unmanaged
export class Options {
  sparseConvert: i32;
  sparseRatio: i32;
  sparseSafe: i32;
  encodeMaxDepth: i32;
  encodeInvalidNumbers: InvalidNumbers;
  encodePrecision: i32;
  keepBuffer: i32;
  decodeMaxDepth: i32;
  decodeInvalidNumbers: i32;
  decodeMarksArrays: i32;

  /** Returns the options of the running function, which are its first upvalue. */
  static of(L: usize): Options {
    const closure = load<usize>(load<usize>(L, At.BASE) - At.VALUE_BYTES);
    return changetype<Options>(load<usize>(closure, At.UPVALUES) + At.USERDATA_BLOCK);
  }
}
