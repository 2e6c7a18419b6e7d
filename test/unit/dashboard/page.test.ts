// The size of the dashboard's page, and the parts of its logic that need no browser.
import { describe, expect, test } from "bun:test";
import type { BigKeys, KeyPage } from "../../../src/dashboard/keys/model.ts";
import { readPageFiles } from "../../../src/dashboard/page-files.ts";
import { nodeCondition } from "../../../src/dashboard/page/model/conditions.ts";
import {
  bytes,
  microseconds,
  milliseconds,
  multiline,
  orDash,
  percent,
} from "../../../src/dashboard/page/model/format.ts";
import { heatOf, intensity, ownerLabel } from "../../../src/dashboard/page/model/heat.ts";
import { failureLines, mergeBigKeys, scanMore } from "../../../src/dashboard/page/model/key-results.ts";
import { INITIAL_STATE, type LiveState, withUpdate } from "../../../src/dashboard/page/model/live-state.ts";
import { outlineOf, slotAfterKey, slotAt } from "../../../src/dashboard/page/model/map-geometry.ts";
import { describeMigrations, describeSlot } from "../../../src/dashboard/page/model/map-text.ts";
import { columnsOf, isolatedIndexes, withPoint } from "../../../src/dashboard/page/model/series.ts";
import { matchesFilter, shardsOf } from "../../../src/dashboard/page/model/shards.ts";
import { ownersOf } from "../../../src/dashboard/page/model/slots.ts";
import { describeSteps, titleAtMs } from "../../../src/dashboard/page/model/timeline-text.ts";
import { totalOf } from "../../../src/dashboard/page/model/totals.ts";
import type {
  NodeState,
  Point,
  Snapshot,
  TimelineEntry,
  TimelineStep,
} from "../../../src/dashboard/polling/model.ts";

const READING = { kind: "reachable", server: "slotmesh", keys: 5, memoryBytes: 1, clients: 1 } as const;

const node = (id: string, fields: Partial<NodeState> = {}): NodeState => ({
  id,
  name: id,
  host: "127.0.0.1",
  port: 7001,
  role: "master",
  health: "ok",
  configEpoch: 1,
  slots: [],
  reading: READING,
  ...fields,
});
const master = (id: string, start: number, end: number): NodeState => node(id, { slots: [{ start, end }] });
const replica = (id: string, masterId: string): NodeState => node(id, { role: "replica", masterId });
const unreachable = (state: NodeState): NodeState => ({
  ...state,
  reading: { kind: "unreachable", reason: "no answer" },
});
const snapshotOf = (nodes: NodeState[]): Snapshot => ({
  kind: "cluster",
  state: "ok",
  nodes,
  migrations: [],
});
const pointAt = (atMs: number): Point => ({
  atMs,
  masterOpsPerSecond: null,
  replicaOpsPerSecond: null,
  meanLatencyUs: null,
  worstLatencyUs: null,
  memoryBytes: null,
  clients: 1,
});

/** Applies one topology per second. */
function stateAfter(...topologies: NodeState[][]): LiveState {
  return topologies.reduce(
    (state, nodes, i) => withUpdate(state, { snapshot: snapshotOf(nodes), point: pointAt(i * 1000) }),
    INITIAL_STATE,
  );
}

test("the page is under 150 KB compressed", () => {
  expect(Buffer.concat(Object.values(readPageFiles())).length).toBeLessThan(150_000);
});

test("measurements use the largest unit that they reach", () => {
  expect([0, 999, 1010, 1024, 1.5 * 2 ** 30].map(bytes)).toEqual([
    "0 B",
    "999 B",
    "0.986 KB",
    "1 KB",
    "1.5 GB",
  ]);
  expect([0.25, 1234].map(microseconds)).toEqual(["0.25 µs", "1.23 ms"]);
  expect([0, 90_000, null].map((ms) => orDash(ms, milliseconds))).toEqual(["0 ms", "1.5 min", "–"]);
});

