// Resumable RDB writer for a stream. It writes the listpacks, then the stream's metadata, then the consumer
// groups:
//
//   stream:    listpack count, then for each: | master ID as a 16-byte string | listpack |
//              length, last ID, first ID, greatest deleted ID, entries added
//              group count, then each group
//              since type 26: IDMP duration, IDMP size, producer count, each producer, two counters
//   group:     name, last delivered ID, entries read
//              pending count, then for each: | raw ID | delivery time i64 | delivery count |
//              consumer count, then each consumer
//              since type 27: NACKed count, then for each, in the order of release: | raw ID |
//   consumer:  name, seen time i64, since type 21: active time i64, pending count, then for each: | raw ID |
//   producer:  name, count, then for each: | idempotent ID as a string | ID |
//
// Master IDs and raw IDs are 16 bytes, big-endian. All other IDs are written as two RDB lengths.
//
// Before type 27 every pending ID needs an owner. NACKed IDs are then written for the consumer with the empty
// name. Their delivery time is 0, so any consumer can still claim them at once.
import { Listpack } from "../../formats/listpack";
import { Queued } from "../../streamstore/claimorder";
import { findConsumer } from "../../streamstore/groups";
import { IdCell, IdTree, endCell, findId, nextCell, seekAfter, seekId } from "../../streamstore/idtree";
import { Name, Names } from "../../streamstore/names";
import { Idempotence, defaultDurationSeconds, defaultMaxMessages } from "../../streamstore/producers";
import { Consumer, Group, NEVER_ACTIVE, Pending, Stream } from "../../streamstore/stream";
import { Item } from "../../table/item";
import { RDB_TYPE_STREAM_2, RDB_TYPE_STREAM_4, RDB_TYPE_STREAM_5 } from "../format";
import { LongText, writeText } from "../text";
import { Out, reserve, writeLong, writeString } from "../write";
import { rdbTypeOfStream } from "./type";

/**
 * Values of `phase`. Each value names the next part to write: a listpack's master ID, the listpack, a group
 * header, a pending ID of the group, a consumer header, a pending ID of the consumer, a NACKed ID, or a producer.
 */
const PACK_ID: u32 = 0;
const PACK: u32 = 1;
const GROUP: u32 = 2;
const PENDING: u32 = 3;
const CONSUMER: u32 = 4;
const CONSUMER_PENDING: u32 = 5;
const NACKED: u32 = 6;
const PRODUCER: u32 = 7;
const DONE: u32 = 8;

const ID: usize = memory.data(16);
/** Maximum size in bytes of a part, excluding its name or listpack. */
const HEAD_ROOM: u32 = 96;

let stream: usize = 0;
let type: u32 = 0;
let phase: u32 = DONE;
/** Indexes of the current group and consumer, or of the current producer and its next message. */
let group: u32 = 0;
let consumer: u32 = 0;
/** The tree key of the current listpack, pending ID or NACKed ID. */
let ms: u64 = 0;
let seq: u64 = 0;

export abstract class StreamOut {
  /** Starts writing a stream with its listpack count. Returns false if out of memory. */
  static begin(record: usize): bool {
    stream = record;
    type = rdbTypeOfStream(record);
    group = 0;
    consumer = 0;
    phase = PACK_ID;
    if (!reserve(HEAD_ROOM)) return false;
    const index = Stream.index(record);
    writeLong(countPacks(index));
    const first = skipOmitted(index, endCell(index, true));
    if (first == 0) return endPacks();
    goTo(first);
    return true;
  }

  @inline static isOpen(): bool {
    return phase != DONE;
  }

  /**
   * Writes parts until the stream is finished, the output buffer contains at least `budget` bytes, or one
   * step of a long string has run. Returns false if out of memory.
   */
  static more(budget: u32): bool {
    while (phase != DONE && Out.length() < budget) {
      if (!writePart(budget)) return false;
      if (LongText.isOpen()) return true;
    }
    return true;
  }

  /**
   * Saves the write position at `to`. The position contains no addresses, so the stream may move in memory
   * before `resume` is called.
   *
   *   | group u32 | consumer u32 | phase u16 | RDB type u16 | milliseconds u64 | sequence u64 |
   */
  static suspend(to: usize): void {
    store<u32>(to, group);
    store<u32>(to, consumer, 4);
    store<u16>(to, <u16>phase, 8);
    store<u16>(to, <u16>type, 10);
    store<u64>(to, ms, 12);
    store<u64>(to, seq, 20);
  }

