// Tests how the monitor merges views that disagree.
import { expect, test } from "bun:test";
import { parseView } from "../../../src/admin/node-view.ts";
import { rangeText } from "../../../src/base/slot-bitmap.ts";
import { clusterSource } from "../../../src/dashboard/polling/cluster-source.ts";
import type { Topology } from "../../../src/dashboard/polling/source.ts";

/** A view: for each node ID, the flags, master, config epoch and slots. */
const BEFORE = { a: "master - 1 0-99", b: "master - 2 100-16383", r: "slave a 1" };
const AFTER = { ...BEFORE, a: "master,fail - 1", r: "master - 3 0-99" };
const NONE: Topology = { members: [], migrations: [], isServing: false };

function merge(views: Record<string, Record<string, string>>, previous = NONE) {
  const reports = Object.entries(views).map(([id, view]) => {
    const text = Object.entries(view).map(([other, line]) => {
      const [flags, master, epoch, ...slots] = line.split(" ");
      return [
        other,
        "127.0.0.1:1@2",
        other === id ? `myself,${flags}` : flags,
        master,
        0,
        0,
        epoch,
        "connected",
        ...slots,
      ].join(" ");
    });
    const lines = new Map(parseView(text.join("\n")).nodes.map((line) => [line.id, line]));
    return {
      id,
      address: { host: "127.0.0.1", port: 1 },
      lines,
      isOk: true,
      votesReceived: 0,
      migrations: [],
    };
  });
  return clusterSource.merge(reports, previous)!;
}

const summary = ({ members }: Topology) =>
  members.map(({ id, role, health, slots }) => [id, role, health, ...slots.map(rangeText)].join(" "));

test("the minority side of a partition keeps neither its slots nor its suspicions", () => {
  const isolated = { ...BEFORE, b: "master,fail? - 2 100-16383", r: "slave,fail? a 1" };
  expect(summary(merge({ a: isolated, b: AFTER, r: AFTER }))).toEqual([
    "a master failed",
    "b master ok 100-16383",
    "r master ok 0-99",
  ]);
});

test("one suspicion counts if the monitor cannot reach the node either", () => {
  expect(summary(merge({ b: BEFORE, r: { ...BEFORE, a: "master,fail? - 1 0-99" } }))[0]).toBe(
    "a master suspected 0-99",
  );
});

test("a promotion counts even if the promoted node was polled before it", () => {
  expect(merge({ b: AFTER, r: BEFORE }).members[2]).toMatchObject({ role: "master", configEpoch: 3 });
});

test("a node that only knows itself as a member is removed", () => {
  const { a, b } = BEFORE;
  expect(merge({ r: BEFORE, a: { a, b }, b: { a, b } }).members.map(({ id }) => id)).toEqual(["a", "b"]);
});

test("an unknown node is ignored until no member answers", () => {
  const previous = merge({ a: BEFORE });
  const unknown = { x: { x: "master - 9 0-99" } };
  expect(merge({ ...unknown, a: BEFORE }, previous)).toEqual(previous);
  expect(merge(unknown, previous)).toMatchObject({ members: [{ id: "x" }], isServing: false });
});
