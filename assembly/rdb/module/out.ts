// Resumable RDB writer for an extended value. See field.ts.
import { Extended } from "../../kinds/extended";
import {
  RDB_LENGTH_64,
  RDB_MODULE_DOUBLE,
  RDB_MODULE_END,
  RDB_MODULE_INTEGER,
  RDB_MODULE_TEXT,
} from "../format";
import { LongText, writeText } from "../text";
import { Out, reserve, writeLong } from "../write";
import { Field, KIND_CURSOR_BYTES } from "./field";
import { writeProduced } from "./pieces";

/** The position before the next field: | field index u32 | the kind's cursor | */
const POSITION_BYTES: u32 = 4 + KIND_CURSOR_BYTES;
const POSITION: usize = memory.data(POSITION_BYTES);
/** The kind advances this copy. A long string takes several steps, each of which asks for the same field. */
const NEXT_CURSOR: usize = memory.data(KIND_CURSOR_BYTES);
/** An opcode and the longest number. */
const MAX_NUMBER_BYTES: u32 = 10;
const NO_OPCODE: u32 = u32.MAX_VALUE;

/** The value being written; 0 when done. */
let current: usize = 0;

export abstract class ModuleOut {
  /** Writes the module ID. Returns false if out of memory. */
  static begin(value: usize): bool {
    current = value;
    memory.fill(POSITION, 0, POSITION_BYTES);
    if (!reserve(MAX_NUMBER_BYTES)) return false;
    Out.byte(RDB_LENGTH_64);
    Out.u64(bswap(Extended.kind(value).moduleId));
    return true;
  }

  @inline static isOpen(): bool {
    return current != 0;
  }

  /**
   * Continues until the output has about `budget` bytes or the value is finished. Returns false if out of
   * memory.
   */
  static more(budget: u32): bool {
    while (current != 0) {
      Field.index = load<u32>(POSITION);
      Field.opcode = NO_OPCODE;
      memory.copy(NEXT_CURSOR, POSITION + 4, KIND_CURSOR_BYTES);
      Extended.kind(current).save(Extended.record(current), NEXT_CURSOR);
      // The end never waits, or a caller that allows only one step would write the whole value again.
      if (Out.length() >= budget && !Field.isEnd()) return true;
      if (!writeField(budget)) return false;
      if (LongText.isOpen()) return true;
      store<u32>(POSITION, Field.index + 1);
      memory.copy(POSITION + 4, NEXT_CURSOR, KIND_CURSOR_BYTES);
      if (Field.isEnd()) current = 0;
    }
    return true;
  }

  static suspend(to: usize): void {
    memory.copy(to, POSITION, POSITION_BYTES);
  }

  static resume(from: usize, value: usize): void {
    current = value;
    memory.copy(POSITION, from, POSITION_BYTES);
  }
}

function writeField(budget: u32): bool {
  if (!reserve(MAX_NUMBER_BYTES)) return false;
  if (!LongText.isOpen()) Out.byte(Field.opcode);
  switch (Field.opcode) {
    case RDB_MODULE_INTEGER:
      writeLong(Field.integer);
      return true;
    case RDB_MODULE_DOUBLE:
      Out.f64(Field.double);
      return true;
    case RDB_MODULE_TEXT:
      if (Field.isProduced) return writeProduced(Extended.record(current), budget);
      return writeText(Field.text, Field.textLength, budget);
    case RDB_MODULE_END:
      return true;
    default:
      return unreachable();
  }
}
