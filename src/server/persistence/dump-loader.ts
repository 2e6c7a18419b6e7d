// Loads the RDB file. Corrupt or unsupported data stops the startup, because continuing would lose data.
import type { Rdb } from "../../engine/rdb.ts";
import { keyTimeMs, steadyMs } from "../../io/clock.ts";
import { DiskError, exists, InputFile } from "../../io/disk.ts";
import { KEYDB_EXPIRIES_LOST, KEYDB_EXPIRY_FIELD } from "../../rdb/foreign-formats.ts";
import type { RdbKey } from "../../rdb/sink.ts";
import { isOffset, isReplId } from "../../replication/history.ts";
import {
  codecOf,
  type IndexLoader,
  isDatabase,
  KeyspaceSink,
  type KeyspaceParts,
  type KeyspaceSinkOptions,
} from "../../rdb/keyspace-sink.ts";
import { stagingDatabase } from "../../rdb/staging-databases.ts";
import { RdbError, SkippableDataError } from "../../rdb/errors.ts";
import { RdbReader } from "../../rdb/reader.ts";
import { ACK_STATE_FIELD, STAGING_STREAM_FIELD, NEWER_THAN, type RdbOrigin } from "../../rdb/writer.ts";
import type { Config } from "../../config/config.ts";
import { cannotLoad, describeDataError, isDataError } from "./load-errors.ts";
import { type DataLoad, type Loaded, type LoadProgress, secondsSince, SteppedLoad } from "./stepped-load.ts";

const SKIP_HINT =
  "To load the rest, start a server in an empty directory and copy this file into it with 'slotmesh restore --skip-unsupported'";

/** Interval between progress lines in the log. */
const PROGRESS_INTERVAL_MS = 2000;

export interface LoadOptions {
  /** A master skips expired keys. */
  readonly isMaster: boolean;
  readonly verifiesChecksum: boolean;
  /** Filters the keys. Default: keep all that have not expired. */
  keeps?(entry: RdbKey): boolean;
  /** Receives the file's replication history before the first key, and again if the file overrides it. */
  onHistory(history: NonNullable<RdbOrigin["replication"]>): void;
  /** Receives the source of a function library. Throws RdbError. */
  library?(code: Uint8Array): void;
  readonly indexes?: IndexLoader;
  /** Called for a skipped key. `key` is valid only during the call. */
  expired(database: number, key: Uint8Array): void;
  notice(text: string): void;
}

export const verifiesRdb = (config: Config, rdb: Rdb): boolean =>
  config.flag("rdbchecksum") && !rdb.skipsChecksums;

class DumpLoad implements DataLoad, KeyspaceSinkOptions {
  readonly mayParkKeys = true;
  readonly #startedAtMs = steadyMs();
  readonly #liveFromMs = keyTimeMs();
  readonly #auxFields = new Map<string, string>();
  readonly #sink: KeyspaceSink;
  readonly #load: SteppedLoad;
  #expired = 0;
  #reportedReplId: string | undefined;
  #progressLoggedAtMs = this.#startedAtMs;

