// Reports the change of hash fields that a request names. A search index does not need the report if it indexes none
// of these fields, and the change affects neither whether the hash exists nor how long it exists.
import { Events } from "../keyspace/events";
import { hasFieldFilter, passesFieldFilter } from "../keyspace/keyfilter";
import { TimedHash } from "../kinds/timedhash";
import { Args } from "../wire/args";

export abstract class FieldReport {
  /** Call before the change. Returns false if the indexes need the report whichever fields change. */
  @inline static isOptional(entry: usize): bool {
    return hasFieldFilter && entry != 0 && !TimedHash.is(entry);
  }

  /** @param step the distance between the names, the first of which is argument 2 */
  @inline static send(kind: u32, isOptional: bool, step: u32): void {
    Events.changedForIndexes(kind, Args.ptr(1), Args.length(1), !isOptional || namesIndexedField(step));
  }
}

function namesIndexedField(step: u32): bool {
  for (let i: u32 = 2; i < Args.count(); i += step)
    if (passesFieldFilter(Args.ptr(i), Args.length(i))) return true;
  return false;
}
