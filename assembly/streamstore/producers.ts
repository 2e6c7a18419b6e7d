// The state with which a stream deduplicates XADD … IDMP. Only a stream that has used the feature has this
// state. A producer is identified by its producer ID (pid), and each of its messages by an idempotent ID (iid).
//
//   state     | producers: tree, 8 bytes | duration u32 | max size u32 | added u64 | duplicates u64 | sweep u32 |
//   producer  | messages: names, 8 bytes | oldest u32 | newest u32 | item u32 |
//   message   | name length u32 | name offset u32 | entry ID, 16 bytes | next newer message u32 | iid |
//
// A producer is the payload of an item (table/item.ts) whose key is the pid. The number of producers has no limit, so
// a B+tree orders the items, all with the score 0.
//
// A producer's messages expire oldest first, by the time in their entry IDs. Expiry is therefore not propagated.
// Only writes free expired messages, because a snapshot may be saving the stream during a read.
import { STATE_NOW_MS, STATE_STREAM_IDMP_DURATION, STATE_STREAM_IDMP_MAXSIZE } from "../abi";
import { alloc, free, sizeOf } from "../heap/heap";
import { Item, createItem } from "../table/item";
import { Leaf } from "../tree/node";
import { foundCell, foundLeaf, searchLex, seekRank } from "../tree/search";
import { countCells, insertCell, removeCell, treeBytes } from "../tree/tree";
import { Name, Names, findName, insertName, nameIndex, removeLastName, removeNameAt } from "./names";
import { Stream } from "./stream";

/** The greatest IDMP-DURATION and IDMP-MAXSIZE that Redis accepts. */
export const MAX_DURATION_SECONDS: u32 = 86400;
export const MAX_MESSAGES: u32 = 10000;
/** Both settings in an engine that has no configuration. */
const BUILT_IN_SETTING: u32 = 100;
/**
 * Redis removes expired messages about once a second. A Redis replica that still has a message would drop the
 * entry as a duplicate, so a master must not forget the message sooner.
 */
const GRACE_MS: u64 = 1200;
/** A write adds at most one producer, so a sweep of two keeps ahead. */
const SWEPT_PRODUCERS: u32 = 2;

/** Number of streams with the state that have not been freed yet. */
export let idempotentStreamTotal: u32 = 0;

export function defaultDurationSeconds(): u32 {
  return load<u32>(STATE_STREAM_IDMP_DURATION) || BUILT_IN_SETTING;
}

export function defaultMaxMessages(): u32 {
  return load<u32>(STATE_STREAM_IDMP_MAXSIZE) || BUILT_IN_SETTING;
}

@unmanaged
export class Message {
  nameHeader: u64;
  ms: u64;
  seq: u64;
  next: Message | null;
}

@unmanaged
export class Producer {
  messagesHeader: u64;
  oldest: Message | null;
  newest: Message | null;
  /** The heap block that contains the pid and this record. */
  item: usize;

  @inline static of(item: usize): Producer {
    return changetype<Producer>(Item.payload(item));
  }

  @inline get messages(): usize {
    return changetype<usize>(this);
  }

  find(iid: usize, length: u32): Message | null {
    return changetype<Message | null>(findName(this.messages, iid, length));
  }

  /** Allocates a message that `link` or `remove` must follow. Must directly follow a failed `find`. */
  insert(iid: usize, length: u32): Message | null {
    return changetype<Message | null>(insertName(this.messages, iid, length, offsetof<Message>()));
  }

  /** Makes an inserted message the newest, and removes the oldest if there are more than `maxMessages`. */
  link(message: Message, ms: u64, seq: u64, maxMessages: u32): void {
    message.ms = ms;
    message.seq = seq;
    if (this.oldest == null) this.oldest = message;
    else this.newest!.next = message;
    this.newest = message;
    if (Names.count(this.messages) > maxMessages) this.removeOldest();
  }

  /** Frees a message that is not linked. */
  remove(message: Message): void {
    const block = changetype<usize>(message);
    findName(this.messages, Name.ptr(block), Name.length(block));
    removeNameAt(this.messages, nameIndex);
  }

  removeOldest(): void {
    const oldest = this.oldest!;
    this.oldest = oldest.next;
    this.remove(oldest);
  }
}

@unmanaged
export class Idempotence {
  producersHeader: u64;
  durationSeconds: u32;
  maxMessages: u32;
  added: u64;
  duplicates: u64;
  /** Index of the producer that `sweep` visits next. */
  sweepAt: u32;

  @inline static of(stream: usize): Idempotence | null {
    return changetype<Idempotence | null>(Stream.idempotence(stream));
  }

  /** Returns the stream's state, and creates it with the default settings if needed. Returns null if out of memory. */
  static ensure(stream: usize): Idempotence | null {
    if (Stream.idempotence(stream) != 0) return Idempotence.of(stream);
    const block = alloc(offsetof<Idempotence>());
    if (block == 0) return null;
    memory.fill(block, 0, offsetof<Idempotence>());
    Stream.setIdempotence(stream, block);
    idempotentStreamTotal++;
    const state = changetype<Idempotence>(block);
    state.durationSeconds = defaultDurationSeconds();
    state.maxMessages = defaultMaxMessages();
    return state;
  }

  @inline get producers(): usize {
    return changetype<usize>(this);
  }

  @inline get producerCount(): u32 {
    return countCells(this.producers);
  }

  producerAt(index: u32): Producer {
    seekRank(this.producers, index);
    return Producer.of(Leaf.item(foundLeaf, foundCell));
  }

  find(pid: usize, length: u32): Producer | null {
    if (searchLex(this.producers, pid, length, true) == 0) return null;
    const item = Leaf.item(foundLeaf, foundCell - 1);
    return Item.hasKey(item, pid, length) ? Producer.of(item) : null;
  }

