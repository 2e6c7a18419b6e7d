// Reads the file a node keeps its data in, when the node starts. What is damaged, or holds what this server cannot, stops
// the start: data must not be lost by going on without it.
import type { Rdb } from "../../engine/rdb.ts";
import { nowMs } from "../../io/clock.ts";
import { DiskError, exists, InputFile } from "../../io/disk.ts";
import { isOffset, isReplId } from "../../replication/history.ts";
import {
  codecOf,
  isDatabase,
  KeyspaceSink,
  type KeyspaceParts,
  type KeyspaceSinkOptions,
} from "../../rdb/keyspace-sink.ts";
import { stagingDatabase } from "../../rdb/staging-databases.ts";
import { RdbError, RdbReader, type RdbKey } from "../../rdb/reader.ts";
import { STAGING_STREAM_FIELD, NEWER_THAN, type RdbOrigin } from "../../rdb/writer.ts";
import type { Config } from "../../config/config.ts";
import { cannotLoad, isDataError } from "./load-errors.ts";
import { type DataLoad, type Loaded, type LoadProgress, secondsSince, SteppedLoad } from "./stepped-load.ts";

/** Milliseconds between two lines of the log about a long load. */
const PROGRESS_INTERVAL_MS = 2000;

export interface LoadOptions {
  /** Keys that have expired are left out. */
  readonly isMaster: boolean;
  readonly verifiesChecksum: boolean;
  /** Whether a key is kept; each is that has not expired, unless told. */
  keeps?(entry: RdbKey): boolean;
  /** The history the file says its data is part of, before the first key. */
  onHistory(history: NonNullable<RdbOrigin["replication"]>): void;
  /** Takes the text of a library of functions. Throws an RdbError. */
  library?(code: Uint8Array): void;
  /** A key was left out; its bytes are the reader's. */
  expired(database: number, key: Uint8Array): void;
  notice(text: string): void;
}

/** `rdbchecksum`, unless DEBUG has checksums skipped. */
export const verifiesRdb = (config: Config, rdb: Rdb): boolean =>
  config.flag("rdbchecksum") && !rdb.skipsChecksums;

/** The load of one file. */
export class DumpLoad implements DataLoad {
  readonly #startedAtMs = nowMs();
  readonly #listener: DumpLoadListener;
  readonly #sink: KeyspaceSink;
  readonly #load: SteppedLoad;
  #progressLoggedAtMs = this.#startedAtMs;

  /** Throws DiskError. */
  constructor(
    private readonly path: string,
    parts: KeyspaceParts,
    private readonly options: LoadOptions,
  ) {
    this.#listener = new DumpLoadListener(parts, options, this.#startedAtMs);
    this.#sink = new KeyspaceSink(parts, this.#listener);
    // A backup that `redis-cli --rdb -` wrote has the mark of the replication stream after its end.
    const reader = new RdbReader(this.#sink, codecOf(parts.rdb), options.verifiesChecksum, () => {});
    this.#load = new SteppedLoad([{ source: new InputFile(path), reader }]);
  }

  get progress(): LoadProgress {
    const { loadedBytes, totalBytes } = this.#load;
    return { sinceMs: this.#startedAtMs, loadedBytes, totalBytes, usedMemory: this.#sink.usedMemory };
  }

  get loaded(): Loaded {
    return { keys: this.#sink.keys, expired: this.#listener.expired };
  }

  /** Goes on for a while; true = all is loaded. Throws StartError when it cannot be. */
  step(budgetUs?: number): boolean {
    try {
      if (!this.#load.step(budgetUs)) {
        this.#logProgress();
        return false;
      }
    } catch (error) {
      this.close();
      throw isDataError(error) ? cannotLoad(this.path, error.message) : error;
    }
    const { keys, expired } = this.loaded;
    this.options.notice(`Done loading RDB, keys loaded: ${keys}, keys expired: ${expired}.`);
    this.options.notice(`DB loaded from disk: ${secondsSince(this.#startedAtMs)} seconds`);
    return true;
  }

  /** Gives up what is not loaded yet. */
  close(): void {
    this.#load.close();
  }

  #logProgress(): void {
    if (nowMs() - this.#progressLoggedAtMs < PROGRESS_INTERVAL_MS) return;
    this.#progressLoggedAtMs = nowMs();
    const { loadedBytes, totalBytes } = this.#load;
    this.options.notice(`Loading ${this.path}: ${Math.floor((loadedBytes / totalBytes) * 100)}%`);
  }
}

/** @returns undefined when there is no file. Throws StartError when it cannot be read. */
export function openDump(path: string, parts: KeyspaceParts, options: LoadOptions): DumpLoad | undefined {
  try {
    return exists(path) ? new DumpLoad(path, parts, options) : undefined;
  } catch (error) {
    if (error instanceof DiskError) throw cannotLoad(path, error.message);
    throw error;
  }
}

/** More than the head of a file takes, bytes. */
const HEAD_BYTES = 4096;

/** The mark of the append-only file that a dump says it is newer than; undefined = none, or it cannot be read. */
export function readAofFingerprint(path: string): string | undefined {
  let mark: string | undefined;
  const stop = (): never => {
    throw new RdbError("end of the RDB header");
  };
  const aux = (name: string, value: string): void => {
    if (name === NEWER_THAN) mark = value;
  };
  try {
    const file = new InputFile(path);
    try {
      const codec = { longestString: HEAD_BYTES, crc64: () => 0n, decompress: () => undefined };
      const head = file.read(HEAD_BYTES) ?? new Uint8Array(0);
      new RdbReader({ aux, string: stop, collection: stop }, codec, false).feed(head);
    } finally {
      file.close();
    }
  } catch (error) {
    if (!(error instanceof DiskError || error instanceof RdbError)) throw error;
  }
  return mark;
}

class DumpLoadListener implements KeyspaceSinkOptions {
  expired = 0;
  readonly #auxFields = new Map<string, string>();
  #isHistoryReported = false;

  constructor(
    private readonly parts: KeyspaceParts,
    private readonly options: LoadOptions,
    private readonly startedAtMs: number,
  ) {}

  /** A replica keeps them all. */
  get keepsFromMs(): number | undefined {
    if (this.options.keeps !== undefined) return undefined;
    return this.options.isMaster ? this.startedAtMs : 0;
  }

  aux(name: string, value: string): void {
    this.#auxFields.set(name, value);
    if (name === "redis-ver") this.options.notice(`Loading RDB produced by version ${value}`);
    this.#reportHistory();
  }

  library(code: Uint8Array): void {
    this.options.library?.(code);
  }

  /** One that has expired meanwhile is left out, which is told. */
  shouldKeep(entry: RdbKey): boolean {
    const { expireAtMs, database, key } = entry;
    if (this.options.keeps?.(entry) === false) return false;
    if (!this.options.isMaster || expireAtMs === undefined || expireAtMs >= this.startedAtMs) return true;
    this.expired++;
    this.options.expired(database, key);
    return false;
  }

  /** As soon as all of it is known: the history. */
  #reportHistory(): void {
    const replId = this.#auxFields.get("repl-id");
    const offset = Number(this.#auxFields.get("repl-offset") ?? NaN);
    const database = Number(this.#auxFields.get("repl-stream-db") ?? NaN);
    if (this.#isHistoryReported || replId === undefined || !isReplId(replId)) return;
    if (!isOffset(offset) || !isDatabase(this.parts, database)) return;
    this.#isHistoryReported = true;
    const staging = stagingDatabase(this.#auxFields.get(STAGING_STREAM_FIELD));
    this.options.onHistory({ replId, offset, database: staging ?? database });
  }
}
