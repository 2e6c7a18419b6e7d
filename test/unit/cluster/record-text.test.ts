// Tests the text of a shard's record and of its voter sets.
import { expect, test } from "bun:test";
import { formatRecord, formatVoters, parseRecord, parseVoters } from "../../../src/cluster/record-text.ts";
import type { ShardRecord } from "../../../src/cluster/state/in-sync.ts";
import { NO_POSITION } from "../../../src/log/position.ts";
import { A, B, C, D, RECORD } from "./one-node.ts";

const { shardId } = RECORD;
const TEXT = `${shardId}-2-7-${B}-binding-1.500-${B}.1f-${D}.0`;
const LAST = Number.MAX_SAFE_INTEGER;

test.each<[ShardRecord, string]>([
  [RECORD, TEXT],
  [{ ...RECORD, isBinding: false, list: [], floor: NO_POSITION }, `${shardId}-2-7-${B}-advisory-.0`],
  [
    { ...RECORD, epoch: LAST, list: [], floor: { epoch: 0, offset: 0 } },
    `${shardId}-${LAST}-7-${B}-binding-0.0`,
  ],
])("record %# has a fixed text", (record, text) => {
  expect(formatRecord(record)).toBe(text);
  expect(parseRecord(text)).toEqual(record);
});

test.each([
  [[], "2-7"],
  [[[A]], `2-7-${A}`],
  [[[A, B], [B, C, D]], `2-7-${A}.${B}-${B}.${C}.${D}`], // prettier-ignore
])("voter sets %# have a fixed text", (sets, text) => {
  expect(formatVoters({ epoch: 2, version: 7, sets })).toBe(text);
  expect(parseVoters(text)).toEqual({ epoch: 2, version: 7, sets });
});

test.each([
  ["-2-", "--2-"],
  ["-7-", "-"],
  ["binding", "other"],
  [".500", "."],
  [".1f", ""],
  [".1f", ".123456789"],
  [D, D.slice(1)],
  [`${D}.0`, `${D}.0\n`],
])("a record is malformed with %p replaced by %p", (from, to) => {
  expect(parseRecord(TEXT.replace(from, to))).toBeUndefined();
});

test.each(["", "2", "2-7-", `2-7-${A}.`, `2-7-${A} ${B}`, `2-7-${A}-${B}-${C}`])(
  "the voter sets %p are malformed",
  (text) => expect(parseVoters(text)).toBeUndefined(),
);
