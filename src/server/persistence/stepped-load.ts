// Loads data in short steps, so that the server can reply -LOADING between them instead of looking dead.
import { monotonicUs, steadyMs } from "../../io/clock.ts";

/** Time limit of a step, not counting its last chunk. */
const STEP_US = 250;
/**
 * Work time between two 4 ms rests. Clients that poll continuously at most double the load time, and one poll
 * per second adds a few thousandths.
 */
export const WORK_US = 5000;
/** One chunk loads in about 0.25 ms. */
const CHUNK_BYTES = 16_384;

/** Throws DiskError. */
export interface DataSource {
  readonly sizeBytes: number;
  /** Returns up to `length` bytes in a reused buffer, or undefined at the end. */
  read(length: number): Uint8Array | undefined;
  close(): void;
}

/** Loads bytes into the keyspace. `feed` and `finish` throw data errors (load-errors.ts). */
export interface DataReader {
  /** Announces the size of the input. */
  expect(bytes: number): void;
  feed(bytes: Uint8Array): void;
  finish(): void;
  /** Releases resources, after success or failure. */
  abandon(): void;
}

export interface LoadPart {
  readonly source: DataSource;
  readonly reader: DataReader;
}

/** The loading fields of INFO. */
export interface LoadProgress {
  /** A time of `steadyMs`. */
  readonly sinceMs: number;
  readonly loadedBytes: number;
  readonly totalBytes: number | undefined;
  /** Memory usage on the server that wrote the data. */
  readonly usedMemory: number;
}

export interface Loaded {
  readonly keys: number;
  readonly expired: number;
}

/** An incremental load of the RDB file or the AOF. */
export interface DataLoad {
  readonly progress: LoadProgress;
  readonly loaded: Loaded;
  /** Returns true when everything is loaded. Throws StartError. */
  step(budgetUs?: number): boolean;
  close(): void;
}

/** Formats a duration for the log: `0.123`. */
export function secondsSince(ms: number): string {
  return ((steadyMs() - ms) / 1000).toFixed(3);
}

export class SteppedLoad {
  readonly totalBytes: number;
  loadedBytes = 0;
  readonly #parts: LoadPart[];

  /** @param parts loaded in order */
  constructor(parts: readonly LoadPart[]) {
    this.#parts = [...parts];
    for (const { reader, source } of parts) reader.expect(source.sizeBytes);
    this.totalBytes = parts.reduce((sum, { source }) => sum + source.sizeBytes, 0);
  }

  /** Returns true when everything is loaded. After an error from a source or reader, call `close`. */
  step(budgetUs = STEP_US): boolean {
    const endUs = monotonicUs() + budgetUs;
    for (let part = this.#parts[0]; part !== undefined; part = this.#parts[0]) {
      const chunk = part.source.read(CHUNK_BYTES);
      if (chunk === undefined) {
        part.reader.finish();
        this.#closeFirst();
        continue;
      }
      this.loadedBytes += chunk.length;
      part.reader.feed(chunk);
      if (monotonicUs() >= endUs) return false;
    }
    return true;
  }

  close(): void {
    while (this.#parts.length > 0) this.#closeFirst();
  }

  #closeFirst(): void {
    const part = this.#parts.shift();
    part?.reader.abandon();
    part?.source.close();
  }
}
