// Tests periodic timers. Timers with the same period share one runtime timer. A fault domain owns the timers
// and sockets of one node, so that an error stops only that node.
import { expect, test } from "bun:test";
import { every, type Timer } from "../../../src/io/clock.ts";
import { FaultDomain } from "../../../src/io/fault-domain.ts";

/** Calls `run` every 5 ms, `count` times. */
async function times(count: number, run: () => void): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  let left = count;
  const timer = every(5, () => {
    run();
    if (--left === 0) resolve();
  });
  await promise;
  timer.stop();
}

test("timers with the same period fire together, even as timers start and stop", async () => {
  const calls: string[] = [];
  const one = every(5, () => calls.push("one"));
  const two: Timer = every(5, () => {
    calls.push("two");
    two.stop();
  });
  await times(3, () => calls.push("|"));
  one.stop();
  await times(2, () => calls.push("|"));
  expect(calls.join(" ")).toBe("one two | one | one | | |");
});

test("a timer that throws stops only its own fault domain", async () => {
  const faults: unknown[] = [];
  const domain = new FaultDomain((cause) => faults.push(cause));
  let count = 0;
  domain.within(() =>
    every(5, () => {
      count++;
      throw new Error("a bug");
    }),
  );
  await times(3, () => {});
  expect(faults).toHaveLength(1);
  expect(count).toBe(1);
});
