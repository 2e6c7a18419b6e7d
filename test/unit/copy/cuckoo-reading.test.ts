import { expect, test } from "bun:test";
import { readModuleValue } from "../../../src/copy/source/plain/modules.ts";
import { ValueDecoder } from "../../../src/copy/source/values.ts";
import { CUCKOO_TYPE } from "../../../src/rdb/module-types.ts";

const INFO = Object.entries({
  "Number of filters": 2,
  "Number of buckets": 2,
  "Number of items inserted": 3,
  "Number of items deleted": 0,
  "Bucket size": 1,
  "Max iterations": 20,
  "Expansion rate": 1,
}).flat();

/** Each pass lists the entries that one iteration of CF.SCANDUMP returns. */
function read(...passes: number[][]): unknown {
  const reading = readModuleValue(CUCKOO_TYPE, Buffer.from("k"), new ValueDecoder());
  const chunks = passes.flatMap((entries) => [
    [5, Buffer.from(entries)],
    [0, null],
  ]);
  reading.next();
  return [INFO, ...chunks, INFO].map((reply) => reading.next(reply)).find(({ done }) => done)!.value;
}

test("a cuckoo filter is read again if CF.COMPACT has moved an entry into an earlier chunk", () => {
  expect(read([7, 0, 8, 9])).toBeFunction();
  expect(read([7, 0, 8, 0], [7, 9, 8, 0])).toBe("changed");
});

test("a partly loaded cuckoo filter is copied as it is", () => {
  expect(read([7, 0, 0, 0], [7, 0, 0, 0])).toBeFunction();
});
