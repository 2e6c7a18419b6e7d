// The program of the worker thread. src/tooling/bundle.ts replaces this file in the package.

/** A module, or the text of a function that takes `require` and the assets. */
type WorkerProgram = { readonly url: URL } | { readonly code: string; readonly assets: string };

export const workerProgram = (): WorkerProgram => ({ url: new URL("worker.ts", import.meta.url) });
