// Memory layouts of a stream, its consumer groups and their consumers. The stream header is stored as the
// key's value. An "ID tree" is a B+tree keyed by stream ID (idtree.ts), whose elements are called cells.
// "names" is an array sorted by name (names.ts). A PEL is a pending entries list.
//
//   stream (88 bytes):
//     | index: ID tree, 12 bytes | groups: names, 8 bytes | unordered u16 | plan u16 | length u32 | idempotence u32 |
//     | last ID, 16 bytes | first ID, 16 bytes | greatest ID deleted by XDEL, 16 bytes | entries added u64 |
//
//     index:      maps the first ID of each listpack to its address and its number of live entries
//     unordered:  1 if the last ID was lowered (XSETID), or if a loaded entry follows a deleted one with a greater ID
//     plan:       the number of the trim plan (stream/trimplan.ts) that was begun after the last write, or 0
//     idempotence: the address of the state of idempotent producers (producers.ts), or 0
//
//   group (96 bytes plus the name):
//     | name length u32 | name offset u32 | last delivered ID, 16 bytes | entries read i64 (-1 if unknown) |
//     | PEL: ID tree, 12 bytes | consumers: names, 8 bytes | request u32 | last serial u64 |
//     | NACKed: ID tree, 12 bytes | by time: ID tree, 12 bytes | flags u32 | unused u32 | name |
//
//     request:    sequence number of the last XREADGROUP request that read from the group; detects a
//                 request that lists the same stream twice
//     PEL cell:   | ID | delivery time i64 (Unix ms) | delivery count u64 | consumer u32 | serial u64 |
//                 The consumer is 0 after XNACK. claimorder.ts describes the serial and the last two trees.
//
//   consumer (40 bytes plus the name):
//     | name length u32 | name offset u32 | seen time i64 (Unix ms) |
//     | PEL: ID tree, 12 bytes | clone u32 | active time i64 (Unix ms) | name |
//
//     active:     when an ID last became pending for the consumer
//     clone:      address of this consumer's copy; valid only while the group is being copied
import { INDEX_PAYLOAD_BYTES } from "./idrelease";
import { ID_BYTES, IdTree } from "./idtree";

export const STREAM_BYTES: u32 = 88;
const GROUPS: usize = 12;
const UNORDERED: usize = 20;
const PLAN: usize = 22;
const LENGTH: usize = 24;
const IDEMPOTENCE: usize = 28;
const LAST: usize = 32;
const FIRST: usize = 48;
const DELETED: usize = 64;
const ADDED: usize = 80;

/** Payload size in bytes of a cell in a group's PEL. */
export const PENDING: u32 = 28;

export abstract class Stream {
  /** Initializes the STREAM_BYTES at `stream` as an empty stream. */
  static init(stream: usize): void {
    memory.fill(stream, 0, STREAM_BYTES);
    IdTree.init(stream, INDEX_PAYLOAD_BYTES);
  }
  @inline static index(stream: usize): usize {
    return stream;
  }
  @inline static groups(stream: usize): usize {
    return stream + GROUPS;
  }
  @inline static isUnordered(stream: usize): bool {
    return load<u16>(stream, UNORDERED) != 0;
  }
  @inline static setUnordered(stream: usize): void {
    store<u16>(stream, 1, UNORDERED);
  }
  @inline static plan(stream: usize): u32 {
    return load<u16>(stream, PLAN);
  }
  @inline static setPlan(stream: usize, number: u32): void {
    store<u16>(stream, <u16>number, PLAN);
  }
  @inline static length(stream: usize): u64 {
    return load<u32>(stream, LENGTH);
  }
  @inline static setLength(stream: usize, length: u64): void {
    store<u32>(stream, <u32>length, LENGTH);
  }
  @inline static idempotence(stream: usize): usize {
    return load<u32>(stream, IDEMPOTENCE);
  }
  @inline static setIdempotence(stream: usize, state: usize): void {
    store<u32>(stream, <u32>state, IDEMPOTENCE);
  }
  @inline static lastMs(stream: usize): u64 {
    return load<u64>(stream, LAST);
  }
  @inline static lastSeq(stream: usize): u64 {
    return load<u64>(stream, LAST + 8);
  }
  @inline static setLast(stream: usize, ms: u64, seq: u64): void {
    store<u64>(stream, ms, LAST);
    store<u64>(stream, seq, LAST + 8);
  }
  @inline static firstMs(stream: usize): u64 {
    return load<u64>(stream, FIRST);
  }
  @inline static firstSeq(stream: usize): u64 {
    return load<u64>(stream, FIRST + 8);
  }
  @inline static setFirst(stream: usize, ms: u64, seq: u64): void {
    store<u64>(stream, ms, FIRST);
    store<u64>(stream, seq, FIRST + 8);
  }
  @inline static deletedMs(stream: usize): u64 {
    return load<u64>(stream, DELETED);
  }
  @inline static deletedSeq(stream: usize): u64 {
    return load<u64>(stream, DELETED + 8);
  }
  @inline static setDeleted(stream: usize, ms: u64, seq: u64): void {
    store<u64>(stream, ms, DELETED);
    store<u64>(stream, seq, DELETED + 8);
  }
  @inline static added(stream: usize): u64 {
    return load<u64>(stream, ADDED);
  }
  @inline static setAdded(stream: usize, count: u64): void {
    store<u64>(stream, count, ADDED);
  }
}

