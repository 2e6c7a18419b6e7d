// Encodes and decodes messages in the binary format of the Redis 7 cluster bus. All integers are big-endian.
// All offsets and sizes are defined in layout.ts.
//
// Each message is sent as one frame (see frames.ts). A frame starts with the 4 bytes "RCmb" and its total
// length. A frame of a known type must have exactly the length that its contents require, or the link is
// closed. A frame of an unknown type is decoded as `unknown`, for compatibility with newer nodes.
import { BITMAP_BYTES } from "../../base/slot-bitmap.ts";
import { decodeExtensions, encodeExtensions } from "./extensions.ts";
import { readCount, readId, readText, writeCount, writeText } from "./fields.ts";
import {
  FAIL,
  GOSSIP,
  ID_BYTES,
  IP_BYTES,
  LAYOUT,
  MESSAGE_FORCE_ACK,
  MESSAGE_HAS_EXTENSIONS,
  MESSAGE_PAUSED,
  MODULE,
  PUBLISH,
  SIGNATURE,
  TYPES,
  UPDATE,
  VERSION,
} from "./layout.ts";
import { type Body, type BodyType, type BusMessage, type GossipEntry, type Header } from "./message.ts";

// --- Encoding ---

export function encodeMessage(message: BusMessage): Uint8Array {
  const { body, header } = message;
  const extensions = "gossip" in body ? encodeExtensions(body.extensions) : [];
  const bytes = new Uint8Array(LAYOUT.data + dataLength(body, extensions));
  const view = new DataView(bytes.buffer);
  bytes.set(encodeHeader(header));
  view.setUint32(LAYOUT.length, bytes.length);
  view.setUint16(LAYOUT.type, codeOf(body));
  writeBody(bytes, view, body, extensions);
  return bytes;
}

function codeOf(body: Body): number {
  return body.type === "unknown" ? body.code : (TYPES as readonly BodyType[]).indexOf(body.type);
}

/** Cache of the last encoded header. The messages of one broadcast share a header. */
let lastHeader: { readonly header: Header; readonly bytes: Uint8Array } | undefined;

function encodeHeader(header: Header): Uint8Array {
  if (lastHeader?.header === header) return lastHeader.bytes;
  const bytes = new Uint8Array(LAYOUT.data);
  writeHeader(bytes, new DataView(bytes.buffer), header);
  lastHeader = { header, bytes };
  return bytes;
}

function writeHeader(bytes: Uint8Array, view: DataView, header: Header): void {
  view.setUint32(LAYOUT.signature, SIGNATURE);
  view.setUint16(LAYOUT.version, VERSION);
  view.setUint16(LAYOUT.port, header.port);
  writeCount(view, LAYOUT.currentEpoch, header.currentEpoch);
  writeCount(view, LAYOUT.configEpoch, header.configEpoch);
  writeCount(view, LAYOUT.offset, header.offset);
  writeText(bytes, LAYOUT.sender, header.sender, ID_BYTES);
  bytes.set(header.slots, LAYOUT.slots);
  if (header.master !== null) writeText(bytes, LAYOUT.master, header.master, ID_BYTES);
  writeText(bytes, LAYOUT.ip, header.ip, IP_BYTES - 1);
  view.setUint16(LAYOUT.otherPort, header.otherPort);
  view.setUint16(LAYOUT.busPort, header.busPort);
  view.setUint16(LAYOUT.flags, header.flags);
  bytes[LAYOUT.state] = header.clusterOk ? 0 : 1;
  bytes[LAYOUT.messageFlags] =
    (header.paused ? MESSAGE_PAUSED : 0) | (header.forceAck ? MESSAGE_FORCE_ACK : 0);
}

function writeBody(bytes: Uint8Array, view: DataView, body: Body, extensions: readonly Uint8Array[]): void {
  const data = LAYOUT.data;
  switch (body.type) {
    case "ping":
    case "pong":
    case "meet":
      return writeHeartbeat(bytes, view, body.gossip, extensions);
    case "fail":
      return writeText(bytes, data + FAIL.node, body.node, ID_BYTES);
    case "update":
      writeCount(view, data + UPDATE.configEpoch, body.configEpoch);
      writeText(bytes, data + UPDATE.node, body.node, ID_BYTES);
      bytes.set(body.slots, data + UPDATE.slots);
      return;
    case "publish":
    case "publishShard":
      view.setUint16(LAYOUT.count, 1);
      view.setUint32(data + PUBLISH.channelLength, body.channel.length);
      view.setUint32(data + PUBLISH.payloadLength, body.payload.length);
      bytes.set(body.channel, data + PUBLISH.bulk);
      bytes.set(body.payload, data + PUBLISH.bulk + body.channel.length);
      return;
    case "module":
      bytes.set(body.moduleId.subarray(0, 8), data + MODULE.id);
      view.setUint32(data + MODULE.length, body.payload.length);
      bytes[data + MODULE.kind] = body.kind;
      bytes.set(body.payload, data + MODULE.bulk);
      return;
    case "authRequest":
    case "authAck":
    case "mfStart":
    case "unknown":
      return;
    case "interestRequest":
    case "interestReply":
    case "interestAdded":
    case "interestAck":
      throw new Error(`${body.type} cannot be encoded in the Redis cluster bus format`);
    default:
      body satisfies never;
  }
}

