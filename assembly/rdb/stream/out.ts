// Resumable RDB writer for a stream. It writes the listpacks, then the stream's metadata, then the consumer
// groups:
//
//   stream:    listpack count, then for each: | master ID as a 16-byte string | listpack |
//              length, last ID, first ID, greatest deleted ID, entries added
//              group count, then each group
//   group:     name, last delivered ID, entries read
//              pending count, then for each: | raw ID | delivery time i64 | delivery count |
//              consumer count, then each consumer
//   consumer:  name, seen time i64, pending count, then for each: | raw ID |
//
// Master IDs and raw IDs are 16 bytes, big-endian. All other IDs are written as two RDB lengths.
import { IdCell, IdTree, endCell, findId, nextCell, seekAfter, seekId } from "../../entrylog/idtree";
import { Name, Names } from "../../entrylog/names";
import { Consumer, Group, Pending, Stream } from "../../entrylog/stream";
import { Listpack } from "../../formats/listpack";
import { LongText, writeText } from "../text";
import { Out, reserve, writeLong, writeString } from "../write";

/**
 * Values of `phase`. Each value names the next part to write: a listpack's master ID, the listpack, a group
 * header, a pending ID of the group, a consumer header, or a pending ID of the consumer.
 */
const PACK_ID: u32 = 0;
const PACK: u32 = 1;
const GROUP: u32 = 2;
const PENDING: u32 = 3;
const CONSUMER: u32 = 4;
const CONSUMER_PENDING: u32 = 5;
const DONE: u32 = 6;

const ID: usize = memory.data(16);
/** Maximum size in bytes of a part, excluding its name or listpack. */
const HEAD_ROOM: u32 = 96;

let stream: usize = 0;
let phase: u32 = DONE;
/** Indexes of the current group and consumer. */
let group: u32 = 0;
let consumer: u32 = 0;
/** The ID under which the current listpack is indexed (its master ID), or the current pending ID. */
let ms: u64 = 0;
let seq: u64 = 0;

export abstract class StreamOut {
  /** Starts writing a stream with its listpack count. Returns false if out of memory. */
  static begin(record: usize): bool {
    stream = record;
    group = 0;
    consumer = 0;
    phase = PACK_ID;
    if (!reserve(HEAD_ROOM)) return false;
    const index = Stream.index(record);
    writeLong(IdTree.count(index));
    const first = endCell(index, true);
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
   *   | group u32 | consumer u32 | phase u32 | milliseconds u64 | sequence u64 |
   */
  static suspend(to: usize): void {
    store<u32>(to, group);
    store<u32>(to, consumer, 4);
    store<u32>(to, phase, 8);
    store<u64>(to, ms, 12);
    store<u64>(to, seq, 20);
  }

  static resume(from: usize, record: usize): void {
    stream = record;
    group = load<u32>(from);
    consumer = load<u32>(from, 4);
    phase = load<u32>(from, 8);
    ms = load<u64>(from, 12);
    seq = load<u64>(from, 20);
  }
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
  return phase == CONSUMER ? writeConsumer() : writeConsumerPending();
}

function currentGroup(): usize {
  return Names.at(Stream.groups(stream), group);
}

function currentConsumer(): usize {
  return Names.at(Group.consumers(currentGroup()), consumer);
}

function encodeId(): void {
  store<u64>(ID, bswap(ms));
  store<u64>(ID, bswap(seq), 8);
}

function writePackId(): bool {
  encodeId();
  if (!writeString(ID, 16)) return false;
  phase = PACK;
  return true;
}

function writePack(budget: u32): bool {
  const index = Stream.index(stream);
  const lp = <usize>load<u32>(findId(index, ms, seq), 16);
  if (!writeText(lp, Listpack.bytes(lp), budget)) return false;
  if (LongText.isOpen()) return true;
  const next = seekAfter(index, ms, seq);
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
  phase = groups == 0 ? DONE : GROUP;
  return true;
}

function writeGroup(): bool {
  const at = currentGroup();
  if (!writeString(Name.ptr(at), Name.length(at)) || !reserve(HEAD_ROOM)) return false;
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
  encodeId();
  Out.bytes(ID, 16);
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
  writeLong(count);
  consumer = 0;
  phase = CONSUMER;
  if (count == 0) endGroup();
  return true;
}

function writeConsumer(): bool {
  const at = currentConsumer();
  if (!writeString(Name.ptr(at), Name.length(at)) || !reserve(HEAD_ROOM)) return false;
  Out.u64(Consumer.seenAt(at));
  const own = Consumer.pending(at);
  writeLong(IdTree.count(own));
  const first = endCell(own, true);
  if (first == 0) {
    endConsumer();
  } else {
    goTo(first);
    phase = CONSUMER_PENDING;
  }
  return true;
}

function writeConsumerPending(): bool {
  if (!reserve(HEAD_ROOM)) return false;
  const own = Consumer.pending(currentConsumer());
  seekId(own, ms, seq);
  encodeId();
  Out.bytes(ID, 16);
  const next = nextCell(own);
  if (next == 0) endConsumer();
  else goTo(next);
  return true;
}

function endConsumer(): void {
  phase = CONSUMER;
  if (++consumer == Names.count(Group.consumers(currentGroup()))) endGroup();
}

function endGroup(): void {
  phase = ++group == Names.count(Stream.groups(stream)) ? DONE : GROUP;
}
