// Tests failure detection (PFAIL and FAIL) and failover voting, on one state machine that receives scripted
// messages.
import { describe, expect, test } from "bun:test";
import { FLAG_MASTER, FLAG_PFAIL, FLAG_REPLICA, type Body } from "../../../src/cluster/bus/message.ts";
import { isMaster } from "../../../src/cluster/node.ts";
import { ScriptedNode, pong, report } from "./scripted-node.ts";
import { A, AS_REPLICA, B, C, D, THREE_MASTERS } from "./one-node.ts";

const SUSPECTED = FLAG_MASTER | FLAG_PFAIL;

test("a replica ignores a FAIL message about its master just after a stall, but not after a load", () => {
  const loaded = new ScriptedNode(AS_REPLICA);
  loaded.feed({ type: "loading" });
  loaded.feed({ type: "loaded" });
  loaded.receive(C, { type: "fail", node: B });
  expect(loaded.healthOf(B)).toBe("fail");
  const stalled = new ScriptedNode(AS_REPLICA);
  stalled.nowMs += 60_000;
  stalled.receive(C, { type: "fail", node: B });
  expect(stalled.healthOf(B)).toBe("healthy");
});

test("a node is marked PFAIL after the node timeout, then FAIL with a majority, and the FAIL is broadcast", () => {
  const node = new ScriptedNode(THREE_MASTERS);
  node.runWithPongs(800, [C]);
  expect(node.healthOf(C)).toBe("healthy");
  node.runWithPongs(1000, [C]);
  expect(node.healthOf(C)).toBe("pfail");
  node.effects = [];
  node.receive(B, report(C, SUSPECTED));
  expect(node.healthOf(C)).toBe("fail");
  const sent = node.take("send").filter(({ message }) => message.body.type === "fail");
  expect(sent.length).toBeGreaterThanOrEqual(2);
  expect(sent[0]?.message.body).toEqual({ type: "fail", node: C });
});

test("FAIL needs a local PFAIL, and reports that are expired or from replicas do not count", () => {
  const node = new ScriptedNode(THREE_MASTERS);
  node.receive(B, report(C, SUSPECTED));
  node.receive(D, report(C, SUSPECTED));
  expect(node.healthOf(C)).toBe("healthy");
  node.runWithPongs(1800, [C]);
  expect(node.healthOf(C)).toBe("fail"); // B's report is less than two node timeouts old

  const late = new ScriptedNode(THREE_MASTERS);
  late.runWithPongs(1800, [C]);
  late.receive(D, report(C, SUSPECTED));
  expect(late.healthOf(C)).toBe("pfail");
  const old = new ScriptedNode(THREE_MASTERS);
  old.receive(B, report(C, SUSPECTED));
  old.runWithPongs(2100, []);
  old.runWithPongs(1800, [C]);
  expect(old.healthOf(C)).toBe("pfail");
});

test("a reporter can withdraw its failure report", () => {
  const node = new ScriptedNode(THREE_MASTERS);
  node.receive(B, report(C, SUSPECTED));
  node.receive(B, report(C, FLAG_MASTER));
  node.runWithPongs(1800, [C]);
  expect(node.healthOf(C)).toBe("pfail");
});

test("receiving part of a message counts as activity", () => {
  const node = new ScriptedNode(THREE_MASTERS);
  const { link } = node.state.nodes.get(C)!;
  for (let i = 0; i < 10; i++) {
    node.runWithPongs(200, [C]);
    node.feed({ type: "partialData", link: link! });
  }
  expect(node.healthOf(C)).toBe("healthy");
});

test("a failure report triggers an immediate check of the reported node's timeout", () => {
  const node = new ScriptedNode(THREE_MASTERS);
  node.feed({ type: "unlinked", link: node.state.nodes.get(C)!.link! });
  node.runWithPongs(1000, [C]);
  expect(node.healthOf(C)).toBe("healthy");
  node.nowMs += 1;
  node.receive(D, report(C, SUSPECTED));
  expect(node.healthOf(C)).toBe("pfail");
});

