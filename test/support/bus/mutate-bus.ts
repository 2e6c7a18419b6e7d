// Packet mutations for fuzzing the cluster bus. The inputs are real redis-server packets from
// bus-recording.txt.
import { readFileSync } from "node:fs";
import { inflateRawSync } from "node:zlib";
import { pack, unpack } from "msgpackr";
import { decodeFrame, encodeMessage } from "../../../src/cluster/bus/codec.ts";
import { Profiles } from "../../../src/cluster/bus/compact/profiles.ts";
import { CompactWriter } from "../../../src/cluster/bus/compact/writer.ts";
import type { Random } from "../random.ts";

const TYPE_AT = 12;
const COUNT_AT = 14;
const DATA_AT = 2256;
const GOSSIP_BYTES = 104;

/** Returns the packets recorded from redis-server 7.0.15. They include every packet type. */
export function recordedPackets(): readonly Buffer[] {
  const text = readFileSync(new URL("bus-recording.txt", import.meta.url), "utf8");
  const lines = text.split("\n").filter(Boolean);
  return lines.map((line) => inflateRawSync(Buffer.from(line.split(" ")[1]!, "base64")));
}

/**
 * Offset and size of each numeric header field. The fields of gossip entries are listed in `changeGossip`.
 */
const FIELDS = [
  [0, 4], [4, 4], [8, 2], [10, 2], [12, 2], [14, 2], [16, 8], [24, 8], [32, 8], [2214, 2], [2246, 2], [2248, 2], [2250, 2],
  [2252, 1], [2253, 1],
] as const; // prettier-ignore
const TEXTS = [[40, 40], [2128, 40], [2168, 46]] as const; // prettier-ignore
const WORDS = [
  "10.0.0.1,x",
  "1 2",
  "a\nvars currentEpoch 9 lastVoteEpoch 9",
  "@",
  "\xff\xfe",
  "fe80::1%eth0",
  "x".repeat(46),
  "",
];

/** Returns a random packet, usually with one mutation applied. */
export function mutate(random: Random, packets: readonly Buffer[]): Buffer {
  const packet = Buffer.from(random.pick(packets));
  const gossipCount = packet.readUInt16BE(TYPE_AT) <= 2 ? packet.readUInt16BE(COUNT_AT) : 0;
  return random.weighted<Buffer>([
    [3, () => flipBits(random, packet)],
    [3, () => setField(random, packet, random.pick(FIELDS))],
    [2, () => setText(random, packet, random.pick(TEXTS))],
    [3, () => (gossipCount === 0 ? packet : changeGossip(random, packet, gossipCount))],
    [1, () => packet.subarray(0, random.below(packet.length))],
    [1, () => Buffer.concat([packet, random.bytes(random.below(200))])],
    [1, () => Buffer.concat([packet, random.pick(packets)])],
    [1, () => withCorrectLength(Buffer.concat([packet, random.bytes(random.below(300))]))],
    [1, () => withCorrectLength(Buffer.from(packet.subarray(0, random.between(16, packet.length))))],
    [1, () => spliced(random, packet, random.pick(packets))],
    [1, () => addExtension(random, packet)],
    [1, () => random.bytes(random.below(3000))],
    [1, () => packet],
  ]);
}

const COMPACT_HEAD_BYTES = 5;
const VALUES = [
  0,
  1,
  -1,
  63,
  127,
  8191,
  8192,
  -8193,
  2 ** 31,
  2 ** 32,
  2 ** 53 - 1,
  2 ** 53,
  0.5,
  NaN,
  true,
  null,
  "",
  "x".repeat(300),
];

/** Returns one to four messages in slotmesh's compact bus format. Usually one of the messages is mutated. */
export function mutateCompact(random: Random, packets: readonly Buffer[]): Buffer {
  const writer = new CompactWriter(new Profiles());
  const frames: Buffer[] = Array.from({ length: random.between(1, 4) }, () => {
    const message = decodeFrame(random.pick(packets));
    if ("malformed" in message) throw new Error(message.malformed);
    return Buffer.from(writer.write(message) ?? []);
  });
  const changed = random.below(frames.length);
  frames[changed] = random.weighted<Buffer>([
    [5, () => changeValue(random, frames[changed]!)],
    [2, () => flipBits(random, frames[changed]!)],
    [1, () => frames[changed]!.subarray(0, random.below(frames[changed]!.length))],
    [1, () => Buffer.concat([frames[changed]!, random.bytes(random.below(20))])],
    [2, () => frames[changed]!],
  ]);
  return Buffer.concat(frames);
}

/**
 * Returns a PING that announces support for the compact format, as sent at the start of a link between
 * slotmesh nodes.
 */
export function offerCompact(random: Random, packets: readonly Buffer[]): Uint8Array {
  const message = decodeFrame(random.pick(packets.filter((packet) => packet.readUInt16BE(TYPE_AT) === 0)));
  if ("malformed" in message || !("gossip" in message.body))
    throw new Error("the recorded packet is not a heartbeat");
  const { header, body } = message;
  return encodeMessage({ header, body: { ...body, extensions: { readsCompact: true } } });
}

