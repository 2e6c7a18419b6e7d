// Tests edge cases of loading an RDB file.
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { openDump } from "../../../../src/server/persistence/dump-loader.ts";
import type { Loaded } from "../../../../src/server/persistence/stepped-load.ts";
import { StartError } from "../../../../src/io/serving/start-error.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { InProcess } from "../../../support/engine/inprocess.ts";
import { text } from "../../../support/rdb/rdbforms.ts";
import { plainCrc64 } from "../../../support/rdb/rdbcodec.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();

function load(body: readonly number[], expired: (database: number) => void = () => {}): Loaded | undefined {
  const path = `${tempDir(scope)}/dump.rdb`;
  const file = Buffer.concat([Buffer.from("REDIS0010"), Uint8Array.from([...body, 255]), Buffer.alloc(8)]);
  file.writeBigUInt64LE(plainCrc64(0n, file.subarray(0, -8)), file.length - 8);
  writeFileSync(path, file);
  const { memory, keys, rdb } = new InProcess();
  const options = { isMaster: true, verifiesChecksum: true, onHistory: () => {}, expired, notice: () => {} };
  const opened = openDump(path, { memory, keys, rdb, loadedDatabases: 16 }, options);
  while (opened?.step() === false);
  return opened?.loaded;
}

const EXPIRED = [252, 1, 0, 0, 0, 0, 0, 0, 0];
const STRING = [0, ...text("key"), ...text("value")];
const LIST = [1, ...text("key"), 1, ...text("element")];

test.each([
  ["a string", STRING],
  ["a list", LIST],
])("an expired key is reported with its database number: %s", (_, key) => {
  const databases: number[] = [];
  expect(load([254, 15, ...EXPIRED, ...key], (database) => databases.push(database))).toEqual({
    keys: 0,
    expired: 1,
  });
  expect(databases).toEqual([15]);
});

test.each([
  ["a string", STRING],
  ["a list", LIST],
])("an out-of-range database is rejected even if its key has expired: %s", (_, key) => {
  const databases: number[] = [];
  expect(() => load([254, 16, ...EXPIRED, ...key], (database) => databases.push(database))).toThrow(
    StartError,
  );
  expect(databases).toEqual([]);
});