  /** Returns true if the pid sorts after those of all producers. */
  isAfterAll(pid: usize, length: u32): bool {
    return searchLex(this.producers, pid, length, false) == this.producerCount;
  }

  /** Adds a producer whose pid is new. Returns null, with no change, if out of memory. */
  insert(pid: usize, length: u32): Producer | null {
    const item = createItem(pid, length, offsetof<Producer>());
    if (item == 0) return null;
    if (!insertCell(this.producers, 0, item)) {
      free(item);
      return null;
    }
    memory.fill(Item.payload(item), 0, offsetof<Producer>());
    const producer = Producer.of(item);
    producer.item = item;
    return producer;
  }

  /** Frees a producer that has no messages. */
  remove(producer: Producer): void {
    removeCell(this.producers, 0, producer.item);
    free(producer.item);
  }

  /** Returns true if a message whose entry ID has the time `ms` has expired. */
  hasExpired(ms: u64): bool {
    const nowMs = <u64>load<f64>(STATE_NOW_MS);
    return ms < nowMs && nowMs - ms >= <u64>this.durationSeconds * 1000 + GRACE_MS;
  }

  /** Returns the number of a producer's messages that have not expired. */
  countLive(producer: Producer): u32 {
    let count = Names.count(producer.messages);
    for (let at: Message | null = producer.oldest; at != null && this.hasExpired(at.ms); at = at!.next)
      count--;
    return count;
  }

  removeExpired(producer: Producer): void {
    while (producer.oldest != null && this.hasExpired(producer.oldest!.ms)) producer.removeOldest();
  }

  /** Frees the expired messages of the next few producers, so that producers that have left are freed too. */
  sweep(): void {
    for (let left = min(SWEPT_PRODUCERS, this.producerCount); left != 0; left--) {
      if (this.sweepAt >= this.producerCount) this.sweepAt = 0;
      const producer = this.producerAt(this.sweepAt);
      this.removeExpired(producer);
      if (producer.oldest == null) this.remove(producer);
      else this.sweepAt++;
    }
  }

  /** Frees about `budget` heap blocks. Returns the remaining budget; a positive result means that no producer is left. */
  releaseProducers(budget: i32): i32 {
    let left = budget;
    for (; left > 0 && this.producerCount != 0; left--) {
      const producer = this.producerAt(this.producerCount - 1);
      for (; left > 0 && Names.count(producer.messages) != 0; left--) removeLastName(producer.messages);
      if (left > 0) this.remove(producer);
    }
    return left;
  }
}

/** Like `Idempotence.releaseProducers`, and frees the state too. */
export function releaseIdempotence(stream: usize, budget: i32): i32 {
  const state = Idempotence.of(stream);
  if (state == null) return budget;
  const left = state.releaseProducers(budget);
  if (left <= 0) return left;
  free(changetype<usize>(state));
  Stream.setIdempotence(stream, 0);
  idempotentStreamTotal--;
  return left;
}

/** Frees a state that has only the default settings, so that the stream costs and saves as one without the feature. */
export function releaseIfUnused(stream: usize): void {
  const state = Idempotence.of(stream);
  if (state == null || state.producerCount != 0 || (state.added | state.duplicates) != 0) return;
  if (state.durationSeconds != defaultDurationSeconds() || state.maxMessages != defaultMaxMessages()) return;
  const left = releaseIdempotence(stream, 1);
  assert(left > 0, "a state without producers needs no budget");
}

/** Copies the state to a stream that has none. Returns false if out of memory, leaving a partial copy. */
export function copyIdempotence(from: usize, to: usize): bool {
  const state = Idempotence.of(from);
  if (state == null) return true;
  const copy = Idempotence.ensure(to);
  if (copy == null) return false;
  memory.copy(changetype<usize>(copy), changetype<usize>(state), offsetof<Idempotence>());
  copy.producersHeader = 0;
  for (let i: u32 = 0, count = state.producerCount; i < count; i++)
    if (!copyProducer(state.producerAt(i), copy)) return false;
  return true;
}

function copyProducer(from: Producer, to: Idempotence): bool {
  const producer = to.insert(Item.key(from.item), Item.keyLength(from.item));
  if (producer == null) return false;
  for (let at: Message | null = from.oldest; at != null; at = at!.next) {
    const block = changetype<usize>(at);
    producer.find(Name.ptr(block), Name.length(block));
    const message = producer.insert(Name.ptr(block), Name.length(block));
    if (message == null) return false;
    producer.link(message, at.ms, at.seq, to.maxMessages);
  }
  return true;
}

/** Estimates the size of the state from up to `samples` producers and as many messages of each. 0 means all. */
export function idempotenceBytes(stream: usize, samples: u32): f64 {
  const state = Idempotence.of(stream);
  if (state == null) return 0;
  const count = state.producerCount;
  const sampled = samples == 0 ? count : min(samples, count);
  let sampledBytes: f64 = 0;
  for (let i: u32 = 0; i < sampled; i++) {
    const producer = state.producerAt(i);
    sampledBytes += <f64>sizeOf(producer.item) + namesBytes(producer.messages, samples);
  }
  const ownBytes = <f64>sizeOf(changetype<usize>(state)) + treeBytes(state.producers);
  return count == 0 ? ownBytes : ownBytes + (sampledBytes * count) / sampled;
}

function namesBytes(names: usize, samples: u32): f64 {
  const count = Names.count(names);
  if (count == 0) return 0;
  const sampled = samples == 0 ? count : min(samples, count);
  let bytes: f64 = 0;
  for (let i: u32 = 0; i < sampled; i++) bytes += sizeOf(Names.at(names, i));
  return <f64>sizeOf(Names.array(names)) + (bytes * count) / sampled;
}