function writeHeartbeat(
  bytes: Uint8Array,
  view: DataView,
  gossip: readonly GossipEntry[],
  extensions: readonly Uint8Array[],
): void {
  view.setUint16(LAYOUT.count, gossip.length);
  let at: number = LAYOUT.data;
  for (const entry of gossip) {
    writeText(bytes, at + GOSSIP.id, entry.id, ID_BYTES);
    view.setUint32(at + GOSSIP.pingSent, entry.pingSentAtSec);
    view.setUint32(at + GOSSIP.pongReceived, entry.pongReceivedAtSec);
    writeText(bytes, at + GOSSIP.ip, entry.ip, IP_BYTES - 1);
    view.setUint16(at + GOSSIP.port, entry.port);
    view.setUint16(at + GOSSIP.busPort, entry.busPort);
    view.setUint16(at + GOSSIP.flags, entry.flags);
    view.setUint16(at + GOSSIP.otherPort, entry.otherPort);
    at += GOSSIP.bytes;
  }
  // Set the flag even if the message has no extensions, to signal that this node supports extensions.
  bytes[LAYOUT.messageFlags] = (bytes[LAYOUT.messageFlags] ?? 0) | MESSAGE_HAS_EXTENSIONS;
  view.setUint16(LAYOUT.extensions, extensions.length);
  for (const extension of extensions) {
    bytes.set(extension, at);
    at += extension.length;
  }
}

function dataLength(body: Body, extensions: readonly Uint8Array[]): number {
  switch (body.type) {
    case "ping":
    case "pong":
    case "meet":
      return body.gossip.length * GOSSIP.bytes + extensions.reduce((sum, { length }) => sum + length, 0);
    case "fail":
      return FAIL.bytes;
    case "update":
      return UPDATE.bytes;
    case "publish":
    case "publishShard":
      return PUBLISH.bulk + body.channel.length + body.payload.length;
    case "module":
      return MODULE.bulk + body.payload.length;
    default:
      return 0;
  }
}

// --- Decoding ---

/** A decoding error, with the reason. */
export interface Malformed {
  readonly malformed: string;
}

/** Decodes one whole frame. The message keeps views into `frame`. */
export function decodeFrame(frame: Uint8Array): BusMessage | Malformed {
  if (frame.length < LAYOUT.data) return { malformed: "frame shorter than its header" };
  const view = new DataView(frame.buffer, frame.byteOffset, frame.byteLength);
  const version = view.getUint16(LAYOUT.version);
  if (version !== VERSION) return { malformed: `unknown protocol version ${version}` };
  const header = readHeader(frame, view);
  if ("malformed" in header) return header;
  const body = readBody(frame, view);
  return "malformed" in body ? body : { header, body };
}

function readHeader(frame: Uint8Array, view: DataView): Header | Malformed {
  const currentEpoch = readCount(view, LAYOUT.currentEpoch);
  const configEpoch = readCount(view, LAYOUT.configEpoch);
  const offset = readCount(view, LAYOUT.offset);
  const sender = readId(frame, LAYOUT.sender);
  if (currentEpoch === undefined || configEpoch === undefined) return { malformed: "epoch out of range" };
  if (offset === undefined) return { malformed: "replication offset out of range" };
  if (sender === null) return { malformed: "invalid sender id" };
  const messageFlags = frame[LAYOUT.messageFlags] ?? 0;
  return {
    sender,
    master: readId(frame, LAYOUT.master),
    slots: frame.subarray(LAYOUT.slots, LAYOUT.slots + BITMAP_BYTES),
    currentEpoch,
    configEpoch,
    offset,
    ip: readText(frame, LAYOUT.ip, IP_BYTES),
    port: view.getUint16(LAYOUT.port),
    otherPort: view.getUint16(LAYOUT.otherPort),
    busPort: view.getUint16(LAYOUT.busPort),
    flags: view.getUint16(LAYOUT.flags),
    clusterOk: frame[LAYOUT.state] === 0,
    paused: (messageFlags & MESSAGE_PAUSED) !== 0,
    forceAck: (messageFlags & MESSAGE_FORCE_ACK) !== 0,
  };
}

