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

export abstract class Field {
  /** Number of earlier fields of the value. */
  static index: u32 = 0;
  /** When loading, the version in the module ID. */
  static version: u32 = 0;
  /** An RDB_MODULE_ constant. */
  static opcode: u32 = 0;
  static integer: u64 = 0;
  static double: f64 = 0;
  /** When loading, the bytes are valid only during the call. */
  static text: usize = 0;
  static textLength: u32 = 0;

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
  }
  static setEnd(): void {
    Field.opcode = RDB_MODULE_END;
  }
}
