// Tests the formatting and parsing of control records. A control record is a message in the replication
// stream that informs replicas about the progress of an atomic slot migration.
import { expect, test } from "bun:test";
import { IMPORTING_DATABASE, EXPORTED_DATABASE } from "../../../assembly/abi.ts";
import { encodeSelect } from "../../../src/log/record-stream.ts";
import { formatControlRecord, parseControlRecord } from "../../../src/migration/control-records.ts";

const NODE = "0123456789abcdef".repeat(3).slice(0, 40);

test("control records about slots survive formatting and parsing", () => {
  const slots = [0, 1, 2, 7, 16382, 16383];
  const text = formatControlRecord({ type: "arrived", slots });
  expect(text).toBe("slotmesh:arrived 0-2 7 16382-16383");
  expect(parseControlRecord(text)).toEqual({ type: "arrived", slots });
  const leaving = { type: "leaving", slots, target: NODE } as const;
  expect(formatControlRecord(leaving)).toBe(`slotmesh:leaving ${NODE} 0-2 7 16382-16383`);
  expect(parseControlRecord(formatControlRecord(leaving))).toEqual(leaving);
  expect(parseControlRecord(formatControlRecord({ type: "left", slots: [5] }))).toEqual({
    type: "left",
    slots: [5],
  });
});

test("the control record that selects a staging database parses back to that database", () => {
  for (const database of [IMPORTING_DATABASE, EXPORTED_DATABASE]) {
    const [, text = ""] = /(slotmesh:\w+)\r\n$/.exec(Buffer.from(encodeSelect(database)).toString()) ?? [];
    expect(parseControlRecord(text)).toEqual({ type: "database", database });
  }
});

test.each([
  "",
  "hello",
  "slotmesh:",
  "slotmesh:arrived",
  "slotmesh:arrived x",
  "slotmesh:gone 1",
  "slotmesh:arrived 1 ",
  "slotmesh:leaving 1",
])("'%s' is not a control record", (text) => expect(parseControlRecord(text)).toBe(undefined));

test("out-of-range slots are ignored", () => {
  expect(parseControlRecord("slotmesh:staying 16383-99999 99999")).toEqual({
    type: "staying",
    slots: [16383],
  });
});
