// Tests the times that `Date` handles specially: years below 100, negative years, and the ends of its range.
import { expect, test } from "bun:test";
import { compute } from "../../../support/search/aggregations.ts";

test.each([
  [-8_640_000_000_001, null],
  [-8_640_000_000_000, "-271821-04-20 00:00:00 Tue 110"],
  [-62_167_219_201, "-1-12-31 23:59:59 Fri 365"],
  [-62_135_596_801, "0-12-31 23:59:59 Sun 366"],
  [-59_011_459_201, "99-12-31 23:59:59 Thu 365"],
  [-2_203_891_200, "1900-03-01 00:00:00 Thu 060"],
  [-1.5, "1969-12-31 23:59:59 Wed 365"],
  [-0.5, "1970-01-01 00:00:00 Thu 001"],
  [951_868_800, "2000-03-01 00:00:00 Wed 061"],
  [8_640_000_000_000, "275760-09-13 00:00:00 Sat 257"],
  [8_640_000_000_000.5, null],
])("timefmt formats %d as %s", (time, text) => {
  expect(compute(`timefmt(@time, "%F %T %a %j")`, { time })).toBe(text);
});

test.each([
  ["0000-01-01", -62_167_219_200],
  ["0099-12-31", -59_011_545_600],
  ["1900-02-29", -2_203_891_200], // 1900 is not a leap year, so this is March 1
  ["9999-12-31", 253_402_214_400],
])("parsetime reads %s as %d", (text, time) => {
  expect(compute(`parsetime(@text, "%F")`, { text })).toBe(time);
});
