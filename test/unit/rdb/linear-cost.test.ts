// Checks that the work of loading, restoring and saving a value is proportional to its size, on both sides of
// the encoding thresholds. A full sync saves and loads with the same code.
import { expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import { codecOf, KeyspaceSink } from "../../../src/rdb/keyspace-sink.ts";
import { RdbReader } from "../../../src/rdb/reader.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { withMeter } from "../../support/engine/work-meter.ts";
import { length, payload, text } from "../../support/rdb/rdbforms.ts";
import { readAll } from "../../support/rdb/restores.ts";
import { fileOf, SCALED_VALUES } from "../../support/rdb/scaled-values.ts";

const THRESHOLDS = [
  abi.STATE_HASH_MAX_ENTRIES,
  abi.STATE_SET_MAX_INTSET,
  abi.STATE_SET_MAX_ENTRIES,
  abi.STATE_ZSET_MAX_ENTRIES,
  abi.STATE_LIST_MAX_LISTPACK_SIZE,
];
const POSITIONS = ["at the threshold", "above the threshold", "at ten times the threshold"];
const STEP_BYTES = 16_384;
/** With ten times the elements, the work per element grows tenfold if it is quadratic, and by 1.6 for a sort. */
const MAX_GROWTH = 2;

const [engine, meter] = withMeter(() => new InProcess());
const { memory, keys, rdb } = engine;
for (const limit of [abi.STATE_HASH_MAX_VALUE, abi.STATE_SET_MAX_VALUE, abi.STATE_ZSET_MAX_VALUE])
  memory.setU32(limit, 64);

function place(bytes: Uint8Array): { ptr: number; length: number } {
  const ptr = memory.alloc(bytes.length);
  memory.bytes.set(bytes, ptr);
  return { ptr, length: bytes.length };
}

const KEY = place(Buffer.from("key:0"));

function load(file: Uint8Array): void {
  const sink = new KeyspaceSink({ memory, keys, rdb, loadedDatabases: 1 }, { aux: () => {} });
  const reader = new RdbReader(sink, codecOf(rdb));
  for (let at = 0; at < file.length; at += STEP_BYTES) reader.feed(file.subarray(at, at + STEP_BYTES));
  reader.finish();
  expect(sink.keys).toBe(1);
}

function save(): void {
  const dump = rdb.beginDump(KEY)!;
  while (dump.state === "open") dump.step(STEP_BYTES);
  dump.close();
}

function clear(): void {
  keys.databases.flushAll();
  while (memory.wasm.releaseWaiting(1e6) !== 0);
}

/** Returns the work per element of each operation on each encoding. */
function costsOf(forms: readonly number[][], count: number, threshold: number): Map<string, number> {
  for (const limit of THRESHOLDS) memory.setU32(limit, threshold);
  const costs = new Map<string, number>();
  for (const [index, form] of forms.entries()) {
    const type = form[0]!;
    const measure = (operation: string, work: () => void): void =>
      void costs.set(`form ${index} (type ${type}): ${operation}`, meter(work) / count);
    const dumped = place(payload(form, rdb.versionOfType(type), (crc, bytes) => rdb.crc64(crc, bytes)));
    measure("RESTORE", () => readAll(rdb.beginRestore(KEY, dumped, 0), STEP_BYTES).store(0));
    memory.free(dumped.ptr);
    clear();
    measure("load", () => load(fileOf(form, 1)));
    measure("save", save);
    clear();
  }
  return costs;
}

function superlinear(small: Map<string, number>, large: Map<string, number>): string[] {
  return [...large]
    .filter(([name, cost]) => cost > small.get(name)! * MAX_GROWTH)
    .map(([name, cost]) => `${name}: ${small.get(name)!.toFixed(1)} -> ${cost.toFixed(1)}`);
}

test.each(Object.entries(SCALED_VALUES))("%s", (_, formsOf) => {
  const growth: string[] = [];
  let previous: Map<string, number>[] = [];
  for (const count of [51, 512, 5120]) {
    const forms = formsOf(count);
    const [below, above] = [costsOf(forms, count, count), costsOf(forms, count, count - 1)];
    const costs = [below, above, costsOf(forms, count, Math.floor(count / 10))];
    for (const [i, small] of previous.entries())
      growth.push(...superlinear(small, costs[i]!).map((line) => `${count}, ${POSITIONS[i]}, ${line}`));
    previous = [below, above, above];
  }
  expect(growth).toEqual([]);
});

test("a hash with more elements than a listpack's header can count", () => {
  const [small, large] = [3400, 34_000].map((count) => {
    const fields = Array.from({ length: count }, (_, i) => text(`f${i}`).concat(text("v")));
    return costsOf([[4, ...length(count), ...fields.flat()]], count, 40_000);
  });
  expect(superlinear(small!, large!)).toEqual([]);
});
