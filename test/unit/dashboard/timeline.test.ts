// Tests how the timeline groups the changes between snapshots.
import { expect, test } from "bun:test";
import type { Migration, NodeState } from "../../../src/dashboard/polling/model.ts";
import { MAX_ENTRIES, MAX_STEPS } from "../../../src/dashboard/polling/timeline/entry-log.ts";
import { RESHARD_GAP_MS } from "../../../src/dashboard/polling/timeline/reshards.ts";
import { Timeline } from "../../../src/dashboard/polling/timeline/timeline.ts";

const UP = {
  reading: { kind: "reachable", server: "", keys: 0, memoryBytes: 0, clients: 0 },
  health: "ok",
} as const;
const DOWN = { reading: { kind: "unreachable", reason: "no answer" } } as const;
const master = (start: number, end: number) =>
  ({ role: "master", masterId: undefined, slots: [{ start, end }] }) as const;
const replicaOf = (masterId: string) => ({ role: "replica", masterId, slots: [] }) as const;
const splitAt = (slot: number) => ({ a: master(0, slot - 1), b: master(slot, 199) });

/** Masters a and b, and two replicas of a. Each `observe` is one millisecond later, unless `afterMs` is set. */
function watch(kind: "cluster" | "sentinel" = "cluster") {
  const timeline = new Timeline();
  const nodes = new Map<string, NodeState>();
  let atMs = -1;
  const observe = (
    changes: Record<string, Partial<NodeState>>,
    { afterMs = 1, migrations = [] as Migration[] } = {},
  ) => {
    for (const [id, change] of Object.entries(changes)) {
      const fresh = {
        id,
        name: id,
        host: "",
        port: 0,
        configEpoch: 1,
        votesReceived: 0,
        ...UP,
        ...replicaOf("a"),
      };
      nodes.set(id, { ...fresh, ...nodes.get(id), ...change });
    }
    timeline.observe({ kind, state: "ok", nodes: [...nodes.values()], migrations }, (atMs += afterMs));
  };
  observe({ ...splitAt(100), r: {}, s: {} });
  const summary = () =>
    timeline.entries.map(
      ({ title, steps }) => `${title}: ${steps.map((step) => `${step.kind}@${step.atMs}`).join(" ")}`,
    );
  return { timeline, observe, summary };
}

test("an automatic failover is one entry, and its slots do not count as moved", () => {
  const { observe, summary } = watch();
  observe({ a: DOWN });
  observe({ a: { health: "suspected" } });
  observe({ a: { health: "failed" } });
  observe({ a: { slots: [] }, r: { ...master(0, 99), votesReceived: 2 } });
  observe({ s: replicaOf("r") });
  observe({ a: UP });
  observe({ a: replicaOf("r") });
  expect(summary()).toEqual([
    "r replaced a as master: unreachable@1 suspected@2 failed@3 elected@4 promoted@4 reassigned@5 demoted@7",
  ]);
});

test("a takeover has no election, and includes a replica that switches late", () => {
  const { observe, summary } = watch();
  observe({ a: replicaOf("r"), r: master(0, 99) });
  observe({ s: replicaOf("r") });
  observe({ s: replicaOf("b") });
  expect(summary()).toEqual([
    "r replaced a as master: promoted@1 demoted@1 reassigned@2",
    "s is now a replica of b: reassigned@3",
  ]);
});

test("a Sentinel failover has an election only if the master was suspected", () => {
  const { observe, summary } = watch("sentinel");
  observe({ a: replicaOf("r"), r: master(0, 99) });
  observe({ r: { ...DOWN, health: "suspected" } });
  observe({ r: replicaOf("a"), a: master(0, 99) });
  expect(summary()).toEqual([
    "r replaced a as master: promoted@1 demoted@1",
    "a replaced r as master: unreachable@2 suspected@2 failed@3 elected@3 promoted@3",
  ]);
});

test("each outage has its own entry, and a failure implies a suspicion", () => {
  const { observe, summary } = watch();
  observe({ b: { ...DOWN, health: "failed" } });
  observe({ b: UP });
  observe({ b: DOWN, t: {} });
  expect(summary()).toEqual([
    "b is back as a master: unreachable@1 suspected@1 failed@1 recovered@2",
    "t joined as a replica of a: joined@3",
    "b is unreachable: no answer: unreachable@3",
  ]);
});

test("migrations share an entry until there is a gap", () => {
  const { observe, summary } = watch();
  const migrations = [{ sourceId: "a", targetId: "b", slots: [{ start: 90, end: 99 }] }];
  observe({}, { migrations });
  observe({}, { migrations });
  observe(splitAt(90));
  observe(splitAt(80), { afterMs: RESHARD_GAP_MS });
  observe(splitAt(81), { afterMs: RESHARD_GAP_MS + 1 });
  expect(summary()).toEqual([
    "20 slots moved from a to b: migrating@1 moved@3 moved@10003",
    "1 slot moved from b to a: moved@20004",
  ]);
});

test("changes while the monitor is idle are not recorded", () => {
  const { timeline, observe, summary } = watch();
  timeline.suspend();
  observe({ ...splitAt(50), r: DOWN });
  expect(summary()).toEqual([]);
});

test("entries and steps are bounded", () => {
  const { timeline, observe } = watch();
  for (let slot = 1; slot <= MAX_STEPS + 1; slot++) observe(splitAt(slot));
  const { steps } = timeline.entries[0]!;
  expect([steps.length, steps[0]!.atMs, steps.at(-1)!.atMs]).toEqual([MAX_STEPS, 1, MAX_STEPS + 1]);
  for (let i = 0; i < MAX_ENTRIES; i++) observe({ s: replicaOf(i % 2 === 0 ? "b" : "a") });
  expect([timeline.entries.length, timeline.entries[0]!.id]).toEqual([MAX_ENTRIES, 2]);
});
