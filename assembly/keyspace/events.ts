// Buffer of key events. A command fills the buffer while it runs, and the TypeScript host reads the buffer
// afterwards. Expired and evicted keys are always recorded, because the host must propagate a DEL for them.
// Other events, such as keyspace notifications and wake-ups of blocked clients, are recorded only if the host
// has enabled their class (a CLASS_ constant in abi.ts).
//
//   | kind u16 | database u16 | length u32 | slot u32 | key bytes | padding to 4 bytes |
import {
  CLASS_MODIFIED,
  CLASS_NEW,
  CLASS_READY,
  CLASS_TRACKED,
  CLASS_WATCHED,
  EVENT_NEW,
  EVENT_READY,
  EVENT_STREAM_REMOVED,
  STATE_DB,
  STATE_EVENTS_WANTED,
  STATE_EVENT_COUNT,
  STATE_GROWTH_WAITERS,
  STATE_RESULT_LENGTH,
  STATE_RESULT_PTR,
  TYPE_EXTENDED,
  TYPE_LIST,
  TYPE_STREAM,
  TYPE_ZSET,
} from "../abi";
import { Bytes } from "../base/bytes";
import { slotOf } from "../base/crc16";
import { spillEvents } from "../env";
import { Entry } from "../table/entry";
import { allocBuffer, resizeBuffer } from "../heap/buffers";
import { free, sizeOf } from "../heap/heap";
import { Extended, signalLinkedKeys } from "../kinds/extended";
import { bitOfKey, hasFieldFilter, hasKeyBit, passesKeyFilter } from "./keyfilter";

const INITIAL_CAPACITY: u32 = 4096;
const MAX_RETAINED_CAPACITY: u32 = 65536;
const HEAD: u32 = 12;
const SPILLED_HEAD: usize = memory.data(12, 4);

let list: usize = 0;
let listLength: u32 = 0;

export function initEvents(): void {
  list = allocBuffer(INITIAL_CAPACITY);
}

const CREATED: u32 = (1 << (CLASS_NEW >> 8)) | (1 << (CLASS_READY >> 8));
const MODIFIED: u32 = 1 << (CLASS_MODIFIED >> 8);
const OBSERVED: u32 = (1 << (CLASS_WATCHED >> 8)) | (1 << (CLASS_TRACKED >> 8));

let modifications: u32 = 0;

/** Debug build only: counts modified keys, so that the host can check that each write is propagated. */
export function countModification(): void {
  modifications++;
}

export function modificationCount(): u32 {
  return modifications;
}

export abstract class Events {
  /**
   * Reports that a key in the selected database was modified. `kind` is an EVENT_ constant. The event is
   * recorded if `isChangeWanted`. Every command that modifies a key must call this.
   */
  @inline static changed(kind: u32, key: usize, length: u32): void {
    if (!ASC_NO_ASSERT) countModification();
    Events.signal(kind, key, length);
  }
  /** Like `changed`. If `concernsIndexes` is false, search indexes may not learn of the change. */
  @inline static changedForIndexes(kind: u32, key: usize, length: u32, concernsIndexes: bool): void {
    if (!ASC_NO_ASSERT) countModification();
    if (concernsIndexes || !hasFieldFilter) Events.signal(kind, key, length);
    else if (isObserved(key, length)) record(kind, key, length);
    else Events.emit(kind, key, length);
  }
  /** Like `changed`, for an event that may occur although the command has nothing to propagate. */
  @inline static signal(kind: u32, key: usize, length: u32): void {
    if ((load<u32>(STATE_EVENTS_WANTED) & ((1 << (kind >> 8)) | MODIFIED | OBSERVED)) != 0)
      recordChange(kind, key, length);
  }
  /** Records an event that is not a modification, if its class is enabled. */
  @inline static emit(kind: u32, key: usize, length: u32): void {
    if ((load<u32>(STATE_EVENTS_WANTED) & (1 << (kind >> 8))) != 0) recordOther(kind, key, length);
  }
  /**
   * Reports that a key was created. As in Redis, overwriting a key does not count: a blocked client is not
   * served when ZRANGESTORE or SORT replaces an existing value.
   */
  @inline static created(entry: usize): void {
    if ((load<u32>(STATE_EVENTS_WANTED) & CREATED) != 0) emitCreated(entry);
  }
  /** Reports that an existing list may have more elements. Only BLMOVEM … EXACTLY waits for that. */
  @inline static listGrown(key: usize, length: u32): void {
    if (load<u32>(STATE_GROWTH_WAITERS) != 0) Events.emit(EVENT_READY + TYPE_LIST, key, length);
  }
  /**
   * Reports that a value is being deleted or overwritten. The clients that are blocked on a stream must be woken
   * up, and the reads of other keys can depend on an extended value.
   */
  @inline static removing(entry: usize): void {
    if (Entry.type(entry) == TYPE_STREAM) emitStreamRemoved(entry);
    else if (Entry.type(entry) == TYPE_EXTENDED) signalLinkedKeys(entry);
  }
  /** Disables key creation events. Returns the previous mask, to be passed to `restoreWanted`. */
  @inline static suppressCreated(): u32 {
    const wanted = load<u32>(STATE_EVENTS_WANTED);
    store<u32>(STATE_EVENTS_WANTED, wanted & ~CREATED);
    return wanted;
  }
  @inline static restoreWanted(wanted: u32): void {
    store<u32>(STATE_EVENTS_WANTED, wanted);
  }
}

