// Tests the policy of `rebalance --watch` in virtual time, with the real planner.
import { expect, test } from "bun:test";
import { applyMoves } from "../../../src/admin/reshard/slot-plan.ts";
import { PIN_MS, WatchPolicy } from "../../../src/admin/reshard/load/watch-policy.ts";
import { bySlot, exactSample, mastersWith, planFor } from "../../support/clusters/slot-loads.ts";

const EVEN = bySlot(() => 1);
const IDLE = bySlot(() => 0);
const busy = (slots: readonly number[]): Float64Array => bySlot((slot) => (slots.includes(slot) ? 5000 : 0));
const SKEWED = busy([0, 1, 2, 3, 4, 5, 6, 7, 8]);

class Watch {
  readonly policy = new WatchPolicy();
  masters = mastersWith(1, 1, 1);
  nowMs = 0;
  areMigrationsFailing = false;
  /** The slots that the last plan had to leave in place. */
  pinned: number[] = [];

  /** Runs windows of 10 s, and returns the first letter of each decision. */
  run(requests: Float64Array, windows: number): string {
    return Array.from({ length: windows }, () => this.#window(requests)[0]).join("");
  }

  #window(requests: Float64Array): string {
    const decision = this.policy.onSample(this.masters, exactSample(requests), (this.nowMs += 10_000));
    if (decision.kind !== "rebalance") return decision.kind;
    const { moves } = planFor(this.masters, decision.sample, { pinned: decision.pinned });
    this.pinned = [...decision.pinned];
    this.policy.onMovesStarted(
      moves.map(({ slots, target }) => ({ slots, targetShard: [target, `replica of ${target}`] })),
    );
    if (!this.areMigrationsFailing) this.masters = applyMoves(this.masters, moves);
    return decision.kind;
  }

  failOver(): void {
    const master = this.masters[1]!;
    this.masters[1] = { ...master, id: `replica of ${master.id}` };
  }
}

test("a lasting imbalance is corrected once", () => {
  expect(new Watch().run(SKEWED, 8)).toBe("uurbbbbb");
});

test("up to ten windows of light traffic count as one", () => {
  expect(new Watch().run(IDLE.with(0, 3000), 3)).toBe("uur");
  expect(new Watch().run(IDLE.with(0, 2999), 6)).toBe("cucucr");
  expect(new Watch().run(IDLE.with(0, 299), 11)).toBe("cccccccccic");
});

test.each<[string, (watch: Watch) => void]>([
  ["a balanced window", (watch) => expect(watch.run(EVEN, 1)).toBe("b")],
  ["an idle window", (watch) => expect(watch.run(IDLE, 1)).toBe("i")],
  ["the opposite imbalance", (watch) => expect(watch.run(busy([6000, 12_000]), 1)).toBe("u")],
  ["a load that shifts to one other master", (watch) => expect(watch.run(busy([6000]), 1)).toBe("u")],
  ["a failure", (watch) => watch.policy.onFailure()],
  ["a failover", (watch) => watch.failOver()],
])("%s restarts the count", (_, interrupt) => {
  const watch = new Watch();
  expect(watch.run(SKEWED, 2)).toBe("uu");
  interrupt(watch);
  expect(watch.run(SKEWED, 3)).toBe("uur");
});

test("failed migrations pin no slot and are retried at growing intervals", () => {
  const watch = new Watch();
  watch.areMigrationsFailing = true;
  expect(
    watch
      .run(SKEWED, 69)
      .match(/u+r/g)
      ?.map(({ length }) => length),
  ).toEqual([3, 6, 12, 24, 24]);
  expect(watch.pinned).toEqual([]);
});

test("moved slots stay for an hour, also after a failover, and twice as long after the next move", () => {
  const watch = new Watch();
  const runAfter = (delayMs: number, slots: number[]): string => {
    watch.run(EVEN, 1);
    watch.nowMs += delayMs;
    return watch.run(busy(slots), 4);
  };
  watch.run(SKEWED, 3);
  watch.failOver();
  expect(watch.masters[1]!.slots[0]).toEqual({ start: 0, end: 2 });
  expect(runAfter(PIN_MS - 40_000, [0, 1, 2])).toBe("uuru");
  expect(watch.pinned).toEqual([0, 1, 2, 3, 4, 5]);
  expect(runAfter(0, [0, 1, 2])).toBe("uurb");
  runAfter(PIN_MS * 1.5, [100]);
  expect(watch.pinned).toEqual([0, 1]);
  runAfter(PIN_MS / 2, [100]);
  expect(watch.pinned).toEqual([]);
});
