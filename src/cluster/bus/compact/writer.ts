// Encodes messages as compact frames, slotmesh's own cluster bus format (see frame.ts). Each connection
// (link) has its own writer. A link delivers all bytes in order or closes, so each frame includes only the
// header fields that changed since the previous frame.
import { Packr, RESERVE_START_SPACE } from "msgpackr/pack";
import { plainBytes } from "../../../base/copies.ts";
import { bitmapsEqual } from "../../../base/slot-bitmap.ts";
import { GrowingBytes } from "../../../resp/growing-bytes.ts";
import type { Interest } from "../interest.ts";
import { HOSTNAME_MAX, IP_BYTES } from "../layout.ts";
import type { Body, BusMessage, Header } from "../message.ts";
import {
  CLUSTER_FAILS,
  COMPACT_HEAD_BYTES,
  COMPACT_MARK,
  COMPACT_TYPES,
  FORCE_ACK,
  NEW_EPOCHS,
  NEW_OFFSET,
  NEW_PROFILE,
  NEW_SLOTS,
  PAUSED,
  writeUint,
} from "./frame.ts";
import { GossipWriter } from "./gossip.ts";
import { idBytes, type Profiles } from "./profiles.ts";
import { packSlots } from "./slots.ts";

/**
 * A Pub/Sub message larger than this many bytes is sent in Redis's format, because Redis's larger header is
 * then a negligible overhead.
 */
const PUBSUB_MESSAGE_BYTES = 65_536;
const EVERYTHING = NEW_OFFSET | NEW_EPOCHS | NEW_SLOTS | NEW_PROFILE;

type Value = number | string | Uint8Array;

const packr = new Packr({ useRecords: false });
/** Scratch buffer for gossip, whose length is known only after it has been encoded. */
const scratch = new GrowingBytes();

/** Cache of the last Pub/Sub frame, because most links are sent the same bytes. */
let lastPubSubMessage: { readonly message: BusMessage; readonly frame: Uint8Array } | undefined;

export class CompactWriter {
  /** The last header sent on this link. */
  #header: Header | undefined;
  #hostname = "";
  readonly #gossip: GossipWriter;
  /**
   * The last summary of this node's Pub/Sub subscriptions (see ../interest.ts) that was sent on this link.
   */
  #interest: Interest | undefined;

  /** @param profiles the table shared by all links of this node */
  constructor(profiles: Profiles) {
    this.#gossip = new GossipWriter(profiles);
  }

  /** Returns the frame, or undefined if the message must be sent in Redis's format. */
  write(message: BusMessage): Uint8Array | undefined {
    const { header, body } = message;
    if (!hasCompactForm(body)) return undefined;
    const hostname = "gossip" in body ? (body.extensions.hostname ?? "") : this.#hostname;
    const previous = this.#header;
    let changed = previous === undefined ? EVERYTHING : changes(previous, header);
    if (hostname !== this.#hostname) changed |= NEW_PROFILE;
    this.#header = header;
    this.#hostname = hostname;
    if ("channel" in body) {
      const isCommon = (changed & ~NEW_OFFSET) === 0;
      if (isCommon && lastPubSubMessage?.message === message) return lastPubSubMessage.frame;
      const frame = toFrame([
        ...headerValues(header, hostname, changed | NEW_OFFSET, body),
        body.channel,
        body.payload,
      ]);
      if (isCommon) lastPubSubMessage = { message, frame };
      return frame;
    }
    const values = headerValues(header, hostname, changed, body);
    if ("gossip" in body) {
      scratch.end = 0;
      this.#gossip.write(body.gossip, scratch);
      values.push(scratch.bytes.subarray(0, scratch.end));
    } else if (body.type === "fail") values.push(idBytes(body.node));
    else if (body.type === "update") values.push(idBytes(body.node), body.configEpoch, packSlots(body.slots));
    else if (body.type === "interestRequest") values.push(body.askedAtMs);
    else if (body.type === "interestReply") this.#addInterest(values, body.askedAtMs, body.interest);
    else if (body.type === "interestAdded") values.push(body.number, body.key);
    else if (body.type === "interestAck") values.push(body.number);
    return toFrame(values);
  }

  /** Appends a subscription summary, or 0 if the summary has not changed since it was last sent. */
  #addInterest(values: Value[], askedAtMs: number, interest: Interest): void {
    values.push(askedAtMs);
    if (interest === this.#interest) values.push(0);
    else values.push(interest.table, ...interest.prefixes);
    this.#interest = interest;
  }
}

type CompactBody = Exclude<Body, { type: "module" | "unknown" }>;

function hasCompactForm(body: Body): body is CompactBody {
  if ("channel" in body) return body.channel.length + body.payload.length <= PUBSUB_MESSAGE_BYTES;
  return (
    body.type !== "module" && body.type !== "unknown" && !("gossip" in body && body.extensions.forgotten)
  );
}

/** Returns the NEW_ bits for the parts of the header that differ. */
function changes(old: Header, header: Header): number {
  if (old === header) return 0;
  let changed = old.offset === header.offset ? 0 : NEW_OFFSET;
  if (old.currentEpoch !== header.currentEpoch || old.configEpoch !== header.configEpoch)
    changed |= NEW_EPOCHS;
  if (old.slots !== header.slots && !bitmapsEqual(old.slots, header.slots)) changed |= NEW_SLOTS;
  const isSame =
    old.flags === header.flags &&
    old.master === header.master &&
    old.sender === header.sender &&
    old.ip === header.ip &&
    old.port === header.port &&
    old.otherPort === header.otherPort &&
    old.busPort === header.busPort;
  return isSame ? changed : changed | NEW_PROFILE;
}

const stateOf = ({ clusterOk, paused, forceAck }: Header): number =>
  (clusterOk ? 0 : CLUSTER_FAILS) | (paused ? PAUSED : 0) | (forceAck ? FORCE_ACK : 0);

function headerValues(header: Header, hostname: string, changed: number, body: CompactBody): Value[] {
  const values: Value[] = [COMPACT_TYPES.indexOf(body.type), stateOf(header) | changed];
  if ((changed & NEW_OFFSET) !== 0) values.push(header.offset);
  if ((changed & NEW_EPOCHS) !== 0) values.push(header.currentEpoch, header.configEpoch);
  if ((changed & NEW_SLOTS) !== 0) values.push(packSlots(header.slots));
  if ((changed & NEW_PROFILE) !== 0) {
    const { sender, master, ip, port, otherPort, busPort, flags } = header;
    values.push(idBytes(sender), master === null ? 0 : idBytes(master), ip.slice(0, IP_BYTES - 1));
    values.push(port, otherPort, busPort, flags, hostname.slice(0, HOSTNAME_MAX));
  }
  return values;
}

function toFrame(values: readonly Value[]): Uint8Array {
  const frame = plainBytes(packr.pack(values, RESERVE_START_SPACE + COMPACT_HEAD_BYTES));
  frame[0] = COMPACT_MARK;
  writeUint(frame, 1, 4, frame.length - COMPACT_HEAD_BYTES);
  return frame;
}
