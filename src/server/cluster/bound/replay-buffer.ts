// Records what the bound connections of one database can miss while they follow it to this node: the Pub/Sub
// messages since the start of the handover, and the keys that have changed since the transfer.
import { byteText, bytesOf } from "../../../base/byte-text.ts";
import { Glob } from "../../../base/glob.ts";
import type { NodeId } from "../../../cluster/bus/message.ts";
import type { PubSubMessage } from "../../../cluster/bus/pubsub.ts";
import { publisherOf } from "../../../cluster/handover.ts";
import type { Handover, StreamPosition } from "../../../cluster/state/handovers.ts";
import { cannotResume, type Subscription, type Ticket } from "./ticket.ts";

const MAX_MESSAGE_BYTES = 32 << 20;
/** The limit for the names of channels, and for the changed keys. */
const MAX_NAME_BYTES = 16 << 20;
/** Memory per message, channel or key, without its text. */
const ENTRY_BYTES = 96;
const OVERFLOW = "too many messages were published during the transfer";
const UNNUMBERED =
  "a node did not number its messages, because it is slow, unreachable or of another release";

/** How a database left this node. */
export interface Transfer {
  readonly owner: NodeId | undefined;
  readonly handover: string;
  readonly positions: ReadonlyMap<string, number> | undefined;
}

/** A keyspace notification stays on its node, so no former owner has delivered it. */
export type Origin = StreamPosition | "notification" | "unnumbered";

interface Entry {
  readonly index: number;
  readonly origin: Origin;
  readonly payload: string;
}

interface Channel {
  readonly name: string;
  /** Undefined once the messages were dropped for lack of room. Other channels can still be resumed. */
  entries: Entry[] | undefined;
}

export interface MissedMessage extends Entry {
  readonly subscription: Subscription;
  readonly channel: string;
}

export class ReplayBuffer {
  phase: "awaiting" | "owning" | Transfer = "awaiting";
  readonly #byName = { channel: new Map<string, Channel>(), shard: new Map<string, Channel>() };
  /** The ordinary channels in order of appearance. Each pattern examines a channel once. */
  readonly #channels: Channel[] = [];
  readonly #patterns = new Map<string, { examined: number; readonly matches: Channel[] }>();
  /** Undefined if any key may have changed. */
  #changedKeys: Set<string> | undefined = new Set();
  #count = 0;
  #messageBytes = 0;
  #nameBytes = 0;
  #keyBytes = 0;
  #patternBytes = 0;

  constructor(
    readonly handover: Handover,
    readonly database: number,
    public expiresAtMs: number,
  ) {}

  get sizeBytes(): number {
    return this.#messageBytes + this.#nameBytes + this.#keyBytes + this.#patternBytes;
  }

  addMessage({ shard, channel: name, payload }: PubSubMessage, origin: Origin): void {
    if (this.#nameBytes > MAX_NAME_BYTES) return;
    if (name.length > MAX_NAME_BYTES) {
      this.#nameBytes += name.length;
      return;
    }
    const channel = this.#openChannel(shard, byteText(name));
    if (channel.entries === undefined) return;
    if (this.#messageBytes + payload.length > MAX_MESSAGE_BYTES) {
      for (const entry of channel.entries) this.#messageBytes -= ENTRY_BYTES + entry.payload.length;
      channel.entries = undefined;
      return;
    }
    this.#messageBytes += ENTRY_BYTES + payload.length;
    channel.entries.push({ index: this.#count++, origin, payload: byteText(payload) });
  }

  #openChannel(isShard: boolean, name: string): Channel {
    const byName = this.#byName[isShard ? "shard" : "channel"];
    let channel = byName.get(name);
    if (channel !== undefined) return channel;
    channel = { name, entries: [] };
    byName.set(name, channel);
    if (!isShard) this.#channels.push(channel);
    this.#nameBytes += ENTRY_BYTES + name.length;
    return channel;
  }

  addChange(key: string): void {
    if (this.mayHaveChanged(key)) return;
    this.#changedKeys!.add(key);
    this.#keyBytes += ENTRY_BYTES + key.length;
    if (this.#keyBytes > MAX_NAME_BYTES) this.markAllChanged();
  }

  markAllChanged(): void {
    this.#changedKeys = undefined;
    this.#keyBytes = 0;
  }

  mayHaveChanged(key: string): boolean {
    return this.#changedKeys?.has(key) ?? true;
  }

  /** Returns the messages that follow the ticket, in order. Throws a ReplyError if any could be missing. */
  messagesAfter({ positions, subscriptions }: Ticket): MissedMessage[] {
    if (this.#nameBytes > MAX_NAME_BYTES) throw cannotResume(OVERFLOW);
    const { silent, starts } = this.handover;
    const isCovered = ([stream, number]: readonly [string, number]): boolean =>
      number >= (starts.get(stream) ?? Infinity) || silent.has(publisherOf(stream));
    if (positions === null || !positions.every(isCovered)) throw cannotResume(UNNUMBERED);
    const delivered = new Map(positions);
    const missed: MissedMessage[] = [];
    let bytes = 0; // overlapping patterns multiply the messages
    for (const subscription of subscriptions)
      for (const { name, entries } of this.#channelsOf(subscription)) {
        if (entries === undefined) throw cannotResume(OVERFLOW);
        for (const entry of entries) {
          if (!isMissed(entry.origin, delivered)) continue;
          missed.push({ ...entry, subscription, channel: name });
          bytes += ENTRY_BYTES + subscription[1].length + name.length + entry.payload.length;
        }
        if (bytes > 2 * MAX_MESSAGE_BYTES) throw cannotResume(OVERFLOW);
      }
    return missed.toSorted((a, b) => a.index - b.index);
  }

  #channelsOf([kind, name]: Subscription): readonly Channel[] {
    if (kind !== "pattern") {
      const channel = this.#byName[kind].get(name);
      return channel === undefined ? [] : [channel];
    }
    const pattern = this.#patterns.get(name) ?? { examined: 0, matches: [] };
    const glob = new Glob(bytesOf(name));
    for (const channel of this.#channels.slice(pattern.examined))
      if (glob.matches(bytesOf(channel.name))) pattern.matches.push(channel);
    pattern.examined = this.#channels.length;
    if (!this.#patterns.has(name) && this.#patternBytes < MAX_NAME_BYTES) {
      this.#patterns.set(name, pattern);
      this.#patternBytes += ENTRY_BYTES + name.length + 8 * pattern.matches.length;
    }
    return pattern.matches;
  }
}

/** Throws a ReplyError if it is unknown whether the former owner has delivered the message. */
function isMissed(origin: Origin, delivered: ReadonlyMap<string, number>): boolean {
  if (origin === "notification") return true;
  if (origin === "unnumbered" || !delivered.has(origin.stream)) throw cannotResume(UNNUMBERED);
  return origin.number > delivered.get(origin.stream)!;
}
