// Decodes compact frames, slotmesh's own cluster bus format (see frame.ts), into messages. writer.ts is the
// encoder. A frame omits the header fields that are unchanged since the previous frame, so each connection
// (link) has its own reader, which remembers those fields.
import { Buffer } from "node:buffer";
import { Unpackr } from "msgpackr/unpack";
import type { SlotBitmap } from "../../../base/slot-bitmap.ts";
import { intern } from "../../interning.ts";
import type { Malformed } from "../codec.ts";
import { type Interest, isTable, type SubscriptionKey } from "../interest.ts";
import { HOSTNAME_MAX, ID_BYTES, IP_BYTES } from "../layout.ts";
import type { Body, BusMessage, Extensions, Header, NodeId } from "../message.ts";
import {
  CLUSTER_FAILS,
  COMPACT_TYPES,
  FORCE_ACK,
  isFlatArray,
  NEW_EPOCHS,
  NEW_OFFSET,
  NEW_PROFILE,
  NEW_SLOTS,
  PAUSED,
} from "./frame.ts";
import { GossipReader } from "./gossip.ts";
import type { Profiles } from "./profiles.ts";
import { unpackSlots } from "./slots.ts";

const unpackr = new Unpackr({ useRecords: false });

/**
 * Cursor over the decoded array elements of a frame. Each method consumes one value, and throws if the value
 * has the wrong type or is out of range.
 */
class Values {
  #at = 0;

  constructor(private readonly values: readonly unknown[]) {}

  get isAtEnd(): boolean {
    return this.#at === this.values.length;
  }

