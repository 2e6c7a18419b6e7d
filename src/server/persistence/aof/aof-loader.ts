// Loads the AOF's files in order. Only the last non-empty file may end inside a command or in zeros, as
// after a crash, and is then truncated. Any other error stops the startup: continuing would lose data.
import { toUnicode } from "../../../base/byte-text.ts";
import { sizeWithoutZeroTail } from "../../../io/append-file/repair.ts";
import { steadyMs } from "../../../io/clock.ts";
import { DiskError, InputFile, truncate } from "../../../io/disk.ts";
import { crc32a } from "../../../io/hash.ts";
import type { AckState } from "../../../log/aof-ack-state.ts";
import { partsOf } from "../../../log/aof-manifest.ts";
import type { StreamPosition } from "../../../log/aof-position.ts";
import { AofError } from "../../../log/aof-scanner.ts";
import { endsWithCommand } from "../../../log/aof-tail.ts";
import { cannotLoad, describeDataError, isDataError } from "../load-errors.ts";
import { type DataLoad, type Loaded, type LoadProgress, secondsSince, SteppedLoad } from "../stepped-load.ts";
import type { AofFiles } from "./aof-files.ts";
import { AofCommandError, AofReplay, type AofReplayParts } from "./aof-replay.ts";

// Redis's phrases for these failures, which operators and monitoring rules search for.
const BAD_FORMAT = "Bad file format reading the append only file";
const UNEXPECTED_END = "Unexpected end of file reading the append only file";
const UNRECOVERABLE = "Unrecoverable error reading the append only file";

export class AofLoad implements DataLoad {
  readonly #startedAtMs = steadyMs();
  readonly #files: FileReader[] = [];
  readonly #load: SteppedLoad;

  /** Throws StartError if a file cannot be opened. */
  constructor(
    private readonly files: AofFiles,
    private readonly parts: AofReplayParts,
  ) {
    const listed = partsOf(files.manifest);
    for (const part of listed) {
      const label = `${part === files.manifest.base ? "base" : "incr"} file ${toUnicode(part.name)}`;
      this.#files.push(new FileReader(files.pathOf(part), label, parts, this.#files.at(-1)));
    }
    const opened: InputFile[] = [];
    try {
      for (const [i, file] of this.#files.entries()) {
        opened.push(new InputFile(file.path));
        // Commands never end in a zero byte, but a base in RDB format may.
        file.dataBytes =
          listed[i] === files.manifest.base ? opened[i]!.sizeBytes : sizeWithoutZeroTail(file.path);
      }
    } catch (error) {
      for (const file of opened) file.close();
      throw error instanceof DiskError ? toStartError(error.path, error) : error;
    }
    const last = this.#files.findLastIndex(({ dataBytes }) => dataBytes > 0);
    const firstTruncatable = Math.min(1, listed.length - 1); // a base with increments was complete
    for (const file of this.#files.slice(Math.max(last, firstTruncatable))) file.isLast = true;
    this.#load = new SteppedLoad(opened.map((source, i) => ({ source, reader: this.#files[i]! })));
  }

  get progress(): LoadProgress {
    const { loadedBytes, totalBytes } = this.#load;
    const usedMemory = this.#files[0]?.usedMemory ?? 0;
    return { sinceMs: this.#startedAtMs, loadedBytes, totalBytes, usedMemory };
  }

  get loaded(): Loaded {
    return { keys: this.#files.reduce((sum, { keys }) => sum + keys, 0), expired: 0 };
  }

  /** The replication position of the loaded data, according to the annotations. */
  get position(): StreamPosition | undefined {
    return this.#files.findLast(({ position }) => position !== undefined)?.position;
  }

  get ackState(): AckState | undefined {
    return this.#files.findLast(({ ackState }) => ackState !== undefined)?.ackState;
  }

  step(budgetUs?: number): boolean {
    try {
      if (!this.#load.step(budgetUs)) return false;
      this.files.migrateLegacyFile();
    } catch (error) {
      this.close();
      throw error instanceof DiskError ? toStartError(error.path, error) : error;
    }
    this.parts.log.notice(`DB loaded from append only file: ${secondsSince(this.#startedAtMs)} seconds`);
    return true;
  }

  close(): void {
    this.#load.close();
  }
}

/** Reads one file and converts its errors to StartErrors that name it. */
class FileReader extends AofReplay {
  /** All later files are empty. */
  isLast = false;
  /** The size without a zero-filled tail. */
  dataBytes = 0;
  #readBytes = 0;
  #startedAtMs: number | undefined;

  constructor(
    readonly path: string,
    private readonly label: string,
    parts: AofReplayParts,
    previous: FileReader | undefined,
  ) {
    super(parts, previous);
  }

  override feed(bytes: Uint8Array): void {
    this.#startedAtMs ??= steadyMs();
    const data = bytes.subarray(0, Math.max(0, this.dataBytes - this.#readBytes));
    this.#readBytes += bytes.length;
    this.#attempt(() => super.feed(data));
  }

  override finish(): void {
    this.#attempt(() => {
      super.finish();
      if (this.#readBytes > this.dataBytes) this.onTruncated(this.dataBytes);
    });
    const seconds = secondsSince(this.#startedAtMs ?? steadyMs());
    this.parts.log.notice(`DB loaded from ${this.label}: ${seconds} seconds`);
  }

  protected onTruncated(validBytes: number, argumentAt?: number): void {
    const { config, log } = this.parts;
    const location = `${this.path}, at byte ${validBytes}`;
    if (!this.isLast) throw cannotLoad(location, "the truncated file is not the last file", UNEXPECTED_END);
    if (argumentAt !== undefined && endsWithCommand(crc32a, this.#readFrom(argumentAt))) {
      const reason = `the length before byte ${argumentAt} exceeds the file, although complete commands follow. Back up the file. Then correct that length, or truncate the file to ${validBytes} bytes if a crash has cut off a value that contains commands`;
      throw cannotLoad(location, reason, BAD_FORMAT);
    }
    if (!config.flag("aof-load-truncated")) {
      const reason =
        "the last command or transaction is incomplete. To discard it, back up the file and set aof-load-truncated yes";
      throw cannotLoad(location, reason, UNEXPECTED_END);
    }
    log.warn(`!!! Warning: short read while loading the AOF file ${this.path}!!!`);
    log.warn(`!!! Truncating the AOF ${this.path} at offset ${validBytes} !!!`);
    truncate(this.path, validBytes);
    this.#readBytes = validBytes;
  }

  #readFrom(offset: number): Uint8Array {
    using file = new InputFile(this.path);
    return file.readAt(offset, this.dataBytes - offset);
  }

  #attempt(run: () => void): void {
    try {
      run();
    } catch (error) {
      throw toStartError(this.path, error);
    }
  }
}

function toStartError(path: string, error: unknown): unknown {
  // Suggest no repair: `redis-check-aof --fix` deletes everything after the offset, even if it merely does
  // not know the format.
  if (error instanceof AofError) {
    const headline = error instanceof AofCommandError ? UNRECOVERABLE : BAD_FORMAT;
    return cannotLoad(`${path}, at byte ${error.offset}`, error.message, headline);
  }
  return isDataError(error) ? cannotLoad(path, describeDataError(error), UNRECOVERABLE) : error;
}
