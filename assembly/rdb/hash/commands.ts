// Converts the RDB elements of a hash with expiring fields into HSET and HPEXPIREAT commands, which Redis and
// Valkey both accept. Neither can RESTORE the other's payload.
import { NEVER } from "../../base/fieldtime";
import { Element } from "../../kinds/element";
import { ListpackKind } from "../../kinds/listpack";
import { RECORD_HEAD, Record } from "../../wire/record";
import { Input, stringRead } from "../read";
import { isTriplesType, readTimedField, readTriples } from "./in";

/** Upper bound on the two commands of one field, without the key, the field and the value. */
const FRAMING_BYTES: u64 = 12 * RECORD_HEAD;

/**
 * Reads one element and appends its commands to the `Record` buffer. Returns false if the input is incomplete
 * or corrupt, or if out of memory.
 */
export function appendFieldCommands(type: u32, earliestMs: u64, key: usize, keyLength: u32): bool {
  if (!isTriplesType(type)) return readTimedField(type, earliestMs) && appendField(key, keyLength);
  if (!readTriples()) return false;
  for (ListpackKind.begin(stringRead); ListpackKind.nextTriple();)
    if (!appendField(key, keyLength)) return false;
  return true;
}

function appendField(key: usize, keyLength: u32): bool {
  const bytes = FRAMING_BYTES + 2 * (<u64>keyLength + Element.textLength) + Element.valueLength;
  if (bytes > <u64>i32.MAX_VALUE || !Record.reserve(<u32>bytes)) {
    Input.refuse(true);
    return false;
  }
  Record.request(4);
  Record.text("HSET");
  Record.bytes(key, keyLength);
  Record.bytes(Element.text, Element.textLength);
  Record.bytes(Element.value, Element.valueLength);
  if (Element.expireAtMs == NEVER) return true;
  Record.request(6);
  Record.text("HPEXPIREAT");
  Record.bytes(key, keyLength);
  Record.integer(Element.expireAtMs);
  Record.text("FIELDS");
  Record.integer(1);
  Record.bytes(Element.text, Element.textLength);
  return true;
}
