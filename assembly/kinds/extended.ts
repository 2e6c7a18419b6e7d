// The extended type. TYPE_EXTENDED is the last type code, and every further data type is one "kind" of it. A
// kind registers one descriptor, through which the generic code frees, copies, measures, defragments,
// digests, saves and loads its values. assembly/modules/sample/ is a complete example.
//
// The value always has ENCODING_RECORD:
//
//   | kind index u8 | serial number, 24 bits | the kind's record |
//
// The record is a fixed-size header that points to the kind's heap blocks. It moves with its entry, so
// nothing may point to it. The serial number distinguishes a value from a later one under the same key, and
// from its own later versions (`noteChange`).
import { ENCODING_RECORD, TYPE_EXTENDED } from "../abi";
import { Entry, createEntry } from "../table/entry";

const HEAD: u32 = 4;
/** Size limit of a value with ENCODING_RECORD, for any type. */
export const MAX_RECORD_BYTES: u32 = 96;
const MAX_KINDS: u32 = 16;
const NAME_LENGTH = 9;
const NAME_CHARACTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
/** The low bits of a module ID are the version of the RDB form. */
export const VERSION_MASK: u32 = 1023;

/** The descriptor of a kind. Each function calls the method of the same name on the kind's record. */
@unmanaged
export class ExtendedKind {
  index: u32;
  /** The reply of TYPE, and the name of the module type in an RDB. */
  name: string;
  /** The reply of OBJECT ENCODING. */
  encodingName: string;
  /** The ID that starts a saved value: the name as nine 6-bit characters, then a 10-bit version. */
  moduleId: u64;
  /** The range of versions that can be loaded. */
  oldestVersion: u32;
  newestVersion: u32;
  valueBytes: u32;
  /** The number of values that were ever initialized, and of those that are fully freed. Both wrap around. */
  createdCount: u32;
  freedCount: u32;
  /** Returns about the number of heap blocks, in constant time. A value with many is freed lazily. */
  blocks: (record: usize) => u32;
  /** See `releaseRecord` in kind.ts. */
  release: (record: usize, budget: u32) => bool;
  /** False if the record has no `copy` method. COPY then refuses the value. */
  isCopyable: bool;
  /** See `copyRecord`. */
  copy: (record: usize, to: usize) => bool;
  /** False if the record has no `prepareKey` method, because the value does not contain its key. */
  containsKey: bool;
  /** Prepares the value for another key, after RENAME or COPY. Returns false if out of memory. `settleKey` must follow. */
  prepareKey: (record: usize, key: usize, length: u32) => bool;
  /** Completes the change of the key, or undoes it. */
  settleKey: (record: usize, isDone: bool) => void;
  /** False if the record has no `signalLinkedKeys` method, because no read of another key depends on the value. */
  hasLinkedKeys: bool;
  /** Calls `Events.signal` for each key whose reads depend on the value. It must not look up a key. */
  signalLinkedKeys: (record: usize) => void;
  /** True if a client can wait for a key of this kind. Set it after the registration. */
  isAwaited: bool;
  /** See `externalBytes`. */
  bytes: (record: usize, samples: u32) => f64;
  /** See `relocateRecord`. The value may have changed since the previous call. */
  relocate: (record: usize, from: u32) => u32;
  /** False if the record has no `prefetch` method. */
  isPrefetched: bool;
  /** Reads the memory that most commands need, to bring it into the CPU cache. Returns a value that depends on it. */
  prefetch: (record: usize) => u32;
  /** Mixes the data into a digest (base/digest.ts). */
  digest: (record: usize, digest: usize) => void;
  /** Asserts the invariants. Only the debug build has this function. */
  check: (record: usize) => void;
  /** Sets `Field` (rdb/module/field.ts) to the next field of the RDB form, and advances the cursor. */
  save: (record: usize, cursor: usize) => void;
  /**
   * Adds the untrusted `Field` to the value. Returns 0, RDB_PAYLOAD_DAMAGED, REFUSED_OUT_OF_MEMORY, or a refusal
   * whose text completes "slotmesh does not support".
   */
  load: (record: usize, cursor: usize) => i32;

  /** Returns true if the entry's value is of this kind. */
  @inline isKindOf(entry: usize): bool {
    return Entry.type(entry) == TYPE_EXTENDED && load<u8>(Entry.value(entry)) == this.index;
  }