test("a stable link is reconnected at once, and after a second break only at the next tick", () => {
  const node = new ScriptedNode(THREE_MASTERS);
  const unlink = (): number => {
    node.feed({ type: "unlinked", link: node.state.nodes.get(C)!.link! });
    return node.take("connect").length;
  };
  node.runWithPongs(1000, []);
  expect(unlink()).toBe(1);
  expect(unlink()).toBe(0);
  node.wait(100);
  expect(node.take("connect").length).toBe(1);
});

test("a node that was paused marks no peer PFAIL for replies missed during the pause", () => {
  const node = new ScriptedNode(THREE_MASTERS);
  node.runWithPongs(1000, []);
  node.wait(700); // PINGs are awaiting replies
  node.nowMs += 950;
  node.wait(100);
  expect([B, C, D].map((id) => node.healthOf(id))).toEqual(["healthy", "healthy", "healthy"]);
});

describe("a refused connection", () => {
  const refused = (id: string, isOn: boolean): ScriptedNode => {
    const node = new ScriptedNode(THREE_MASTERS);
    node.feed({ type: "configured", options: { ...node.state.options, fastFail: isOn ? "yes" : "no" } });
    node.receive(D, pong([]), { offset: 1 }); // B's replica has data
    node.feed({ type: "unlinked", link: node.state.nodes.get(id)!.link! });
    node.wait(100);
    node.feed({ type: "unlinked", link: node.state.nodes.get(id)!.link!, isRefused: true });
    return node;
  };

  test("causes PFAIL with cluster-fast-fail, and FAIL once a majority agrees", () => {
    expect(refused(B, false).healthOf(B)).toBe("healthy");
    const node = refused(B, true);
    expect(node.healthOf(B)).toBe("pfail");
    node.receive(C, report(B, SUSPECTED));
    expect(node.healthOf(B)).toBe("fail");
  });

  test("does not cause PFAIL for a master without replicas", () => {
    expect(refused(C, true).healthOf(C)).toBe("healthy");
  });
});

describe("FAIL is cleared", () => {
  const fails = (id: string): ScriptedNode => {
    const node = new ScriptedNode(THREE_MASTERS);
    node.runWithPongs(200, [id]);
    node.receive(B === id ? C : B, { type: "fail", node: id });
    expect(node.healthOf(id)).toBe("fail");
    return node;
  };
  test("at once for a replica that responds", () => {
    const node = fails(D);
    node.runWithPongs(700, []);
    expect(node.healthOf(D)).toBe("healthy");
  });
  test("only after two node timeouts for a master with slots", () => {
    const node = fails(C);
    node.runWithPongs(1900, []);
    expect(node.healthOf(C)).toBe("fail");
    node.runWithPongs(1000, []);
    expect(node.healthOf(C)).toBe("healthy");
  });
});

test("a replica's FAIL for its master is ignored while the master responds to this node or to others", () => {
  const claims = (live: (node: ScriptedNode) => void): string => {
    const node = new ScriptedNode(THREE_MASTERS);
    live(node);
    node.receive(D, { type: "fail", node: B });
    return node.healthOf(B);
  };
  const answerOthers = (node: ScriptedNode): void => {
    node.runWithPongs(400, [B]);
    node.receive(C, report(B, FLAG_MASTER, node.nowMs / 1000));
    node.runWithPongs(400, [B]);
  };
  expect(claims((node) => node.runWithPongs(700, [B]))).toBe("healthy");
  expect(claims((node) => node.runWithPongs(800, [B]))).toBe("fail");
  expect(claims(answerOthers)).toBe("healthy");
});

test("a FAIL from an unknown peer or about this node is ignored", () => {
  const node = new ScriptedNode(THREE_MASTERS);
  node.receive(B, { type: "fail", node: C }, { sender: "e".repeat(40) });
  node.receive(B, { type: "fail", node: A });
  expect([node.healthOf(C), node.healthOf(A)]).toEqual(["healthy", "healthy"]);
});

