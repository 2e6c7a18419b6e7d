// Prints progress lines to standard error while a benchmark runs. A worker thread prints them, because some
// benchmarks block the main thread for minutes.
import { writeSync } from "node:fs";
import { isMainThread, parentPort, Worker } from "node:worker_threads";

/**
 * A message to the worker thread: the benchmark that has just started, or null when that benchmark has
 * finished.
 */
type Message = { readonly name: string; readonly periodMs: number } | null;

/** Formats a duration as `40 s` or `3 min`. */
export function duration(seconds: number): string {
  return seconds < 120 ? `${Math.round(seconds)} s` : `${Math.round(seconds / 60)} min`;
}

let worker: Worker | undefined;

/** Runs `work` and reports its elapsed time every `periodMs` milliseconds and at the end. */
export async function withProgress<T>(name: string, work: () => Promise<T>, periodMs = 10_000): Promise<T> {
  worker ??= new Worker(new URL(import.meta.url));
  worker.unref();
  const startedAtMs = performance.now();
  // oxlint-disable-next-line unicorn/require-post-message-target-origin
  const post = (message: Message): void => worker?.postMessage(message);
  post({ name, periodMs });
  try {
    return await work();
  } finally {
    post(null);
    console.error(`  ${name}: took ${Math.round((performance.now() - startedAtMs) / 1000)} s`);
  }
}

if (!isMainThread) {
  let timer: ReturnType<typeof setInterval> | undefined;
  parentPort!.on("message", (message: Message) => {
    clearInterval(timer);
    if (message === null) return;
    const startedAtMs = performance.now();
    timer = setInterval(() => {
      writeSync(
        2,
        `  ${message.name}: running for ${Math.round((performance.now() - startedAtMs) / 1000)} s\n`,
      );
    }, message.periodMs);
  });
}
