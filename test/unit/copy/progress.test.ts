// The lines that a copy shows while it runs.
import { expect, test } from "bun:test";
import { withoutAdvice } from "../../../src/copy/backup/backup.ts";
import { blendedFraction, ProgressEstimator } from "../../../src/copy/progress.ts";

/** Returns the progress after one position per second. */
function after(...fractions: number[]): { fraction: number; text: string } {
  const estimator = new ProgressEstimator("copying");
  return fractions
    .map((fraction, i) => estimator.next({ keys: 60, bytes: 6144, fraction }, (i + 1) * 1000))
    .at(-1)!;
}

test("shows keys, bytes, their rates and the remaining time", () =>
  expect(after(0.125, 0.25).text).toBe("copying: 60 keys (6.0 KiB), 6 s left, 30 keys/s, 3.0 KiB/s"));

test("omits the remaining time while nothing advances", () => {
  expect(after(0.8, 0.9, 0.9).text).toContain("left");
  expect(after(0.8, 0.9, 0.9, 0.9).text).not.toContain("left");
});

test("estimates from the recent pace", () =>
  expect(after(...[32, 33, 34, 35, 36, 37].map((part) => part / 64)).text).toContain(" 27 s left"));

test("never shows unfinished work as complete", () => {
  expect(after(1).fraction).toBeLessThan(1);
  expect(after(0.5, 1).text).not.toContain("left");
});

test("names an obstacle instead of zeros, and leaves the wait out of the rates", () => {
  const position = { keys: 0, fraction: 0, obstacle: "waiting" };
  const estimator = new ProgressEstimator("copying");
  expect(estimator.next(position, 5000).text).toBe("copying: waiting");
  expect(estimator.next({ keys: 7, fraction: 0.5 }, 6000).text).toBe("copying: 7 keys, 7 keys/s");
});

test("the bytes of a large key advance the fraction, if the size of the data is known", () => {
  expect(blendedFraction(1, { keys: 1, bytes: 5e8 }, 1e9)).toBeCloseTo(0.75);
  expect(blendedFraction(0.3, { keys: 1, bytes: 5e8 }, 0)).toBe(0.3);
});

test.each([
  ". If its log names a limit, raise it. Then run the command again.",
  " (if the port uses TLS, pass --tls)",
])("a retry leaves out the advice '%s'", (advice) =>
  expect(withoutAdvice(`10.0.0.1:1 closed the connection${advice}`)).toBe("10.0.0.1:1 closed the connection"),
);
