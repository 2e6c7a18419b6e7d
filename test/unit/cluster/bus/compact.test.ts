// Tests compact frames, the delta-encoded cluster bus format between slotmesh nodes. Every message must
// decode correctly regardless of earlier messages, and unchanged data must not be resent. A peer that does
// not support compact frames must never receive them.
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { pack } from "msgpackr/pack";
import { addRanges, emptyBitmap } from "../../../../src/base/slot-bitmap.ts";
import { encodeMessage } from "../../../../src/cluster/bus/codec.ts";
import { isFlatArray } from "../../../../src/cluster/bus/compact/frame.ts";
import { packSlots, unpackSlots } from "../../../../src/cluster/bus/compact/slots.ts";
import { FrameDecoder } from "../../../../src/cluster/bus/frames.ts";
import { buildInterest } from "../../../../src/cluster/bus/interest.ts";
import { LinkCodec, SharedCodec } from "../../../../src/cluster/bus/link-codec.ts";
import type { Body, BusMessage, GossipEntry, Header } from "../../../../src/cluster/bus/message.ts";
import { message } from "../../../support/bus/bus-messages.ts";
import { feed } from "../../../support/bus/frames.ts";
import { repetitions } from "../../../support/repetitions.ts";

const COMPACT = 0xc6;

const SLOTS = emptyBitmap();
addRanges(SLOTS, [{ start: 0, end: 5460 }]);

const HEADER: Header = {
  sender: "a".repeat(40),
  master: null,
  slots: SLOTS,
  currentEpoch: 6,
  configEpoch: 2,
  offset: 12_345,
  ip: "",
  port: 7000,
  otherPort: 0,
  busPort: 17_000,
  flags: 17,
  clusterOk: true,
  paused: false,
  forceAck: false,
};

const gossipOf = (count: number): GossipEntry[] =>
  Array.from({ length: count }, (_, i) => ({
    id: (i + 1).toString(16).padStart(40, "0"),
    pingSentAtSec: 0,
    pongReceivedAtSec: 1_700_000_000 + (i % 7),
    ip: `10.0.0.${i}`,
    port: 7000 + i,
    otherPort: 0,
    busPort: 17_000 + i,
    flags: 1,
  }));

const heartbeat = (type: "ping" | "pong" | "meet", gossip: readonly GossipEntry[] = []): BusMessage => ({
  header: HEADER,
  body: { type, gossip, extensions: {} },
});

/** The codecs at both ends of a link. `caller` opened the connection. */
class LinkPair {
  readonly caller: LinkCodec;
  readonly called: LinkCodec;

  constructor(callerSupportsCompact = true, calledSupportsCompact = true) {
    this.caller = new LinkCodec(new SharedCodec(callerSupportsCompact), true);
    this.called = new LinkCodec(new SharedCodec(calledSupportsCompact), false);
  }

  /**
   * Sends a message and checks that it arrives unchanged, apart from the offer to use compact frames. Returns
   * the encoded frame.
   */
  send(from: LinkCodec, sent: BusMessage, isKnown = true): Uint8Array {
    const frame = from.encode(sent, isKnown);
    const to = from === this.caller ? this.called : this.caller;
    to.frames.add(frame);
    const received = to.next();
    if (received === undefined || "malformed" in received)
      throw new Error(received?.malformed ?? "no message was decoded");
    expect(withoutOffer(received)).toEqual(sent);
    expect(to.next()).toBeUndefined();
    return frame;
  }

  /** Exchanges a PING and a PONG, which negotiates the format. */
  negotiate(): this {
    this.send(this.caller, heartbeat("ping"));
    this.send(this.called, heartbeat("pong"));
    return this;
  }
}

function withoutOffer({ header, body }: BusMessage): BusMessage {
  if (!("gossip" in body)) return { header, body };
  const { readsCompact: _, ...extensions } = body.extensions;
  return { header, body: { ...body, extensions } };
}

test("any sequence of messages survives encoding and decoding in both directions", async () => {
  const sent = fc.array(fc.tuple(fc.boolean(), message), { minLength: 1, maxLength: 12 });
  await fc.assert(
    fc.property(sent, (messages) => {
      const ends = new LinkPair().negotiate();
      for (const [isCaller, one] of messages) ends.send(isCaller ? ends.caller : ends.called, one);
    }),
    { numRuns: repetitions(40, 200) },
  );
});

