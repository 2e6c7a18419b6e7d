// Starts worker.ts from the sources. src/tooling/bundle.ts replaces this file in the package.
import type { Worker, WorkerOptions } from "node:worker_threads";
import { builtin } from "../../io/runtime.ts";

export const createWorker = (options: WorkerOptions): Worker =>
  new (builtin("node:worker_threads").Worker)(new URL("worker.ts", import.meta.url), options);
