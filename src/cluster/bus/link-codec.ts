// Negotiates the message format of a cluster bus connection (a link). The choices are Redis's format and
// compact frames, a smaller format that only slotmesh nodes support (see compact/frame.ts).
//
// Every link starts in Redis's format. The node that opened the link offers compact frames in an extension of
// its first heartbeat; redis-server ignores this extension. A peer that supports compact frames accepts by
// replying in that format. Each new link negotiates again, so a node never sends a format that its peer
// cannot read.
//
// Compact frames have no field for a node's attributes, and protocol level 1 rejects additional fields. A heartbeat
// whose attributes have changed is therefore sent in Redis's format. Later compact heartbeats imply the same
// attributes.
import { encodeMessage, type Malformed } from "./codec.ts";
import { isInterestMessage } from "./compact/frame.ts";
import { Profiles } from "./compact/profiles.ts";
import { CompactReader } from "./compact/reader.ts";
import { CompactWriter } from "./compact/writer.ts";
import { FrameDecoder } from "./frames.ts";
import type { Attributes, BusMessage, Extensions } from "./message.ts";
import { areAttributesEqual } from "./extensions.ts";

const NOTHING = new Uint8Array(0);

/** Codec state shared by all links of one node. */
export class SharedCodec {
  readonly sentProfiles = new Profiles();
  readonly receivedProfiles = new Profiles();
  /** Cache of the last encoded frame, because a broadcast passes the same message to every link. */
  #encoded: { readonly message: BusMessage; readonly frame: Uint8Array } | undefined;

  /** @param supportsCompact false to use only Redis's format */
  constructor(readonly supportsCompact: boolean) {}

  /** Encodes a message in Redis's format. */
  encode(message: BusMessage): Uint8Array {
    if (this.#encoded?.message !== message) this.#encoded = { message, frame: encodeMessage(message) };
    return this.#encoded.frame;
  }
}

export class LinkCodec {
  readonly frames = new FrameDecoder();
  #writer: CompactWriter | undefined;
  #peerReads = false;
  #sentAttributes: Attributes | undefined;
  #receivedAttributes: Attributes | undefined;

  /** @param isOutbound true if this node opened the link */
  constructor(
    readonly shared: SharedCodec,
    private readonly isOutbound: boolean,
  ) {}

  /** Returns the next complete message; see `FrameDecoder.next`. */
  next(): BusMessage | Malformed | undefined {
    const next = this.frames.next();
    if (next === undefined || !("body" in next) || !("gossip" in next.body)) return next;
    const { readsCompact, ...extensions } = next.body.extensions;
    if (!this.frames.wasCompact) this.#receivedAttributes = extensions.attributes;
    else if (this.#receivedAttributes !== undefined)
      return withExtensions(next, { attributes: this.#receivedAttributes });
    if (readsCompact !== true) return next;
    this.#peerReads = this.shared.supportsCompact;
    return this.#peerReads ? next : { ...next, body: { ...next.body, extensions } }; // strip an offer that this node does not support
  }

  /**
   * Encodes a message. Must be called in the order in which messages are sent.
   * @param isKnown true if the peer is a known node. Unknown peers are not sent compact frames, because that
   * format needs per-link state.
   * @returns the frame, or an empty array if the link's format does not support the message type
   */
  encode(message: BusMessage, isKnown: boolean): Uint8Array {
    if (this.#writer === undefined && isKnown && (this.#peerReads || this.frames.compact?.hasRead)) {
      this.#writer = new CompactWriter(this.shared.sentProfiles);
      this.#expectCompact();
    }
    if (this.#writer === undefined && isInterestMessage(message.body)) return NOTHING;
    const { body } = message;
    if ("gossip" in body && !areAttributesEqual(body.extensions.attributes, this.#sentAttributes)) {
      this.#sentAttributes = body.extensions.attributes;
      if (this.#writer !== undefined) return encodeWithOffer(message);
    }
    return this.#writer?.write(message) ?? this.#offer(message) ?? this.shared.encode(message);
  }

  /**
   * Encodes the first heartbeat on an outbound link with the offer of compact frames. Returns undefined for
   * any other message.
   */
  #offer(message: BusMessage): Uint8Array | undefined {
    if (!this.isOutbound || !this.shared.supportsCompact || this.frames.compact !== undefined)
      return undefined;
    if (!("gossip" in message.body)) return undefined;
    this.#expectCompact();
    return encodeWithOffer(message);
  }

  #expectCompact(): void {
    this.frames.compact ??= new CompactReader(this.shared.receivedProfiles);
  }
}

function withExtensions({ header, body }: BusMessage, added: Extensions): BusMessage {
  return {
    header,
    body: "gossip" in body ? { ...body, extensions: { ...body.extensions, ...added } } : body,
  };
}

const encodeWithOffer = (message: BusMessage): Uint8Array =>
  encodeMessage(withExtensions(message, { readsCompact: true }));
