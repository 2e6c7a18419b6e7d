// Loads data a few milliseconds at a time, whoever has its bytes and whoever makes keys of them. Between two steps
// everybody else gets their turn, so that a server says that it is loading instead of looking dead.
import { monotonicUs, nowMs } from "../../io/clock.ts";

/** How long a step takes, but for the piece it ends with, microseconds. */
const STEP_US = 250;
/**
 * How long it works between two rests of 4 ms. So clients that ask all the time whether it is over make it take twice as long at
 * most, and one that asks each second costs it a few thousandths.
 */
export const WORK_US = 5000;
/** Bytes read at a time: they are loaded in a quarter of a millisecond or so. */
const CHUNK_BYTES = 16_384;

/** Where the bytes are. Throws DiskErrors. */
export interface DataSource {
  readonly sizeBytes: number;
  /** Up to `length` of the next bytes, whose memory may be used again; undefined = all were read. */
  read(length: number): Uint8Array | undefined;
  close(): void;
}

/** Makes keys of the bytes. `feed` and `finish` throw what is wrong with them: see load-errors.ts. */
export interface DataReader {
  /** So many bytes will come, unless it is given up. */
  expect(bytes: number): void;
  feed(bytes: Uint8Array): void;
  /** No more will come. */
  finish(): void;
  /** It is given up, or done. */
  abandon(): void;
}

export interface LoadPart {
  readonly source: DataSource;
  readonly reader: DataReader;
}

/** Data on its way into memory, as INFO tells of it. */
export interface LoadProgress {
  readonly sinceMs: number;
  readonly loadedBytes: number;
  /** Undefined = nobody said. */
  readonly totalBytes: number | undefined;
  /** Memory the data took where it comes from. */
  readonly usedMemory: number;
}

export interface Loaded {
  readonly keys: number;
  readonly expired: number;
}

/** The load of all that a node keeps on disk. */
export interface DataLoad {
  readonly progress: LoadProgress;
  /** So far. */
  readonly loaded: Loaded;
  /** Goes on for a while; true = all is loaded. Throws StartError when it cannot be. */
  step(budgetUs?: number): boolean;
  /** Gives up what is not loaded yet. */
  close(): void;
}

/** As the log tells it: `0.123`. */
export function secondsSince(ms: number): string {
  return ((nowMs() - ms) / 1000).toFixed(3);
}

export class SteppedLoad {
  readonly totalBytes: number;
  loadedBytes = 0;
  readonly #parts: LoadPart[];

  /** @param parts loaded one after the other */
  constructor(parts: readonly LoadPart[]) {
    this.#parts = [...parts];
    for (const { reader, source } of parts) reader.expect(source.sizeBytes);
    this.totalBytes = parts.reduce((sum, { source }) => sum + source.sizeBytes, 0);
  }

  /** Goes on for a while; true = all is loaded. Throws what a source or a reader does: `close` it then. */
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

  /** Gives up what is not loaded. */
  close(): void {
    while (this.#parts.length > 0) this.#closeFirst();
  }

  #closeFirst(): void {
    const part = this.#parts.shift();
    part?.reader.abandon();
    part?.source.close();
  }
}
