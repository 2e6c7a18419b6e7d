// A read-only view of one node's AOF. The files stay open and their sizes are fixed, so a running node may append
// to them or rewrite them meanwhile.
import { dirname, join } from "node:path";
import { toUnicode } from "../../../../base/byte-text.ts";
import { OperatorError } from "../../../../client/errors.ts";
import type { NodesConf } from "../../../../cluster/nodes-conf.ts";
import { sizeWithoutZeroTail } from "../../../../io/append-file/repair.ts";
import { type JournalRecord, readJournalTail } from "../../../../io/append-file/sync-journal.ts";
import { untilSoon } from "../../../../io/clock.ts";
import { changedAtMs, InputFile, readByteText } from "../../../../io/disk.ts";
import { ManifestError, parseManifest, partsOf } from "../../../../log/aof-manifest.ts";
import { SMALL_VALUE_BYTES } from "../../../../rdb/collected-value.ts";
import { MANIFEST_SUFFIX, readNodesConf } from "./discovery.ts";

/** One file of an AOF, on disk or in a bucket (bucket-log.ts). */
export interface AofFile {
  readonly path: string;
  readonly isBase: boolean;
  readonly sizeBytes: number;
  readonly changedAtSecond: number;
  /** Yields the first `end` bytes, in chunks that `RdbKeys` reads in one step. A file in a bucket is always read whole. */
  chunks(end?: number): AsyncGenerator<Uint8Array>;
}

export interface OpenAof {
  readonly path: string;
  /** In load order. */
  readonly files: readonly AofFile[];
  readonly nodesConf: NodesConf | undefined;
  /** False if the base is the one with which the AOF began. */
  readonly isRewritten: boolean;
  /** Set if the only file is a part of a bucket's log, which begins at this offset. */
  readonly logOffset?: number;
}

/** Every method throws DiskError. */
class DiskFile implements AofFile {
  readonly sizeBytes: number;
  readonly changedAtSecond: number;
  readonly #file: InputFile;
  /** The writes that a machine crash may have left only in the journal. */
  readonly #tail: JournalRecord | undefined;

  constructor(
    readonly path: string,
    readonly isBase: boolean,
  ) {
    this.#tail = isBase ? undefined : readJournalTail(path);
    // Commands never end in a zero byte, but an RDB may.
    const dataBytes = isBase ? undefined : sizeWithoutZeroTail(path);
    this.#file = new InputFile(path);
    const tailEnd = this.#tail === undefined ? 0 : this.#tail.from + this.#tail.bytes.length;
    this.sizeBytes = Math.max(dataBytes ?? this.#file.sizeBytes, tailEnd);
    this.changedAtSecond = Math.floor(changedAtMs(path) / 1000);
  }

  async *chunks(end = this.sizeBytes): AsyncGenerator<Uint8Array> {
    const tail = this.#tail;
    for (let at = 0; at < end;) {
      const isInTail = tail !== undefined && at >= tail.from && at < tail.from + tail.bytes.length;
      const limit = tail !== undefined && at < tail.from ? Math.min(end, tail.from) : end;
      const length = Math.min(SMALL_VALUE_BYTES, limit - at);
      const chunk = isInTail
        ? Uint8Array.from(tail.bytes.subarray(at - tail.from, at - tail.from + length))
        : this.#file.readAt(at, length);
      if (chunk.length === 0)
        throw new OperatorError(`${this.path} was truncated meanwhile. Use a copy of it.`);
      at += chunk.length;
      yield chunk;
      await untilSoon(); // reads are synchronous, so timers and signals need a turn
    }
  }

  close(): void {
    this.#file.close();
  }
}

export class DiskAof implements OpenAof {
  readonly files: DiskFile[] = [];
  readonly nodesConf: NodesConf | undefined;
  isRewritten = false;

  /** @param path a manifest or a single-file AOF. Throws an OperatorError or a DiskError. */
  constructor(readonly path: string) {
    this.nodesConf = readNodesConf(path);
  }

  /** Throws an OperatorError or a DiskError. Call `close` in either case. */
  open(): void {
    const { path, files } = this;
    if (!path.endsWith(MANIFEST_SUFFIX)) {
      files.push(new DiskFile(path, true));
      return;
    }
    try {
      const manifest = parseManifest(readByteText(path));
      this.isRewritten = manifest.baseSeq > 1;
      for (const part of partsOf(manifest))
        files.push(new DiskFile(join(dirname(path), toUnicode(part.name)), part === manifest.base));
    } catch (error) {
      throw error instanceof ManifestError ? new OperatorError(`${path}: ${error.message}`) : error;
    }
    if (files.length === 0)
      throw new OperatorError(`${path} lists no files: the node has not written its AOF yet`);
  }

  close(): void {
    for (const file of this.files) file.close();
  }
}
