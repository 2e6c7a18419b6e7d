// Runs one node in a worker thread, which does not keep the process alive.
import { createWorker } from "./create-worker.ts";
import type { StartMessage } from "./messages.ts";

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
  let cause: string | undefined = "the worker thread has exited";
  let onExit!: () => void;
  const exited = new Promise<string | undefined>((resolve) => (onExit = () => resolve(cause)));
  const terminate = (reason: string | undefined): void => {
    cause = reason;
    worker.terminate();
  };
  const worker = createWorker({
    onMessage(message) {
      if (message.kind === "ready") listener.onReady(message.port);
      else if (message.kind === "error") listener.onError(message.text);
      else terminate(message.cause);
    },
    onError: ({ message }) => terminate(message),
    onExit,
  });
  worker.send(start);
  return { exited, stop: () => worker.send("stop") };
}
