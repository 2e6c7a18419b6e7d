// Tests the validation of cluster bus packets: well-formed packets with invalid contents, frame size limits,
// and the timeout for connections from unknown peers.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { emptyBitmap } from "../../../src/base/slot-bitmap.ts";
import { encodeMessage } from "../../../src/cluster/bus/codec.ts";
import { FrameDecoder, UNKNOWN_PEER_FRAME_LIMIT } from "../../../src/cluster/bus/frames.ts";
import type { Body, BusMessage, GossipEntry, Header } from "../../../src/cluster/bus/message.ts";
import { encodeOwnMessage } from "../../../src/cluster/bus/own-messages.ts";
import { formatNodesConf, parseNodesConf } from "../../../src/cluster/nodes-conf.ts";
import { describeInfo } from "../../../src/cluster/requests/replies.ts";
import type { ShardRecord } from "../../../src/cluster/state/in-sync.ts";
import { feed } from "../../support/bus/frames.ts";
import { B, OneNode, RECORD, THREE_MASTERS } from "./one-node.ts";

// The test of the node table's limit creates thousands of nodes, which is slow on a busy machine.
setDefaultTimeout(30_000);

const UNKNOWN_ID = "1".repeat(40);

const HEADER: Header = {
  sender: B,
  master: null,
  slots: emptyBitmap(),
  currentEpoch: 3,
  configEpoch: 2,
  offset: 0,
  ip: "",
  port: 7002,
  otherPort: 0,
  busPort: 17_002,
  flags: 1,
  clusterOk: true,
  paused: false,
  forceAck: false,
};

const ENTRY: GossipEntry = {
  id: UNKNOWN_ID,
  pingSentAtSec: 0,
  pongReceivedAtSec: 0,
  ip: "10.0.0.9",
  port: 7009,
  otherPort: 0,
  busPort: 17_009,
  flags: 1,
};

const ping = (gossip: readonly GossipEntry[] = [], hostname?: string): Body => ({
  type: "ping",
  gossip,
  extensions: hostname === undefined ? {} : { hostname },
});

const record = (change: Partial<ShardRecord>): Body =>
  encodeOwnMessage({ type: "record", record: { ...RECORD, ...change }, voters: undefined });

/** Delivers a message through the codec, on an inbound link from B. */
function receive(node: OneNode, header: Partial<Header>, body: Body): void {
  node.machine.step({ type: "accepted", link: -1, localIp: "10.0.0.1", remoteIp: "10.0.0.2" }, node.nowMs);
  const { messages } = feed(new FrameDecoder(), encodeMessage({ header: { ...HEADER, ...header }, body }));
  const [message] = messages as [BusMessage];
  node.effects.push(...node.machine.step({ type: "received", link: -1, message }, node.nowMs));
}