  integer(min: number, max: number): number {
    const value = this.values[this.#at++];
    if (Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max)
      return value as number;
    throw new Error(`a value that is not an integer from ${min} to ${max}`);
  }

  count(): number {
    return this.integer(0, Number.MAX_SAFE_INTEGER);
  }

  port(): number {
    return this.integer(0, 65_535);
  }

  text(max: number): string {
    const value = this.values[this.#at++];
    if (typeof value === "string" && value.length <= max) return value;
    throw new Error(`a value that is not a string of at most ${max} characters`);
  }

  /**
   * Reads a byte string. The result is a view into the link's reusable buffer, so the caller must copy any
   * bytes that it keeps.
   */
  bytes(): Uint8Array {
    const value = this.values[this.#at++];
    if (value instanceof Uint8Array) return value;
    throw new Error("a value that is not a byte string");
  }

  buffer(): Buffer {
    const bytes = this.bytes();
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  id(): NodeId {
    const bytes = this.buffer();
    if (bytes.length !== ID_BYTES / 2) throw new Error("an invalid node id");
    return intern(bytes.toString("hex"));
  }

  /** Reads a subscription key: a channel hash or a pattern prefix. */
  key(): SubscriptionKey {
    return typeof this.values[this.#at] === "number" ? this.integer(0, 0xffff_ffff) : this.bytes().slice();
  }

  /**
   * Consumes the next value and returns true if it is 0, the placeholder for an absent or unchanged value.
   */
  takeZero(): boolean {
    if (this.values[this.#at] !== 0) return false;
    this.#at++;
    return true;
  }

  slots(): SlotBitmap {
    const slots = unpackSlots(this.bytes().slice());
    if (slots === undefined) throw new Error("an invalid slot set");
    return slots;
  }
}

export class CompactReader {
  #header: Header | undefined;
  /** The header bits that the next frame will have if its header equals `#header`. */
  #bits = 0;
  #extensions: Extensions = { readsCompact: true };
  readonly #gossip: GossipReader;
  #interest: Interest | undefined;

  /** @param profiles the table shared by all links of this node */
  constructor(profiles: Profiles) {
    this.#gossip = new GossipReader(profiles);
  }

  /** True once a compact frame has been received. A peer that sends compact frames can also read them. */
  get hasRead(): boolean {
    return this.#header !== undefined;
  }

  /**
   * Decodes the frame contents in bytes [from, to). Never throws. After a `malformed` result, the link must
   * be closed.
   */
  read(bytes: Uint8Array, from: number, to: number): BusMessage | Malformed {
    try {
      if (!isFlatArray(bytes, from, to))
        throw new Error("contents that are not an array of integers and strings");
      const values = new Values(unpackr.unpack(bytes, { start: from, end: to }));
      const type = COMPACT_TYPES[values.integer(0, COMPACT_TYPES.length - 1)]!;
      const header = this.#readHeader(values);
      const body = this.#readBody(values, type);
      if (!values.isAtEnd) throw new Error("unexpected trailing values");
      return { header, body };
    } catch (problem) {
      return {
        malformed: `a compact frame with ${problem instanceof Error ? problem.message : "invalid data"}`,
      };
    }
  }

  #setHeader(rest: Omit<Header, "clusterOk" | "paused" | "forceAck">, bits: number): Header {
    this.#bits = bits & (CLUSTER_FAILS | PAUSED | FORCE_ACK);
    const state = {
      clusterOk: (bits & CLUSTER_FAILS) === 0,
      paused: (bits & PAUSED) !== 0,
      forceAck: (bits & FORCE_ACK) !== 0,
    };
    this.#header = { ...rest, ...state };
    return this.#header;
  }

  #readHeader(values: Values): Header {
    const bits = values.integer(0, 127);
    const old = this.#header;
    if (old !== undefined && bits === this.#bits) return old;
    const offset = (bits & NEW_OFFSET) === 0 ? old?.offset : values.count();
    const areEpochsNew = (bits & NEW_EPOCHS) !== 0;
    const currentEpoch = areEpochsNew ? values.count() : old?.currentEpoch;
    const configEpoch = areEpochsNew ? values.count() : old?.configEpoch;
    const slots = (bits & NEW_SLOTS) === 0 ? old?.slots : values.slots();
    const profile = (bits & NEW_PROFILE) === 0 ? old : this.#readProfile(values);
    if (
      profile === undefined ||
      slots === undefined ||
      offset === undefined ||
      currentEpoch === undefined ||
      configEpoch === undefined
    )
      throw new Error("an incomplete header");
    const { sender, master, ip, port, otherPort, busPort, flags } = profile;
    const fields = { slots, currentEpoch, configEpoch, offset };
    return this.#setHeader({ sender, master, ip, port, otherPort, busPort, flags, ...fields }, bits);
  }

  #readProfile(
    values: Values,
  ): Pick<Header, "sender" | "master" | "ip" | "port" | "otherPort" | "busPort" | "flags"> {
    const profile = {
      sender: values.id(),
      master: values.takeZero() ? null : values.id(),
      ip: values.text(IP_BYTES - 1),
      port: values.port(),
      otherPort: values.port(),
      busPort: values.port(),
      flags: values.port(),
    };
    const hostname = values.text(HOSTNAME_MAX);
    this.#extensions = { readsCompact: true, ...(hostname === "" ? {} : { hostname }) };
    return profile;
  }

  #readBody(values: Values, type: (typeof COMPACT_TYPES)[number]): Body {
    switch (type) {
      case "ping":
      case "pong":
      case "meet": {
        const bytes = values.bytes();
        return { type, gossip: this.#gossip.read(bytes, 0, bytes.length), extensions: this.#extensions };
      }
      case "publish":
      case "publishShard":
        return { type, channel: values.bytes().slice(), payload: values.bytes().slice() };
      case "fail":
        return { type, node: values.id() };
      case "update":
        return { type, node: values.id(), configEpoch: values.count(), slots: values.slots() };
      case "authRequest":
      case "authAck":
      case "mfStart":
        return { type };
      case "interestRequest":
        return { type, askedAtMs: values.count() };
      case "interestReply":
        return { type, askedAtMs: values.count(), interest: this.#readInterest(values) };
      case "interestAdded":
        return { type, number: values.count(), key: values.key() };
      case "interestAck":
        return { type, number: values.count() };
      case "module":
        throw new Error("a message type that has no compact form");
      default:
        return type satisfies never;
    }
  }

  #readInterest(values: Values): Interest {
    if (!values.takeZero()) {
      const table = values.bytes().slice();
      if (!isTable(table)) throw new Error("an invalid channel filter");
      const prefixes: Uint8Array[] = [];
      while (!values.isAtEnd) prefixes.push(values.bytes().slice());
      this.#interest = { table, prefixes };
    }
    if (this.#interest === undefined) throw new Error("a reference to subscriptions that were never sent");
    return this.#interest;
  }
}
