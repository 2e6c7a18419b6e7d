// Finds the end of the values that the engine cannot parse, so that a reader can continue after them.
//
//   module's value   | module ID | per field: opcode, data | end opcode |
//   array            | count | 1 if an insert index follows, else 0 | per element: index, tag, data |
import {
  RDB_MODULE_DOUBLE,
  RDB_MODULE_END,
  RDB_MODULE_FLOAT,
  RDB_MODULE_INTEGER,
  RDB_MODULE_TEXT,
} from "../../assembly/rdb/format.ts";
import { RdbError, SkippableDataError } from "./errors.ts";
import type { Parse, ValueParser } from "./value-parser.ts";

const MODULE_SIGNED_INTEGER = 1;

// The tags of array elements.
const ARRAY_STRING = 0;
const ARRAY_INTEGER = 1;
const ARRAY_DOUBLE = 2;
const ARRAY_SHORT_STRING = 3;

/**
 * Skips a module's fields up to the end opcode. Returns true if any field is a string.
 * @param first the first opcode, if it has been read already
 */
export function* skipModuleFields(input: ValueParser, first?: number): Parse<boolean> {
  let hasStrings = false;
  for (
    let opcode = first ?? (yield* input.length());
    opcode !== RDB_MODULE_END;
    opcode = yield* input.length()
  ) {
    hasStrings ||= opcode === RDB_MODULE_TEXT;
    if (opcode === RDB_MODULE_TEXT) yield* input.skipString();
    else if (opcode === RDB_MODULE_INTEGER || opcode === MODULE_SIGNED_INTEGER) yield* input.length();
    else if (opcode === RDB_MODULE_FLOAT) yield* input.bytes(4);
    else if (opcode === RDB_MODULE_DOUBLE) yield* input.bytes(8);
    else throw new RdbError(`unknown opcode ${opcode} in a module's data`);
  }
  return hasStrings;
}

/** Skips the numbers that a module stores outside the keyspace even if it was never used. Real content has names. */
export function* skipUnusedModule(input: ValueParser, typeName: string): Parse {
  if (yield* skipModuleFields(input))
    throw new SkippableDataError(
      `the RDB contains module data (type ${typeName}), and slotmesh does not support modules`,
    );
}

export function* skipModuleValue(input: ValueParser): Parse {
  yield* input.length();
  yield* skipModuleFields(input);
}

export function* skipArray(input: ValueParser): Parse {
  const count = yield* input.length();
  if ((yield* input.length()) !== 0) yield* input.length();
  for (let i = 0; i < count; i++) {
    yield* input.length();
    const tag = yield* input.length();
    if (tag === ARRAY_STRING || tag === ARRAY_SHORT_STRING) yield* input.skipString();
    else if (tag === ARRAY_INTEGER || tag === ARRAY_DOUBLE) yield* input.bytes(8);
    else throw new RdbError(`unknown tag ${tag} in an array`);
  }
}
