// Tests the encoding and decoding of cluster bus messages in Redis's binary format. A frame is one encoded
// message.
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { emptyBitmap } from "../../../../src/base/slot-bitmap.ts";
import { decodeFrame, encodeMessage } from "../../../../src/cluster/bus/codec.ts";
import { FrameDecoder } from "../../../../src/cluster/bus/frames.ts";
import type { Body, BusMessage, GossipEntry, Header } from "../../../../src/cluster/bus/message.ts";
import { body, header, message } from "../../../support/bus/bus-messages.ts";
import { feed } from "../../../support/bus/frames.ts";
import { repetitions } from "../../../support/repetitions.ts";

const HEADER: Header = {
  sender: "a".repeat(40),
  master: null,
  slots: emptyBitmap(),
  currentEpoch: 1,
  configEpoch: 2,
  offset: 3,
  ip: "",
  port: 7000,
  otherPort: 0,
  busPort: 17_000,
  flags: 1,
  clusterOk: true,
  paused: false,
  forceAck: false,
};

const GOSSIP: GossipEntry = {
  id: "b".repeat(40),
  pingSentAtSec: 1,
  pongReceivedAtSec: 2,
  ip: "10.0.0.1",
  port: 7001,
  otherPort: 0,
  busPort: 17_001,
  flags: 1,
};

const encode = (body_: Body): Uint8Array => encodeMessage({ header: HEADER, body: body_ });
const ping = (gossip: readonly GossipEntry[]): Uint8Array => encode({ type: "ping", gossip, extensions: {} });

test("any message survives encoding and decoding", async () => {
  await fc.assert(
    fc.property(message, (original) => {
      const { messages, malformed } = feed(new FrameDecoder(), encodeMessage(original));
      expect(malformed).toBeUndefined();
      expect(messages).toEqual([original]);
    }),
    { numRuns: repetitions(80, 300) },
  );
});

test("messages decode the same however the stream is split", async () => {
  await fc.assert(
    fc.property(
      fc.array(message, { minLength: 1, maxLength: 3 }),
      fc.array(fc.integer({ min: 1, max: 5000 }), { minLength: 1, maxLength: 20 }),
      (originals, cuts) => {
        const stream = Buffer.concat(originals.map(encodeMessage));
        const decoder = new FrameDecoder();
        const seen: BusMessage[] = [];
        for (let at = 0, n = 0; at < stream.length; n++) {
          const size = cuts[n % cuts.length] ?? 1;
          seen.push(...feed(decoder, stream.subarray(at, at + size)).messages);
          at += size;
        }
        expect(seen).toEqual(originals);
        expect(decoder.pendingBytes).toBe(0);
      },
    ),
    { numRuns: 60 },
  );
});

test("a stream is decoded byte by byte", () => {
  const stream = Buffer.concat([ping([GOSSIP]), encode({ type: "fail", node: "c".repeat(40) })]);
  const decoder = new FrameDecoder();
  const types: string[] = [];
  for (const byte of stream) {
    types.push(...feed(decoder, Uint8Array.of(byte)).messages.map((seen) => seen.body.type));
  }
  expect(types).toEqual(["ping", "fail"]);
});

test("random bytes are reported as malformed, never throw, and stop further decoding", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 8, maxLength: 6000 }), (garbage) => {
      fc.pre(Buffer.from(garbage.subarray(0, 4)).toString("latin1") !== "RCmb");
      const decoder = new FrameDecoder();
      expect(feed(decoder, garbage).malformed).toBeDefined();
      expect(feed(decoder, ping([])).messages).toEqual([]);
    }),
  );
});

test("a corrupted frame never makes the decoder throw", async () => {
  const changes = fc.array(fc.tuple(fc.nat(4500), fc.nat(255)), { minLength: 1, maxLength: 12 });
  await fc.assert(
    fc.property(message, changes, (original, edits) => {
      const frame = encodeMessage(original);
      for (const [at, value] of edits) if (at < frame.length) frame[at] = value;
      const decoded = decodeFrame(frame);
      expect("malformed" in decoded || decoded.header.sender.length === 40).toBe(true);
    }),
    { numRuns: repetitions(100, 500) },
  );
});

describe("frame sizes match Redis 7", () => {
  test.each([
    ["authRequest", encode({ type: "authRequest" }), 2256],
    ["fail", encode({ type: "fail", node: "c".repeat(40) }), 2296],
    ["update", encode({ type: "update", node: "c".repeat(40), configEpoch: 1, slots: emptyBitmap() }), 4352],
    ["ping with three entries", ping([GOSSIP, GOSSIP, GOSSIP]), 2568],
    ["publish", encode({ type: "publish", channel: new Uint8Array(3), payload: new Uint8Array(5) }), 2272],
    [
      "hostname of 11 characters",
      encode({ type: "pong", gossip: [], extensions: { hostname: "hello.world" } }),
      2280,
    ],
  ])("%s", (_, frame, length) => {
    expect(frame.length).toBe(length);
    expect(new DataView(frame.buffer).getUint32(4)).toBe(length);
  });
});

