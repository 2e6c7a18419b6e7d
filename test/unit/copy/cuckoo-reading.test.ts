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

function readWithChunks(older: number[], newer: number[]): unknown {
  const reading = readModuleValue(CUCKOO_TYPE, Buffer.from("k"), new ValueDecoder());
  const replies = [INFO, [3, Buffer.from(older)], [5, Buffer.from(newer)], [0, null], INFO];
  reading.next();
  return replies.map((reply) => reading.next(reply)).at(-1)!.value;
}

test("a cuckoo filter is read again if CF.COMPACT has moved an entry into an earlier chunk", () => {
  expect(readWithChunks([7, 0], [8, 9])).toBeFunction();
  expect(readWithChunks([7, 0], [8, 0])).toBe("changed");
});