  /** Returns an entry with a zeroed record, outside the keyspace. Returns 0 if out of memory. */
  createEntry(key: usize, keyLength: u32, expireAtMs: f64 = 0): usize {
    const bytes = this.valueBytes;
    const entry = createEntry(key, keyLength, TYPE_EXTENDED, ENCODING_RECORD, bytes, bytes, expireAtMs);
    if (entry != 0) Extended.init(Entry.value(entry), this);
    return entry;
  }
}

const KINDS: usize = memory.data(MAX_KINDS * offsetof<ExtendedKind>(), 8);
let kindCount: u32 = 0;
let nextSerial: u32 = 0;

/**
 * Registers a kind. Call it at the top level of the kind's file, so that it runs when the engine is
 * instantiated. `T` is an `@unmanaged` class: its fields are the record, and it has a method for each
 * function of the descriptor. A zeroed record must be a valid empty value.
 * @param name nine of the characters A-Z, a-z, 0-9, `-` and `_`
 * @param version the version of the RDB form that `save` writes, at most 1023
 */
export function registerKind<T>(
  name: string,
  encodingName: string,
  version: u32,
  newestVersion: u32 = version,
  oldestVersion: u32 = version,
): ExtendedKind {
  if (isManaged<T>()) ERROR("the class of a record must be @unmanaged");
  if (HEAD + offsetof<T>() > MAX_RECORD_BYTES) ERROR("the record is too large");
  const kind = addKind(name, version, newestVersion, oldestVersion);
  kind.encodingName = encodingName;
  kind.valueBytes = HEAD + offsetof<T>();
  kind.blocks = (record: usize): u32 => changetype<T>(record).blocks();
  kind.release = (record: usize, budget: u32): bool => changetype<T>(record).release(budget);
  if (isDefined(changetype<T>(0).copy)) {
    kind.isCopyable = true;
    kind.copy = (record: usize, to: usize): bool => changetype<T>(record).copy(changetype<T>(to));
  }
  if (isDefined(changetype<T>(0).prepareKey)) {
    kind.containsKey = true;
    kind.prepareKey = (record: usize, key: usize, length: u32): bool =>
      changetype<T>(record).prepareKey(key, length);
    kind.settleKey = (record: usize, isDone: bool): void => changetype<T>(record).settleKey(isDone);
  }
  if (isDefined(changetype<T>(0).signalLinkedKeys)) {
    kind.hasLinkedKeys = true;
    kind.signalLinkedKeys = (record: usize): void => changetype<T>(record).signalLinkedKeys();
  }
  if (isDefined(changetype<T>(0).prefetch)) {
    kind.isPrefetched = true;
    kind.prefetch = (record: usize): u32 => changetype<T>(record).prefetch();
  }
  kind.bytes = (record: usize, samples: u32): f64 => changetype<T>(record).bytes(samples);
  kind.relocate = (record: usize, from: u32): u32 => changetype<T>(record).relocate(from);
  kind.digest = (record: usize, digest: usize): void => changetype<T>(record).digest(digest);
  if (!ASC_NO_ASSERT) kind.check = (record: usize): void => changetype<T>(record).check();
  kind.save = (record: usize, cursor: usize): void => changetype<T>(record).save(cursor);
  kind.load = (record: usize, cursor: usize): i32 => changetype<T>(record).load(cursor);
  return kind;
}

/** Traps if the name or a version is invalid, or if the name is taken. */
function addKind(name: string, version: u32, newestVersion: u32, oldestVersion: u32): ExtendedKind {
  if (kindCount == MAX_KINDS || name.length != NAME_LENGTH) unreachable();
  if (oldestVersion > version || version > newestVersion || newestVersion > VERSION_MASK) unreachable();
  let nameBits: u64 = 0;
  for (let i = 0; i < NAME_LENGTH; i++) nameBits = (nameBits << 6) | codeOf(name.charCodeAt(i));
  for (let i: u32 = 0; i < kindCount; i++) if (kindAt(i).moduleId >> 10 == nameBits) unreachable();
  const index = kindCount++;
  const kind = kindAt(index);
  kind.index = index;
  kind.name = name;
  kind.moduleId = (nameBits << 10) | version;
  kind.oldestVersion = oldestVersion;
  kind.newestVersion = newestVersion;
  return kind;
}

function codeOf(character: i32): u64 {
  for (let i = 0; i < NAME_CHARACTERS.length; i++) if (NAME_CHARACTERS.charCodeAt(i) == character) return i;
  return unreachable();
}

