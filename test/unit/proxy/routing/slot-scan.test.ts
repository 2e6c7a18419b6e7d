// Tests the proxy's SCAN over a cluster while slots move between masters.
import { expect, test } from "bun:test";
import { bitmapOf } from "../../../../src/base/slot-bitmap.ts";
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import {
  cursorAfter,
  cursorOf,
  mustList,
  readOwnSlots,
  slotPositionAt,
} from "../../../../src/proxy/routing/slot-scan.ts";
import { type Random, seeded } from "../../../support/random.ts";

const STEP_MS = 400;
const HOUR_MS = 3_600_000;
const NOW_MS = 1_700_000_000_000;

/** A simulated cluster with one key per slot. Each master scans its keys in a different order. */
class Model {
  readonly owners: string[];
  readonly movedAtMs = new Float64Array(SLOT_COUNT);
  readonly #masters = ["a", "b", "c", "d"];

  constructor(private readonly random: Random) {
    const cuts = Array.from({ length: 6 }, () => random.below(SLOT_COUNT));
    this.owners = Array.from(
      { length: SLOT_COUNT },
      (_, slot) => this.#masters[cuts.filter((cut) => cut <= slot).length % 3]!,
    );
  }

  masterOf = (slot: number): string => this.owners[slot]!;

  /** Moves up to 500 consecutive slots to a random master, as in a resharding. */
  move(nowMs: number): void {
    const to = this.random.pick(this.#masters);
    const from = this.random.below(SLOT_COUNT);
    for (let slot = from; slot < Math.min(SLOT_COUNT, from + 500); slot++) this.#give(slot, to, nowMs);
  }

  #give(slot: number, to: string, nowMs: number): void {
    if (this.owners[slot] === to) return;
    this.owners[slot] = to;
    this.movedAtMs[slot] = nowMs;
  }

  /**
   * Simulates one SCAN call on a master. The cursor is a position in that master's own permutation of all
   * slots.
   */
  scan(master: string, own: bigint, seen: Set<number>): bigint {
    const factor = 2 * master.charCodeAt(0) + 1;
    const end = Math.min(SLOT_COUNT, Number(own) + 512);
    for (let place = Number(own); place < end; place++) {
      const slot = (place * factor) % SLOT_COUNT;
      if (this.owners[slot] === master) seen.add(slot);
    }
    return end === SLOT_COUNT ? 0n : BigInt(end);
  }
}

test("SCAN returns every key while slots move, and lists keys by slot only if slots have moved", async () => {
  await seeded((random) => {
    for (let round = 0; round < 20; round++) {
      const model = new Model(random);
      const seen = new Set<number>();
      let nowMs = NOW_MS + random.below(3_000_000);
      let cursor = 0n;
      let steps = 0;
      let listed = 0;
      const moves = random.below(8);
      do {
        nowMs += STEP_MS;
        const stop = slotPositionAt(cursor, model, nowMs);
        if (stop.isListing) {
          const moved = [...model.owners.keys()].filter((slot) => mustList(model, stop, slot));
          const next = moved.filter((slot) => slot >= stop.slot).slice(0, 500);
          for (const slot of next) seen.add(slot);
          listed += next.length;
          cursor = next.length < 500 ? 0n : cursorOf({ ...stop, slot: next.at(-1)! + 1 });
        } else {
          const own = model.scan(model.masterOf(stop.slot), stop.masterCursor, seen);
          cursor = cursorAfter(stop, own, model);
        }
        expect(cursor).toBeLessThan(2n ** 64n);
        if (steps < 200 && random.chance(moves / 50)) model.move(nowMs);
      } while (cursor !== 0n && ++steps < 2000);
      expect(cursor).toBe(0n);
      expect(seen.size).toBe(SLOT_COUNT);
      if (moves === 0) expect(listed).toBe(0);
    }
  });
});

test("SCAN returns every key if only one of two proxies counts a master's slots as moved", async () => {
  await seeded((random) => {
    for (let round = 0; round < 20; round++) {
      const model = new Model(random);
      const master = model.masterOf(random.below(SLOT_COUNT));
      const movedAtMs = Float64Array.from(model.owners, (owner) => (owner === master ? NOW_MS : 0));
      const views = [model, { masterOf: model.masterOf, movedAtMs }];
      const seen = new Set<number>();
      let cursor = 0n;
      do {
        const view = random.pick(views);
        const stop = slotPositionAt(cursor, view, NOW_MS);
        if (stop.isListing) {
          for (const slot of model.owners.keys()) if (mustList(view, stop, slot)) seen.add(slot);
          break;
        }
        cursor = cursorAfter(stop, model.scan(view.masterOf(stop.slot), stop.masterCursor, seen), view);
      } while (cursor !== 0n);
      expect(seen.size).toBe(SLOT_COUNT);
    }
  });
});

test("readOwnSlots returns a node's slots and the target of each migrating slot", () => {
  const text = [
    "aaa 127.0.0.1:7001@17001,host slave bbb 0 1 1 connected",
    "bbb 127.0.0.1:7002@17002 myself,master - 0 0 2 connected 5 7-9 [8->-ccc] [100-<-ccc]",
    "ccc [::1]:7003@17003 master - 0 1 3 connected 100-16383",
    "",
  ];
  const { served, migrating } = readOwnSlots(text.join("\n"));
  expect(served).toEqual(bitmapOf([5, 7, 8, 9]));
  expect([...migrating]).toEqual([[8, "[::1]:7003"]]);
});

test("SCAN returns every key if the iteration outlasts the cursor's range of times", async () => {
  await seeded((random) => {
    const model = new Model(random);
    const seen = new Set<number>();
    let [cursor, nowMs] = [0n, NOW_MS];
    do {
      const stop = slotPositionAt(cursor, model, nowMs);
      if (stop.isListing) {
        const next = [...model.owners.keys()]
          .filter((slot) => slot >= stop.slot && mustList(model, stop, slot))
          .slice(0, 500);
        for (const slot of next) seen.add(slot);
        cursor = next.length < 500 ? 0n : cursorOf({ ...stop, slot: next.at(-1)! + 1 });
      } else
        cursor = cursorAfter(stop, model.scan(model.masterOf(stop.slot), stop.masterCursor, seen), model);
      if (nowMs < NOW_MS + 80 * HOUR_MS) model.move(nowMs);
      nowMs += 10 * HOUR_MS;
    } while (cursor !== 0n);
    expect(seen.size).toBe(SLOT_COUNT);
  });
});
