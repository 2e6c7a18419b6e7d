// Threads on which the runtime compiles have less weight than clients, and others stay as they are. Linux tells how they are scheduled.
import { expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { pause } from "../../../src/io/clock.ts";
import { deprioritizeJitThreads } from "../../../src/io/scheduling.ts";

const THREADS = "/proc/self/task";

/** Some work that is worth compiling: the threads begin when there is something to do. */
function compileSomething(): number {
  let sum = 0;
  const add = (i: number): void => void (sum += i % 7);
  for (let i = 0; i < 3e7; i++) add(i);
  return sum;
}

/** How nice the threads of each name are. */
function niceness(): Map<string, Set<number>> {
  const found = new Map<string, Set<number>>();
  for (const thread of readdirSync(THREADS)) {
    const name = readFileSync(`${THREADS}/${thread}/comm`, "latin1").trim();
    const fields = readFileSync(`${THREADS}/${thread}/stat`, "latin1").split(") ").at(-1)!.split(" ");
    found.set(name, (found.get(name) ?? new Set()).add(Number(fields[16])));
  }
  return found;
}

test.skipIf(!existsSync(THREADS))("threads that compile give way, and no others", async () => {
  compileSomething();
  const before = niceness();
  await pause(300); // it looks for them so often, and another test may have had it look just now
  deprioritizeJitThreads();
  const after = niceness();
  expect([...(after.get("JITWorker") ?? [])]).toEqual([10]);
  before.delete("JITWorker");
  for (const [name, values] of before) expect([name, after.get(name)]).toEqual([name, values]);
});
