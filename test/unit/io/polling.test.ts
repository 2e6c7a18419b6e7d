import { describe, expect, test } from "bun:test";

import { backoff, pollUntil, pollUntilMet, retryWhile } from "../../../src/io/time/polling.ts";

describe("pollUntil", () => {
  test("resolves to the first value other than false and undefined", async () => {
    const results = [false, undefined, 0, 1];
    expect(await pollUntil(() => results.shift(), { intervalMs: 1 })).toBe(0);
    expect(results).toEqual([1]);
  });

  test("resolves to undefined after the first check that ends past the deadline", async () => {
    let timeMs = 0;
    const check = (): false => {
      timeMs += 10;
      return false;
    };
    expect(await pollUntil(check, { intervalMs: 1, timeoutMs: 30, clock: () => timeMs })).toBeUndefined();
    expect(timeMs).toBe(40);
  });

  test("returns the result of a check that ends past the deadline", async () => {
    let timeMs = 0;
    expect(await pollUntil(() => (timeMs = 50), { intervalMs: 1, timeoutMs: 30, clock: () => timeMs })).toBe(
      50,
    );
  });

  test("rejects with the reason of an aborted signal", async () => {
    const controller = new AbortController();
    const check = (): undefined => void controller.abort(new Error("closed"));
    await expect(pollUntil(check, { intervalMs: 1, signal: controller.signal })).rejects.toThrow("closed");
  });
});

describe("pollUntilMet", () => {
  test("resolves to the first value that is not a description", async () => {
    const results = ["not yet", undefined, "too late"];
    expect(await pollUntilMet(() => results.shift(), { intervalMs: 1 }, Error)).toBeUndefined();
    expect(results).toEqual(["too late"]);
  });

  test("rejects with the last description after the timeout", async () => {
    let checks = 0;
    const options = { intervalMs: 1, timeoutMs: 2, clock: () => checks };
    await expect(pollUntilMet(() => `unmet ${++checks}`, options, Error)).rejects.toThrow("unmet 3");
  });
});

test("backoff grows up to its maximum", () => {
  expect([0, 1, 2, 3].map(backoff(5, 2, 30))).toEqual([5, 10, 20, 30]);
});

describe("retryWhile", () => {
  const isBusy = (error: unknown): boolean => String(error).includes("busy");

  test("repeats after a transient error, and stops at any other", async () => {
    const messages = ["busy", "busy", "broken", "busy"];
    const work = (): Promise<never> => Promise.reject(new Error(messages.shift()));
    await expect(retryWhile(isBusy, work, { intervalMs: 1 })).rejects.toThrow("broken");
  });

  test("resolves to any value", async () => {
    expect(await retryWhile(isBusy, () => Promise.resolve(false), { intervalMs: 1 })).toBe(false);
  });

  test("rejects with the last error after the timeout", async () => {
    let attempts = 0;
    const work = (): Promise<never> => Promise.reject(new Error(`busy ${++attempts}`));
    const options = { intervalMs: 1, timeoutMs: 2, clock: () => attempts };
    await expect(retryWhile(isBusy, work, options)).rejects.toThrow("busy 3");
  });
});