function readBody(frame: Uint8Array, view: DataView): Body | Malformed {
  const code = view.getUint16(LAYOUT.type);
  const type = TYPES[code];
  switch (type) {
    case "ping":
    case "pong":
    case "meet":
      return readHeartbeat(frame, view, type);
    case "publish":
    case "publishShard":
      return readPubSubMessage(frame, view, type);
    case "module":
      return readModule(frame, view);
    case "fail": {
      if (frame.length !== LAYOUT.data + FAIL.bytes) return wrongLength(type, frame);
      const node = readId(frame, LAYOUT.data + FAIL.node);
      return node === null ? { malformed: "invalid node id in FAIL packet" } : { type, node };
    }
    case "update":
      return readUpdate(frame, view);
    case "authRequest":
    case "authAck":
    case "mfStart":
      return frame.length === LAYOUT.data ? { type } : wrongLength(type, frame);
    case undefined:
      return { type: "unknown", code };
    default:
      return type satisfies never;
  }
}

function wrongLength(type: BodyType, frame: Uint8Array): Malformed {
  return {
    malformed: `invalid ${type} packet of length ${frame.length}: the length does not match its contents`,
  };
}

function readHeartbeat(frame: Uint8Array, view: DataView, type: "ping" | "pong" | "meet"): Body | Malformed {
  const count = view.getUint16(LAYOUT.count);
  const gossipEnd = LAYOUT.data + count * GOSSIP.bytes;
  if (gossipEnd > frame.length) return wrongLength(type, frame);
  const gossip: GossipEntry[] = [];
  for (let at = LAYOUT.data; at < gossipEnd; at += GOSSIP.bytes) {
    const id = readId(frame, at + GOSSIP.id);
    if (id === null) return { malformed: "invalid node id in gossip entry" };
    gossip.push({
      id,
      pingSentAtSec: view.getUint32(at + GOSSIP.pingSent),
      pongReceivedAtSec: view.getUint32(at + GOSSIP.pongReceived),
      ip: readText(frame, at + GOSSIP.ip, IP_BYTES),
      port: view.getUint16(at + GOSSIP.port),
      otherPort: view.getUint16(at + GOSSIP.otherPort),
      busPort: view.getUint16(at + GOSSIP.busPort),
      flags: view.getUint16(at + GOSSIP.flags),
    });
  }
  const hasExtensions = ((frame[LAYOUT.messageFlags] ?? 0) & MESSAGE_HAS_EXTENSIONS) !== 0;
  const extensionCount = hasExtensions ? view.getUint16(LAYOUT.extensions) : 0;
  const extensions = decodeExtensions(frame.subarray(gossipEnd), extensionCount);
  return extensions === undefined ? wrongLength(type, frame) : { type, gossip, extensions };
}

function readPubSubMessage(
  frame: Uint8Array,
  view: DataView,
  type: "publish" | "publishShard",
): Body | Malformed {
  const bulk = LAYOUT.data + PUBLISH.bulk;
  if (frame.length < bulk) return wrongLength(type, frame);
  const channelEnd = bulk + view.getUint32(LAYOUT.data + PUBLISH.channelLength);
  const end = channelEnd + view.getUint32(LAYOUT.data + PUBLISH.payloadLength);
  if (end !== frame.length) return wrongLength(type, frame);
  return { type, channel: frame.subarray(bulk, channelEnd), payload: frame.subarray(channelEnd, end) };
}

function readModule(frame: Uint8Array, view: DataView): Body | Malformed {
  const { data } = LAYOUT;
  const bulk = data + MODULE.bulk;
  if (frame.length < bulk || bulk + view.getUint32(data + MODULE.length) !== frame.length) {
    return wrongLength("module", frame);
  }
  return {
    type: "module",
    moduleId: frame.subarray(data + MODULE.id, data + MODULE.length),
    kind: frame[data + MODULE.kind] ?? 0,
    payload: frame.subarray(bulk),
  };
}

function readUpdate(frame: Uint8Array, view: DataView): Body | Malformed {
  const { data } = LAYOUT;
  if (frame.length !== data + UPDATE.bytes) return wrongLength("update", frame);
  const configEpoch = readCount(view, data + UPDATE.configEpoch);
  const node = readId(frame, data + UPDATE.node);
  if (configEpoch === undefined) return { malformed: "epoch out of range" };
  if (node === null) return { malformed: "invalid node id in UPDATE packet" };
  const slots = frame.subarray(data + UPDATE.slots, data + UPDATE.slots + BITMAP_BYTES);
  return { type: "update", configEpoch, node, slots };
}
