// Checks that the runtime's JIT compiler threads get a lower priority and that other threads are unchanged.
// Reads the nice values from Linux's /proc.
import { expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { runInThisContext } from "node:vm";
import { readModule } from "../../../src/engine/wasm-files.ts";
import { deprioritizeJitThreads } from "../../../src/io/scheduling.ts";
import { eventually } from "../../support/eventually.ts";

const THREADS = "/proc/self/task";
/** The threads that compile JavaScript and WebAssembly, as Linux abbreviates their names. */
const COMPILERS = Bun.semver.satisfies(Bun.version, "<1.5")
  ? ["JITWorker", "t Helper Thread"]
  : ["HelperThread"];

/** Compiles a module and runs a new hot loop, because the JIT threads exist only while there is code to compile. */
async function compileSomething(): Promise<void> {
  await WebAssembly.compile(readModule("lua"));
  runInThisContext(`for (let i = 0, sum = ${Math.random()}; i < 3e6; i++) sum += i % 7`);
}

/** Lists this process's threads. Throws if a thread exits meanwhile. */
function listThreads() {
  return readdirSync(THREADS).map((id) => {
    const name = readFileSync(`${THREADS}/${id}/comm`, "latin1").trim();
    const fields = readFileSync(`${THREADS}/${id}/stat`, "latin1").split(") ").at(-1)!.split(" ");
    return { id, name, nice: Number(fields[16]) };
  });
}

// The runtime starts and stops its threads at any time, and `deprioritizeJitThreads` is rate-limited.
test.skipIf(!existsSync(THREADS))("only JIT compiler threads are deprioritized", async () => {
  const before = await eventually(listThreads);
  const after = await eventually(async () => {
    await compileSomething();
    deprioritizeJitThreads();
    const threads = listThreads();
    for (const compiler of COMPILERS) {
      const niceValues = threads.filter(({ name }) => name === compiler).map(({ nice }) => nice);
      expect(new Set(niceValues), compiler).toEqual(new Set([10]));
    }
    return threads;
  }, "every compiler thread has the nice value 10");
  const others = after.filter(
    ({ id, name }) => !COMPILERS.includes(name) && before.some((old) => old.id === id),
  );
  expect(others.map(({ id }) => id)).toContain(String(process.pid));
  for (const { id, name, nice } of others)
    expect([name, nice]).toEqual([name, before.find((old) => old.id === id)!.nice]);
});
