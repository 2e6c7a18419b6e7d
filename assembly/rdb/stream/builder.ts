// Incremental loader for an RDB-encoded stream; out.ts describes the format. The loader is a state machine
// that reads one part of the stream (see the constants below) at a time into the value under construction
// (../builder.ts). A part is consumed completely or not at all. The machine's state is stored in the load
// state of ../load.ts.
import { isListpack } from "../../formats/listpackcheck";
import { free } from "../../heap/heap";
import { resetLastId } from "../../streamstore/append";
import { assignSerial, enqueue, findQueued } from "../../streamstore/claimorder";
import {
  EntryPack,
  copyPack,
  isEntryPack,
  isPackOrdered,
  packFirstMs,
  packFirstSeq,
  packLastMs,
  packLastSeq,
} from "../../streamstore/entrypack";
import { addConsumer, addGroup } from "../../streamstore/groups";
import { insertId } from "../../streamstore/idchange";
import { IdTree, addWeight, findId, isIdBefore } from "../../streamstore/idtree";
import { estimateRead } from "../../streamstore/lag";
import { areNamesAscending, seekNamesEnd, sortNames } from "../../streamstore/names";
import {
  Idempotence,
  MAX_DURATION_SECONDS,
  MAX_MESSAGES,
  releaseIfUnused,
} from "../../streamstore/producers";
import { updateFirstId } from "../../streamstore/remove";
import { Consumer, Group, Pending, Stream } from "../../streamstore/stream";
import { Entry } from "../../table/entry";
import { builtEntry } from "../builder";
import { RDB_TYPE_STREAM, RDB_TYPE_STREAM_3, RDB_TYPE_STREAM_4, RDB_TYPE_STREAM_5 } from "../format";
import { Input, lengthRead, readLength, readString, stringReadLength, stringRead } from "../read";

/**
 * The states, each named after the next part to read. In order: listpack count, a listpack, stream metadata,
 * group header, a pending ID of the group, consumer count, consumer header, a pending ID of the consumer,
 * count of NACKed IDs, a NACKed ID, idempotence settings, producer header, an idempotent ID of the producer,
 * idempotence counters.
 */
const PACKS: u32 = 0;
const PACK: u32 = 1;
const HEAD: u32 = 2;
const GROUP: u32 = 3;
const PENDING: u32 = 4;
const CONSUMERS: u32 = 5;
const CONSUMER: u32 = 6;
const CONSUMER_PENDING: u32 = 7;
const NACKED_COUNT: u32 = 8;
const NACKED: u32 = 9;
const IDEMPOTENCE: u32 = 10;
const PRODUCER: u32 = 11;
const PRODUCER_ID: u32 = 12;
const COUNTERS: u32 = 13;
const DONE: u32 = 14;

/**
 * Size in bytes of the stream load state:
 *
 *   | next part u32 | groups left u32 | listpacks or IDs left u64 | consumers or producers left u32 |
 *   | group u32 | consumer u32 | pending IDs without a consumer so far u32 | unused u64 |
 */
export const STREAM_STATE_BYTES: u32 = 40;

abstract class LoadState {
  @inline static part(state: usize): u32 {
    return load<u32>(state);
  }
  @inline static setPart(state: usize, part: u32): void {
    store<u32>(state, part);
  }
  @inline static groups(state: usize): u32 {
    return load<u32>(state, 4);
  }
  @inline static setGroups(state: usize, count: u32): void {
    store<u32>(state, count, 4);
  }
  @inline static left(state: usize): u64 {
    return load<u64>(state, 8);
  }
  @inline static setLeft(state: usize, count: u64): void {
    store<u64>(state, count, 8);
  }
  @inline static consumers(state: usize): u32 {
    return load<u32>(state, 16);
  }
  @inline static setConsumers(state: usize, count: u32): void {
    store<u32>(state, count, 16);
  }
  @inline static group(state: usize): usize {
    return load<u32>(state, 20);
  }
  @inline static setGroup(state: usize, group: usize): void {
    store<u32>(state, <u32>group, 20);
  }
  @inline static consumer(state: usize): usize {
    return load<u32>(state, 24);
  }
  @inline static setConsumer(state: usize, consumer: usize): void {
    store<u32>(state, <u32>consumer, 24);
  }
  @inline static unowned(state: usize): u32 {
    return load<u32>(state, 28);
  }
  @inline static setUnowned(state: usize, count: u32): void {
    store<u32>(state, count, 28);
  }
}

/** Returns true if the stream has been read completely. */
export function isStreamWhole(state: usize): bool {
  return LoadState.part(state) == DONE;
}

