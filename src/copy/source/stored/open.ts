// Opens stored data as a source of keys: a backup directory, a single RDB file, AOFs, or a prefix in a bucket.
import { basename, dirname } from "node:path";
import type { OperatorUi } from "../../../admin/operator-ui.ts";
import { byteText } from "../../../base/byte-text.ts";
import { sizeText } from "../../../base/numbers.ts";
import { OperatorError } from "../../../client/errors.ts";
import {
  changedAtMs,
  DiskError,
  exists,
  InputFile,
  isFile,
  pathAndReasonOf,
  refuseSpecialFile,
} from "../../../io/disk.ts";
import { RdbError } from "../../../rdb/errors.ts";
import { parseHeader, RDB_HEADER_BYTES } from "../../../rdb/header.ts";
import { isBucketUrl, openBucket } from "../../bucket-url.ts";
import type { KeySink, StoredSource } from "../../model.ts";
import { AOF_ADVICE } from "../rdb-keys.ts";
import type { ValueDecoder } from "../values.ts";
import type { StopPoint } from "./aof/cut.ts";
import { findAofs } from "./aof/discovery.ts";
import { DirectoryFiles } from "./backup-files.ts";
import { StoredBackup } from "./backup.ts";
import { openPrefix } from "./bucket.ts";
import { MANIFEST_NAME } from "./manifest.ts";
import { isGzip, readHead, readRdbFile } from "./rdb-file.ts";

/** The first RDB version that ends with a checksum. */
const CHECKSUM_VERSION = 5;
const CHECKSUM_BYTES = 8;
/** A command, an annotation, or a line of a manifest. */
const AOF_START = /^(\*\d+\r\n|#(TS:|CRC:|UNLOGGED)|(\xef\xbb\xbf)?file \S.* seq \d)/;

/**
 * Like `openStored`, but also accepts an `s3://` URL, or AOFs, which it replays. Rejects with an OperatorError, a
 * DiskError or a BucketError.
 * @param stop default: each AOF is replayed to its end
 */
export async function openPaths(
  paths: readonly string[],
  stop: StopPoint | undefined,
  decoder: ValueDecoder,
  ui: OperatorUi,
): Promise<StoredSource> {
  if (paths.some(isBucketUrl)) {
    if (paths.length > 1) throw new OperatorError("an s3:// URL must be the only source");
    return openPrefix(await openBucket(paths[0]!), stop, decoder, ui);
  }
  const found = paths.map(findAofs);
  const other = paths.find((_, i) => found[i]!.length === 0);
  if (other === undefined) {
    const { openAofs } = await import("./aof/source.ts"); // loads the whole server
    return openAofs(found.flat(), stop, decoder, ui);
  }
  const source = openStored(other, decoder);
  if (paths.length === 1 && stop === undefined) return source;
  const feature = stop === undefined ? "several sources" : "--before-flush and --until";
  throw new OperatorError(`${feature} work only with AOFs, and ${other} is a backup or an RDB file`);
}

/** Throws an OperatorError if the path is neither an RDB file nor a complete backup. */
export function openStored(path: string, decoder: ValueDecoder): StoredSource {
  try {
    if (!exists(path)) throw new OperatorError(`${path} does not exist`);
    if (basename(path) === MANIFEST_NAME)
      throw new OperatorError(`${path} is only a part of a backup. Name its directory: ${dirname(path)}`);
    refuseSpecialFile(path); // a pipe cannot be read twice
    return isFile(path) ? new StoredRdb(path, decoder) : new StoredBackup(new DirectoryFiles(path), decoder);
  } catch (error) {
    if (error instanceof RdbError) throw new OperatorError(`${path}: ${error.message}`);
    throw error instanceof DiskError ? new OperatorError(pathAndReasonOf(error)) : error;
  }
}

class StoredRdb implements StoredSource {
  readonly description: string;
  readonly sizeBytes: number;
  fingerprint = "";
  #readBytes = 0;
  readonly #stamp: string;

  constructor(
    private readonly path: string,
    private readonly decoder: ValueDecoder,
  ) {
    using file = new InputFile(path);
    this.sizeBytes = file.sizeBytes;
    const head = readHead(file, path);
    if (AOF_START.test(byteText(head)) || (head.length === 0 && path.endsWith(".aof")))
      throw new OperatorError(`${path} is a part of an AOF, not an RDB file. ${AOF_ADVICE}`);
    if (head.length <= RDB_HEADER_BYTES) throw new RdbError("truncated, or not an RDB file");
    const version = parseHeader(head, true);
    const checksum = file.readAt(file.sizeBytes - CHECKSUM_BYTES, CHECKSUM_BYTES);
    this.#stamp = stampOf(file);
    const hasChecksum = isGzip(file) || (version >= CHECKSUM_VERSION && checksum.some((byte) => byte !== 0));
    const warning = hasChecksum ? "" : ", no checksum: altered values cannot be detected";
    this.description = `${path} (RDB version ${version}, ${sizeText(file.sizeBytes)}${warning})`;
  }

  pointOf(): string {
    return `as in the file, which was last modified at ${new Date(changedAtMs(this.path)).toISOString()}`;
  }

  get fraction(): number {
    return this.#readBytes / this.sizeBytes;
  }

  async read(sink: KeySink): Promise<void> {
    this.#readBytes = 0;
    // A server replaces its file with every save. The stamp shows that before the sink receives any key.
    if (this.#readStamp() !== this.#stamp) throw this.#changed();
    const sha256 = await readRdbFile(this.path, this.decoder, sink, (bytes) => (this.#readBytes += bytes));
    if (this.fingerprint !== "" && sha256 !== this.fingerprint) throw this.#changed();
    this.fingerprint = sha256;
  }

  #readStamp(): string {
    using file = new InputFile(this.path);
    return stampOf(file);
  }

  #changed(): OperatorError {
    return new OperatorError(`${this.path} has changed since it was checked. Use a copy of the file.`);
  }
}

/** Returns the size and the last bytes, which are the checksum if the file has one. */
const stampOf = (file: InputFile): string =>
  `${file.sizeBytes} ${file.readAt(Math.max(0, file.sizeBytes - CHECKSUM_BYTES), CHECKSUM_BYTES).join()}`;
