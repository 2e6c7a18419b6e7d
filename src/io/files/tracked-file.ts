// Detects that a path no longer leads to the file that this process wrote. Reading the file, linking to it, or changing
// its times, mode or owner is no change. A file that is inaccessible counts as unchanged, because it may still be intact.
import { Buffer } from "node:buffer";
import { InputFile, NO_FILE } from "../disk.ts";
import { codeOf } from "../reason.ts";
import { type FileStats, fs } from "./file-system.ts";

/** Covers the checksum of an RDB file, and all of a small file. */
const TAIL_BYTES = 65_536;

export interface TrackedFile {
  /** Describes the change, such as "/data/nodes.conf was deleted". Returns undefined if there is none. */
  findChange(): string | undefined;
}

/** @param compare returns what has happened to a file that exists */
export function changeAt(
  path: string,
  compare?: (stats: FileStats) => "replaced" | "modified" | undefined,
): string | undefined {
  try {
    const stats = fs.statSync(path, { throwIfNoEntry: false });
    const change = stats === undefined ? "deleted" : compare?.(stats);
    return change && `${path} was ${change}`;
  } catch (error) {
    return codeOf(error) === "ENOTDIR" ? `${path} was deleted` : undefined;
  }
}

/** A complete file. A copy with the same size and the same last bytes is as good as the original. */
export class ClosedFile implements TrackedFile {
  #stats: FileStats | undefined;
  #tail: Uint8Array | undefined;

  /** Call it right after the file was written or read. */
  constructor(private readonly path: string) {
    changeAt(path, (stats) => {
      this.#tail = this.#readTail();
      this.#stats = stats;
      return undefined;
    });
  }

  findChange(): string | undefined {
    return changeAt(this.path, (stats) => {
      const known = this.#stats;
      if (known === undefined) return undefined;
      if (stats.size !== known.size) return "modified";
      if (stats.ino === known.ino && stats.ctimeMs === known.ctimeMs) return undefined;
      if (Buffer.compare(this.#readTail(), this.#tail!) !== 0) return "modified";
      this.#stats = stats;
      return undefined;
    });
  }

  #readTail(): Uint8Array {
    using file = new InputFile(this.path);
    const length = Math.min(file.sizeBytes, TAIL_BYTES);
    return file.readAt(file.sizeBytes - length, length);
  }
}

/** A file that this process keeps open. Even an exact copy is another file, because it misses later writes. */
export class OpenFile implements TrackedFile {
  /** Undefined on a file system without stable inode numbers. Only the size reveals a copy there. */
  #inode: number | undefined;

  /** Call it right after the file was opened. */
  constructor(private readonly path: string) {
    changeAt(path, ({ ino }) => {
      if (ino === fs.statSync(path).ino) this.#inode = ino;
      return undefined;
    });
  }

  /** @param file the descriptor. It is needed if the file grows: FAT may then give it another inode number. */
  findChange(file = NO_FILE, sizeBytes?: number): string | undefined {
    return changeAt(this.path, ({ ino, size }) => {
      const isSame = ino === (this.#inode ?? ino) || (file !== NO_FILE && ino === fs.fstatSync(file).ino);
      if (!isSame) return "replaced";
      return size === (sizeBytes ?? size) ? undefined : "modified";
    });
  }
}
