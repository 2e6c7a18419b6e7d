// The file `<appendfilename>.position`. A clean shutdown records in it where the AOF ends in the replication
// history, so that the next start can continue with a partial resynchronization:
//
//   SHA-1 of the following bytes \n  JSON header \n  the end of the backlog
//
// The manifest does not list the file, so other programs ignore it. The header identifies each AOF file by
// inode, size and modification time. The position is therefore void once any program has changed, replaced or
// copied the AOF. The change time is left out, because container runtimes change the owner at every mount.
import { byteText, bytesOf } from "../../../base/byte-text.ts";
import { joinBytes } from "../../../base/copies.ts";
import {
  contentVersionOf,
  DiskError,
  exists,
  InputFile,
  problemOf,
  remove,
  replaceFile,
} from "../../../io/disk.ts";
import { digest } from "../../../io/hash.ts";
import type { Log } from "../../../io/serving/log.ts";
import { partsOf } from "../../../log/aof-manifest.ts";
import type { PreviousId } from "../../../replication/history.ts";
import type { AofFiles } from "./aof-files.ts";

/** The most bytes of the backlog that are saved. More would delay the shutdown. */
export const MAX_SAVED_BACKLOG_BYTES = 16 << 20;

const FORMAT = 1;
const LF = 10;
const CHECKSUM_LINE_BYTES = 41;

/** The place of a dataset in the replication history. */
export interface ReplicationPosition {
  readonly replId: string;
  readonly previousIds: readonly PreviousId[];
  readonly offset: number;
  /** The database that is selected in the master's stream. */
  readonly database: number;
  /** Reveals keys that were in memory but not in the AOF, such as those of DEBUG POPULATE. */
  readonly keyCount: number;
  /** The bytes of the stream that end at `offset`, for replicas that stopped earlier than this node. */
  readonly backlog: Uint8Array;
}

interface Header extends Omit<ReplicationPosition, "backlog"> {
  readonly format: number;
  readonly files: string;
}

export class PositionFile {
  constructor(
    private readonly files: AofFiles,
    private readonly log: Log,
  ) {}

  /** Call once the AOF is complete and closed. The file is not synced: its loss only costs a full sync. */
  save({ backlog, ...position }: ReplicationPosition): void {
    const problem = problemOf(() => {
      const header: Header = { format: FORMAT, files: this.#identifyFiles(), ...position };
      const content = joinBytes([bytesOf(`${JSON.stringify(header)}\n`), backlog]);
      replaceFile(this.#path, joinBytes([bytesOf(checksumLine(content)), content]), false);
    });
    if (problem === undefined)
      this.log.notice(`Saved the replication position ${position.replId}:${position.offset} with the AOF.`);
    else this.log.warn(`Cannot save the replication position: ${problem.path}: ${problem.reason}`);
  }

  /** Deletes the file, and returns its position if that belongs to the AOF. Call before the AOF is opened. */
  take(): ReplicationPosition | undefined {
    try {
      if (!exists(this.#path)) return undefined;
      const bytes = this.#read();
      remove(this.#path);
      return this.#parse(bytes);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return this.#ignore(`${error.path}: ${error.reason}`);
    }
  }

  get #path(): string {
    return this.files.pathOf({ name: `${this.files.name}.position` });
  }

  /** Throws DiskError. */
  #read(): Uint8Array {
    using file = new InputFile(this.#path);
    return file.read(Math.min(file.sizeBytes, 2 * MAX_SAVED_BACKLOG_BYTES)) ?? new Uint8Array(0);
  }

  /** Throws DiskError. */
  #parse(bytes: Uint8Array): ReplicationPosition | undefined {
    const content = bytes.subarray(CHECKSUM_LINE_BYTES);
    const isIntact = byteText(bytes.subarray(0, CHECKSUM_LINE_BYTES)) === checksumLine(content);
    const end = content.indexOf(LF);
    const header = isIntact ? parseHeader(byteText(content.subarray(0, end))) : undefined;
    if (header === undefined) return this.#ignore("its file is damaged or has an unknown format");
    if (header.files !== this.#identifyFiles())
      return this.#ignore("the AOF was changed or copied after the shutdown");
    return { ...header, backlog: content.subarray(end + 1) };
  }

  #ignore(reason: string): undefined {
    this.log.notice(`Ignoring the saved replication position: ${reason}`);
    return undefined;
  }

  /** Throws DiskError. */
  #identifyFiles(): string {
    const { files } = this;
    return partsOf(files.manifest)
      .map((part) => contentVersionOf(files.pathOf(part)))
      .join(" ");
  }
}

const checksumLine = (content: Uint8Array): string => `${digest("sha1", content)}\n`;

function parseHeader(text: string): Header | undefined {
  try {
    const header = JSON.parse(text) as Header;
    return header.format === FORMAT ? header : undefined;
  } catch {
    return undefined;
  }
}