function failCorrupt(): bool {
  Input.refuse(false);
  return false;
}

function failOutOfMemory(): bool {
  Input.refuse(true);
  return false;
}

/** Reads a count into `lengthRead`. A count that does not fit in 32 bits is corrupt. */
function readCount(): bool {
  return readLength() && (lengthRead <= <u64>u32.MAX_VALUE || failCorrupt());
}

/** The ID that `readRawId` or `readLongId` read last. */
let ms: u64 = 0;
let seq: u64 = 0;

function readRawId(): bool {
  const ptr = Input.take(16);
  if (ptr == 0) return false;
  ms = bswap(load<u64>(ptr));
  seq = bswap(load<u64>(ptr, 8));
  return true;
}

function readLongId(): bool {
  if (!readLength()) return false;
  ms = lengthRead;
  if (!readLength()) return false;
  seq = lengthRead;
  return true;
}

/**
 * Reads the next part of the stream. Returns false if the input is incomplete or corrupt, or if out of
 * memory.
 * @param isKept false to only validate the part
 */
export function readStreamPart(state: usize, type: u32, isKept: bool): bool {
  const stream = Entry.value(builtEntry);
  switch (LoadState.part(state)) {
    case PACKS:
      if (!readCount()) return false;
      LoadState.setLeft(state, lengthRead);
      LoadState.setPart(state, lengthRead == 0 ? HEAD : PACK);
      return true;
    case PACK:
      return readPack(stream, isKept) && countDown(state, HEAD);
    case HEAD:
      return readHead(state, stream, type, isKept);
    case GROUP:
      return readGroup(state, stream, type, isKept);
    case PENDING:
      return readPending(state, isKept) && countDown(state, CONSUMERS);
    case CONSUMERS:
      if (!readCount()) return false;
      LoadState.setConsumers(state, <u32>lengthRead);
      if (lengthRead == 0) return endConsumers(state, type);
      LoadState.setPart(state, CONSUMER);
      return true;
    case CONSUMER:
      return readConsumer(state, type, isKept);
    case CONSUMER_PENDING:
      if (!readConsumerPending(state, isKept)) return false;
      LoadState.setLeft(state, LoadState.left(state) - 1);
      return LoadState.left(state) != 0 || endConsumer(state, type);
    case NACKED_COUNT:
      if (!readCount()) return false;
      if (lengthRead != LoadState.unowned(state)) return failCorrupt();
      LoadState.setPart(state, NACKED);
      return lengthRead != 0 || endGroup(state, type);
    case NACKED:
      return readNacked(state, isKept) && (LoadState.unowned(state) != 0 || endGroup(state, type));
    case IDEMPOTENCE:
      return readSettings(state, stream, isKept);
    case PRODUCER:
      return readProducer(state, Idempotence.of(stream));
    case PRODUCER_ID:
      return readMessage(Idempotence.of(stream)) && countDown(state, partAfterProducer(state));
    default:
      return readCounters(state, stream);
  }
}

/**
 * Decrements the number of listpacks or IDs left to read. When it reaches 0, switches to the state `next`.
 */
function countDown(state: usize, next: u32): bool {
  const left = LoadState.left(state) - 1;
  LoadState.setLeft(state, left);
  if (left == 0) LoadState.setPart(state, next);
  return true;
}

function readPack(stream: usize, isKept: bool): bool {
  if (!readString(0)) return false;
  if (stringReadLength != 16) return failCorrupt();
  ms = bswap(load<u64>(stringRead));
  seq = bswap(load<u64>(stringRead, 8));
  if (!readString(1)) return false;
  if (!isListpack(stringRead, stringReadLength) || !isEntryPack(stringRead, ms, seq)) return failCorrupt();
  const live = <u32>EntryPack.live(stringRead);
  Stream.setLength(stream, Stream.length(stream) + live);
  if (!isKept) return true;
  const index = Stream.index(stream);
  if (findId(index, ms, seq) != 0) return failCorrupt();
  const lp = copyPack(stringRead, 0);
  if (lp == 0) return failOutOfMemory();
  const cell = insertId(index, ms, seq);
  if (cell == 0) {
    free(lp);
    return failOutOfMemory();
  }
  store<u32>(cell, <u32>lp, 16);
  addWeight(index, live);
  const isAfter =
    IdTree.count(index) == 1 ||
    isIdBefore(Stream.lastMs(stream), Stream.lastSeq(stream), packFirstMs, packFirstSeq);
  if (!isPackOrdered || !isAfter) Stream.setUnordered(stream);
  Stream.setLast(stream, packLastMs, packLastSeq);
  return true;
}

const METADATA: usize = memory.data(64);

