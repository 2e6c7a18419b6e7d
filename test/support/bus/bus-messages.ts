// fast-check generators for arbitrary cluster bus messages, for property-based tests.
import * as fc from "fast-check";
import type { Body, BusMessage, GossipEntry, Header } from "../../../src/cluster/bus/message.ts";

export const id = fc.string({ unit: fc.constantFrom(..."0123456789abcdef"), minLength: 40, maxLength: 40 });
const u16 = fc.nat(65_535);
const count = fc.nat(Number.MAX_SAFE_INTEGER);
const ip = fc.oneof(fc.constant(""), fc.ipV4(), fc.ipV6());
const bitmap = fc.uint8Array({ minLength: 2048, maxLength: 2048 });
const bytes = fc.uint8Array({ maxLength: 300 });
const hostname = fc.string({
  unit: fc.constantFrom(..."abcdefghijklmnopqrstuvwxyz0123456789-."),
  minLength: 1,
  maxLength: 255,
});

const port = fc.integer({ min: 1, max: 65_535 });
const attributes = fc.record(
  {
    shardId: id,
    availabilityZone: hostname,
    clientIpv4: fc.ipV4(),
    clientIpv6: fc.ipV6(),
    clientPort: port,
    clientTlsPort: port,
  },
  { requiredKeys: ["shardId"] },
);

export const header: fc.Arbitrary<Header> = fc.record({
  sender: id,
  master: fc.option(id, { nil: null }),
  slots: bitmap,
  currentEpoch: count,
  configEpoch: count,
  offset: count,
  ip,
  port: u16,
  otherPort: u16,
  busPort: u16,
  flags: u16,
  clusterOk: fc.boolean(),
  paused: fc.boolean(),
  forceAck: fc.boolean(),
});

export const gossipEntry: fc.Arbitrary<GossipEntry> = fc.record({
  id,
  pingSentAtSec: fc.nat(2 ** 31),
  pongReceivedAtSec: fc.nat(2 ** 31),
  ip,
  port: u16,
  otherPort: u16,
  busPort: u16,
  flags: u16,
});

export const body: fc.Arbitrary<Body> = fc.oneof(
  fc.record({
    type: fc.constantFrom("ping" as const, "pong" as const, "meet" as const),
    gossip: fc.array(gossipEntry, { maxLength: 8 }),
    extensions: fc.oneof(fc.constant({}), fc.record({ hostname }), fc.record({ attributes })),
  }),
  fc.record({ type: fc.constant("fail" as const), node: id }),
  fc.record({
    type: fc.constantFrom("publish" as const, "publishShard" as const),
    channel: bytes,
    payload: bytes,
  }),
  fc.record({ type: fc.constantFrom("authRequest" as const, "authAck" as const, "mfStart" as const) }),
  fc.record({ type: fc.constant("update" as const), node: id, configEpoch: count, slots: bitmap }),
  fc.record({
    type: fc.constant("module" as const),
    moduleId: fc.uint8Array({ minLength: 8, maxLength: 8 }),
    kind: fc.nat(255),
    payload: bytes,
  }),
  fc.record({ type: fc.constant("unknown" as const), code: fc.integer({ min: 11, max: 65_535 }) }),
);

export const message: fc.Arbitrary<BusMessage> = fc.record({ header, body });