function changeValue(random: Random, frame: Buffer): Buffer {
  if (frame.length === 0) return frame;
  if (frame[COMPACT_HEAD_BYTES]! < 0x80) return changeBytes(random, frame);
  const values = unpack(frame.subarray(COMPACT_HEAD_BYTES)) as unknown[];
  const at = random.below(values.length);
  const value = random.pick<unknown>([...VALUES, ...WORDS, random.bytes(20), random.bytes(8), { a: 1 }, [1]]);
  values.splice(at, random.pick([0, 1, 1, 1]), ...(random.chance(0.1) ? [] : [value]));
  const array = pack(values);
  const head = Buffer.from([frame[0]!, 0, 0, 0, 0]);
  head.writeUInt32BE(random.chance(0.95) ? array.length : random.below(2 ** 32), 1);
  return Buffer.concat([head, array]);
}

/**
 * Replaces, removes or inserts a few bytes in the body of a compact frame. The body of most frame types is a
 * MessagePack array, which `changeValue` mutates. This function is for short heartbeats, whose body is plain
 * bytes.
 */
function changeBytes(random: Random, frame: Buffer): Buffer {
  const from = random.between(COMPACT_HEAD_BYTES, frame.length);
  const to = Math.min(frame.length, from + random.below(12));
  const changed = Buffer.concat([
    frame.subarray(0, from),
    random.bytes(random.below(12)),
    frame.subarray(to),
  ]);
  changed.writeUInt32BE(changed.length - COMPACT_HEAD_BYTES, 1);
  return changed;
}

/** Sets the packet's length field to its actual length. */
function withCorrectLength(packet: Buffer): Buffer {
  if (packet.length >= 8) packet.writeUInt32BE(packet.length, 4);
  return packet;
}

function flipBits(random: Random, packet: Buffer): Buffer {
  for (let n = random.between(1, 12); n > 0; n--) {
    // Most of a packet is the slot bitmap. To hit other fields more often, aim half of the flips at the
    // header fields before and after the bitmap.
    const at =
      random.chance(0.5) || packet.length < DATA_AT
        ? random.below(packet.length)
        : random.pick([random.below(80), 2128 + random.below(128)]);
    packet[at % packet.length]! ^= 1 << random.below(8);
  }
  return packet;
}

type Field = readonly [at: number, size: number];

function setField(random: Random, packet: Buffer, [at, size]: Field): Buffer {
  const values = [
    0n,
    1n,
    2n ** 31n,
    2n ** 32n - 1n,
    2n ** 32n + 4n,
    2n ** 48n,
    2n ** 53n - 1n,
    2n ** 53n,
    2n ** 63n,
    2n ** 64n - 1n,
  ];
  const value = random.chance(0.7) ? random.pick(values) : BigInt(random.below(70_000));
  for (let i = 0; i < size; i++) packet[at + i] = Number((value >> BigInt(8 * (size - 1 - i))) & 255n);
  return packet;
}

function setText(random: Random, packet: Buffer, [at, size]: Field): Buffer {
  packet.fill(0, at, at + size);
  packet.write(
    random.pick([...WORDS, "g".repeat(40), "A".repeat(40), "0".repeat(40)]).slice(0, size),
    at,
    "latin1",
  );
  return packet;
}

function changeGossip(random: Random, packet: Buffer, count: number): Buffer {
  const entry = DATA_AT + random.below(count) * GOSSIP_BYTES;
  if (random.chance(0.4)) return setText(random, packet, [entry + 48, 46]);
  if (random.chance(0.4)) {
    // Make the gossip entry describe an unknown node.
    packet.write(random.bytes(20).toString("hex"), entry, "latin1");
    return random.chance(0.5) ? packet : setText(random, packet, [entry + 48, 46]);
  }
  const field = random.pick([[40, 4], [44, 4], [94, 2], [96, 2], [98, 2], [100, 2]] as const); // prettier-ignore
  return setField(random, packet, [entry + field[0], field[1]]);
}

function spliced(random: Random, packet: Buffer, other: Buffer): Buffer {
  const from = random.below(Math.min(packet.length, other.length));
  other.copy(packet, from, from, from + random.below(400));
  return packet;
}

/** Appends an extension with a random type and a length that is sometimes wrong. */
function addExtension(random: Random, packet: Buffer): Buffer {
  const content = Buffer.from(random.pick([...WORDS, "h".repeat(300)]), "latin1");
  const extension = Buffer.alloc(8 + ((content.length + 8) & ~7));
  extension.writeUInt32BE(random.chance(0.8) ? extension.length : random.below(500), 0);
  extension.writeUInt16BE(random.pick([0, 0, 0, 1, 2, 3, 999]), 4);
  content.copy(extension, 8);
  packet.writeUInt16BE((packet.readUInt16BE(2214) + 1) & 0xffff, 2214);
  packet[2253]! |= 4;
  return withCorrectLength(Buffer.concat([packet, extension]));
}
