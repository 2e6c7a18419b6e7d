// Checks that the runtime's JIT compiler threads get a lower priority and that other threads are unchanged.
// Reads the nice values from Linux's /proc.
import { expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { pause } from "../../../src/io/clock.ts";
import { deprioritizeJitThreads } from "../../../src/io/scheduling.ts";

const THREADS = "/proc/self/task";

/** Runs a hot loop, because the JIT threads start only when there is code to compile. */
function compileSomething(): number {
  let sum = 0;
  const add = (i: number): void => void (sum += i % 7);
  for (let i = 0; i < 3e7; i++) add(i);
  return sum;
}

/** Returns the nice values of this process's threads, by thread name. */
function niceness(): Map<string, Set<number>> {
  const found = new Map<string, Set<number>>();
  for (const thread of readdirSync(THREADS)) {
    const name = readFileSync(`${THREADS}/${thread}/comm`, "latin1").trim();
    const fields = readFileSync(`${THREADS}/${thread}/stat`, "latin1").split(") ").at(-1)!.split(" ");
    found.set(name, (found.get(name) ?? new Set()).add(Number(fields[16])));
  }
  return found;
}

test.skipIf(!existsSync(THREADS))("only JIT compiler threads are deprioritized", async () => {
  compileSomething();
  const before = niceness();
  await pause(300); // `deprioritizeJitThreads` is rate-limited, and another test may just have called it
  deprioritizeJitThreads();
  const after = niceness();
  expect([...(after.get("JITWorker") ?? [])]).toEqual([10]);
  before.delete("JITWorker");
  for (const [name, values] of before) expect([name, after.get(name)]).toEqual([name, values]);
});