describe("a packet is rejected if its", () => {
  test.each<[string, Partial<Header>, Body]>([
    ["currentEpoch is far ahead of the node's", { currentEpoch: Number.MAX_SAFE_INTEGER }, ping()],
    ["currentEpoch is 2^32 + 4 and the node's is 3", { currentEpoch: 2 ** 32 + 4 }, ping()],
    ["configEpoch is far ahead of the node's epoch", { configEpoch: 2 ** 48 }, ping()],
    [
      "UPDATE body has an epoch far ahead of the node's",
      {},
      { type: "update", node: B, configEpoch: 2 ** 50, slots: emptyBitmap() },
    ],
    ["address has a comma", { ip: "10.0.0.2,x" }, ping()],
    ["address has a space", { ip: "10.0.0.2 x" }, ping()],
    ["address has a newline", { ip: "x\nvars" }, ping()],
    ["address has a non-ASCII byte", { ip: "10.0.0.\xff" }, ping()],
    ["address has a second port", { ip: "10.0.0.2:1@2" }, ping()],
    ["port is 0", { port: 0 }, ping()],
    ["bus port is 0", { busPort: 0 }, ping()],
    ["hostname has a comma", {}, ping([], "a,b")],
    ["hostname has an equals sign", {}, ping([], "shard-id=1")],
    ["own message is malformed", {}, record({ master: "x" })],
    ["record is ahead of the sender's epoch", {}, record({ epoch: 4 })],
    ["record has a floor ahead of the sender's epoch", {}, record({ floor: { epoch: 4, offset: 0 } })],
    ["record has a version that cannot grow", {}, record({ version: 10 ** 14 - 1 })],
    [
      "voter sets are ahead of the sender's epoch",
      {},
      encodeOwnMessage({ type: "record", record: RECORD, voters: { epoch: 4, version: 0, sets: [] } }),
    ],
    [
      "request for a promise is ahead of the sender's epoch",
      {},
      encodeOwnMessage({ type: "promiseRequest", record: RECORD, epoch: 4 }),
    ],
  ])("%s", (_, header, body) => {
    const node = new OneNode(THREE_MASTERS);
    const before = formatNodesConf(node.state);
    receive(node, header, body);
    expect(formatNodesConf(node.state)).toBe(before);
    expect(node.state.malformed).toBe(1);
    expect(node.take("disconnect")).toEqual([{ type: "disconnect", link: -1 }]);
    expect(node.cluster("bumpepoch")).toBe("BUMPED 4");
    expect(parseNodesConf(formatNodesConf(node.state)).currentEpoch).toBe(4);
  });
});

test("a record with the sender's epoch is saved", () => {
  const node = new OneNode(THREE_MASTERS);
  const change = { epoch: 3, floor: { epoch: 3, offset: 0 } };
  receive(node, {}, record(change));
  const saved = parseNodesConf(formatNodesConf(node.state));
  expect(saved.shards?.get(RECORD.shardId)?.record).toEqual({ ...RECORD, ...change });
});

test("a packet of an unknown type is counted, and its link stays open", () => {
  const node = new OneNode(THREE_MASTERS);
  expect(describeInfo(node.state, 0)).not.toContain("unknown");
  receive(node, {}, { type: "unknown", code: 99 });
  expect(describeInfo(node.state, 0)).toContain("total_cluster_messages_unknown:1\r\n");
  expect(node.take("disconnect")).toEqual([]);
});

test("an epoch less than 2^32 ahead is adopted", () => {
  const node = new OneNode(THREE_MASTERS);
  receive(node, { currentEpoch: 2 ** 32 }, ping());
  expect(node.state.currentEpoch).toBe(2 ** 32);
});

test("gossip entries with an invalid address are skipped, and the other entries are processed", () => {
  const node = new OneNode(THREE_MASTERS);
  const ids = ["2", "3", "4", "5", "6"].map((digit) => digit.repeat(40));
  const bad = [
    { ...ENTRY, id: ids[0]!, ip: "10.0.0.9,x" },
    { ...ENTRY, id: ids[1]!, ip: "10.0.0.9 x" },
    { ...ENTRY, id: ids[2]!, busPort: 0 },
    { ...ENTRY, id: ids[4]!, port: 0 },
    { ...ENTRY, id: ids[3]!, ip: "" },
  ];
  receive(node, {}, ping([...bad, ENTRY]));
  expect(node.state.malformed).toBe(0);
  expect(ids.filter((id) => node.state.nodes.has(id))).toEqual([]);
  expect(node.state.nodes.get(UNKNOWN_ID)?.ip).toBe("10.0.0.9");
});

test("the maximum epoch is never incremented", () => {
  const last = Number.MAX_SAFE_INTEGER;
  const node = new OneNode(THREE_MASTERS.replace("currentEpoch 3", `currentEpoch ${last}`));
  expect(node.cluster("bumpepoch")).toBe("STILL 1");
  receive(node, { currentEpoch: last, configEpoch: 1 }, ping()); // a configEpoch collision with this node
  expect(node.state.currentEpoch).toBe(last);
  expect(parseNodesConf(formatNodesConf(node.state)).currentEpoch).toBe(last);
});

