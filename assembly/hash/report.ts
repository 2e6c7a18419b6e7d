// Reports the change of hash fields that a request names. A search index does not need the report if it indexes none
// of these fields, and the change affects neither whether the hash exists nor how long it exists.
import { CLASS_FIELD, EVENT_FIELD, STATE_EVENTS_WANTED } from "../abi";
import { Events, reserveEvents } from "../keyspace/events";
import { hasFieldFilter, passesFieldFilter } from "../keyspace/keyfilter";
import { TimedHash } from "../kinds/timedhash";
import { Args } from "../wire/args";

export abstract class FieldReport {
  /** Call before the change. Returns false if the indexes need the report whichever fields change. */
  @inline static isOptional(entry: usize): bool {
    return hasFieldFilter && entry != 0 && !TimedHash.is(entry);
  }

  /** Reports that the hash's next event concerns the field in this argument. Subkey notifications list such fields. */
  @inline static name(index: u32): void {
    if (areNamesWanted()) emitNames(index, index + 1, 1);
  }

  /** Like `name`, for every `step`th argument. */
  @inline static nameAll(from: u32, to: u32, step: u32): void {
    if (areNamesWanted()) emitNames(from, to, step);
  }

  /** Makes sure that `name` allocates nothing for these arguments. Returns false if out of memory. */
  static reserveNames(from: u32, to: u32): bool {
    if (!areNamesWanted()) return true;
    let bytes: u32 = 0;
    for (let i = from; i < to; i++) bytes += Args.length(i);
    return reserveEvents(to - from, bytes);
  }

  /** @param step the distance between the names, the first of which is argument 2 */
  @inline static send(kind: u32, isOptional: bool, step: u32): void {
    Events.changedForIndexes(kind, Args.ptr(1), Args.length(1), !isOptional || namesIndexedField(step));
  }
}

function areNamesWanted(): bool {
  return (load<u32>(STATE_EVENTS_WANTED) & (1 << (CLASS_FIELD >> 8))) != 0;
}

function emitNames(from: u32, to: u32, step: u32): void {
  for (let i = from; i < to; i += step) Events.emit(EVENT_FIELD, Args.ptr(i), Args.length(i));
}

function namesIndexedField(step: u32): bool {
  for (let i: u32 = 2; i < Args.count(); i += step)
    if (passesFieldFilter(Args.ptr(i), Args.length(i))) return true;
  return false;
}