describe("the decoder rejects", () => {
  const changed = (frame: Uint8Array, change: (view: DataView, frame: Uint8Array) => void): Uint8Array => {
    change(new DataView(frame.buffer), frame);
    return frame;
  };
  const TYPE = 12;
  const COUNT = 14;
  const LENGTH = 4;
  test.each<[string, Uint8Array]>([
    ["a wrong signature", changed(ping([]), (view) => view.setUint32(0, 0x52436d63))],
    ["a wrong version", changed(ping([]), (view) => view.setUint16(8, 2))],
    ["a length shorter than the header", changed(ping([]), (view) => view.setUint32(LENGTH, 100))],
    ["a length above the limit", changed(ping([]), (view) => view.setUint32(LENGTH, 0xffffffff))],
    ["a gossip count that is too high", changed(ping([GOSSIP]), (view) => view.setUint16(COUNT, 2))],
    ["a gossip count that is too low", changed(ping([GOSSIP]), (view) => view.setUint16(COUNT, 0))],
    ["a FAIL without a node ID", changed(encode({ type: "fail", node: "" }), () => undefined)],
    ["a FAIL with the length of a PING", changed(ping([]), (view) => view.setUint16(TYPE, 3))],
    ["a truncated UPDATE", changed(ping([GOSSIP]), (view) => view.setUint16(TYPE, 7))],
    ["an invalid sender ID", changed(ping([]), (_, frame) => frame.fill(0, 40, 80))],
    ["an epoch above 2^53", changed(ping([]), (_, frame) => frame.fill(255, 16, 24))],
  ])("%s", (_, frame) => {
    const { messages, malformed } = feed(new FrameDecoder(), frame);
    expect(messages).toEqual([]);
    expect(malformed).toBeString();
  });

  test("an extension whose length is zero, too short or past the end of the frame", () => {
    for (const length of [0, 7, 4000]) {
      const frame = encode({ type: "ping", gossip: [], extensions: { hostname: "a" } });
      new DataView(frame.buffer).setUint32(2256, length);
      expect(feed(new FrameDecoder(), frame).malformed).toBeString();
    }
  });
});

test("messages before malformed data are delivered, and later ones are not", () => {
  const stream = Buffer.concat([ping([]), Buffer.from("nonsense".repeat(400)), ping([])]);
  const { messages, malformed } = feed(new FrameDecoder(), stream);
  expect(messages.length).toBe(1);
  expect(malformed).toBe("Bad message length or signature received from Cluster bus: bad signature");
});

test("unknown extension types are skipped", () => {
  const named = encode({ type: "ping", gossip: [GOSSIP], extensions: { hostname: "host.example" } });
  const extra = new Uint8Array(48);
  const view = new DataView(extra.buffer);
  view.setUint32(0, 48);
  view.setUint16(4, 3); // shard-id
  const gossipEnd = 2256 + 104;
  const frame = Buffer.concat([named.subarray(0, gossipEnd), extra, named.subarray(gossipEnd)]);
  frame.writeUInt32BE(frame.length, 4);
  frame.writeUInt16BE(2, 2214);
  const { messages, malformed } = feed(new FrameDecoder(), frame);
  expect(malformed).toBeUndefined();
  expect(messages[0]?.body).toMatchObject({ extensions: { hostname: "host.example" } });
});

test("messages that share a header object encode the same as with separate headers", async () => {
  await fc.assert(
    fc.property(header, fc.array(body, { minLength: 2, maxLength: 4 }), (shared, bodies) => {
      const frames = bodies.map((one) => encodeMessage({ header: shared, body: one }));
      const apart = bodies.map((one) => encodeMessage({ header: { ...shared }, body: one }));
      for (const [i, frame] of frames.entries()) expect(Buffer.compare(frame, apart[i]!)).toBe(0);
    }),
    { numRuns: 100 },
  );
});

test("the forgotten-node extension has the layout of Redis 7.2", () => {
  const extensions = { hostname: "a", forgotten: [{ id: "ab".repeat(20), forSec: 59 }] };
  const frame = encode({ type: "ping", gossip: [], extensions });
  const extension = Buffer.from(frame.subarray(2256 + 16));
  expect(extension.toString("latin1", 8, 48)).toBe("ab".repeat(20));
  expect([extension.readUInt32BE(0), extension.readUInt16BE(4), extension.readBigUInt64BE(48)]).toEqual([
    56,
    2,
    59n,
  ]);
  expect(feed(new FrameDecoder(), frame).messages[0]?.body).toMatchObject({ extensions });
});
