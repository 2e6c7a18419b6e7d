// Tests the tracking of in-sync replicas for `cluster-write-acks`. A write is committed once `requiredAcks`
// in-sync replicas have it. The master announces each change to the set of in-sync replicas in the
// replication stream.
import { describe, expect, test } from "bun:test";
import {
  type ConnectedReplica,
  formatInSyncReplicas,
  CommitTracker,
  parseInSyncReplicas,
} from "../../../src/replication/in-sync-replicas.ts";

const idOf = (digit: string): string => digit.repeat(40);

interface Replica extends ConnectedReplica {
  ackOffset: number;
}

const replica = (digit: string, ackOffset = 0, session = "0".repeat(8)): Replica => ({
  member: { id: idOf(digit), session },
  ackOffset,
});

/** A simulated master. Each announcement of its in-sync replicas adds 10 bytes to the replication stream. */
class Master {
  readonly gone = new Set<string>();
  readonly writes: CommitTracker;
  end = 0;

  constructor(ownId?: string) {
    this.writes = new CommitTracker(
      () => ownId,
      (id) => !this.gone.has(id),
      () => 7,
    );
  }

  /**
   * Updates the set of in-sync replicas. Returns the first character of each member's ID, or undefined if the
   * set is unchanged.
   */
  updateSet(requiredAcks: number, replicas: readonly ConnectedReplica[]): string | undefined {
    const inSyncReplicas = this.writes.nextSet(requiredAcks, replicas);
    if (inSyncReplicas === undefined) return undefined;
    this.end += 10;
    this.writes.onAnnounced(inSyncReplicas, replicas, this.end);
    return [...inSyncReplicas.sessions.keys()].map((id) => id[0]).join("");
  }

  committedOffset(replicas: readonly ConnectedReplica[]): number {
    this.writes.updateCommittedOffset(replicas);
    return this.writes.committedOffset;
  }
}

describe("the control record that announces the in-sync replicas", () => {
  test("lists the in-sync replicas and can be parsed back", () => {
    const inSyncReplicas = { requiredAcks: 2, epoch: 7, sessions: new Map([[idOf("a"), "12345678"]]) };
    const text = formatInSyncReplicas(inSyncReplicas);
    expect(text).toBe(`slotmesh:holders 2 7 ${idOf("a")}/12345678`);
    expect(parseInSyncReplicas(text)).toEqual(inSyncReplicas);
    expect(parseInSyncReplicas("slotmesh:holders 0 7")).toEqual({
      requiredAcks: 0,
      epoch: 7,
      sessions: new Map(),
    });
  });

  test.each([
    "slotmesh:holders",
    "slotmesh:holders 1",
    "slotmesh:holders 1 x",
    "slotmesh:holders 1 7 a/b",
    "slotmesh:arrived 1",
    "",
  ])("parser rejects %p", (text) => expect(parseInSyncReplicas(text)).toBeUndefined());
});

