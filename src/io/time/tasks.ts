// Schedules the events of in-memory sockets. Each is a task of its own, so promises settle between two events, as
// they do with real sockets.
import { runtimeName } from "../runtime.ts";
import { type AsyncAtomics, setImmediate } from "./real-time.ts";

/** Spare immediates let one event-loop iteration, with its one system call, serve several awaited requests. */
const IMMEDIATES_PER_BATCH = 8;
const tasks: (() => void)[] = [];
let immediateCount = 0;

function scheduleImmediate(task: () => void): void {
  if (tasks.push(task) <= immediateCount) return;
  for (let i = 0; i < IMMEDIATES_PER_BATCH; i++) setImmediate(runTask);
  immediateCount += IMMEDIATES_PER_BATCH;
}

function runTask(): void {
  immediateCount--;
  tasks.shift()?.();
}

let cell: Int32Array | undefined;

/**
 * Bun's `expect(promise).resolves` runs a nested event loop. If a test gets there from inside an immediate, the other
 * immediates of that iteration wait for the assertion, which may wait for them. A notification has no such effect.
 */
function scheduleNotification(task: () => void): void {
  cell ??= new Int32Array(new SharedArrayBuffer(4));
  const { value } = (Atomics as unknown as AsyncAtomics).waitAsync(cell, 0, 0, Infinity);
  Promise.resolve(value).then(task).catch(throwUncaught);
  Atomics.notify(cell, 0);
}

/** The exception of a real socket's listener is an uncaught exception, not an unhandled rejection. */
function throwUncaught(error: unknown): void {
  setImmediate(() => {
    throw error;
  });
}

/** Replaces `queueMicrotask`, which test runners fake. */
export const scheduleMicrotask = (run: () => void): void =>
  void Promise.resolve().then(run).catch(throwUncaught);

export const scheduleTask = runtimeName === "Bun" ? scheduleNotification : scheduleImmediate;

export const untilNextTask = (): Promise<void> => new Promise((resolve) => scheduleTask(resolve));
