// Cleanup of test resources such as processes and temporary directories, whether the test passes or fails. A
// `Scope` collects cleanup functions and usually lives as long as a test file. `atExit` handles anything that
// remains when the test process exits.
import { afterAll, setDefaultTimeout } from "bun:test";
import { TEST_TIMEOUT_MS } from "./timeouts.ts";

type Undo = () => void | Promise<void>;

export class Scope {
  #undo: Undo[] = [];
  #removals: Undo[] = [];

  /** Registers a cleanup function. Cleanups start in reverse order of registration and run concurrently. */
  defer(undo: Undo): void {
    this.#undo.push(undo);
  }

  /**
   * Registers a cleanup that runs after all `defer` cleanups have finished, such as removing a server's
   * directory.
   */
  deferRemoval(remove: Undo): void {
    this.#removals.push(remove);
  }

  /** Runs all cleanups, even if some fail, and then throws the failures. */
  async close(): Promise<void> {
    const failures = [...(await runAll(this.#undo.splice(0))), ...(await runAll(this.#removals.splice(0)))];
    if (failures.length > 0)
      throw new AggregateError(failures, `cleanup failed: ${failures.map(String).join("; ")}`);
  }
}

/** Runs the functions concurrently and returns the errors of those that failed. */
async function runAll(undo: readonly Undo[]): Promise<unknown[]> {
  const ended = await Promise.allSettled(undo.toReversed().map(async (each) => each()));
  return ended.flatMap((each) => (each.status === "rejected" ? [each.reason as unknown] : []));
}

/** Returns a scope that closes after the last test of the calling file or describe block. */
export function fileScope(): Scope {
  setDefaultTimeout(TEST_TIMEOUT_MS);
  const scope = new Scope();
  afterAll(() => scope.close(), 60_000);
  return scope;
}

const exitHandlers = new Set<() => void>();
let listening = false;

/**
 * Registers a synchronous handler that runs when this process exits or is interrupted. Returns a function
 * that unregisters the handler.
 */
export function atExit(handler: () => void): () => void {
  if (!listening) {
    listening = true;
    process.on("exit", runExitHandlers);
    for (const [signal, code] of [
      ["SIGINT", 130],
      ["SIGTERM", 143],
      ["SIGHUP", 129],
    ] as const) {
      process.once(signal, () => {
        runExitHandlers();
        process.exit(code);
      });
    }
  }
  exitHandlers.add(handler);
  return () => exitHandlers.delete(handler);
}

function runExitHandlers(): void {
  for (const handler of exitHandlers) {
    try {
      handler();
    } catch {
      // The process is exiting: ignore the error and run the other handlers.
    }
  }
  exitHandlers.clear();
}
