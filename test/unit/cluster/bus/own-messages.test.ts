// Tests the payloads of slotmesh's own bus messages.
import { expect, test } from "bun:test";
import { byteText, bytesOf } from "../../../../src/base/byte-text.ts";
import { decodeOwnMessage, encodeOwnMessage } from "../../../../src/cluster/bus/own-messages.ts";
import type { ModuleMessage, OwnMessage } from "../../../../src/cluster/bus/own-messages.ts";
import { formatRecord } from "../../../../src/cluster/record-text.ts";
import { A, B, C, RECORD as record, THREE_MASTERS } from "../one-node.ts";
import { ScriptedNode } from "../scripted-node.ts";

const TEXT = formatRecord(record);
/** Contains every byte, including the separator of the fields. */
const slots = Uint8Array.from({ length: 2048 }, (_, at) => at);
const stamped = { stamp: { epoch: -1, version: 0 }, position: { epoch: 3, offset: 900 } };

const moduleMessage = (kind: number, text: string, name = "slotmesh"): ModuleMessage => ({
  type: "module",
  moduleId: bytesOf(name),
  kind,
  payload: bytesOf(text),
});

test.each<[number, OwnMessage, string]>([
  // Release 0.5.0 reads and writes these.
  [6, { type: "reserve", from: A, slots }, A + byteText(slots)],
  [7, { type: "grant", epoch: 4 }, "4"],
  [8, { type: "deny", epoch: 4 }, "4"],
  [9, { type: "cancelReservation", epoch: 4 }, "4"],
  [13, { type: "markerRequest", id: "h", source: A, databases: [1, 12] }, `h ${A} 1 12`],
  [13, { type: "markerRequest", id: "h", source: A, databases: [] }, `h ${A}`],
  [14, { type: "marker", id: "h", target: A, stream: "s", number: 5 }, `h ${A} s 5`],
  [14, { type: "markerEnd" }, ""],
  [15, { type: "markerSeen", id: "h", publisher: A }, `h ${A}`],
  [16, { type: "handoverReport", id: "h", database: 1, subscriberCount: 2, terms: ["x", "y"] }, "h 1 2 x y"],
  // Release 0.5.0 ignores these.
  [20, { type: "record", record, voters: undefined }, TEXT],
  [20, { type: "record", record, voters: { epoch: 2, version: 7, sets: [[A]] } }, `${TEXT} 2-7-${A}`],
  [21, { type: "promiseRequest", record, epoch: 4 }, `${TEXT} 4`],
  [
    22,
    { type: "recordReply", record, promisedEpoch: 4, isPromised: true, hasVoters: false },
    `${TEXT} 4 1 0`,
  ],
  [
    22,
    { type: "recordReply", record, promisedEpoch: 0, isPromised: false, hasVoters: true },
    `${TEXT} 0 0 1`,
  ],
  [23, { type: "statusRequest", shardId: A }, A],
  [24, { type: "statusReply", ...stamped, session: "1f" }, "-1 0 3 900 1f"],
  [25, { type: "takeOver" }, ""],
  [26, { type: "nomination", ...stamped }, "-1 0 3 900"],
  [27, { type: "recordNotice", record }, TEXT],
])("a message of kind %d has fixed bytes", (kind, message, text) => {
  expect(encodeOwnMessage(message)).toEqual(moduleMessage(kind, text));
  expect(decodeOwnMessage(moduleMessage(kind, text))).toEqual(message);
});

test.each([
  [6, ""],
  [6, "x".repeat(2087)],
  [6, "x".repeat(2089)],
  [7, ""],
  [8, "1e3"],
  [9, "1".repeat(17)],
  [13, "h"],
  [13, `h ${A} x`],
  [14, `h ${A} s`],
  [15, "h"],
  [16, "h 1"],
  [20, ""],
  [20, `${TEXT} x`],
  [21, TEXT],
  [22, `${TEXT} x 1 1`],
  [24, "1 0 3 900"],
  [26, "1 0 3"],
])("a malformed payload of kind %d closes the link", (kind, text) => {
  const node = new ScriptedNode(THREE_MASTERS);
  const { link } = node.state.nodes.get(C)!;
  const message = { header: node.header(C), body: moduleMessage(kind, text) };
  expect(node.feed({ type: "received", link: link!, message })).toContainEqual({
    type: "disconnect",
    link: link!,
  });
  expect(node.state.malformed).toBe(1);
});

test("the other kinds of release 0.5.0, a later kind and another module's message are ignored", () => {
  const node = new ScriptedNode(THREE_MASTERS);
  const others = [1, 2, 3, 4, 5, 10, 11, 12, 17, 18, 19, 200].map((kind) => moduleMessage(kind, "x"));
  for (const message of [...others, moduleMessage(7, "x", "a module")]) {
    expect(decodeOwnMessage(message)).toBeUndefined();
    node.receive(B, message);
  }
  expect(node.state.malformed).toBe(0);
});
