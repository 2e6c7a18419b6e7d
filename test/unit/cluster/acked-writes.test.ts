// Tests failover with cluster-write-acks: the status messages that nodes exchange, and which replica is
// promoted.
import { describe, expect, test } from "bun:test";
import { ScriptedNode } from "./scripted-node.ts";
import { A, AS_REPLICA, B, C, D, THREE_MASTERS } from "./one-node.ts";

const E = "e".repeat(40);
const REPL_ID = "1".repeat(40);

/**
 * Delivers a status reply from the node `from`.
 * @param text three numbers: the epoch, the replication offset, and 1 if the replica is in sync
 */
function replyStatus(node: ScriptedNode, from: string, requestId: string, text: string): void {
  node.receiveExtension(from, "statusReply", `${requestId} ${REPL_ID} ${text}`);
}

const withReplicas = (text: string, master: string): string =>
  text
    .replace(`slave ${B}`, `slave ${master}`)
    .replace("vars", `${E} 10.0.0.5:7005@17005 slave ${master} 0 0 2 connected\nvars`);

describe("a restarted master", () => {
  test("is replaced by the replica with the latest epoch, not by one with a higher offset from an earlier master", () => {
    const node = new ScriptedNode(withReplicas(THREE_MASTERS, A), { writeAcks: 1 });
    node.wait(100);
    const requests = node.takeExtensions("statusRequest");
    expect(requests.map(({ to }) => to)).toEqual([D, E]);
    replyStatus(node, D, requests[0]!.text, "1 500 1");
    replyStatus(node, E, requests[1]!.text, "2 300 1");
    node.wait(100);
    expect(node.takeExtensions("takeOver")).toEqual([{ to: E, text: `${D} ${E}` }]);
  });
});

test("a restarted master ignores a manual failover request until it has compared its replicas", () => {
  for (const writeAcks of [0, 1]) {
    const node = new ScriptedNode(withReplicas(THREE_MASTERS, A), { writeAcks });
    node.receive(D, { type: "mfStart" });
    expect(node.take("pauseWrites")).toEqual([]);
    node.runWithPongs(200, []); // with cluster-write-acks, heartbeats are not enough
    node.receive(D, { type: "mfStart" });
    expect(node.take("pauseWrites").length).toBe(1 - writeAcks);
  }
});

describe("a replica whose master has failed", () => {
  /**
   * Returns the node under test, replica D, just after its master B has failed. E is B's other replica (the
   * sibling).
   */
  function candidate(): ScriptedNode {
    const node = new ScriptedNode(withReplicas(AS_REPLICA, B), { writeAcks: 1 });
    const acked = {
      replId: REPL_ID,
      epoch: 2,
      requiredAcks: 1,
      inSyncReplicas: [D, E],
      isInSync: true,
      isComplete: true,
    };
    const facts = { offset: 100, masterLinkUp: true, masterLastSeenAtMs: node.nowMs, writesPaused: false };
    node.feed({ type: "replication", facts: { ...facts, acked, isFenced: true } });
    node.take("send");
    node.receive(C, { type: "fail", node: B });
    return node;
  }

  test("becomes a candidate once its sibling reports an offset that is not higher", () => {
    const node = candidate();
    const [requests] = node.takeExtensions("statusRequest");
    expect(requests!.to).toBe(E);
    replyStatus(node, E, requests!.text, "2 100 1");
    node.runWithPongs(200, [B]);
    expect(node.takeExtensions("inSync").length).toBeGreaterThan(0);
  });

  test("discards the sibling's status if the master turns out to have been alive after the status was sent", () => {
    const node = candidate();
    replyStatus(node, E, node.takeExtensions("statusRequest")[0]!.text, "2 100 1");
    node.runWithPongs(1500, [B]);
    const { slots } = node.header(B);
    node.take("send");
    node.receive(C, { type: "update", node: B, configEpoch: node.state.currentEpoch, slots });
    node.runWithPongs(200, [B]);
    expect(node.state.election.phase).toBe("voting");
    expect(node.takeExtensions("inSync")).toEqual([]);
  });

  test("ignores a status reply that may have become stale while the replica was paused", () => {
    const node = candidate();
    const [requests] = node.takeExtensions("statusRequest");
    node.nowMs += 60_000;
    replyStatus(node, E, requests!.text, "2 100 1");
    node.runWithPongs(200, [B]);
    expect(node.takeExtensions("inSync")).toEqual([]);
  });
});
