// Tests the decompression cache, a small cache through which all compressed quicklist nodes are read.
import { expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { plain } from "../../support/resp.ts";

/** Creates the list `k` with one element per node. The nodes away from both ends are compressed. */
function longList(elements: readonly string[]): InProcess {
  const engine = new InProcess();
  engine.memory.setU32(abi.STATE_LIST_MAX_LISTPACK_SIZE, 1);
  engine.must("RPUSH", "k", ...elements);
  return engine;
}

test("an element stays valid while the next node is decompressed, whatever the cache contains", () => {
  const elements = Array.from({ length: 14 }, (_, i) => String.fromCharCode(97 + i).repeat(500));
  const engine = longList(elements);
  for (let first = 1; first < 13; first++) {
    // Reorder the cache, so that node `first` is the oldest cache entry when SORT reaches it and the next
    // node is not cached.
    const others = [3, 5, 7].map((step) => 1 + ((first + step) % 12));
    for (const index of [first, ...others]) engine.must("LINDEX", "k", index);
    expect(plain(engine.run("SORT", "k", "BY", "nosort").reply.value)).toEqual(elements);
  }
});

test("cache entries are freed with their nodes, even as the nodes of successive lists grow", () => {
  const engine = new InProcess();
  engine.memory.setU32(abi.STATE_LIST_MAX_LISTPACK_SIZE, 1);
  const flushAndMeasure = (): number => {
    engine.keys.databases.flushAll();
    while (engine.keys.reclaim.release(1000));
    return engine.memory.usedBytes;
  };
  /**
   * Builds a list, reads some of its compressed nodes, and calls `end` to remove those nodes. Then flushes
   * the keyspace and returns the bytes in use.
   */
  const usedBytesAfter = (length: number, end: () => void): number => {
    for (let i = 0; i < 14; i++) engine.must("RPUSH", "k", String(i % 10).repeat(length));
    for (let index = 4; index < 10; index++) engine.must("LINDEX", "k", index);
    end();
    return flushAndMeasure();
  };
  const removals: Readonly<Record<string, () => void>> = {
    deleted: () => engine.run("DEL", "k"),
    trimmed: () => engine.run("LTRIM", "k", 0, 2),
    "overwritten with short elements": () => {
      for (let index = 3; index < 11; index++) engine.must("LSET", "k", index, "v");
    },
  };
  const baseline = usedBytesAfter(100, () => {});
  for (const [name, end] of Object.entries(removals))
    for (const length of [200, 1000, 5000, 40_000])
      expect([name, length, usedBytesAfter(length, end)]).toEqual([name, length, baseline]);
});