/** Returns true if a client may be watching or caching the key. */
function isObserved(key: usize, length: u32): bool {
  if ((load<u32>(STATE_EVENTS_WANTED) & OBSERVED) == 0) return false;
  const bit = bitOfKey(key, length);
  return hasKeyBit(CLASS_WATCHED, bit) || hasKeyBit(CLASS_TRACKED, bit);
}

/** Returns true if the event's class is enabled, or if the host needs every modification of the key. */
export function isChangeWanted(kind: u32, key: usize, length: u32): bool {
  const wanted = load<u32>(STATE_EVENTS_WANTED);
  if ((wanted & (1 << (kind >> 8))) != 0 || isObserved(key, length)) return true;
  return (wanted & MODIFIED) != 0 && passesKeyFilter(key, length);
}

function recordChange(kind: u32, key: usize, length: u32): void {
  if (isChangeWanted(kind, key, length)) record(kind, key, length);
}

function recordOther(kind: u32, key: usize, length: u32): void {
  if ((kind & 0xff00) != CLASS_READY || hasKeyBit(CLASS_READY, bitOfKey(key, length)))
    record(kind, key, length);
}

function emitStreamRemoved(entry: usize): void {
  Events.emit(EVENT_STREAM_REMOVED, Entry.key(entry), Entry.keyLength(entry));
}

function emitCreated(entry: usize): void {
  Events.emit(EVENT_NEW, Entry.key(entry), Entry.keyLength(entry));
  const type = Entry.type(entry);
  if (type == TYPE_LIST || type == TYPE_ZSET || type == TYPE_STREAM)
    Events.emit(EVENT_READY + type, Entry.key(entry), Entry.keyLength(entry));
  if (type != TYPE_EXTENDED) return;
  const kind = Extended.kind(Entry.value(entry));
  if (kind.isAwaited) Events.emit(EVENT_READY + type + kind.index, Entry.key(entry), Entry.keyLength(entry));
}

/** Makes room for `count` more events whose keys have `keyBytes` in total. Returns false if out of memory. */
export function reserveEvents(count: u32, keyBytes: u32): bool {
  return reserve(count * (HEAD + 3) + keyBytes);
}

/** Makes room for `size` more bytes. Returns false if out of memory. */
function reserve(size: u32): bool {
  const needed = listLength + size;
  if (needed <= sizeOf(list)) return true;
  const moved = resizeBuffer(list, listLength, max(needed, sizeOf(list) * 2));
  if (moved != 0) list = moved;
  return moved != 0;
}

/**
 * Appends an event. If the buffer cannot grow, the host takes the events instead: a lost event would hide a
 * deletion from replicas, or a change from WATCH.
 */
export function record(kind: u32, key: usize, length: u32): void {
  const size = (HEAD + length + 3) & ~3;
  const fits = reserve(size);
  const at = fits ? list + listLength : SPILLED_HEAD;
  store<u32>(at, kind | (load<u32>(STATE_DB) << 16));
  store<u32>(at, length, 4);
  store<u32>(at, slotOf(key, length), 8);
  store<u32>(STATE_EVENT_COUNT, load<u32>(STATE_EVENT_COUNT) + 1);
  if (fits) {
    Bytes.copy(at + HEAD, key, length);
    listLength += size;
  } else {
    spillEvents(list, listLength, at, key);
    listLength = 0;
  }
}

/**
 * Stores the address and size of the events recorded since `clearEvents` in STATE_RESULT_PTR and
 * STATE_RESULT_LENGTH.
 */
export function takeEvents(): void {
  store<u32>(STATE_RESULT_PTR, <u32>list);
  store<u32>(STATE_RESULT_LENGTH, listLength);
}

export function clearEvents(): void {
  store<u32>(STATE_EVENT_COUNT, 0);
  listLength = 0;
  if (sizeOf(list) <= MAX_RETAINED_CAPACITY) return;
  const fresh = allocBuffer(INITIAL_CAPACITY);
  if (fresh == 0) return;
  free(list);
  list = fresh;
}