function readHead(state: usize, stream: usize, type: u32, isKept: bool): bool {
  // The fields are the stream's length and last ID. Newer formats add the first ID, the greatest deleted ID
  // and the entries-added counter. Each ID takes two fields.
  const fieldCount = type == RDB_TYPE_STREAM ? 3 : 8;
  for (let i = 0; i < fieldCount; i++) {
    if (!readLength()) return false;
    store<u64>(METADATA + (i << 3), lengthRead);
  }
  if (!readCount()) return false;
  const length = load<u64>(METADATA);
  if (length != Stream.length(stream)) return failCorrupt();
  LoadState.setGroups(state, <u32>lengthRead);
  LoadState.setPart(state, lengthRead == 0 ? partAfterGroups(type) : GROUP);
  if (!isKept) return true;
  const lastMs = load<u64>(METADATA, 8);
  const lastSeq = load<u64>(METADATA, 16);
  resetLastId(stream, lastMs, lastSeq);
  if (type == RDB_TYPE_STREAM) {
    Stream.setAdded(stream, length);
    updateFirstId(stream);
  } else {
    Stream.setFirst(stream, load<u64>(METADATA, 24), load<u64>(METADATA, 32));
    Stream.setDeleted(stream, load<u64>(METADATA, 40), load<u64>(METADATA, 48));
    Stream.setAdded(stream, load<u64>(METADATA, 56));
  }
  return true;
}

function readGroup(state: usize, stream: usize, type: u32, isKept: bool): bool {
  if (!readString(0) || !readLongId()) return false;
  let read: i64 = 0;
  if (type != RDB_TYPE_STREAM) {
    if (!readLength()) return false;
    read = lengthRead;
  } else if (isKept) {
    read = estimateRead(stream, ms, seq);
  }
  if (!readCount()) return false;
  if (isKept) {
    seekNamesEnd(Stream.groups(stream));
    const group = addGroup(stream, stringRead, stringReadLength, ms, seq, read);
    if (group == 0) return failOutOfMemory();
    LoadState.setGroup(state, group);
  }
  LoadState.setLeft(state, lengthRead);
  LoadState.setUnowned(state, <u32>lengthRead);
  LoadState.setPart(state, lengthRead == 0 ? CONSUMERS : PENDING);
  return true;
}

function readPending(state: usize, isKept: bool): bool {
  if (!readRawId()) return false;
  const timeAt = Input.take(8);
  if (timeAt == 0 || !readLength()) return false;
  if (!isKept) return true;
  const pending = Group.pending(LoadState.group(state));
  if (findId(pending, ms, seq) != 0) return failCorrupt();
  const cell = insertId(pending, ms, seq);
  if (cell == 0) return failOutOfMemory();
  Pending.setDeliveredAt(cell, load<i64>(timeAt));
  Pending.setDeliveries(cell, lengthRead);
  assignSerial(LoadState.group(state), cell);
  return true;
}

function readConsumer(state: usize, type: u32, isKept: bool): bool {
  if (!readString(0)) return false;
  const hasActiveTime = type >= <u32>RDB_TYPE_STREAM_3;
  const timeAt = Input.take(hasActiveTime ? 16 : 8);
  if (timeAt == 0 || !readCount()) return false;
  if (isKept) {
    const group = LoadState.group(state);
    seekNamesEnd(Group.consumers(group));
    const consumer = addConsumer(group, stringRead, stringReadLength, load<i64>(timeAt));
    if (consumer == 0) return failOutOfMemory();
    Consumer.setActiveAt(consumer, load<i64>(hasActiveTime ? timeAt + 8 : timeAt));
    LoadState.setConsumer(state, consumer);
  }
  LoadState.setLeft(state, lengthRead);
  if (lengthRead == 0) return endConsumer(state, type);
  LoadState.setPart(state, CONSUMER_PENDING);
  return true;
}

function readConsumerPending(state: usize, isKept: bool): bool {
  if (!readRawId()) return false;
  const unowned = LoadState.unowned(state);
  if (unowned == 0) return failCorrupt();
  if (isKept) {
    const cell = findId(Group.pending(LoadState.group(state)), ms, seq);
    if (cell == 0 || Pending.consumer(cell) != 0) return failCorrupt();
    const consumer = LoadState.consumer(state);
    Pending.setConsumer(cell, consumer);
    if (insertId(Consumer.pending(consumer), ms, seq) == 0) return failOutOfMemory();
  }
  LoadState.setUnowned(state, unowned - 1);
  return true;
}

