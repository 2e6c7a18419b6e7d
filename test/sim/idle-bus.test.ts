// Tests the volume of bus traffic in an idle 60-node cluster that uses slotmesh's compact bus format. The
// simulation encodes real bus messages (frames) and is deterministic, so the byte counts are exact.
import { beforeAll, expect, test } from "bun:test";
import { World } from "./world.ts";

const NODES = 60;
const TIMEOUT_MS = 15_000;
/** Size of the fixed header of a frame in Redis's format, without gossip entries. */
const REDIS_HEADER_BYTES = 2256;

let messages = 0;
let bytes = 0;

beforeAll(() => {
  const world = new World({
    seed: 1,
    masters: NODES / 2,
    replicas: NODES / 2,
    nodeTimeoutMs: TIMEOUT_MS,
    compact: true,
  });
  world.run(2 * TIMEOUT_MS);
  const { sentMessages, sentBytes } = world;
  world.run(2 * TIMEOUT_MS);
  messages = world.sentMessages - sentMessages;
  bytes = world.sentBytes - sentBytes;
}, 120_000);

test("the average compact frame is smaller than a tenth of Redis's frame header", () => {
  expect(bytes / messages).toBeLessThan(REDIS_HEADER_BYTES / 10);
});

test("gossip about recent responders keeps a node below 5.1 messages per second (random gossip needs 5.6)", () => {
  expect(messages / NODES / ((2 * TIMEOUT_MS) / 1000)).toBeWithin(1, 5.1);
});
