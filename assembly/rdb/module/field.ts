// The RDB form of an extended value (kinds/extended.ts) is that of a Redis module's value:
//
//   | module ID, as a 64-bit length | opcode | field | opcode | field | … | RDB_MODULE_END |
//
// A kind deals with one field at a time, in `Field`. The framing, compression and steps are in in.ts and
// out.ts.
import { RDB_MODULE_DOUBLE, RDB_MODULE_END, RDB_MODULE_INTEGER, RDB_MODULE_TEXT } from "../format";

/**
 * Size of the cursor in which a kind keeps its position between two fields. It starts as zeros. It must
 * contain no addresses, because blocks move between steps.
 */
export const KIND_CURSOR_BYTES: u32 = 24;

export const PRODUCER_STATE_BYTES: u32 = 2048;
export const MIN_PIECE_ROOM: u32 = 256;

/**
 * Writes the next piece of a text to the `room` bytes at `to`. Returns its length, or 0 after the last piece.
 * @param state PRODUCER_STATE_BYTES that are kept between the pieces, and must contain no addresses
 * @param isFirst true to start from the beginning. The state is then undefined.
 * @param room at least MIN_PIECE_ROOM
 */
export type Producer = (record: usize, state: usize, isFirst: bool, to: usize, room: u32) => u32;

export abstract class Field {
  /** Number of earlier fields of the value. */
  static index: u32 = 0;
  /** When loading, the version in the module ID. */
  static version: u32 = 0;
  /** When loading, the key of the value. The bytes are valid only during the call. */
  static key: usize = 0;
  static keyLength: u32 = 0;
  /** An RDB_MODULE_ constant. */
  static opcode: u32 = 0;
  static integer: u64 = 0;
  static double: f64 = 0;
  /** When loading, the bytes are valid only during the call. */
  static text: usize = 0;
  static textLength: u32 = 0;
  /** When saving a text, its source if `isProduced`. `textLength` is then an upper bound. */
  static producer: Producer = (): u32 => 0;
  static isProduced: bool = false;

  @inline static isInteger(): bool {
    return Field.opcode == RDB_MODULE_INTEGER;
  }
  @inline static isDouble(): bool {
    return Field.opcode == RDB_MODULE_DOUBLE;
  }
  @inline static isText(): bool {
    return Field.opcode == RDB_MODULE_TEXT;
  }
  /** True after the last field. */
  @inline static isEnd(): bool {
    return Field.opcode == RDB_MODULE_END;
  }

  static setInteger(value: u64): void {
    Field.opcode = RDB_MODULE_INTEGER;
    Field.integer = value;
  }
  static setDouble(value: f64): void {
    Field.opcode = RDB_MODULE_DOUBLE;
    Field.double = value;
  }
  static setText(ptr: usize, length: u32): void {
    Field.opcode = RDB_MODULE_TEXT;
    Field.text = ptr;
    Field.textLength = length;
    Field.isProduced = false;
  }
  /** Sets a text of at most `maxLength` bytes that is not stored in one piece. */
  static setProducer(producer: Producer, maxLength: u32): void {
    Field.setText(0, maxLength);
    Field.producer = producer;
    Field.isProduced = true;
  }
  static setEnd(): void {
    Field.opcode = RDB_MODULE_END;
  }
}