/** Traps for an unregistered index. */
export function kindAt(index: u32): ExtendedKind {
  if (index >= kindCount) unreachable();
  return changetype<ExtendedKind>(KINDS + index * offsetof<ExtendedKind>());
}

/** Returns the index of the kind that can load a value with this module ID, or -1. */
export function kindOfModule(id: u64): i32 {
  for (let i: u32 = 0; i < kindCount; i++) {
    const kind = kindAt(i);
    const nameBits = kind.moduleId & ~(<u64>VERSION_MASK);
    if (id >= (nameBits | kind.oldestVersion) && id <= (nameBits | kind.newestVersion)) return i;
  }
  return -1;
}

/** Returns the address of a kind's name, or 0 if the index is unregistered. For the host. */
export function kindName(index: u32): usize {
  return index < kindCount ? changetype<usize>(kindAt(index).name) : 0;
}

/** Like `kindName`. */
export function kindEncodingName(index: u32): usize {
  return index < kindCount ? changetype<usize>(kindAt(index).encodingName) : 0;
}

/** Returns the version of the RDB form that a kind writes. */
export function kindVersion(index: u32): u32 {
  return (<u32>kindAt(index).moduleId) & VERSION_MASK;
}

/** Returns a number that changes whenever a value of the kind is created. */
export function kindCreatedCount(index: u32): u32 {
  return kindAt(index).createdCount;
}

/** Returns the number of a kind's values, including those that are being loaded or freed. */
export function kindValueCount(index: u32): u32 {
  return kindAt(index).createdCount - kindAt(index).freedCount;
}

/** Returns the number of values whose kind has a `prefetch` method. */
export function prefetchedValueCount(): u32 {
  let count: u32 = 0;
  for (let i: u32 = 0; i < kindCount; i++) if (kindAt(i).isPrefetched) count += kindValueCount(i);
  return count;
}

/** Returns the record of an entry whose kind was registered with `T`. It is valid until the entry moves. */
export function recordOf<T>(entry: usize): T {
  return changetype<T>(Extended.record(Entry.value(entry)));
}

/** Gives the value of a record a new serial number, which ends any stepped dump of it (rdb/dump.ts). */
export function noteChange<T>(record: T): void {
  const value = changetype<usize>(record) - HEAD;
  store<u32>(value, Extended.kindIndex(value) | (nextSerial++ << 8));
}

/** Calls `prepareKey` with the entry's key, if the entry's value has that method. */
export function prepareKey(entry: usize): bool {
  if (!containsKey(entry)) return true;
  const value = Entry.value(entry);
  return Extended.kind(value).prepareKey(Extended.record(value), Entry.key(entry), Entry.keyLength(entry));
}

/** Like `prepareKey`. Returns `isDone`. */
export function settleKey(entry: usize, isDone: bool): bool {
  const value = Entry.value(entry);
  if (containsKey(entry)) Extended.kind(value).settleKey(Extended.record(value), isDone);
  return isDone;
}

/** Call when the entry of an extended value enters or leaves the selected database. */
export function signalLinkedKeys(entry: usize): void {
  const value = Entry.value(entry);
  if (Extended.kind(value).hasLinkedKeys) Extended.kind(value).signalLinkedKeys(Extended.record(value));
}

function containsKey(entry: usize): bool {
  return Entry.type(entry) == TYPE_EXTENDED && Extended.kind(Entry.value(entry)).containsKey;
}

/** Accessors for an extended value. `value` is the address of its first byte. */
export abstract class Extended {
  static init(value: usize, kind: ExtendedKind): void {
    memory.fill(value, 0, kind.valueBytes);
    store<u32>(value, kind.index | (nextSerial++ << 8));
    kind.createdCount++;
  }
  /** See `releaseRecord` in kind.ts. */
  static release(value: usize, budget: u32): bool {
    const kind = Extended.kind(value);
    const isFreed = kind.release(Extended.record(value), budget);
    if (isFreed) kind.freedCount++;
    return isFreed;
  }
  @inline static kindIndex(value: usize): u32 {
    return load<u8>(value);
  }
  @inline static kind(value: usize): ExtendedKind {
    return kindAt(Extended.kindIndex(value));
  }
  /** Returns the kind index and the serial number. */
  @inline static identity(value: usize): u32 {
    return load<u32>(value);
  }
  @inline static record(value: usize): usize {
    return value + HEAD;
  }
  @inline static blocks(value: usize): u32 {
    return Extended.kind(value).blocks(Extended.record(value));
  }
}