  static resume(from: usize, record: usize): void {
    stream = record;
    group = load<u32>(from);
    consumer = load<u32>(from, 4);
    phase = load<u16>(from, 8);
    type = load<u16>(from, 10);
    ms = load<u64>(from, 12);
    seq = load<u64>(from, 20);
  }
}

/** A trim by MINID can leave a listpack without live entries. It is omitted, because Redis cannot load it. */
function countPacks(index: usize): u32 {
  let count: u32 = 0;
  for (let cell = endCell(index, true); cell != 0; cell = nextCell(index))
    if (IdCell.weight(cell) != 0) count++;
  return count;
}

/** Returns the first index cell to write, starting with the cell at the cursor. Returns 0 at the end. */
function skipOmitted(index: usize, from: usize): usize {
  let cell = from;
  while (cell != 0 && IdCell.weight(cell) == 0) cell = nextCell(index);
  return cell;
}

function goTo(cell: usize): void {
  ms = IdCell.ms(cell);
  seq = IdCell.seq(cell);
}

function writePart(budget: u32): bool {
  if (phase == PACK_ID) return writePackId();
  if (phase == PACK) return writePack(budget);
  if (phase == GROUP) return writeGroup();
  if (phase == PENDING) return writePending();
  if (phase == NACKED) return writeNacked();
  if (phase == PRODUCER) return writeProducer(budget);
  return phase == CONSUMER ? writeConsumer() : writeConsumerPending();
}

function currentGroup(): usize {
  return Names.at(Stream.groups(stream), group);
}

function currentConsumer(): usize {
  return Names.at(Group.consumers(currentGroup()), consumer);
}

function writePackId(): bool {
  store<u64>(ID, bswap(ms));
  store<u64>(ID, bswap(seq), 8);
  if (!writeString(ID, 16)) return false;
  phase = PACK;
  return true;
}

function writePack(budget: u32): bool {
  const index = Stream.index(stream);
  const lp = <usize>load<u32>(findId(index, ms, seq), 16);
  if (!writeText(lp, Listpack.bytes(lp), budget)) return false;
  if (LongText.isOpen()) return true;
  const next = skipOmitted(index, seekAfter(index, ms, seq));
  if (next == 0) return endPacks();
  goTo(next);
  phase = PACK_ID;
  return true;
}

/** Writes the stream's metadata and the group count, which follow the listpacks. */
function endPacks(): bool {
  if (!reserve(HEAD_ROOM)) return false;
  writeLong(Stream.length(stream));
  writeLong(Stream.lastMs(stream));
  writeLong(Stream.lastSeq(stream));
  writeLong(Stream.firstMs(stream));
  writeLong(Stream.firstSeq(stream));
  writeLong(Stream.deletedMs(stream));
  writeLong(Stream.deletedSeq(stream));
  writeLong(Stream.added(stream));
  const groups = Names.count(Stream.groups(stream));
  writeLong(groups);
  phase = GROUP;
  return groups != 0 || beginProducers();
}

function writeGroup(): bool {
  const at = currentGroup();
  if (!writeName(at)) return false;
  writeLong(Group.lastMs(at));
  writeLong(Group.lastSeq(at));
  writeLong(Group.read(at));
  const pending = Group.pending(at);
  writeLong(IdTree.count(pending));
  const first = endCell(pending, true);
  if (first == 0) return beginConsumers();
  goTo(first);
  phase = PENDING;
  return true;
}

function writePending(): bool {
  if (!reserve(HEAD_ROOM)) return false;
  const pending = Group.pending(currentGroup());
  const cell = seekId(pending, ms, seq);
  writeRawId(cell);
  Out.u64(Pending.deliveredAt(cell));
  writeLong(Pending.deliveries(cell));
  const next = nextCell(pending);
  if (next == 0) return beginConsumers();
  goTo(next);
  return true;
}

function beginConsumers(): bool {
  if (!reserve(HEAD_ROOM)) return false;
  const count = Names.count(Group.consumers(currentGroup()));
  const nacked = IdTree.count(Group.nacked(currentGroup()));
  consumer = 0;
  if (nacked == 0 || type == RDB_TYPE_STREAM_5) {
    writeLong(count);
    return goToConsumer();
  }
  const unnamed = unnamedConsumer();
  writeLong(unnamed == 0 ? count + 1 : count);
  writeLong(0); // the length of the name
  if (unnamed == 0) writeTimes(0, NEVER_ACTIVE);
  else writeTimes(Consumer.seenAt(unnamed), Consumer.activeAt(unnamed));
  writeLong(unnamed == 0 ? nacked : nacked + IdTree.count(Consumer.pending(unnamed)));
  return goToNacked(endCell(Group.nacked(currentGroup()), true));
}

