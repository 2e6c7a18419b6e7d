// A procedure whose steps are separated by fsyncs, such as "write, fsync, rename, fsync the directory", is written once,
// as a generator that yields each fsync. It can then run blocking or in the background. The error of an fsync is thrown
// at its `yield`.
import { contained, FaultDomain, type Resource } from "../fault-domain.ts";
import { scheduleMicrotask } from "../time/tasks.ts";
import { fs } from "./file-system.ts";
import {
  errorOf,
  syncDirectory,
  syncDirectoryInBackground,
  syncFile,
  syncFileInBackground,
} from "./fsync.ts";

/** An fsync that has not started. `syncNow` may be called while `sync` is still running. */
export interface Syncable {
  syncNow(): void;
  sync(done: (error: Error | undefined) => void): void;
}

export type SyncSteps = Generator<Syncable, void, void>;

/** The fsync of an open file. */
export const fileSync = (file: number, path: string): Syncable => ({
  syncNow: () => syncFile(file),
  sync(done) {
    // Use a second descriptor, so that the first may be closed meanwhile. Linux reports a write error on both.
    const second = fs.openSync(path, "r+");
    syncFileInBackground(second, (error) => {
      fs.closeSync(second);
      done(error ?? undefined);
    });
  },
});

/** See `syncDirectory`. `change` may be called twice. */
export const directorySync = (path: string, change: () => void): Syncable => ({
  syncNow: () => syncDirectory(path, change),
  sync: (done) => syncDirectoryInBackground(path, change, (error) => done(error ?? undefined)),
});

/** Runs all steps now. Throws their error. */
export function runBlocking(steps: SyncSteps, step = steps.next()): void {
  while (!step.done) {
    const { value } = step;
    const error = errorOf(() => value.syncNow());
    step = error === null ? steps.next() : steps.throw(error);
  }
}

/** Runs one procedure at a time, with its fsyncs on another thread. */
export class BackgroundSteps implements Resource {
  #domain: FaultDomain | undefined;
  /** The procedure that waits for an fsync. Undefined while one of its steps runs. */
  #waiting: Waiting | undefined;

  get isRunning(): boolean {
    return this.#waiting !== undefined;
  }

  /**
   * Runs the first step now, and throws its error.
   * @param done gets the error of a later step. It is called before `start` returns only if no fsync is needed.
   */
  start(steps: SyncSteps, done: (error: Error | undefined) => void): void {
    this.#domain = FaultDomain.current;
    this.#wait({ steps, step: steps.next(), done });
  }

  /** Blocks until the running procedure, if any, has ended. */
  finishNow(): void {
    const waiting = this.#take();
    waiting?.done(errorOf(() => runBlocking(waiting.steps, waiting.step)) ?? undefined);
  }

  /** Skips the remaining steps, except for `finally` blocks. `done` is not called. */
  abort(): void {
    this.#take()?.steps.return();
  }

  #wait(waiting: Waiting): void {
    const { steps, step, done } = waiting;
    if (step.done) return done(undefined);
    const resume = contained((syncError: Error | undefined) => {
      if (this.#waiting !== waiting) return;
      this.#take();
      let next = step as Step;
      const error = errorOf(() => (next = syncError === undefined ? steps.next() : steps.throw(syncError)));
      if (error === null) this.#wait({ steps, step: next, done });
      else done(error);
    });
    this.#waiting = waiting;
    this.#domain?.own(this);
    const error = errorOf(() => step.value.sync(resume));
    if (error !== null) scheduleMicrotask(() => resume(error));
  }

  #take(): Waiting | undefined {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    this.#domain?.disown(this);
    return waiting;
  }
}

type Step = IteratorResult<Syncable, void>;

interface Waiting {
  readonly steps: SyncSteps;
  readonly step: Step;
  readonly done: (error: Error | undefined) => void;
}