describe("shards", () => {
  const before = [replica("c", "a"), master("a", 0, 9), master("b", 10, 19)];
  const layout = ({ snapshot, shardNumbers }: LiveState): string[] =>
    shardsOf(snapshot!.nodes, shardNumbers).map(({ nodes }) => nodes.map(({ id }) => id).join());

  test("a promoted replica keeps its shard's number and position", () => {
    expect(layout(stateAfter(before))).toEqual(["a,c", "b"]);
    const state = stateAfter(before, [node("a"), master("b", 10, 19), master("c", 1, 9), master("d", 0, 0)]);
    expect(state.shardNumbers.get("c")).toBe(0);
    expect(layout(state)).toEqual(["c", "b", "d", "a"]);
  });

  test("a replica that becomes an additional master gets its own number", () => {
    const { shardNumbers } = stateAfter(before, [master("a", 0, 4), master("c", 5, 9), master("b", 10, 19)]);
    expect(Object.fromEntries(shardNumbers)).toEqual({ a: 0, b: 1, c: 2 });
  });

  test("a replica of an unknown master is listed, and a sentinel is not", () => {
    expect(layout(stateAfter([replica("a", "gone"), node("s", { role: "sentinel" })]))).toEqual(["a"]);
  });

  test("the filter matches an address anywhere and an ID at its start", () => {
    expect(["", " 7001", "AB", "7002"].map((text) => matchesFilter(node("ab7002"), text))).toEqual([
      true,
      true,
      true,
      false,
    ]);
  });

  test("a node shows its most serious problem", () => {
    const nodes = [
      unreachable(node("a", { health: "failed" })),
      unreachable(node("b")),
      node("c", { reading: { ...READING, link: "down" } }),
      node("d"),
    ];
    expect(nodes.map((each) => nodeCondition(each).text)).toEqual([
      "failed",
      "unreachable",
      "link down",
      "ok",
    ]);
  });

  test("a total counts the nodes that it lacks", () => {
    const nodes = [node("a"), node("b"), unreachable(node("c"))];
    expect(totalOf(nodes, "keys")).toEqual({ value: 10, missing: 1 });
    expect(totalOf(nodes, "opsPerSecond")).toEqual({ value: undefined, missing: 3 });
  });
});

describe("slot map", () => {
  test("slots that changed owner are highlighted for three seconds", () => {
    const [before, after] = [[master("a", 0, 9)], [master("a", 0, 4), master("b", 5, 9)]];
    expect(stateAfter(before).recentMoves).toEqual([]);
    expect(stateAfter(before, after, after, after).recentMoves).toEqual([
      { atMs: 1000, slots: [{ start: 5, end: 9 }] },
    ]);
    expect(stateAfter(before, after, after, after, after).recentMoves).toEqual([]);
  });

  test("the cursor stays on the map", () => {
    expect([slotAt(-1, 0), slotAt(0.5, 0.5), slotAt(1, 1)]).toEqual([0, 8224, 16_383]);
    expect(["ArrowLeft", "ArrowRight", "End", "Tab"].map((key) => slotAfterKey(3, key))).toEqual([
      0,
      67,
      16_383,
      undefined,
    ]);
  });

  test.each([
    [1, 1, "M0 1h1V2h-1Z"],
    [63, 64, "M0 63h1V64h-1ZM1 0h1V1h-1Z"],
    [2, 130, "M0 2h1V0H3V3h-1V64H0Z"],
  ])("the outline of slots %d to %d", (start, end, path) => {
    expect(outlineOf([{ start, end }])).toBe(path);
  });

  test("a small value stays visible beside a very large one", () => {
    expect([0, 1, 1e9].map((value) => intensity(value, 1e9))).toEqual([0, 0.2, 1]);
  });

  test("the readout names migrations, and has no value from an unreachable owner", () => {
    const nodes = [master("a", 0, 0), unreachable(master("b", 1, 1))];
    const snapshot = {
      ...snapshotOf(nodes),
      migrations: [{ sourceId: "a", targetId: "b", slots: nodes[0]!.slots }],
    };
    const owners = ownersOf(nodes);
    const heat = heatOf({ values: [3, 9, null], unit: "keys", needsSlotStats: false }, owners);
    expect(heat).toMatchObject({ max: 3, peakSlot: 0 });
    expect([0, 1, 2].map((slot) => describeSlot(slot, snapshot, owners, heat))).toEqual([
      "Slot 0 · owner a · migrating to b · keys: 3",
      "Slot 1 · owner b · not served · no data",
      "Slot 2 · no owner · not served · no data",
    ]);
    expect(describeMigrations(snapshot)).toBe("Migrating 1 slot from a to b");
  });
});

