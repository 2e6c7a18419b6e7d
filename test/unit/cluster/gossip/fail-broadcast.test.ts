// Tests the delay before a node broadcasts FAIL, once a quorum of masters has reported the failure. The delay
// depends on the node's rank: its position after the failed node in node ID order.
import { describe, expect, test } from "bun:test";
import { FLAG_MASTER, FLAG_PFAIL } from "../../../../src/cluster/bus/message.ts";
import { ScriptedNode, pong, report } from "../scripted-node.ts";

const COUNT = 40;
const idOf = (index: number): string => (index + 1).toString(16).padStart(40, "0");
/** Indexes of the three masters. The first master fails, and it has one replica. */
const MASTERS = [20, 21, 22];
const SLOTS = ["0-5460", "5461-10922", "10923-16383"];
const [DEAD, SECOND, THIRD] = MASTERS.map(idOf) as [string, string, string];
/** Returns the ID of the node with this rank. */
const idAtRank = (rank: number): string => idOf((MASTERS[0]! + rank) % COUNT);
const REPLICA = idAtRank(4);

function lineOf(index: number, myself: string): string {
  const slots = SLOTS[MASTERS.indexOf(index)];
  const role = slots === undefined ? `slave ${idOf(index) === REPLICA ? DEAD : SECOND}` : "master -";
  const flags = idOf(index) === myself ? `myself,${role}` : role;
  const epoch = Math.max(0, MASTERS.indexOf(index)) + 1;
  return `${idOf(index)} 10.0.0.${index + 1}:7001@17001 ${flags} 0 1 ${epoch} connected ${slots ?? ""}`.trim();
}

/**
 * Returns a node of this rank that has just received failure reports from a quorum of masters.
 * @param silent other nodes that do not answer pings
 */
function nodeWithQuorum(rank: number, silent: readonly string[] = []): ScriptedNode {
  const lines = Array.from({ length: COUNT }, (_, index) => lineOf(index, idAtRank(rank)));
  const node = new ScriptedNode(`${lines.join("\n")}\nvars currentEpoch 3 lastVoteEpoch 0\n`);
  node.runWithPongs(1800, [DEAD, ...silent]);
  for (const master of [SECOND, THIRD]) node.receive(master, report(DEAD, FLAG_MASTER | FLAG_PFAIL));
  expect(node.healthOf(DEAD)).toBe("fail");
  return node;
}

/** Returns the nodes to which FAIL was sent since the last call. */
const takeFailRecipients = (node: ScriptedNode): (string | undefined)[] =>
  node
    .take("send")
    .filter(({ message }) => message.body.type === "fail")
    .map(({ link }) => node.state.links.get(link)?.node?.id);

/** Returns the milliseconds until the node broadcasts FAIL, or undefined if it does not within a second. */
function broadcastDelayMs(node: ScriptedNode): number | undefined {
  for (let waitedMs = 0; waitedMs <= 1000; waitedMs += 100) {
    if (takeFailRecipients(node).includes(THIRD)) return waitedMs;
    node.runWithPongs(100, [DEAD]);
  }
  return undefined;
}

test.each([
  [3, 0],
  [8, 0],
  [9, 100],
  [16, 100],
  [17, 200],
  [32, 200], // this node's ID is lower than the failed node's: ranks wrap around
  [33, 300],
])("the node of rank %d broadcasts after %d ms", (rank, waitMs) => {
  expect(broadcastDelayMs(nodeWithQuorum(rank))).toBe(waitMs);
});

test("unresponsive nodes are not counted in the ranking", () => {
  expect(broadcastDelayMs(nodeWithQuorum(9, [idAtRank(5)]))).toBe(0);
});

test("a node broadcasts FAIL to all peers once when its delay ends", () => {
  const node = nodeWithQuorum(9);
  node.effects = [];
  node.runWithPongs(1000, [DEAD]);
  expect(takeFailRecipients(node).length).toBeWithin(COUNT - 2, COUNT); // the link to the failed node may be up
});

describe("a node with a delayed broadcast", () => {
  test("sends FAIL to the failed master's replica at once", () => {
    expect(takeFailRecipients(nodeWithQuorum(17))).toEqual([REPLICA]);
  });

  test("cancels the broadcast when it receives the FAIL", () => {
    const node = nodeWithQuorum(17);
    node.receive(SECOND, { type: "fail", node: DEAD });
    expect(broadcastDelayMs(node)).toBeUndefined();
  });

  test("still broadcasts if the FAIL came from the failed master's replica, which may have sent it only to voters", () => {
    const node = nodeWithQuorum(17);
    node.receive(REPLICA, { type: "fail", node: DEAD });
    expect(broadcastDelayMs(node)).toBe(200);
  });

  test("cancels the broadcast when the failed node responds again", () => {
    const node = nodeWithQuorum(17);
    node.runWithPongs(100, [DEAD]);
    node.receive(DEAD, pong([]));
    expect(broadcastDelayMs(node)).toBeUndefined();
  });

  test("cancels the broadcast if the process was paused during the delay", () => {
    const node = nodeWithQuorum(17);
    node.nowMs += 5000;
    expect(broadcastDelayMs(node)).toBeUndefined();
  });
});
