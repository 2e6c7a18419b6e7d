// The `overwritten` and `type_changed` events of commands that replace the whole value of a key.
import {
  CLASS_OVERWRITTEN,
  CLASS_TYPE_CHANGED,
  EVENT_OVERWRITTEN,
  EVENT_TYPE_CHANGED,
  STATE_EVENTS_WANTED,
  TYPE_NONE,
} from "../abi";
import { reportedType } from "../kinds/kind";
import { Events } from "./events";

const CLASSES: u32 = (1 << (CLASS_OVERWRITTEN >> 8)) | (1 << (CLASS_TYPE_CHANGED >> 8));

export abstract class Overwrite {
  @inline static isWanted(): bool {
    return (load<u32>(STATE_EVENTS_WANTED) & CLASSES) != 0;
  }

  /** Returns the `oldType` for `report`. Call it before the write, with the key's entry or 0. */
  @inline static typeOf(entry: usize): u32 {
    return Overwrite.isWanted() && entry != 0 ? reportedType(entry) : TYPE_NONE;
  }

  @inline static report(oldType: u32, newType: u32, key: usize, length: u32): void {
    if (oldType != TYPE_NONE) emitOverwrite(oldType != newType, key, length);
  }
}

function emitOverwrite(changesType: bool, key: usize, length: u32): void {
  Events.emit(EVENT_OVERWRITTEN, key, length);
  if (changesType) Events.emit(EVENT_TYPE_CHANGED, key, length);
}
