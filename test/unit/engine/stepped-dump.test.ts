// Tests the incremental DUMP, which serializes a large value in several steps while other commands run
// between the steps.
import { describe, expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import { LOOKUP_NO_TOUCH } from "../../../src/engine/keys.ts";
import type { SteppedDump } from "../../../src/engine/stepped-dump.ts";
import type { Slice } from "../../../src/resp/reply.ts";
import { BigValues, DATABASE, textOf, WHOLE } from "../../support/engine/big-values.ts";
import { bytesOf } from "../../support/engine/keyspace.ts";
import { Random, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";

/** Number of keys that overwrite the memory vacated by a defragmentation pass. */
const FILLER_KEYS = repetitions(1000, 3000);

const hash = (bytes: Uint8Array): string => `${bytes.length} ${Bun.hash(bytes).toString(16)}`;

class Fixture extends BigValues {
  slice(text: string): Slice {
    const bytes = bytesOf(text);
    const ptr = this.memory.alloc(Math.max(bytes.length, 1));
    this.memory.bytes.set(bytes, ptr);
    return { ptr, length: bytes.length };
  }

  begin(key: string): SteppedDump | undefined {
    const slice = this.slice(key);
    const dump = this.rdb.beginDump(slice);
    this.memory.free(slice.ptr);
    return dump;
  }

  /** Returns the payload that DUMP produces in a single call. */
  dumpAtOnce(key: string): Uint8Array {
    const slice = this.slice(key);
    const payload = this.memory.copy(this.rdb.dump(slice, LOOKUP_NO_TOUCH)!);
    this.memory.free(slice.ptr);
    return payload;
  }

  /**
   * Performs a random operation that could happen between two steps of a dump. Keys in `kept` are not
   * deleted.
   */
  disturb(keys: readonly string[], kept: ReadonlySet<string>): void {
    const { random, memory } = this;
    const key = random.pick(keys);
    const other = `{t}other${random.below(30)}`;
    random.pick([
      () => this.run("lrange", key, String(random.below(100)), "-1"),
      () => this.run("hrandfield", key, "-20"),
      () => this.run("srandmember", key, "-20"),
      () => this.run("zrange", key, "0", "50"),
      () => this.run("get", key),
      () => {
        if (this.keys.type(bytesOf(key)) !== 0) this.dumpAtOnce(key);
      },
      () => this.run("rpush", other, ...Array.from({ length: 900 }, () => random.bytes(30).toString("hex"))),
      () => this.run("lpop", other, "700"),
      () => this.run("del", other),
      () => this.keys.reclaim.release(50),
      () => {
        if (memory.beginDefrag()) while (memory.defrag(3000) && random.chance(0.97)) continue;
        memory.endDefrag();
        // Overwrite the memory that defragmentation vacated.
        for (let i = 0; i < FILLER_KEYS; i++)
          this.must(
            "set",
            `{t}late${i}`,
            random.pick(["x", "\xff".repeat(8), "\xff".repeat(14), "\xff".repeat(40)]),
          );
        for (let i = 0; i < FILLER_KEYS; i++) this.must("del", `{t}late${i}`);
      },
      () => {
        const writer = this.rdb.beginSlot(DATABASE, memory.slotOf(this.#key("{t}")));
        for (let left = random.below(40); left > 0 && !writer.isComplete; left--) writer.step();
        writer.close();
      },
      () => (this.rdb.compression = random.chance(0.5)),
      () => {
        // Add and delete other keys in the same slot, so that its table grows and shrinks.
        for (let i = 0; i < 60; i++) this.must("set", `{t}n${random.below(900)}`, "v");
        for (let i = 0; i < 60; i++) this.must("del", `{t}n${random.below(900)}`);
      },
      () => {
        if (!kept.has(key)) this.must("del", key);
      },
    ])();
  }

  #key(text: string): Slice {
    this.request("get", text);
    return this.args.at(1);
  }
}

describe("an incremental DUMP", () => {
  test("equals a single-call DUMP, whatever happens between the steps", async () => {
    await seeded((random) => {
      let movedCount = 0;
      // Defragmentation moves little in some rounds, so add rounds until it has moved enough.
      for (let round = 0; round < repetitions(1, 4) || (movedCount <= 1000 && round < 40); round++) {
        const fixture = new Fixture(random);
        const keys = Array.from({ length: 12 }, (_, i) => `{t}${i}`);
        // After each key, create another key that is deleted below. Memory becomes sparse, so defragmentation
        // moves the remaining keys.
        for (const key of keys) {
          fixture.fill(key);
          fixture.fill(`${key} gone`);
        }
        for (const key of keys) fixture.must("del", `${key} gone`);
        while (fixture.keys.reclaim.release(1000)) continue;
        const run = (key: string) => {
          fixture.rdb.compression = random.chance(0.7);
          const expected = fixture.dumpAtOnce(key);
          return { key, expected: hash(expected), dump: fixture.begin(key)!, pieces: [] as Uint8Array[], budget: random.pick([1, 300, 8000, WHOLE, 200_000]) }; // prettier-ignore
        };
        const all = keys.map(run);
        const kept = new Set(keys.filter(() => random.chance(0.7)));
        const open = [...all];
        let steps = 0;
        while (open.length > 0) {
          const at = random.below(open.length);
          const { dump, pieces, budget, key } = open[at]!;
          fixture.memory.database = random.below(16);
          // A small budget (bytes per step) puts step boundaries at every position. A small budget is slow,
          // so use it only for the first steps.
          pieces.push(dump.step(steps++ < repetitions(500, 3000) ? budget : Math.max(budget, 20_000)));
          fixture.memory.database = DATABASE;
          if (dump.state !== "open") open.splice(at, 1);
          if (dump.state === "gone") expect(kept.has(key)).toBe(false);
          if (random.chance(0.3)) fixture.disturb(keys, kept);
        }
        for (const { key, dump, pieces, expected } of all) {
          dump.close();
          dump.close();
          if (dump.state === "gone") continue;
          const payload = Buffer.concat(pieces);
          expect(`${key} ${hash(payload)}`).toBe(`${key} ${expected}`);
          expect(dump.length).toBe(payload.length);
        }
        expect(all.some(({ dump }) => dump.state === "complete")).toBe(true);
        movedCount += fixture.memory.takeMovedCount();
        fixture.keys.databases.flushAll();
        while (fixture.keys.reclaim.release(1000)) continue;
      }
      expect(movedCount).toBeGreaterThan(1000);
    });
  }, 120_000);

  test("is aborted when the key is removed or replaced, and leaks no memory", async () => {
    await seeded((random) => {
      const fixture = new Fixture(random);
      const { memory } = fixture;
      const put = (): void => {
        memory.nowMs = 1_000_000;
        fixture.put("key", textOf(random, 3 * WHOLE), 2_000_000);
      };
      const removals: (() => void)[] = [
        () => fixture.run("del", "key"),
        () => fixture.keys.databases.flushAll(),
        () => memory.wasm.flushSlot(memory.slotOf(fixture.slice("key"))),
        () => (memory.nowMs = 2_000_001),
        () => memory.wasm.swapDatabases(DATABASE, 0),
        () => fixture.run("set", "key", "another"),
      ];
      for (const remove of removals) {
        for (let steps = 0; steps < 8; steps++) {
          fixture.keys.databases.flushAll();
          put();
          const dump = fixture.begin("key")!;
          for (let i = 0; i < steps; i++) if (dump.state === "open") dump.step(1);
          if (dump.state === "complete") break;
          remove();
          expect(dump.step(1)).toHaveLength(0);
          expect(dump.state).toBe("gone");
          dump.close();
        }
      }
      const used = (): number => {
        fixture.keys.databases.flushAll();
        while (fixture.keys.reclaim.release(1000)) continue;
        return memory.usedBytes;
      };
      const abortDumps = (): number => {
        for (let steps = 0; steps < 40; steps++) {
          put();
          const dump = fixture.begin("key")!;
          for (let i = 0; i < steps; i++) if (dump.state === "open") dump.step(1);
          dump.close();
        }
        return used();
      };
      const before = abortDumps(); // the baseline includes the output buffer
      expect(abortDumps()).toBe(before);
    });
  });

  test("does not count a keyspace hit or update the key's access time", () => {
    const fixture = new Fixture(new Random(1));
    fixture.put("key", "value");
    const hits = fixture.memory.getF64(abi.STATE_HITS);
    fixture.memory.setU32(abi.STATE_ACCESS_CLOCK, 77);
    expect(fixture.begin("none")).toBeUndefined();
    const dump = fixture.begin("key")!;
    expect(Buffer.from(dump.step(1)).toString("latin1")).toContain("value");
    expect(dump.state).toBe("complete");
    dump.close();
    expect(fixture.memory.getF64(abi.STATE_HITS)).toBe(hits);
    expect(fixture.keys.clocks.accessClock(bytesOf("key"))).not.toBe(77);
  });
});
