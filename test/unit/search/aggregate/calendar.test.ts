import { expect, test } from "bun:test";
import { timeOf } from "../../../../src/search/aggregate/expressions/time.ts";
import { Random } from "../../../support/random.ts";

test("the calendar agrees with Date, around the turn of each month and at random times", () => {
  const random = new Random(1);
  const times = Array.from(
    { length: 2000 },
    () => (random.below(2 ** 30) - 2 ** 29) * random.pick([1, 100, 16_000]),
  );
  for (const year of [-1, 0, 99, 1900, 1969, 1970, 2000, 2024, 2100])
    for (let month = 0; month < 12; month++) {
      const start = new Date(0).setUTCFullYear(year, month, 1) / 1000;
      times.push(start - 1, start);
    }
  for (const seconds of times) {
    const date = new Date(seconds * 1000);
    expect(timeOf(seconds)).toEqual({
      unixSeconds: seconds,
      year: date.getUTCFullYear(),
      month: date.getUTCMonth(),
      day: date.getUTCDate(),
      weekday: date.getUTCDay(),
      yearDay: (date.getTime() - new Date(date).setUTCMonth(0, 1)) / 86_400_000,
      secondOfDay: date.getUTCHours() * 3600 + date.getUTCMinutes() * 60 + date.getUTCSeconds(),
    });
  }
});