export const GROUP_BYTES: u32 = 96;
const DELIVERED: usize = 8;
const READ: usize = 24;
const GROUP_PENDING: usize = 32;
const CONSUMERS: usize = 44;
const REQUEST: usize = 52;
const SERIAL: usize = 56;
const NACKED: usize = 64;
const BY_TIME: usize = 76;
const FLAGS: usize = 88;

/** Group flag: the tree `byTime` is maintained. */
export const HAS_TIME_INDEX: u32 = 1;
/** Group flag: the tree `byTime` is still being built. */
export const IS_INDEXING: u32 = 2;

export abstract class Group {
  static init(group: usize): void {
    IdTree.init(Group.pending(group), PENDING);
    IdTree.init(Group.nacked(group), ID_BYTES);
    IdTree.init(Group.byTime(group), ID_BYTES);
  }
  @inline static lastMs(group: usize): u64 {
    return load<u64>(group, DELIVERED);
  }
  @inline static lastSeq(group: usize): u64 {
    return load<u64>(group, DELIVERED + 8);
  }
  @inline static setLast(group: usize, ms: u64, seq: u64): void {
    store<u64>(group, ms, DELIVERED);
    store<u64>(group, seq, DELIVERED + 8);
  }
  @inline static read(group: usize): i64 {
    return load<i64>(group, READ);
  }
  @inline static setRead(group: usize, count: i64): void {
    store<i64>(group, count, READ);
  }
  @inline static pending(group: usize): usize {
    return group + GROUP_PENDING;
  }
  @inline static consumers(group: usize): usize {
    return group + CONSUMERS;
  }
  @inline static request(group: usize): u32 {
    return load<u32>(group, REQUEST);
  }
  @inline static setRequest(group: usize, number: u32): void {
    store<u32>(group, number, REQUEST);
  }
  @inline static serial(group: usize): u64 {
    return load<u64>(group, SERIAL);
  }
  @inline static setSerial(group: usize, serial: u64): void {
    store<u64>(group, serial, SERIAL);
  }
  @inline static flags(group: usize): u32 {
    return load<u32>(group, FLAGS);
  }
  @inline static setFlags(group: usize, flags: u32): void {
    store<u32>(group, flags, FLAGS);
  }
  @inline static nacked(group: usize): usize {
    return group + NACKED;
  }
  @inline static byTime(group: usize): usize {
    return group + BY_TIME;
  }
}

export const CONSUMER_BYTES: u32 = 40;
const SEEN: usize = 8;
const CONSUMER_PENDING: usize = 16;
const CLONE: usize = 28;
const ACTIVE: usize = 32;

/** The active time of a consumer that has never had a pending ID. */
export const NEVER_ACTIVE: i64 = -1;

export abstract class Consumer {
  static init(consumer: usize): void {
    IdTree.init(Consumer.pending(consumer), 0);
    Consumer.setActiveAt(consumer, NEVER_ACTIVE);
  }
  @inline static seenAt(consumer: usize): i64 {
    return load<i64>(consumer, SEEN);
  }
  @inline static setSeenAt(consumer: usize, ms: i64): void {
    store<i64>(consumer, ms, SEEN);
  }
  @inline static activeAt(consumer: usize): i64 {
    return load<i64>(consumer, ACTIVE);
  }
  @inline static setActiveAt(consumer: usize, ms: i64): void {
    store<i64>(consumer, ms, ACTIVE);
  }
  @inline static pending(consumer: usize): usize {
    return consumer + CONSUMER_PENDING;
  }
  @inline static clone(consumer: usize): usize {
    return load<u32>(consumer, CLONE);
  }
  @inline static setClone(consumer: usize, clone: usize): void {
    store<u32>(consumer, <u32>clone, CLONE);
  }
}

/** Accessors for a cell in a group's PEL. */
export abstract class Pending {
  @inline static deliveredAt(cell: usize): i64 {
    return load<i64>(cell, 16);
  }
  @inline static setDeliveredAt(cell: usize, ms: i64): void {
    store<i64>(cell, ms, 16);
  }
  @inline static deliveries(cell: usize): u64 {
    return load<u64>(cell, 24);
  }
  @inline static setDeliveries(cell: usize, count: u64): void {
    store<u64>(cell, count, 24);
  }
  @inline static consumer(cell: usize): usize {
    return load<u32>(cell, 32);
  }
  @inline static setConsumer(cell: usize, consumer: usize): void {
    store<u32>(cell, <u32>consumer, 32);
  }
  @inline static serial(cell: usize): u64 {
    return load<u64>(cell, 36);
  }
  @inline static setSerial(cell: usize, serial: u64): void {
    store<u64>(cell, serial, 36);
  }
  @inline static isNacked(cell: usize): bool {
    return Pending.consumer(cell) == 0;
  }
}
