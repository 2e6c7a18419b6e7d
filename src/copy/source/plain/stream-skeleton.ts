// Encodes the consumer groups in a reply to XINFO STREAM FULL as a stream without entries (see ../stream-pieces.ts).
// assembly/rdb/stream/out.ts describes the format, which is that of RDB_TYPE_STREAM_5.
import { bulkOf, fieldOf, itemsOf, textOf } from "../../../client/replies.ts";
import { bytesOf } from "../../../resp/byte-text.ts";
import { joinBytes } from "../../../resp/copies.ts";
import type { RawReply } from "../../../resp/reply-reader.ts";
import { longLength } from "./model.ts";

/** XNACK FATAL sets this delivery count, which a number rounds up. */
const MAX_COUNTER = 2n ** 63n - 1n;
/** Valid settings for idempotent producers, then no producer and two counters. */
const NO_PRODUCERS = Uint8Array.of(1, 1, 0, 0, 0);

/** A pending entry as XINFO STREAM FULL lists it: ID, consumer, time of the last delivery, delivery count. */
export type PendingRow = readonly RawReply[];

export interface Group {
  /** The group's part of the reply. */
  readonly info: RawReply;
  readonly pending: PendingRow[];
}

/** Returns a stream ID as one number of 128 bits. */
export function idOf(reply: RawReply | undefined): bigint {
  const [ms = 0n, sequence = 0n] = textOf(reply).split("-").map(BigInt);
  return (ms << 64n) | sequence;
}

export const idText = (id: bigint): string => `${id >> 64n}-${BigInt.asUintN(64, id)}`;

export function counterOf(reply: RawReply | undefined): bigint {
  return Number(reply) >= Number(MAX_COUNTER) ? MAX_COUNTER : BigInt(Number(reply));
}

/** True for an entry that XNACK has released. A consumer can also have the empty name. */
export const isReleased = ([, consumer, deliveredAtMs]: PendingRow): boolean =>
  deliveredAtMs === 0 && bulkOf(consumer).length === 0;

function rawId([id]: PendingRow): Uint8Array {
  const [view, bits] = [new DataView(new ArrayBuffer(16)), idOf(id)];
  view.setBigUint64(0, bits >> 64n);
  view.setBigUint64(8, bits);
  return new Uint8Array(view.buffer);
}

const rawTime = (atMs: RawReply | undefined): Uint8Array =>
  new Uint8Array(BigInt64Array.of(counterOf(atMs)).buffer);
const string = (bytes: Uint8Array): Uint8Array => joinBytes([longLength(bytes.length), bytes]);
const list = (items: readonly Uint8Array[]): Uint8Array => joinBytes([longLength(items.length), ...items]);

/** @param added the stream's `entries-added`, against which servers check the groups' counters */
export const encodeSkeleton = (added: bigint, groups: readonly Group[]): Uint8Array =>
  // The node count, the length and the three IDs are 0.
  joinBytes([new Uint8Array(8), longLength(added), list(groups.map(encodeGroup)), NO_PRODUCERS]);

function encodeGroup({ info, pending }: Group): Uint8Array {
  const consumers = new Map<string, { seenAtMs: RawReply; activeAtMs: RawReply; ids: Uint8Array[] }>();
  for (const consumer of itemsOf(fieldOf(info, "consumers"))) {
    const seenAtMs = fieldOf(consumer, "seen-time") ?? 0;
    const activeAtMs = fieldOf(consumer, "active-time") ?? seenAtMs;
    consumers.set(textOf(fieldOf(consumer, "name")), { seenAtMs, activeAtMs, ids: [] });
  }
  for (const row of pending.filter((each) => !isReleased(each))) {
    const [name, atMs] = [textOf(row[1]), row[2]!];
    // A later page of XPENDING can name a new consumer.
    if (!consumers.has(name)) consumers.set(name, { seenAtMs: atMs, activeAtMs: atMs, ids: [] });
    consumers.get(name)!.ids.push(rawId(row));
  }
  const lastId = idOf(fieldOf(info, "last-delivered-id"));
  return joinBytes([
    string(bulkOf(fieldOf(info, "name"))),
    longLength(lastId >> 64n),
    longLength(lastId),
    longLength(counterOf(fieldOf(info, "entries-read") ?? -1)),
    list(pending.map((row) => joinBytes([rawId(row), rawTime(row[2]), longLength(counterOf(row[3]))]))),
    list(
      Array.from(consumers, ([name, { seenAtMs, activeAtMs, ids }]) =>
        joinBytes([string(bytesOf(name)), rawTime(seenAtMs), rawTime(activeAtMs), list(ids)]),
      ),
    ),
    list(pending.filter(isReleased).map(rawId)),
  ]);
}
