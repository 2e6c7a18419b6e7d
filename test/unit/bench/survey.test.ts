// Tests the survey's coverage of the command table, its templates and its tables.
import { expect, test } from "bun:test";
import { commandsWithoutForm, FORMS } from "../../../bench/survey/forms.ts";
import { recordTemplate } from "../../../bench/survey/recording.ts";
import { present } from "../../../bench/survey/tables.ts";
import { encodeRequest } from "../../support/resp.ts";

test("every command has a form, and every form has its own name", () => {
  expect(commandsWithoutForm(FORMS)).toEqual([]);
  expect(new Set(FORMS.map(({ name }) => name)).size).toBe(FORMS.length);
});

test("a command or subcommand without a form is reported", () => {
  const forms = FORMS.filter(({ name }) => !/^(HSET|XINFO GROUPS) /.test(name));
  expect(commandsWithoutForm(forms)).toEqual(["hset", "xinfo|groups"]);
});

test("the commands for one key are one request of the recording", () => {
  const { bytes, offsets, commandsPerRequest } = recordTemplate("SET key:# `a b`; ECHO ?", 3, "#");
  expect([offsets.length - 1, commandsPerRequest]).toEqual([3, 2]);
  expect(bytes.subarray(offsets[2], offsets[3])).toEqual(
    Buffer.concat([encodeRequest(["SET", "key:2", "a b"]), encodeRequest(["ECHO", "#"])]),
  );
});

test("the worst form comes first, and a ratio is the quotient of the medians", () => {
  const { tables, figures } = present({
    fast: { slotmesh: [1, 2, 9], a: [9, 3, 1], b: [4, 4, 4] },
    slow: { slotmesh: [4], a: [3], b: [2] },
    alone: { slotmesh: [7] },
  });
  expect(tables[0]!.rows).toEqual([
    ["slow", "4.000", "2.000", "0.50x", "b"],
    ["fast", "2.000", "3.000", "1.50x", "a"],
  ]);
  expect(tables[1]!.rows).toEqual([["alone", "7.000"]]);
  expect(figures).toMatchObject({ "median ratio": 1, "forms below 0.9, %": 50, "worst ratio": 0.5 });
});
