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
])("with %d MiB of objects, a sustained growth of %d MiB requests one full collection", (objects, growth) => {
  const [objectBytes, sizeBytes] = [objects * MIB, START.sizeBytes + growth * MIB];
  expect(requestTimes(() => ({ objectBytes, sizeBytes: sizeBytes - 1 }))).toEqual({ minor: [], full: [] });
  expect(requestTimes(() => ({ objectBytes, sizeBytes }))).toEqual({ minor: [], full: [100] });
});

test("the growth of the engine's memory requests no collection, but additional garbage does", () => {
  // The engine's new buffer counts as external memory at once, so `objectBytes` drops to 0. `sizeBytes` includes the
  // buffer only after the next collection, here at 1000 ms.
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

/**
 * Returns a program that creates garbage in the old generation, and requests full collections until the garbage is
 * freed. The program then prints whether the collection was "concurrent" or "blocking".
 */
const fullCollectionProgram = (bunVersion: string): string => `
  Object.defineProperty(process.versions, "bun", { value: "${bunVersion}" });

  // Only the request for a concurrent collection calls edenGC.
  const jsc = require("bun:jsc");
  const { edenGC } = jsc;
  let kind = "blocking";
  jsc.edenGC = () => {
    kind = "concurrent";
    return edenGC();
  };

  const { bunHeap } = await import(${JSON.stringify(`${ROOT}src/io/memory/garbage.ts`)});
  // Like a node's engine, this memory counts towards the size of the heap.
  const memory = new WebAssembly.Memory({ initial: 1000 });
  const registry = new FinalizationRegistry(() => {
    console.log(kind);
    process.exit(0);
  });
  globalThis.keptAlive = [memory, registry];

  function createOldGarbage() {
    const objects = Array.from({ length: 1000 }, () => ({}));
    for (const object of objects) registry.register(object, 0);
    Bun.gc(true); // the objects survive, and move to the old generation
    objects.fill(undefined);
  }

  // Bun runs a full collection after the main module, so the garbage must be created later.
  setTimeout(() => {
    createOldGarbage();
    setInterval(() => bunHeap.requestFullCollection(bunHeap.usage()), 100);
  }, 10);`;

test.each([
  ["auto", "1.5.0", "concurrent"],
  ["auto", "1.5.1", "blocking"],
  ["off", "1.5.0", "blocking"],
])("with runtime tricks %s, Bun %s frees old objects in a %s collection", async (setting, version, kind) => {
  // Without these variables, the runtime's timers would start a full collection eventually.
  const env = {
    SLOTMESH_RUNTIME_TRICKS: setting,
    BUN_GC_TIMER_DISABLE: "1",
    BUN_JSC_percentCPUPerMBForFullTimer: "0",
  };
  expect(await run([process.execPath, "-e", fullCollectionProgram(version)], { env })).toMatchObject({
    code: 0,
    output: `${kind}\n`,
  });
});
