// Helpers for the damage that a failed fsync or a power failure does to an append-only file.
import { attempt, problemOf } from "../disk.ts";
import { fs } from "../files/file-system.ts";

const CHUNK_BYTES = 65_536;

/**
 * Call after a failed fsync. Linux marks the unwritten pages clean: they stay readable, but no later fsync
 * writes them. Writing the same bytes again, from offset `from` on, makes them dirty. Ignores disk errors.
 */
export function rewriteInPlace(path: string, from: number): void {
  problemOf(() =>
    withFile(path, "r+", (file, chunk) => {
      for (let at = from, count; (count = fs.readSync(file, chunk, 0, CHUNK_BYTES, at)) > 0;)
        at += fs.writeSync(file, chunk, 0, count, at);
    }),
  );
}

/** After a power failure, a file's size may cover unwritten data, which reads as zeros. Throws DiskError. */
export function sizeWithoutZeroTail(path: string): number {
  return withFile(path, "r", (file, chunk) => {
    for (let end = fs.fstatSync(file).size; end > 0; end -= CHUNK_BYTES) {
      const from = Math.max(0, end - CHUNK_BYTES);
      const count = fs.readSync(file, chunk, 0, end - from, from);
      const last = chunk.subarray(0, count).findLastIndex((byte) => byte !== 0);
      if (last >= 0) return from + last + 1;
    }
    return 0;
  });
}

export function withFile<T>(path: string, flags: string, use: (file: number, chunk: Uint8Array) => T): T {
  return attempt(path, () => {
    const file = fs.openSync(path, flags);
    try {
      return use(file, new Uint8Array(CHUNK_BYTES));
    } finally {
      fs.closeSync(file);
    }
  });
}