test("SET-CONFIG-EPOCH rejects an epoch that peers would reject", () => {
  for (const epoch of ["4294967297", "9007199254740991", "9223372036854775807"])
    expect(new OneNode().cluster(`set-config-epoch ${epoch}`)).toBe(
      `-ERR Invalid config epoch specified: ${epoch}`,
    );
  expect(new OneNode().cluster("set-config-epoch 4294967296")).toBe("OK");
});

test("gossip and MEET cannot grow the node table beyond its limit", () => {
  const node = new OneNode(THREE_MASTERS);
  for (let from = 0; from < 6000; from += 1000) {
    const gossip = Array.from({ length: 1000 }, (_, i) => ({
      ...ENTRY,
      id: (from + i).toString(16).padStart(40, "0"),
    }));
    receive(node, {}, ping(gossip));
  }
  expect(node.state.nodes.size).toBe(4096);
  expect(node.cluster("meet 10.0.0.8 7008")).toBe("-ERR Too many known nodes");
});

test("a connection without messages from a known node times out, and a known peer's connection stays open", () => {
  const node = new OneNode(THREE_MASTERS, { nodeTimeoutMs: 15_000 });
  receive(node, {}, ping()); // from B, on link -1
  for (const link of [-2, -3])
    node.machine.step({ type: "accepted", link, localIp: "10.0.0.1", remoteIp: "10.0.0.5" }, node.nowMs);
  const [message] = feed(
    new FrameDecoder(),
    encodeMessage({ header: { ...HEADER, sender: UNKNOWN_ID }, body: ping() }),
  ).messages as [BusMessage];
  node.wait(20_000);
  node.machine.step({ type: "partialData", link: -2 }, node.nowMs); // an incomplete message does not reset the timeout
  node.machine.step({ type: "received", link: -3, message }, node.nowMs);
  const closed = (): number[] => node.take("disconnect").flatMap(({ link }) => (link < 0 ? [link] : []));
  expect(closed()).toEqual([]);
  node.wait(11_000);
  expect(closed()).toEqual([-2]);
  node.wait(20_000);
  expect(closed()).toEqual([-3]);
  expect(node.state.links.has(-1)).toBe(true);
});

describe("an oversized frame is rejected from its first 16 bytes:", () => {
  const frameStart = (type: number, length: number, count = 0): Buffer => {
    const bytes = Buffer.alloc(16);
    bytes.write("RCmb");
    bytes.writeUInt32BE(length, 4);
    bytes.writeUInt16BE(1, 8);
    bytes.writeUInt16BE(type, 12);
    bytes.writeUInt16BE(count, 14);
    return bytes;
  };
  test.each([
    ["a 2 MB PUBLISH from an unknown peer", frameStart(4, 2 << 20), UNKNOWN_PEER_FRAME_LIMIT],
    ["a frame of 4 GB", frameStart(4, 0xffffffff), undefined],
    ["a PING of 100 MB with three entries", frameStart(0, 100 << 20, 3), undefined],
    ["a FAIL of 3000 bytes", frameStart(3, 3000), undefined],
    ["an UPDATE of 5000 bytes", frameStart(7, 5000), undefined],
    ["a vote request with a trailing byte", frameStart(5, 2257), undefined],
    ["an unknown type of 100 MB", frameStart(77, 100 << 20), undefined],
  ])("%s", (_, bytes, limit) => {
    const decoder = new FrameDecoder();
    decoder.frameLimit = limit ?? decoder.frameLimit;
    expect(feed(decoder, bytes).malformed).toBeString();
    expect(decoder.pendingBytes).toBe(0);
  });

  test("but a 100 MB PUBLISH from a known peer is accepted", () => {
    const decoder = new FrameDecoder();
    expect(feed(decoder, frameStart(4, 100 << 20))).toEqual({ messages: [] });
    expect(decoder.pendingBytes).toBe(16);
  });
});
