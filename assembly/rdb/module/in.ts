// Incremental loader for an extended value. See field.ts. The kind is unknown until the module ID has been
// read, so the entry under construction (builder.ts) starts with an empty inline value.
//
//   state, initially zeros: | version u32 | field index u32 | the kind's cursor |
import { REFUSED_OUT_OF_MEMORY, REFUSED_WITH_TEXT } from "../../status";
import { Extended, VERSION_MASK, kindAt, kindOfModule } from "../../kinds/extended";
import { isInlineValue } from "../../kinds/kind";
import { Entry } from "../../table/entry";
import { builtEntry, replaceBuilt } from "../builder";
import { RDB_MODULE_DOUBLE, RDB_MODULE_END, RDB_MODULE_INTEGER, RDB_MODULE_TEXT } from "../format";
import {
  Input,
  doubleRead,
  lengthRead,
  readDouble,
  readLength,
  readString,
  stringReadLength,
  stringRead,
} from "../read";
import { Field } from "./field";

const INDEX: usize = 4;
const CURSOR: usize = 8;

/**
 * Reads the module ID or the next field. Afterwards, `Field.isEnd()` is true if the value is complete.
 * Returns false if the input is incomplete or corrupt, or if out of memory.
 * @param isKept false to validate only the framing
 */
export function readModulePart(state: usize, isKept: bool): bool {
  if (isInlineValue(builtEntry)) return readId(state);
  if (!readField()) return false;
  if (!isKept) return true;
  Field.version = load<u32>(state);
  Field.key = Entry.key(builtEntry);
  Field.keyLength = Entry.keyLength(builtEntry);
  Field.index = load<u32>(state, INDEX);
  store<u32>(state, Field.index + 1, INDEX);
  const value = Entry.value(builtEntry);
  const status = Extended.kind(value).load(Extended.record(value), state + CURSOR);
  if (status == REFUSED_WITH_TEXT) Input.markUnsupported();
  return status == 0 || refuse(status == REFUSED_OUT_OF_MEMORY);
}

function readId(state: usize): bool {
  if (!readLength()) return false;
  Field.setInteger(lengthRead); // replaces the end of the previous value
  const index = kindOfModule(lengthRead);
  if (index < 0) return refuse(false);
  store<u32>(state, (<u32>lengthRead) & VERSION_MASK);
  const expireAtMs = Entry.expires(builtEntry) ? Entry.expireAt(builtEntry) : 0;
  const fresh = kindAt(index).createEntry(Entry.key(builtEntry), Entry.keyLength(builtEntry), expireAtMs);
  if (fresh == 0) return refuse(true);
  replaceBuilt(fresh);
  return true;
}

function readField(): bool {
  if (!readLength()) return false;
  const opcode = lengthRead;
  if (opcode == RDB_MODULE_INTEGER) {
    if (!readLength()) return false;
    Field.setInteger(lengthRead);
  } else if (opcode == RDB_MODULE_DOUBLE) {
    if (!readDouble()) return false;
    Field.setDouble(doubleRead);
  } else if (opcode == RDB_MODULE_TEXT) {
    if (!readString(0)) return false;
    Field.setText(stringRead, stringReadLength);
  } else if (opcode == RDB_MODULE_END) {
    Field.setEnd();
  } else {
    return refuse(false);
  }
  return true;
}

function refuse(forMemory: bool): bool {
  Input.refuse(forMemory);
  return false;
}