describe("a write", () => {
  test("is committed once requiredAcks in-sync replicas have it", () => {
    const master = new Master();
    const [a, b, c] = [replica("a"), replica("b"), replica("c")];
    expect(master.updateSet(2, [a, b, c])).toBe("abc");
    expect(master.updateSet(2, [a, b, c])).toBeUndefined();
    a.ackOffset = 50;
    expect(master.committedOffset([a, b, c])).toBe(0);
    c.ackOffset = 40;
    expect(master.committedOffset([a, b, c])).toBe(40);
    expect(master.committedOffset([a])).toBe(40);
  });

  test("is not committed while there are too few in-sync replicas", () => {
    const master = new Master();
    const a = replica("a", 50);
    expect(master.updateSet(2, [a])).toBe("a");
    expect(master.committedOffset([a])).toBe(0);
    const b = replica("b", 30);
    expect(master.updateSet(2, [a, b])).toBe("ab");
    expect(master.committedOffset([a, b])).toBe(30);
  });

  test("after a set change is committed only once requiredAcks members of the previous set have the announcement", () => {
    const master = new Master();
    const [a, b, c] = [replica("a", 10), replica("b", 10), replica("c")];
    master.updateSet(1, [a, b]);
    master.committedOffset([a, b]);
    expect(master.updateSet(1, [a, b, c])).toBe("abc"); // the announcement ends at offset 20
    c.ackOffset = 100; // a or b has not seen the announcement, and could still be elected without these writes
    expect(master.committedOffset([a, b, c])).toBe(10);
    b.ackOffset = 20;
    expect(master.committedOffset([a, b, c])).toBe(100);
  });

  test("waits for a disconnected member of the previous set until the cluster forgets that node", () => {
    const master = new Master();
    const [a, b] = [replica("a", 10), replica("b", 100)];
    master.updateSet(1, [a]);
    master.committedOffset([a]);
    expect(master.writes.hasEnoughReplicas(1, [b])).toBe(false);
    expect(master.updateSet(1, [b])).toBe("ba"); // b alone must not form a quorum
    expect(master.committedOffset([b])).toBe(10);
    expect(master.writes.hasEnoughReplicas(1, [b])).toBe(false);
    master.updateSet(1, [a, b]);
    expect(master.writes.hasEnoughReplicas(1, [a, b])).toBe(true); // replica a will receive the announcement that lists replica b
    master.gone.add(idOf("a"));
    expect(master.writes.hasEnoughReplicas(1, [b])).toBe(true);
    expect(master.committedOffset([b])).toBe(100);
  });

  test("waits for a disconnected former member even if requiredAcks was 0 in between", () => {
    const master = new Master();
    const [a, b] = [replica("a", 10), replica("b", 100)];
    master.updateSet(1, [a]);
    master.updateSet(0, [b]);
    expect(master.updateSet(1, [b])).toBe("ba");
    expect(master.committedOffset([b])).toBe(0); // replica a still considers itself in sync
    a.ackOffset = 20;
    expect(master.committedOffset([a, b])).toBe(100);
  });

  test("does not count a restarted replica until the stream lists its new session", () => {
    const master = new Master();
    master.updateSet(1, [replica("a", 10)]);
    const again = replica("a", 500, "11111111");
    expect(master.committedOffset([again])).toBe(0);
    expect(master.updateSet(1, [again])).toBe("a");
    expect(master.committedOffset([again])).toBe(500);
  });

  test("on a promoted master waits for the replicas that could still be elected without the write", () => {
    const master = new Master(idOf("a"));
    const names = ["a", "b", "c"].map((digit) => [idOf(digit), "0".repeat(8)] as const);
    master.writes.onPromoted({ requiredAcks: 2, epoch: 7, sessions: new Map(names) }, 100);
    master.end = 100;
    const [d, e] = [replica("d", 200), replica("e", 200)]; // the old master and a new node
    expect(master.updateSet(2, [d, e])).toBe("debc");
    expect(master.committedOffset([d, e])).toBe(0); // replicas b and c may not know about the promotion
    const b = replica("b", 110);
    expect(master.committedOffset([d, e, b])).toBe(200);
  });
});

describe("the set of in-sync replicas", () => {
  test("loses a member only after the last change has settled, and while the others are known to be alive", () => {
    const master = new Master();
    const [a, b] = [replica("a", 10), replica("b")];
    master.updateSet(1, [a]);
    master.committedOffset([a]);
    expect(master.updateSet(1, [b])).toBe("ba");
    expect(master.updateSet(1, [b])).toBeUndefined();
    a.ackOffset = 20;
    master.committedOffset([a, b]);
    expect(master.writes.nextSet(1, [b], false)).toBeUndefined();
    expect(master.updateSet(1, [b])).toBe("b");
  });

  test("must reach every awaited node before a restarted master commits", () => {
    const master = new Master();
    const [a, b] = [replica("a", 50), replica("b")];
    master.writes.awaitReceipt([idOf("a"), idOf("b")]);
    master.updateSet(1, [a, b]);
    expect(master.committedOffset([a, b])).toBe(0);
    b.ackOffset = 10;
    expect(master.committedOffset([a, b])).toBe(50);
  });

  test("must reach a replica before that replica's acknowledgements count", () => {
    const master = new Master();
    const a = replica("a", 9);
    master.updateSet(1, [a]);
    expect(master.committedOffset([a])).toBe(0);
    a.ackOffset = 10;
    expect(master.committedOffset([a])).toBe(10);
  });
});

test("PINGs in the stream need no acknowledgement", () => {
  const master = new Master();
  const a = replica("a", 50);
  master.updateSet(1, [a]);
  master.committedOffset([a]);
  master.writes.skipNonWrites(60, 70);
  expect(master.writes.committedOffset).toBe(50);
  a.ackOffset = 60;
  expect(master.committedOffset([a])).toBe(70);
  master.writes.skipNonWrites(70, 80);
  expect(master.writes.committedOffset).toBe(80);
});

test("a promotion at a lower offset forgets the PINGs of an earlier stream", () => {
  const master = new Master();
  master.writes.skipNonWrites(60, 500);
  master.writes.onPromoted(undefined, 60);
  master.writes.skipNonWrites(60, 70);
  expect(master.writes.committedOffset).toBe(70);
});