test("subscription messages round-trip, are not resent in full, and never go to a peer without compact frames", () => {
  const interest = buildInterest(2, [1, 0xffff_ffff, Buffer.from("news."), Buffer.from("")])!;
  const bodies: readonly Body[] = [
    { type: "interestRequest", askedAtMs: 1_700_000_000_000 },
    { type: "interestReply", askedAtMs: 1, interest },
    { type: "interestReply", askedAtMs: 2, interest },
    { type: "interestAdded", number: 3, key: 0 },
    { type: "interestAdded", number: 4, key: Buffer.from("new") },
    { type: "interestAck", number: 4 },
  ];
  const ends = new LinkPair().negotiate();
  const lengths = bodies.map((body) => ends.send(ends.called, { header: HEADER, body }).length);
  expect(lengths[1]).toBeGreaterThan(64);
  expect(lengths[2]).toBeLessThan(16);
  const unsupported = new LinkPair(true, false);
  for (const body of bodies) expect(unsupported.called.encode({ header: HEADER, body }, true).length).toBe(0);
});

test("overlong strings are truncated as in Redis's format, and the link stays open", () => {
  const ends = new LinkPair().negotiate();
  const long = "x".repeat(300);
  const [entry] = gossipOf(1);
  const sent: BusMessage = {
    header: { ...HEADER, ip: long },
    body: {
      type: "ping",
      gossip: [{ ...entry!, ip: long }],
      extensions: { hostname: long, readsCompact: true },
    },
  };
  const { messages } = feed(ends.called.frames, ends.caller.encode(sent, true));
  expect(messages).toEqual(feed(new FrameDecoder(), encodeMessage(sent)).messages);
  expect(messages.length).toBe(1);
});

describe("format negotiation", () => {
  const isCompact = (frame: Uint8Array): boolean => frame[0] === COMPACT;

  test("two nodes that support compact frames use them from the first PONG on", () => {
    const ends = new LinkPair();
    expect(isCompact(ends.send(ends.caller, heartbeat("ping")))).toBe(false);
    expect(isCompact(ends.send(ends.called, heartbeat("pong")))).toBe(true);
    expect(isCompact(ends.send(ends.caller, heartbeat("ping")))).toBe(true);
  });

  test.each([
    [true, false],
    [false, true],
    [false, false],
  ])(
    "Redis's format is used if the caller's support is %p and the peer's is %p",
    (callerSupportsCompact, calledSupportsCompact) => {
      const ends = new LinkPair(callerSupportsCompact, calledSupportsCompact);
      for (let n = 0; n < 3; n++) {
        expect(isCompact(ends.send(ends.caller, heartbeat("ping")))).toBe(false);
        expect(isCompact(ends.send(ends.called, heartbeat("pong")))).toBe(false);
      }
    },
  );

  test("a redis-server gets only one offer per link, because it logs each unknown extension", () => {
    const ends = new LinkPair(true, false);
    const lengths = [1, 2, 3].map(() => ends.send(ends.caller, heartbeat("ping")).length);
    expect(lengths).toEqual([2264, 2256, 2256]);
  });

  test("an unknown peer gets replies in Redis's format until it is known", () => {
    const ends = new LinkPair();
    ends.send(ends.caller, heartbeat("meet"), false);
    expect(isCompact(ends.send(ends.called, heartbeat("pong"), false))).toBe(false);
    expect(isCompact(ends.send(ends.called, heartbeat("pong"), true))).toBe(true);
  });

  test("a compact frame without prior negotiation is malformed", () => {
    const ends = new LinkPair().negotiate();
    const frame = ends.caller.encode(heartbeat("ping"), true);
    const unnegotiated = new LinkCodec(new SharedCodec(true), false);
    expect(feed(unnegotiated.frames, frame).malformed).toBe(
      "Bad message length or signature received from Cluster bus: bad signature",
    );
  });
});