function endConsumer(state: usize, type: u32): bool {
  const left = LoadState.consumers(state) - 1;
  LoadState.setConsumers(state, left);
  if (left == 0) return endConsumers(state, type);
  LoadState.setPart(state, CONSUMER);
  return true;
}

function endConsumers(state: usize, type: u32): bool {
  if (type != RDB_TYPE_STREAM_5) return endGroup(state, type);
  LoadState.setPart(state, NACKED_COUNT);
  return true;
}

function readNacked(state: usize, isKept: bool): bool {
  if (!readRawId()) return false;
  if (isKept) {
    const group = LoadState.group(state);
    const cell = findId(Group.pending(group), ms, seq);
    if (cell == 0 || Pending.consumer(cell) != 0 || findQueued(group, cell) != 0) return failCorrupt();
    Pending.setDeliveredAt(cell, 0);
    if (!enqueue(group, cell)) return failOutOfMemory();
  }
  LoadState.setUnowned(state, LoadState.unowned(state) - 1);
  return true;
}

function endGroup(state: usize, type: u32): bool {
  // Every pending ID of the group must belong to a consumer or be NACKed.
  if (LoadState.unowned(state) != 0) return failCorrupt();
  const left = LoadState.groups(state) - 1;
  LoadState.setGroups(state, left);
  LoadState.setPart(state, left == 0 ? partAfterGroups(type) : GROUP);
  const group = LoadState.group(state); // 0 if the stream is only validated
  if (group != 0 && !finishNames(Group.consumers(group))) return false;
  return left != 0 || finishNames(Stream.groups(Entry.value(builtEntry)));
}

/** Groups, consumers and producers are sorted at the end, because inserting each in order can take quadratic time. */
function finishNames(names: usize): bool {
  if (areNamesAscending(names)) return true;
  return sortNames(names) ? areNamesAscending(names) || failCorrupt() : failOutOfMemory();
}

function partAfterGroups(type: u32): u32 {
  return type >= <u32>RDB_TYPE_STREAM_4 ? IDEMPOTENCE : DONE;
}

function readSettings(state: usize, stream: usize, isKept: bool): bool {
  if (!readSetting(MAX_DURATION_SECONDS)) return false;
  const durationSeconds = <u32>lengthRead;
  if (!readSetting(MAX_MESSAGES)) return false;
  const maxMessages = <u32>lengthRead;
  if (!readCount()) return false;
  if (isKept) {
    const idempotence = Idempotence.ensure(stream);
    if (idempotence == null) return failOutOfMemory();
    idempotence.durationSeconds = durationSeconds;
    idempotence.maxMessages = maxMessages;
  }
  LoadState.setConsumers(state, <u32>lengthRead);
  LoadState.setPart(state, partAfterProducer(state));
  return true;
}

/** @param idempotence null to only validate the part, as in `readMessage` */
function readProducer(state: usize, idempotence: Idempotence | null): bool {
  if (!readString(0) || !readCount()) return false;
  if (idempotence != null) {
    // Redis writes the producers in order, and `readMessage` relies on that.
    if (!idempotence.isAfterAll(stringRead, stringReadLength)) return failCorrupt();
    if (idempotence.insert(stringRead, stringReadLength) == null) return failOutOfMemory();
  }
  LoadState.setConsumers(state, LoadState.consumers(state) - 1);
  LoadState.setLeft(state, lengthRead);
  LoadState.setPart(state, lengthRead == 0 ? partAfterProducer(state) : PRODUCER_ID);
  return true;
}

function readMessage(idempotence: Idempotence | null): bool {
  if (!readString(0) || !readLongId()) return false;
  if (idempotence == null) return true;
  const producer = idempotence.producerAt(idempotence.producerCount - 1);
  if (producer.oldest == null && idempotence.hasExpired(ms)) return true;
  if (producer.find(stringRead, stringReadLength) != null) return failCorrupt();
  const message = producer.insert(stringRead, stringReadLength);
  if (message == null) return failOutOfMemory();
  producer.link(message, ms, seq, idempotence.maxMessages);
  return true;
}

function readCounters(state: usize, stream: usize): bool {
  if (!readLength()) return false;
  const added = lengthRead;
  if (!readLength()) return false;
  LoadState.setPart(state, DONE);
  const idempotence = Idempotence.of(stream);
  if (idempotence == null) return true;
  idempotence.added = added;
  idempotence.duplicates = lengthRead;
  releaseIfUnused(stream);
  return true;
}

function readSetting(most: u64): bool {
  return readLength() && ((lengthRead >= 1 && lengthRead <= most) || failCorrupt());
}

function partAfterProducer(state: usize): u32 {
  return LoadState.consumers(state) == 0 ? COUNTERS : PRODUCER;
}