  /** Throws DiskError. */
  constructor(
    private readonly path: string,
    private readonly keyspace: KeyspaceParts,
    private readonly options: LoadOptions,
  ) {
    this.#sink = new KeyspaceSink(keyspace, this);
    // A backup from `redis-cli --rdb -` ends with the replication EOF mark, so ignore trailing bytes.
    const reader = new RdbReader(this.#sink, codecOf(keyspace.rdb), options.verifiesChecksum, () => {});
    this.#load = new SteppedLoad([{ source: new InputFile(path), reader }]);
  }

  get progress(): LoadProgress {
    const { loadedBytes, totalBytes } = this.#load;
    return { sinceMs: this.#startedAtMs, loadedBytes, totalBytes, usedMemory: this.#sink.usedMemory };
  }

  get loaded(): Loaded {
    return { keys: this.#sink.keys, expired: this.#expired };
  }

  step(budgetUs?: number): boolean {
    try {
      if (!this.#load.step(budgetUs)) {
        this.#logProgress();
        return false;
      }
    } catch (error) {
      this.close();
      if (!isDataError(error)) throw error;
      const failure = cannotLoad(this.path, describeDataError(error));
      if (error instanceof SkippableDataError) failure.message += `. ${SKIP_HINT}`;
      throw failure;
    }
    const { keys, expired } = this.loaded;
    this.options.notice(`Done loading RDB, keys loaded: ${keys}, keys expired: ${expired}.`);
    this.options.notice(`DB loaded from disk: ${secondsSince(this.#startedAtMs)} seconds`);
    return true;
  }

  close(): void {
    this.#load.close();
  }

  /** A replica keeps expired keys. */
  get keepsFromMs(): number | undefined {
    if (this.options.keeps !== undefined) return undefined;
    return this.options.isMaster ? this.#liveFromMs : 0;
  }

  aux(name: string, value: string): void {
    if (name === KEYDB_EXPIRY_FIELD && !this.#auxFields.has(name)) this.options.notice(KEYDB_EXPIRIES_LOST);
    this.#auxFields.set(name, value);
    if (name === "redis-ver") this.options.notice(`Loading RDB produced by version ${value}`);
    if (name === "valkey-ver") this.options.notice(`Loading RDB produced by Valkey version ${value}`);
    this.#reportHistory();
  }

  library(code: Uint8Array): void {
    this.options.library?.(code);
  }

  get indexes(): IndexLoader | undefined {
    return this.options.indexes;
  }

  shouldKeep(entry: RdbKey): boolean {
    const { expireAtMs, database, key } = entry;
    if (this.options.keeps?.(entry) === false) return false;
    if (!this.options.isMaster || expireAtMs === undefined || expireAtMs >= this.#liveFromMs) return true;
    this.#expired++;
    this.options.expired(database, key);
    return false;
  }

  /** Reports the replication history as soon as all its fields were read. */
  #reportHistory(): void {
    const replId = this.#auxFields.get("repl-id");
    const offset = Number(this.#auxFields.get("repl-offset") ?? NaN);
    const database = Number(this.#auxFields.get("repl-stream-db") ?? NaN);
    if (replId === this.#reportedReplId || replId === undefined || !isReplId(replId)) return;
    if (!isOffset(offset) || !isDatabase(this.keyspace, database)) return;
    this.#reportedReplId = replId;
    const staging = stagingDatabase(this.#auxFields.get(STAGING_STREAM_FIELD), database);
    const ackText = this.#auxFields.get(ACK_STATE_FIELD);
    this.options.onHistory({ replId, offset, database: staging ?? database, ackText });
  }

  #logProgress(): void {
    if (steadyMs() - this.#progressLoggedAtMs < PROGRESS_INTERVAL_MS) return;
    this.#progressLoggedAtMs = steadyMs();
    const { loadedBytes, totalBytes } = this.#load;
    this.options.notice(`Loading ${this.path}: ${Math.floor((loadedBytes / totalBytes) * 100)}%`);
  }
}

/** Returns undefined if the file does not exist. Throws StartError if it cannot be opened. */
export function openDump(path: string, parts: KeyspaceParts, options: LoadOptions): DataLoad | undefined {
  try {
    return exists(path) ? new DumpLoad(path, parts, options) : undefined;
  } catch (error) {
    if (error instanceof DiskError) throw cannotLoad(path, error.message);
    throw error;
  }
}

/** Large enough for the RDB's aux fields. */
const HEAD_BYTES = 4096;

interface RdbHeader {
  /** NaN if the file is unreadable or has no creation time. */
  readonly createdSeconds: number;
  /** The fingerprint of the AOF that this file supersedes. */
  readonly newerThan: string | undefined;
}

export function readRdbHeader(path: string): RdbHeader {
  const fields = new Map<string, string>();
  const stop = (): never => {
    throw new RdbError("end of the RDB header");
  };
  const aux = (name: string, value: string): void => void fields.set(name, value);
  try {
    using file = new InputFile(path);
    const codec = {
      longestString: HEAD_BYTES,
      crc64: () => 0n,
      decompress: () => undefined,
      typeOfByte: stop,
      canLoadModule: stop,
    };
    const head = file.read(HEAD_BYTES) ?? new Uint8Array(0);
    new RdbReader({ aux, string: stop, collection: stop }, codec, false).feed(head);
  } catch (error) {
    if (!(error instanceof DiskError || error instanceof RdbError)) throw error;
  }
  return {
    createdSeconds: Number(fields.get("ctime")),
    newerThan: fields.get(NEWER_THAN),
  };
}
