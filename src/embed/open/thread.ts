// Runs one node in a worker thread, which does not keep the process alive.
import type { CredentialProvider } from "../../bucket/s3/credentials.ts";
import { printError } from "../../io/process.ts";
import { reasonOf } from "../../io/reason.ts";
import { type RealTimeout, startTimeout } from "../../io/time/real-time.ts";
import { createWorker } from "./create-worker.ts";
import type { StartMessage } from "./messages.ts";
import { ThreadStatus } from "./thread-status.ts";

const PROGRESS_CHECK_MS = 1000;
/** A starting or stopping worker counts as stalled if it uses no file for `timeoutMs`, and at least for this long. */
const MIN_STALL_MS = 10_000;

interface ThreadListener {
  onReady(port: number): void;
  onError(text: string): void;
  readonly credentials: CredentialProvider | undefined;
  /** Called if the start or the stop has stalled. The worker may still continue. */
  onStall(stalledMs: number): void;
}

export interface NodeThread {
  /** Resolves when the thread has exited: to the cause, or to undefined after a successful `stop`. */
  readonly exited: Promise<string | undefined>;
  stop(): void;
  /** Like `stop`, but blocks, because the process is exiting. Returns true if the node has closed its files. */
  stopAtExit(): boolean;
}

export function startThread(
  start: Omit<StartMessage, "status">,
  timeoutMs: number,
  listener: ThreadListener,
): NodeThread {
  const status = new ThreadStatus();
  let cause: string | undefined = "the worker thread has exited";
  let isStopping = false;
  let progressCheck: RealTimeout | undefined;
  const { promise: exited, resolve: resolveExited } = Promise.withResolvers<string | undefined>();
  const onExit = (): void => resolveExited(cause);
  void exited.then(() => progressCheck?.cancel());

  // Counts checks and not time, because a pause of the whole process is no stall.
  const expectProgress = (idleMs = 0): void => {
    progressCheck?.cancel();
    if (idleMs >= Math.max(timeoutMs, MIN_STALL_MS)) return listener.onStall(idleMs);
    const { progress } = status;
    progressCheck = startTimeout(
      () => expectProgress(status.progress === progress ? idleMs + PROGRESS_CHECK_MS : 0),
      PROGRESS_CHECK_MS,
    );
    progressCheck.unref();
  };
  const terminate = (reason: string | undefined): void => {
    cause = reason;
    status.markStopped();
    worker.terminate();
  };
  const sendCredentials = async (): Promise<void> => {
    try {
      const { accessKeyId, secretAccessKey, sessionToken, expiration } = await listener.credentials!();
      worker.send({ credentials: { accessKeyId, secretAccessKey, sessionToken, expiration } });
    } catch (error) {
      worker.send({ credentials: reasonOf(error) });
    }
  };
  const worker = createWorker({
    // Ignores other messages: under --watch, Node reports the modules of a worker through the same port.
    onMessage(message) {
      if (message.kind === "ready") {
        if (!isStopping) progressCheck?.cancel();
        listener.onReady(message.port);
      } else if (message.kind === "error") listener.onError(message.text);
      else if (message.kind === "credentials") void sendCredentials();
      else if (message.kind === "stopped") terminate(message.cause);
    },
    onError: ({ message }) => terminate(message),
    onExit,
  });
  worker.send({ ...start, status: status.memory });
  expectProgress();

  return {
    exited,
    stop() {
      isStopping = true;
      worker.send("stop");
      expectProgress();
    },
    stopAtExit() {
      if (status.cancelStart()) return false;
      worker.send("stop");
      for (let progress; progress !== status.progress;) {
        ({ progress } = status);
        if (!status.blockWhileServing(MIN_STALL_MS)) continue;
        if (status.hasUnshippedWrites)
          printError(
            `slotmesh: the last writes are only in ${start.dir}, not in the bucket: see the node's log\n`,
          );
        return true;
      }
      return false;
    },
  };
}