describe("a vote", () => {
  const FAILED_B = THREE_MASTERS.replace(/(b{40} 10.*) master /, "$1 master,fail ");
  const REQUEST: Body = { type: "authRequest" };
  const voter = (): ScriptedNode => {
    const node = new ScriptedNode(FAILED_B);
    node.receive(C, { type: "fail", node: B });
    node.effects = [];
    return node;
  };
  const votes = (node: ScriptedNode): number =>
    node.take("send").filter(({ message }) => message.body.type === "authAck").length;

  test("is saved before it is sent, and granted once per epoch", () => {
    const node = voter();
    node.receive(D, REQUEST, { currentEpoch: 4 });
    const at = node.effects.findIndex(
      (effect) => effect.type === "send" && effect.message.body.type === "authAck",
    );
    expect(node.effects[0]).toEqual({ type: "persist", sync: true });
    expect(at).toBeGreaterThan(0);
    expect(node.state.lastVoteEpoch).toBe(4);
    expect(votes(node)).toBe(1);
    node.receive(D, REQUEST, { currentEpoch: 4 });
    expect(votes(node)).toBe(0);
  });

  test("is not granted to another replica of the same master within two node timeouts", () => {
    const E = "e".repeat(40);
    const node = new ScriptedNode(
      FAILED_B.replace("vars", `${E} 10.0.0.5:7005@17005 slave ${B} 0 0 2 connected\nvars`),
    );
    node.receive(C, { type: "fail", node: B });
    node.receive(D, REQUEST, { currentEpoch: 4 });
    expect(votes(node)).toBe(1);
    node.runWithPongs(500, [B]);
    node.receive(E, REQUEST, { currentEpoch: 5 });
    expect(votes(node)).toBe(0);
    node.receive(D, REQUEST, { currentEpoch: 6 });
    expect(votes(node)).toBe(1);
    node.runWithPongs(1400, [B]);
    node.receive(E, REQUEST, { currentEpoch: 7 });
    expect(votes(node)).toBe(0);
    node.runWithPongs(200, [B]);
    node.receive(E, REQUEST, { currentEpoch: 8 });
    expect(votes(node)).toBe(1);
  });

  test("that is denied is not awaited: a replica that can no longer win in one epoch retries in the next epoch", () => {
    const node = new ScriptedNode(AS_REPLICA);
    node.mustCluster("failover force");
    const asked = (): number[] =>
      node
        .take("send")
        .flatMap(({ message: { header, body } }) =>
          body.type === "authRequest" ? [header.currentEpoch] : [],
        );
    expect(asked()).toEqual([4, 4]); // the healthy master is asked last
    node.receiveOwn(A, { type: "deny", epoch: 4 });
    node.runWithPongs(300, []);
    expect(asked()).toEqual([]); // the two remaining masters can still form a majority
    node.receiveOwn(C, { type: "deny", epoch: 4 });
    node.runWithPongs(300, []);
    expect(asked()).toEqual([5, 5, 5]);
  });

  test("still counts if the voter later denies a duplicate request", () => {
    const node = new ScriptedNode(AS_REPLICA);
    node.mustCluster("failover force");
    node.receive(A, { type: "authAck" }, { currentEpoch: 4 });
    node.receiveOwn(A, { type: "deny", epoch: 4 });
    node.receiveOwn(C, { type: "deny", epoch: 4 });
    node.runWithPongs(300, []);
    node.receive(B, { type: "authAck" }, { currentEpoch: 4 });
    expect(isMaster(node.state.myself)).toBe(true);
  });

  test("is refused for a stale epoch, to a master, for a healthy master, and for slots with a newer owner", () => {
    const old = voter();
    old.receive(D, REQUEST, { currentEpoch: 2 });
    expect(votes(old)).toBe(0);
    const master = voter();
    master.receive(C, REQUEST, { currentEpoch: 4 });
    expect(votes(master)).toBe(0);
    const up = new ScriptedNode(THREE_MASTERS);
    up.receive(D, REQUEST, { currentEpoch: 4 });
    expect(votes(up)).toBe(0);
    up.receive(D, REQUEST, { currentEpoch: 5, forceAck: true });
    expect(votes(up)).toBe(1);
    const outdated = voter();
    const slots = new Uint8Array(2048).fill(255);
    outdated.receive(D, REQUEST, { currentEpoch: 4, slots });
    expect(votes(outdated)).toBe(0);
  });

  test("is not granted by a new master in the epoch of its own election, because its old master may have voted in that epoch", () => {
    const E = "e".repeat(40);
    const replicaOfC = `${E} 10.0.0.5:7005@17005 slave ${C} 0 0 3 connected\n`;
    const node = new ScriptedNode(replicaOfC + AS_REPLICA);
    node.mustCluster("failover force");
    for (const id of [A, B]) node.receive(id, { type: "authAck" }, { currentEpoch: 4 });
    expect(node.state.myself).toMatchObject({ masterId: null, configEpoch: 4 });
    node.receive(E, REQUEST, { currentEpoch: 4, forceAck: true });
    expect(votes(node)).toBe(0);
    node.receive(E, REQUEST, { currentEpoch: 5, forceAck: true });
    expect(votes(node)).toBe(1);
  });

  test("for a master's own replica blocks that master's other votes, until the failover times out", () => {
    const E = "e".repeat(40);
    const ownReplica = `${E} 10.0.0.5:7005@17005 slave ${A} 0 0 1 connected\n`;
    const node = new ScriptedNode(ownReplica + THREE_MASTERS);
    node.receive(E, REQUEST, { currentEpoch: 4, forceAck: true });
    expect(votes(node)).toBe(1);
    node.receive(D, REQUEST, { currentEpoch: 5, forceAck: true });
    expect(votes(node)).toBe(0);
    node.runWithPongs(5000, []);
    node.receive(D, REQUEST, { currentEpoch: 6, forceAck: true });
    expect(votes(node)).toBe(1);
  });

  test("is not granted by a replica or by a master without slots", () => {
    const replica = new ScriptedNode(AS_REPLICA);
    replica.receive(C, { type: "fail", node: B });
    replica.receive(C, REQUEST, { currentEpoch: 4, flags: FLAG_REPLICA, forceAck: true });
    expect(votes(replica)).toBe(0);
    const slotless = voter();
    slotless.mustCluster("delslotsrange 0 5460");
    slotless.effects = [];
    slotless.receive(D, REQUEST, { currentEpoch: 4 });
    expect(votes(slotless)).toBe(0);
  });
});

test("a candidate counts each voter once, and only votes from masters with slots in the election's epoch", () => {
  const node = new ScriptedNode(AS_REPLICA);
  const facts = { offset: 1, masterLinkUp: true, masterLastSeenAtMs: node.nowMs, writesPaused: false };
  node.feed({ type: "replication", facts });
  node.runWithPongs(100, [B]);
  node.receive(C, { type: "fail", node: B });
  node.runWithPongs(1200, [B]);
  expect(node.state.election).toMatchObject({ phase: "voting", epoch: 4 });
  node.receive(A, { type: "authAck" }, { currentEpoch: 3 });
  expect(node.state.election).toMatchObject({ votes: new Set() });
  node.receive(A, { type: "authAck" }, { currentEpoch: 4 });
  node.receive(A, { type: "authAck" }, { currentEpoch: 4 });
  expect(node.state.election).toMatchObject({ phase: "voting", votes: new Set([A]) });
  node.effects = [];
  node.receive(C, { type: "authAck" }, { currentEpoch: 4 });
  expect(node.take("promote").length).toBe(1);
  expect(node.state.myself).toMatchObject({ configEpoch: 4, slotCount: 5462 });
  expect(node.state.slots.owner(6000)?.id).toBe(D);
});
