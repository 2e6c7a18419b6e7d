// Encodes and decodes messages in the binary format of the Redis 7 cluster bus. All integers are big-endian.
// All offsets and sizes are defined in layout.ts.
//
// Each message is sent as one frame (see frames.ts). A frame starts with the 4 bytes "RCmb" and its total
// length. A frame of a known type must have exactly the length that its contents require, or the link is
// closed. A frame of an unknown type is decoded as `unknown`, for compatibility with newer nodes.
import {
  EXTENSION,
  EXTENSION_COMPACT,
  EXTENSION_FORGOTTEN,
  EXTENSION_HOSTNAME,
  FAIL,
  FORGOTTEN,
  GOSSIP,
  HOSTNAME_MAX,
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
import { byteText } from "../../resp/byte-text.ts";
import {
  type Body,
  type BodyType,
  type BusMessage,
  type Extensions,
  type Forgotten,
  type GossipEntry,
  type Header,
  type NodeId,
} from "./message.ts";
import { BITMAP_BYTES } from "./slot-bitmap.ts";

const TWO_TO_32 = 2 ** 32;

// --- Encoding ---

export function encodeMessage(message: BusMessage): Uint8Array {
  const { body, header } = message;
  const bytes = new Uint8Array(LAYOUT.data + dataLength(body));
  const view = new DataView(bytes.buffer);
  bytes.set(encodeHeader(header));
  view.setUint32(LAYOUT.length, bytes.length);
  view.setUint16(LAYOUT.type, codeOf(body));
  writeBody(bytes, view, body);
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

function writeBody(bytes: Uint8Array, view: DataView, body: Body): void {
  const data = LAYOUT.data;
  switch (body.type) {
    case "ping":
    case "pong":
    case "meet":
      return writeHeartbeat(bytes, view, body.gossip, body.extensions);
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
  extensions: Extensions,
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
  const { hostname, forgotten = [], readsCompact } = extensions;
  const count = (hostname === undefined ? 0 : 1) + forgotten.length + (readsCompact ? 1 : 0);
  view.setUint16(LAYOUT.extensions, count);
  if (hostname !== undefined) {
    view.setUint32(at + EXTENSION.length, hostnameLength(hostname));
    view.setUint16(at + EXTENSION.type, EXTENSION_HOSTNAME);
    writeText(bytes, at + EXTENSION.head, hostname, HOSTNAME_MAX);
    at += hostnameLength(hostname);
  }
  for (const { id, forSec } of forgotten) {
    view.setUint32(at + EXTENSION.length, FORGOTTEN.bytes);
    view.setUint16(at + EXTENSION.type, EXTENSION_FORGOTTEN);
    writeText(bytes, at + FORGOTTEN.id, id, ID_BYTES);
    writeCount(view, at + FORGOTTEN.forSec, forSec);
    at += FORGOTTEN.bytes;
  }
  if (readsCompact) {
    view.setUint32(at + EXTENSION.length, EXTENSION.head);
    view.setUint16(at + EXTENSION.type, EXTENSION_COMPACT);
  }
}

function extensionsLength({ hostname, forgotten = [], readsCompact }: Extensions): number {
  const hostnameBytes = hostname === undefined ? 0 : hostnameLength(hostname);
  return hostnameBytes + forgotten.length * FORGOTTEN.bytes + (readsCompact ? EXTENSION.head : 0);
}

function dataLength(body: Body): number {
  switch (body.type) {
    case "ping":
    case "pong":
    case "meet":
      return body.gossip.length * GOSSIP.bytes + extensionsLength(body.extensions);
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

/** Returns the length of a hostname extension: its header and the NUL-terminated text, padded to 8 bytes. */
function hostnameLength(hostname: string): number {
  return EXTENSION.head + ((Math.min(hostname.length, HOSTNAME_MAX) + 1 + 7) & ~7);
}

/** Writes a non-negative safe integer as 64 bits. */
function writeCount(view: DataView, at: number, count: number): void {
  view.setUint32(at, Math.floor(count / TWO_TO_32));
  view.setUint32(at + 4, count >>> 0);
}

/** Writes at most `maxLength` ASCII characters. The rest of the field stays zero. */
function writeText(bytes: Uint8Array, at: number, text: string, maxLength: number): void {
  const length = Math.min(text.length, maxLength);
  for (let i = 0; i < length; i++) bytes[at + i] = text.charCodeAt(i);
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
  const extensions = readExtensions(frame, view, gossipEnd, extensionCount);
  return extensions === undefined ? wrongLength(type, frame) : { type, gossip, extensions };
}

/**
 * Reads the extensions, skipping unknown types. Returns undefined unless they end exactly at the end of the
 * frame.
 */
function readExtensions(
  frame: Uint8Array,
  view: DataView,
  from: number,
  count: number,
): Extensions | undefined {
  let at = from;
  let hostname = "";
  let readsCompact = false;
  const forgotten: Forgotten[] = [];
  for (let i = 0; i < count; i++) {
    if (at + EXTENSION.head > frame.length) return undefined;
    const length = view.getUint32(at + EXTENSION.length);
    if (length < EXTENSION.head || at + length > frame.length) return undefined;
    const type = view.getUint16(at + EXTENSION.type);
    if (type === EXTENSION_HOSTNAME) hostname = readText(frame, at + EXTENSION.head, length - EXTENSION.head);
    if (type === EXTENSION_COMPACT) readsCompact = true;
    if (type === EXTENSION_FORGOTTEN && length === FORGOTTEN.bytes) {
      const id = readId(frame, at + FORGOTTEN.id);
      const forSec = readCount(view, at + FORGOTTEN.forSec);
      if (id !== null && forSec !== undefined) forgotten.push({ id, forSec });
    }
    at += length;
  }
  if (at !== frame.length) return undefined;
  return {
    ...(hostname === "" ? {} : { hostname }),
    ...(forgotten.length === 0 ? {} : { forgotten }),
    ...(readsCompact ? { readsCompact } : {}),
  };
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

/** Reads an unsigned 64-bit integer. Returns undefined if it is not a safe integer. */
function readCount(view: DataView, at: number): number | undefined {
  const value = view.getUint32(at) * TWO_TO_32 + view.getUint32(at + 4);
  return Number.isSafeInteger(value) ? value : undefined;
}

/**
 * Reads a node id of 40 lower-case hex digits. Returns null for anything else, including a field of NUL
 * bytes, which means "no node".
 */
function readId(frame: Uint8Array, at: number): NodeId | null {
  for (let i = 0; i < ID_BYTES; i++) {
    const code = frame[at + i] ?? 0;
    const isHex = (code >= 48 && code <= 57) || (code >= 97 && code <= 102);
    if (!isHex) return null;
  }
  return byteText(frame, at, at + ID_BYTES);
}

/**
 * Reads one character per byte, up to the first NUL. The text is validated later (see
 * ../packet-validation.ts).
 */
function readText(frame: Uint8Array, at: number, maxLength: number): string {
  let length = 0;
  while (length < maxLength && (frame[at + length] ?? 0) !== 0) length++;
  return length === 0 ? "" : byteText(frame, at, at + length);
}
