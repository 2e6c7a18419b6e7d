// Encodes the consumer groups in a reply to XINFO STREAM FULL as a stream without entries (see ../stream-pieces.ts).
// assembly/rdb/stream/out.ts describes the format, which is that of RDB_TYPE_STREAM_5.
import { bytesOf } from "../../../base/byte-text.ts";
import { joinBytes } from "../../../base/copies.ts";
import { bulkOf, fieldOf, itemsOf, textOf } from "../../../client/replies.ts";
import type { RawReply } from "../../../resp/reply-reader.ts";
import { longLength } from "./model.ts";

/** Valid settings for idempotent producers, then no producer and two counters. */
const NO_PRODUCERS = Uint8Array.of(1, 1, 0, 0, 0);

/** A pending entry as XINFO STREAM FULL lists it: ID, consumer, time of the last delivery, delivery count. */
type PendingRow = readonly RawReply[];

/** Returns a stream ID as one number of 128 bits. */
export function idOf(reply: RawReply | undefined): bigint {
  const [ms = 0n, sequence = 0n] = textOf(reply).split("-").map(BigInt);
  return (ms << 64n) | sequence;
}

export const idText = (id: bigint): string => `${id >> 64n}-${BigInt.asUintN(64, id)}`;

export const counterOf = (reply: RawReply | undefined): bigint =>
  BigInt(typeof reply === "string" ? reply : Number(reply ?? 0));

function rawId(id: bigint): Uint8Array {
  const view = new DataView(new ArrayBuffer(16));
  view.setBigUint64(0, id >> 64n);
  view.setBigUint64(8, id);
  return new Uint8Array(view.buffer);
}

const rawTime = (atMs: RawReply | undefined): Uint8Array =>
  new Uint8Array(BigInt64Array.of(counterOf(atMs)).buffer);
const string = (bytes: Uint8Array): Uint8Array => joinBytes([longLength(bytes.length), bytes]);

/** A count with that many encoded items. It joins the items early, because each array has a large overhead. */
class EncodedList {
  count = 0;
  readonly #blocks: Uint8Array[] = [];
  readonly #recent: Uint8Array[] = [];

  add(...parts: Uint8Array[]): void {
    this.count++;
    if (this.#recent.push(...parts) > 64) this.#blocks.push(joinBytes(this.#recent.splice(0)));
  }

  encode(): Uint8Array {
    return joinBytes([longLength(this.count), ...this.#blocks, ...this.#recent]);
  }
}

export class Group {
  readonly name: Uint8Array;
  readonly pending = new EncodedList();
  /** The IDs that XNACK has released. */
  readonly released = new EncodedList();
  /** The greatest pending ID so far, or -1. */
  lastPendingId = -1n;
  /** By name, as a byte string. */
  readonly #consumers = new Map<string, { readonly times: Uint8Array[]; readonly ids: EncodedList }>();

  /** @param info the group's part of the reply */
  constructor(private readonly info: RawReply) {
    this.name = bulkOf(fieldOf(info, "name"));
    for (const consumer of itemsOf(fieldOf(info, "consumers")))
      this.#consumer(
        fieldOf(consumer, "name"),
        fieldOf(consumer, "seen-time"),
        fieldOf(consumer, "active-time"),
      );
    for (const row of itemsOf(fieldOf(info, "pending"))) this.addPending(itemsOf(row));
  }

  /** The number of pending entries that the reply has counted, and that have not been added. */
  get missingCount(): number {
    return Number(fieldOf(this.info, "pel-count")) - this.pending.count;
  }

  addPending([id, consumer, deliveredAtMs, deliveries]: PendingRow): void {
    const raw = rawId((this.lastPendingId = idOf(id)));
    this.pending.add(raw, rawTime(deliveredAtMs), longLength(counterOf(deliveries)));
    // The name alone does not show a released entry, because a consumer can have the empty name.
    const isReleased = deliveredAtMs === 0 && textOf(consumer) === "";
    (isReleased ? this.released : this.#consumer(consumer, deliveredAtMs)).add(raw);
  }

  encode(): Uint8Array {
    const consumers = new EncodedList();
    for (const [name, { times, ids }] of this.#consumers)
      consumers.add(string(bytesOf(name)), ...times, ids.encode());
    const lastId = idOf(fieldOf(this.info, "last-delivered-id"));
    const counters = [lastId >> 64n, lastId, counterOf(fieldOf(this.info, "entries-read") ?? -1)].map(
      longLength,
    );
    const lists = [this.pending, consumers, this.released].map((list) => list.encode());
    return joinBytes([string(this.name), ...counters, ...lists]);
  }

  /** Returns the consumer's pending IDs. Adds the consumer if it is new, as it can be on a later page of XPENDING. */
  #consumer(name: RawReply | undefined, seenAtMs: RawReply | undefined, activeAtMs = seenAtMs): EncodedList {
    const text = textOf(name);
    if (!this.#consumers.has(text))
      this.#consumers.set(text, { times: [seenAtMs, activeAtMs].map(rawTime), ids: new EncodedList() });
    return this.#consumers.get(text)!.ids;
  }
}

/** @param added the stream's `entries-added`, against which servers check the groups' counters */
export function encodeSkeleton(added: bigint, groups: readonly Group[]): Uint8Array {
  const encoded = groups.map((group) => group.encode());
  // The node count, the length and the three IDs are 0.
  return joinBytes([
    new Uint8Array(8),
    longLength(added),
    longLength(groups.length),
    ...encoded,
    NO_PRODUCERS,
  ]);
}