/** Returns the consumer with the empty name, which is the group's first, or 0 if there is none. */
function unnamedConsumer(): usize {
  return findConsumer(currentGroup(), ID, 0);
}

function writeTimes(seenAtMs: i64, activeAtMs: i64): void {
  Out.u64(seenAtMs);
  if (type != RDB_TYPE_STREAM_2) Out.u64(activeAtMs);
}

/** Continues with the consumer at index `consumer`, or with the part that follows the last consumer. */
function goToConsumer(): bool {
  phase = CONSUMER;
  if (consumer < Names.count(Group.consumers(currentGroup()))) return true;
  if (type != RDB_TYPE_STREAM_5) return endGroup();
  if (!reserve(HEAD_ROOM)) return false;
  const nacked = Group.nacked(currentGroup());
  writeLong(IdTree.count(nacked));
  return goToNacked(endCell(nacked, true));
}

function writeConsumer(): bool {
  const at = currentConsumer();
  if (!writeName(at)) return false;
  writeTimes(Consumer.seenAt(at), Consumer.activeAt(at));
  const own = Consumer.pending(at);
  writeLong(IdTree.count(own));
  return goToConsumerPending(endCell(own, true));
}

/** @param cell 0 after the consumer's last ID */
function goToConsumerPending(cell: usize): bool {
  if (cell == 0) {
    consumer++;
    return goToConsumer();
  }
  goTo(cell);
  phase = CONSUMER_PENDING;
  return true;
}

function writeRawId(id: usize): void {
  Out.u64(bswap(IdCell.ms(id)));
  Out.u64(bswap(IdCell.seq(id)));
}

function writeConsumerPending(): bool {
  if (!reserve(HEAD_ROOM)) return false;
  const own = Consumer.pending(currentConsumer());
  writeRawId(seekId(own, ms, seq));
  return goToConsumerPending(nextCell(own));
}

/** @param cell 0 after the group's last NACKed ID */
function goToNacked(cell: usize): bool {
  if (cell != 0) {
    goTo(cell);
    phase = NACKED;
    return true;
  }
  if (type == RDB_TYPE_STREAM_5) return endGroup();
  const unnamed = unnamedConsumer();
  return unnamed == 0 ? goToConsumer() : goToConsumerPending(endCell(Consumer.pending(unnamed), true));
}

function writeNacked(): bool {
  if (!reserve(HEAD_ROOM)) return false;
  const nacked = Group.nacked(currentGroup());
  writeRawId(Queued.id(seekId(nacked, ms, seq)));
  return goToNacked(nextCell(nacked));
}

function endGroup(): bool {
  phase = GROUP;
  return ++group < Names.count(Stream.groups(stream)) || beginProducers();
}

function beginProducers(): bool {
  phase = DONE;
  if (type < <u32>RDB_TYPE_STREAM_4) return true;
  if (!reserve(HEAD_ROOM)) return false;
  const state = Idempotence.of(stream);
  writeLong(state == null ? defaultDurationSeconds() : state.durationSeconds);
  writeLong(state == null ? defaultMaxMessages() : state.maxMessages);
  writeLong(state == null ? 0 : state.producerCount);
  return goToProducer(0);
}

/** Continues with the producer at `index`, or ends the stream with its two counters. */
function goToProducer(index: u32): bool {
  const state = Idempotence.of(stream);
  group = index;
  consumer = 0;
  phase = state != null && index < state.producerCount ? PRODUCER : DONE;
  if (phase != DONE) return true;
  if (!reserve(HEAD_ROOM)) return false;
  writeLong(state == null ? 0 : state.added);
  writeLong(state == null ? 0 : state.duplicates);
  return true;
}

/** Writes at least one more message. Expired messages are written too, because the count must stay true between steps. */
function writeProducer(budget: u32): bool {
  const producer = Idempotence.of(stream)!.producerAt(group);
  if (consumer == 0) {
    if (!writeString(Item.key(producer.item), Item.keyLength(producer.item)) || !reserve(HEAD_ROOM))
      return false;
    writeLong(Names.count(producer.messages));
  }
  let message = producer.oldest;
  for (let skipped: u32 = 0; skipped < consumer; skipped++) message = message!.next;
  while (message != null) {
    if (!writeName(changetype<usize>(message))) return false;
    writeLong(message.ms);
    writeLong(message.seq);
    consumer++;
    message = message.next;
    if (message != null && Out.length() >= budget) return true;
  }
  return goToProducer(group + 1);
}

/** Writes the name of a block (names.ts), and reserves HEAD_ROOM. */
function writeName(block: usize): bool {
  return writeString(Name.ptr(block), Name.length(block)) && reserve(HEAD_ROOM);
}
