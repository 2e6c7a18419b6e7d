// Starts worker.ts under each runtime. The worker does not keep the process alive.
import { builtin, runtimeName } from "../../io/runtime.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { ParentMessage, WorkerMessage } from "./messages.ts";
import { workerProgram } from "./worker-program.ts";

interface WorkerEvents {
  onMessage(message: WorkerMessage): void;
  onError(error: { readonly message: string }): void;
  onExit(): void;
}

interface NodeWorker {
  send(message: ParentMessage): void;
  terminate(): void;
}

export function createWorker(events: WorkerEvents): NodeWorker {
  if (runtimeName === "Deno" && builtin("node:cluster").isWorker) return createWebWorker(events);
  const { Worker } = builtin("node:worker_threads");
  const program = workerProgram();
  // The application's preloaded modules must not run in the worker: one of them may be the caller of `openServer`.
  const options = { execArgv: [], env: { ...process.env, NODE_OPTIONS: "" } };
  const worker =
    "url" in program
      ? new Worker(program.url, options)
      : new Worker(callOf(program.code, 'require("node:worker_threads").workerData'), {
          ...options,
          eval: true,
          workerData: program.assets,
        });
  worker.on("message", events.onMessage).on("error", events.onError).on("exit", events.onExit);
  worker.unref(); // must follow the listeners, which reference the worker again
  return { send: (message) => worker.postMessage(message, []), terminate: () => void worker.terminate() };
}

/** Returns an expression that runs the program. It creates `require`, which some of Deno's workers lack. */
const callOf = (code: string, assets: string): string =>
  `import("node:module").then(({ createRequire }) => {
    const require = createRequire(${JSON.stringify(process.execPath)});
    (${code})(require, ${assets});
  })`;

/**
 * Deno 2.9 cannot start node:worker_threads in a worker of node:cluster. A web worker does start there, but only a
 * private method can unreference it.
 */
function createWebWorker(events: WorkerEvents): NodeWorker {
  const { Worker } = globalThis;
  const setRef = Object.getOwnPropertySymbols(Worker.prototype).find(({ description }) => !description);
  if (setRef === undefined)
    throw new StartError(
      "this version of Deno cannot run openServer in node:cluster: use separate processes",
    );
  const program = workerProgram();
  const source = "url" in program ? `import("${program.url}")` : callOf(program.code, `"${program.assets}"`);
  const url = URL.createObjectURL(new Blob([`await ${source}`], { type: "text/javascript" }));
  const worker = new Worker(url, { type: "module" });
  worker.addEventListener("message", ({ data }) => events.onMessage(data as WorkerMessage));
  worker.addEventListener("error", (event) => {
    event.preventDefault();
    events.onError(event);
  });
  Reflect.apply(Reflect.get(worker, setRef), worker, [false]);
  return {
    send: (message) => worker.postMessage(message, []),
    terminate() {
      worker.terminate();
      URL.revokeObjectURL(url);
      events.onExit();
    },
  };
}
