// Tests when a node requests garbage collections, and that Bun runs a requested full collection.
import { expect, test } from "bun:test";
import { type Heap, type HeapUsage, NodeGarbageLimiter } from "../../../src/io/memory/garbage.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";

const MIB = 2 ** 20;
const START: HeapUsage = { sizeBytes: 200 * MIB, objectBytes: 8 * MIB, blockBytes: 8 * MIB };

/** Checks a heap every 100 ms for a minute. Returns the times at which collections were requested. */
function requestTimes(
  changeAt: (atMs: number) => Partial<HeapUsage>,
  engineBytesAt = (_atMs: number) => 0,
): { minor: number[]; full: number[] } {
  const times = { minor: Array<number>(), full: Array<number>() };
  let atMs = 0;
  const heap: Heap = {
    usage: () => (atMs === 0 ? START : { ...START, ...changeAt(atMs) }),
    requestMinorCollection: () => times.minor.push(atMs),
    requestFullCollection: () => times.full.push(atMs),
  };
  const limiter = new NodeGarbageLimiter(heap, () => engineBytesAt(atMs));
  for (; atMs < 60_000; atMs += 100) limiter.check(atMs);
  return times;
}

test.each([
  [8, 6],
  [400, 100],
])("with %d MiB of objects, a lasting growth of %d MiB requests one full collection", (objects, growth) => {
  const [objectBytes, sizeBytes] = [objects * MIB, START.sizeBytes + growth * MIB];
  expect(requestTimes(() => ({ objectBytes, sizeBytes: sizeBytes - 1 }))).toEqual({ minor: [], full: [] });
  expect(requestTimes(() => ({ objectBytes, sizeBytes }))).toEqual({ minor: [], full: [100] });
});

test("the growth of the engine's memory requests no collection, but garbage beside it does", () => {
  // The new buffer hides the objects at once, and is part of the size from the next collection on.
  const withGarbage = (garbageBytes: number) =>
    requestTimes(
      (atMs) =>
        atMs < 1000
          ? { objectBytes: 0, blockBytes: 13 * MIB }
          : { sizeBytes: START.sizeBytes + 120 * MIB + garbageBytes },
      (atMs) => (atMs === 0 ? 100 : 120) * MIB,
    );
  expect(withGarbage(0)).toEqual({ minor: [], full: [] });
  expect(withGarbage(6 * MIB)).toEqual({ minor: [], full: [1000] });
});

test("full collections are at least 3 s apart", () => {
  const { full } = requestTimes((atMs) => ({ sizeBytes: START.sizeBytes + atMs * MIB }));
  expect(full.slice(0, 3)).toEqual([100, 3100, 6100]);
});

test("blocks that grow to over 12 MiB beyond the objects request a minor collection every 300 ms, for 5 s", () => {
  const blockBytes = START.objectBytes + 12 * MIB;
  expect(requestTimes(() => ({ blockBytes }))).toEqual({ minor: [], full: [] });
  const minor = Array.from({ length: 17 }, (_, i) => 100 + 300 * i);
  expect(requestTimes(() => ({ blockBytes: blockBytes + 1 }))).toEqual({ minor, full: [] });
});

test.each([
  ["auto", "1.4.5", "concurrent"],
  ["auto", "1.4.6", "blocking"],
  ["off", "1.4.5", "blocking"],
])("with runtime tricks %s, Bun %s frees old objects in a %s collection", async (setting, version, kind) => {
  const program = `
    Object.defineProperty(process.versions, "bun", { value: "${version}" });
    const jsc = require("bun:jsc");
    const { edenGC } = jsc;
    let kind = "blocking";
    jsc.edenGC = () => ((kind = "concurrent"), edenGC());
    const { bunHeap } = await import(${JSON.stringify(`${ROOT}src/io/memory/garbage.ts`)});
    const memory = new WebAssembly.Memory({ initial: 1000 });
    const registry = new FinalizationRegistry(() => (console.log(kind), process.exit(0)));
    // Bun runs a full collection after the main module, so the objects are created later.
    setTimeout(() => {
      const objects = Array.from({ length: 1000 }, () => ({}));
      for (const object of objects) registry.register(object, 0);
      Bun.gc(true);
      objects.fill(undefined);
      setInterval(() => memory && registry && bunHeap.requestFullCollection(bunHeap.usage()), 100);
    }, 10);`;
  // Without these variables, the runtime's timers would start a full collection eventually.
  const env = {
    SLOTMESH_RUNTIME_TRICKS: setting,
    BUN_GC_TIMER_DISABLE: "1",
    BUN_JSC_percentCPUPerMBForFullTimer: "0",
  };
  expect(await run([process.execPath, "-e", program], { env })).toMatchObject({
    code: 0,
    output: `${kind}\n`,
  });
});
