// A journal that stores the latest content of a small, frequently changed file (the main file). Replacing the
// main file atomically takes milliseconds. The journal is a second file in the same directory, and
// overwriting it takes one system call and a few microseconds. Journaled content survives a process crash. It
// is guaranteed to survive a machine crash only once the main file has been replaced. The journal contains a
// single record:
//
//   <SHA-1 of the main file> <SHA-1 of the latest text> <its length, 10 digits>\n<latest text>[<SHA-1 of the next main file>]
//
// The last field is written while the main file is being replaced in the background. The record is valid only if the hash
// of its text matches, and one of the hashes of the main file. A record that was torn by a machine crash, or that predates the current
// main file, is ignored.
import { Buffer } from "node:buffer";
import { constants } from "node:fs";
import { attempt, exists, NO_FILE, refuseSpecialFile } from "./disk.ts";
import { FaultDomain, type Resource } from "./fault-domain.ts";
import { fileSync, type SyncSteps } from "./files/sync-steps.ts";
import { OpenFile } from "./files/tracked-file.ts";
import { digest } from "./hash.ts";
import { fs, openPrivate } from "./files/file-system.ts";

const HEAD = /^([0-9a-f]{40}) ([0-9a-f]{40}) (\d{10})\n/;
const HASH_BYTES = 40;
const HEAD_BYTES = HASH_BYTES + 1 + HASH_BYTES + 1 + 10 + 1;
const NOTHING = new Uint8Array(HASH_BYTES);

export const journalOf = (path: string): string => `${path}.journal`;

/**
 * Returns the latest text from the journal of `path`, or undefined if there is no valid record. Throws
 * DiskError.
 * @param text content of the main file
 */
export function readJournal(path: string, text: string): string | undefined {
  const journal = journalOf(path);
  if (!exists(journal)) return undefined;
  refuseSpecialFile(journal); // reading a pipe would block until it has a writer
  const bytes = attempt(journal, () => fs.readFileSync(journal));
  const [head, baseHash, expected, length] = HEAD.exec(bytes.toString("latin1", 0, 100)) ?? [];
  if (head === undefined) return undefined;
  const end = head.length + Number(length);
  const nextHash = bytes.toString("latin1", end, end + HASH_BYTES);
  if (end > bytes.length || ![baseHash, nextHash].includes(hashOf(text))) return undefined;
  const newest = bytes.toString("utf8", head.length, end);
  return hashOf(newest) === expected ? newest : undefined;
}

export class Journal implements Resource {
  readonly #domain = FaultDomain.current;
  #file = NO_FILE;
  #identity: OpenFile | undefined;
  /**
   * Cached content of the main file and its hash. Thousands of records may be written for the same content.
   */
  #baseText: string | undefined;
  #baseHash = "";
  /** Reusable buffer for building records. */
  #record = Buffer.alloc(0);
  /**
   * True if the journal has no record. Undefined while this is unknown, because an earlier process may have
   * left a record.
   */
  #isClear: boolean | undefined;
  #writeCount = 0;

  /** @param path path of the main file */
  constructor(private readonly path: string) {}

  /**
   * Opens the journal and hashes the main file in advance, so that the first `write` is fast. Throws
   * DiskError.
   * @param baseText content of the main file
   */
  prepare(baseText: string): void {
    if (baseText !== this.#baseText) {
      this.#baseText = baseText;
      this.#baseHash = hashOf(baseText);
    }
    this.#open();
  }

  /**
   * Records `text` as the latest content. Throws DiskError.
   * @param baseText content of the main file
   * @param nextText the content by which the main file is being replaced
   */
  write(text: string, baseText: string, nextText?: string): void {
    this.prepare(baseText);
    this.#isClear = false;
    this.#writeCount++;
    const maxBytes = HEAD_BYTES + 3 * text.length + HASH_BYTES; // UTF-8 needs at most 3 bytes per UTF-16 code unit
    if (this.#record.length < maxBytes) this.#record = Buffer.alloc(2 * maxBytes);
    const record = this.#record;
    const length = record.write(text, HEAD_BYTES);
    record.write(`${this.#baseHash} ${hashOf(text)} ${String(length).padStart(10, "0")}\n`, 0, "latin1");
    const end = HEAD_BYTES + length;
    this.#put(record, nextText === undefined ? end : end + record.write(hashOf(nextText), end, "latin1"));
  }

  /**
   * Invalidates the record. Call this method once the main file is up to date. Throws DiskError.
   * @param isDurable true to sync the journal. Without the sync, a power failure could bring back the old
   * record. That record would be applied again if the main file then has the content on which the record was
   * based.
   */
  *clearSteps(isDurable: boolean): SyncSteps {
    this.#isClear ??= !exists(journalOf(this.path));
    if (this.#isClear) return;
    const writeCount = this.#writeCount;
    try {
      this.#open();
      this.#put(NOTHING, NOTHING.length);
      if (isDurable) yield fileSync(this.#file, journalOf(this.path));
    } catch {
      if (writeCount === this.#writeCount) this.#remove();
    }
    this.#isClear = writeCount === this.#writeCount;
  }

  /** Deletes the journal. The main file must be up to date. */
  remove(): void {
    this.#domain?.disown(this);
    this.#remove();
  }

  abort(): void {
    const file = this.#file;
    this.#file = NO_FILE;
    if (file !== NO_FILE) fs.closeSync(file);
  }

  #remove(): void {
    this.abort();
    const journal = journalOf(this.path);
    attempt(journal, () => fs.rmSync(journal, { force: true }));
  }

  /** Opens the journal again if it was deleted or replaced. */
  #open(): void {
    if (this.#identity?.findChange(this.#file) !== undefined) this.abort();
    if (this.#file !== NO_FILE) return;
    const journal = journalOf(this.path);
    // Do not truncate: the existing record stays valid until it is overwritten.
    this.#file = attempt(journal, () => openPrivate(journal, constants.O_RDWR | constants.O_CREAT));
    this.#identity = new OpenFile(journal);
    this.#domain?.own(this);
  }

  #put(bytes: Uint8Array, length: number): void {
    attempt(journalOf(this.path), () => {
      for (let at = 0; at < length;) at += fs.writeSync(this.#file, bytes, at, length - at, at);
    });
  }
}

const hashOf = (text: string): string => digest("sha1", text);