describe("unchanged data is not resent", () => {
  const bytesOf = (ends: LinkPair, sent: BusMessage): number => ends.send(ends.caller, sent).length;

  test("in a repeated heartbeat with ten gossip entries", () => {
    const ends = new LinkPair().negotiate();
    const gossip = gossipOf(10);
    expect(bytesOf(ends, heartbeat("ping", gossip))).toBeGreaterThan(400);
    expect(bytesOf(ends, heartbeat("ping", gossip))).toBe(40);
  });

  test("when only one node's flags have changed", () => {
    const ends = new LinkPair().negotiate();
    const gossip = gossipOf(10);
    bytesOf(ends, heartbeat("ping", gossip));
    const changed = gossip.with(3, { ...gossip[3]!, flags: 5 });
    expect(bytesOf(ends, heartbeat("ping", changed))).toBeLessThan(80);
  });

  test("in a Pub/Sub message, whose frame is shared by all links", () => {
    const [some, others] = [new LinkPair().negotiate(), new LinkPair().negotiate()];
    for (const ends of [some, others]) bytesOf(ends, heartbeat("ping"));
    const publication: BusMessage = {
      header: { ...HEADER, offset: 99_999 },
      body: { type: "publish", channel: Uint8Array.of(1, 2, 3), payload: Uint8Array.of(4, 5, 6, 7) },
    };
    const frame = some.send(some.caller, publication);
    expect(frame.length).toBeLessThan(7 + 20);
    expect(others.send(others.caller, publication)).toBe(frame);
  });
});

test("slots are encoded as ranges or as a bitmap, whichever is smaller", async () => {
  expect(packSlots(SLOTS).length).toBe(4);
  expect(packSlots(emptyBitmap()).length).toBe(0);
  const scattered = emptyBitmap().fill(0b0101_0101);
  expect(packSlots(scattered)).toBe(scattered);
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 2048, maxLength: 2048 }), fc.nat(2048), (bits, from) => {
      bits.fill(0, from);
      expect(unpackSlots(packSlots(bits))).toEqual(bits);
    }),
  );
});

test.each([
  ["a range that ends before it starts", [0, 9, 0, 8]],
  ["a slot out of range", [0, 1, 64, 0]],
  ["overlapping ranges", [0, 1, 0, 5, 0, 5, 0, 6]],
  ["a truncated range", [0, 1]],
])("an invalid slot set is rejected: %s", (_, bytes) => {
  expect(unpackSlots(Uint8Array.from(bytes))).toBeUndefined();
});

describe("the check that lets only flat arrays reach msgpackr rejects", () => {
  test.each<[string, unknown]>([
    ["an object", { __proto__: null, a: 1 }],
    ["a nested object", [1, { a: 1 }]],
    ["a nested array", [1, [2]]],
    ["a date", [new Date(0)]],
    ["a boolean", [true]],
    ["nothing", [null]],
    ["a bare number", 7],
  ])("%s", (_, value) => {
    const bytes = pack(value);
    expect(isFlatArray(bytes, 0, bytes.length)).toBe(false);
  });

  test.each([
    ["a record's definition", [0x91, 0xd4, 0x72, 0x40, 0x91, 0xa1, 0x61, 0x01]],
    ["an error", [0x91, 0xd4, 0x65, 0x00, 0x92, 0xa1, 0x61, 0xa1, 0x62]],
    ["a regular expression", [0x91, 0xd4, 0x78, 0x00, 0x92, 0xa1, 0x61, 0xa0]],
    ["an array count that is too high", [0xdc, 0xff, 0xff, 0x01]],
    ["an array count that is too low", [0x91, 0x01, 0x01]],
    ["a byte string that extends past the end", [0x91, 0xc6, 0xff, 0xff, 0xff, 0xff, 0x01]],
    ["empty input", []],
  ])("%s", (_, bytes) => {
    expect(isFlatArray(Uint8Array.from(bytes), 0, bytes.length)).toBe(false);
  });
});

test("an array with arbitrary values is either decoded or reported as malformed", async () => {
  const value = fc.oneof(
    fc.integer({ min: -9, max: 130 }),
    fc.double(),
    fc.string(),
    fc.constantFrom(0, Buffer.alloc(20), Buffer.alloc(28)),
    fc.uint8Array({ maxLength: 40 }),
  );
  const types: Body["type"][] = [];
  await fc.assert(
    fc.property(fc.nat(11), fc.nat(127), fc.array(value, { maxLength: 14 }), (type, marks, rest) => {
      const ends = new LinkPair().negotiate();
      ends.send(ends.caller, heartbeat("ping", gossipOf(9)));
      const array = pack([type, marks, ...rest]);
      const head = Uint8Array.of(COMPACT, 0, 0, array.length >> 8, array.length & 255);
      const { messages, malformed } = feed(ends.called.frames, Buffer.concat([head, array]));
      expect(messages.length).toBe(malformed === undefined ? 1 : 0);
      for (const { body } of messages) types.push(body.type);
    }),
    { numRuns: 6000 },
  );
  expect(new Set(types).size).toBeGreaterThan(2);
});