describe("charts", () => {
  test("points cover five minutes, in ascending order", () => {
    expect(withPoint([0, 1, 300_001, 400_000].map(pointAt), pointAt(300_001))).toEqual(
      [1, 300_001].map(pointAt),
    );
  });

  test("a value between two gaps is drawn as a dot", () => {
    expect(isolatedIndexes([0, null, 1, 2, null, 3, null])).toEqual([0, 5]);
  });

  test("a pause in the samples becomes a gap", () => {
    expect(columnsOf([0, 3000, 6001].map(pointAt), ["clients"])[1]).toEqual([1, 1, null, 1]);
  });
});

describe("key lists", () => {
  const item = (key: string, memoryBytes = 0): BigKeys["items"][number] => ({
    key,
    node: "a",
    type: "set",
    memoryBytes,
  });

  test("failures are grouped by reason", () => {
    const failures = Array.from({ length: 100 }, (_, i) => ({
      node: `n${i}`,
      reason: i === 1 ? "NOPERM" : "no answer",
    }));
    expect(failureLines(failures)).toEqual(["n0, n2, n3 and 96 more: no answer", "n1: NOPERM"]);
  });

  test("a scan skips empty pages and repeated keys", async () => {
    const pages = [
      { items: [item("x")], cursor: "1" },
      { items: [], cursor: "2" },
      { items: [item("x"), item("y")] },
    ];
    const found = await scanMore(undefined, async (cursor = "0") => ({
      ...pages[Number(cursor)]!,
      failures: [],
    }));
    expect(found).toEqual({ items: [item("x"), item("y")], failures: [] });
  });

  test("a scan without matches stops, and can be continued", async () => {
    const readPage = async (cursor = "0"): Promise<KeyPage> => ({
      items: [],
      failures: [],
      cursor: `${Number(cursor) + 1}`,
    });
    const first = await scanMore(undefined, readPage);
    expect([first.cursor, (await scanMore(first, readPage)).cursor]).toEqual(["20", "40"]);
  });

  test("big keys from several requests are ranked together", () => {
    const earlier = { items: [item("x", 1)], failures: [], scanned: 3, cursor: "1" };
    expect(mergeBigKeys(earlier, { items: [item("y", 2)], failures: [], scanned: 4 })).toEqual({
      items: [item("y", 2), item("x", 1)],
      failures: [],
      scanned: 7,
    });
  });
});

test("the map names each owner's share, even if the load is spread over many slots", () => {
  const nodes = [master("a", 0, 82), master("b", 83, 83), unreachable(master("c", 84, 84))];
  const labels = (values: number[]): string[] => {
    const heat = heatOf({ values, unit: "requests", needsSlotStats: false }, ownersOf(nodes));
    return nodes.map((owner) => ownerLabel(owner, heat));
  };
  expect(labels([...Array<number>(83).fill(1), 17, 50])).toEqual(["a · 83%", "b · 17%", "c"]);
  expect(labels(Array<number>(85).fill(0))).toEqual(["a", "b", "c"]);
  expect([0, 0.001, 1].map(percent)).toEqual(["0%", "<1%", "100%"]);
});

test("a failover lasts until the promotion, not until the old master returns", () => {
  const steps: TimelineStep[] = [
    { kind: "unreachable", atMs: 1000, text: "" },
    { kind: "promoted", atMs: 4000, text: "" },
    { kind: "demoted", atMs: 21_100, text: "" },
  ];
  const entry: TimelineEntry = { id: 1, kind: "failover", title: "", steps };
  expect([describeSteps(entry), titleAtMs(entry)]).toEqual(["3 steps, promoted after 3 s", 4000]);
  expect(describeSteps({ ...entry, steps: steps.slice(1) })).toBe("2 steps");
  expect(describeSteps({ ...entry, kind: "outage", steps: steps.toSpliced(1, 1) })).toBe("2 steps in 20.1 s");
});

test("line breaks and tabs are shown in text, but stay escaped in binary data and blank values", () => {
  expect(multiline(String.raw`a\x0ab\x0d\x0a\x09c \x5cx0a`)).toBe("a\nb\n\tc \\x5cx0a");
  for (const text of [String.raw`\xff\x0a`, String.raw`\x0a`]) expect(multiline(text)).toBe(text);
});
