// Runs one node in a worker thread, which does not keep the process alive.
import { reasonOf } from "../../io/reason.ts";
import { createWorker } from "./create-worker.ts";
import type { ParentMessage, StartMessage, WorkerMessage } from "./messages.ts";

interface ThreadListener {
  onReady(port: number): void;
  onError(text: string): void;
}

export interface NodeThread {
  /** Resolves when the thread has exited: to the cause, or to undefined after a successful `stop`. */
  readonly exited: Promise<string | undefined>;
  stop(): void;
}

export function startThread(start: StartMessage, listener: ThreadListener): NodeThread {
  // The application's preloaded modules must not run in the worker: one of them may be the caller of `openServer`.
  const worker = createWorker({ execArgv: [], env: { ...process.env, NODE_OPTIONS: "" } });
  const send = (message: ParentMessage): void => worker.postMessage(message, []);
  const exited = new Promise<string | undefined>((resolve) => {
    let cause: string | undefined = "the worker thread has exited";
    const terminate = (reason: string | undefined): void => {
      cause = reason;
      void worker.terminate();
    };
    worker.on("message", (message: WorkerMessage) => {
      if (message.kind === "ready") listener.onReady(message.port);
      else if (message.kind === "error") listener.onError(message.text);
      else terminate(message.cause);
    });
    worker.on("error", (error) => terminate(reasonOf(error)));
    worker.on("exit", () => resolve(cause));
  });
  worker.unref(); // must follow the listeners, which reference the worker again
  send(start);
  return { exited, stop: () => send("stop") };
}
