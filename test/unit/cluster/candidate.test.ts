// Tests when the replica of a failed master requests votes, and which messages it sends to the voters first.
import { expect, test } from "bun:test";
import { type BodyType } from "../../../src/cluster/bus/message.ts";
import { isMaster } from "../../../src/cluster/node.ts";
import { ScriptedNode, pong } from "./scripted-node.ts";
import { A, AS_REPLICA, B, C } from "./one-node.ts";

const E = "e".repeat(40);
const OFFSET = 100;
/** A nodes.conf in which D, the node under test, and its sibling E are replicas of B. */
const TWO_REPLICAS = AS_REPLICA.replace("vars", `${E} 10.0.0.5:7005@17005 slave ${B} 0 0 2 connected\nvars`);

/** Returns the message types sent on each link since the last call, excluding PING and PONG. */
function takeSentTypes(node: ScriptedNode): BodyType[][] {
  const byLink = new Map<number, BodyType[]>();
  for (const { link, message } of node.take("send")) {
    const { type } = message.body;
    if (type !== "ping" && type !== "pong") byLink.set(link, [...(byLink.get(link) ?? []), type]);
  }
  return [...byLink.values()];
}

/** Returns a replica whose replication offset is OFFSET and whose sibling has reported `siblingsOffset`. */
function replica(siblingsOffset: number): ScriptedNode {
  const node = new ScriptedNode(TWO_REPLICAS);
  const facts = {
    offset: OFFSET,
    masterLinkUp: true,
    masterLastSeenAtMs: node.nowMs,
    writesPaused: false,
  };
  node.feed({ type: "replication", facts });
  node.receive(E, pong([]), { offset: siblingsOffset });
  node.effects = [];
  return node;
}

test("the best-ranked replica requests votes as soon as it receives FAIL, and first forwards the FAIL to each voter", () => {
  const node = replica(OFFSET - 1);
  node.receive(C, { type: "fail", node: B });
  const sent = takeSentTypes(node);
  expect(sent.length).toBeGreaterThanOrEqual(3);
  for (const types of sent) expect(types).toEqual(["fail", "authRequest"]);
});

test("a replica waits as long as redis-server would for a responsive sibling with a higher offset", () => {
  const node = replica(OFFSET + 1);
  node.receive(C, { type: "fail", node: B });
  for (let ms = 0; ms < 1400; ms += 100) {
    node.runWithPongs(100, [B, E]);
    node.receive(E, pong([]), { offset: OFFSET + 1 });
  }
  expect(takeSentTypes(node)).toEqual([]);
  node.runWithPongs(200, [B, E]);
  expect(takeSentTypes(node).flat()).toContain("authRequest");
});

test("a replica does not wait for an unresponsive sibling with a higher offset", () => {
  const node = replica(OFFSET + 1);
  node.runWithPongs(1900, [B, E]);
  expect(node.healthOf(E)).toBe("pfail");
  node.receive(C, { type: "fail", node: B });
  node.wait(100);
  expect(takeSentTypes(node).flat()).toContain("authRequest");
});

test.each([
  ["ranks first", OFFSET - 1, 0, 250],
  ["ranks behind a sibling", OFFSET + 1, 500, 1500],
])(
  "the backoff after an election without a winner has the right length for a candidate that %s",
  (_, siblingsOffset, minMs, maxMs) => {
    const node = replica(siblingsOffset);
    node.runWithPongs(1900, [B, E]);
    if (siblingsOffset < OFFSET) node.receive(E, pong([]), { offset: siblingsOffset }); // without a recent report, the replica assumes that the sibling may have a higher offset
    node.receive(C, { type: "fail", node: B });
    node.runWithPongs(100, [B, E]);
    const voting = node.state.election;
    if (voting.phase !== "voting") throw new Error(`unexpected election phase: ${voting.phase}`);
    node.runWithPongs(voting.endAtMs - node.nowMs - 99, [B, E]);
    node.nowMs = voting.endAtMs + 1;
    node.feed({ type: "tick" });
    const backoff = node.state.election;
    if (backoff.phase !== "backoff") throw new Error(`unexpected election phase: ${backoff.phase}`);
    expect(backoff.untilMs - voting.endAtMs).toBeWithin(minMs, maxMs);
  },
);

test("a replica pings its sibling for the offset while the master is unresponsive, before any FAIL", () => {
  const node = replica(OFFSET);
  const { link } = node.state.nodes.get(B)!;
  node.feed({ type: "unlinked", link: link! });
  node.runWithPongs(400, [B]);
  node.take("send");
  node.wait(100);
  const pinged = node.take("send").filter(({ message }) => message.body.type === "ping");
  expect(pinged.map((effect) => effect.link)).toContain(node.state.nodes.get(E)!.link!);
  node.runWithPongs(100, [B]);
  node.take("send");
  node.wait(100);
  expect(node.take("send").filter(({ message }) => message.body.type === "ping")).toEqual([]);
});

test.each([100, 60_000])(
  "votes count only before the election times out: replica paused for %d ms",
  (sleptMs) => {
    const node = replica(OFFSET);
    node.receive(C, { type: "fail", node: B });
    expect(takeSentTypes(node).flat()).toContain("authRequest");
    node.nowMs += sleptMs; // the master may have recovered during the pause
    for (const voter of [A, C]) node.receive(voter, { type: "authAck" });
    expect(isMaster(node.state.myself)).toBe(sleptMs === 100);
  },
);

test.each([100, 20_000])(
  "a manual failover completes only before its timeout: replica paused for %d ms",
  (sleptMs) => {
    const node = replica(OFFSET);
    node.must({ type: "failover", how: "normal" });
    node.receive(B, pong([]), { offset: OFFSET, paused: true });
    expect(takeSentTypes(node).flat()).toContain("authRequest");
    node.nowMs += sleptMs; // after the timeout, the master resumes accepting writes
    for (const voter of [A, C]) node.receive(voter, { type: "authAck" });
    expect(isMaster(node.state.myself)).toBe(sleptMs === 100);
  },
);
