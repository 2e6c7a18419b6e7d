// The newest text of a small file whose own text may be a little older. Replacing a file whole costs the disk some
// milliseconds; its journal, a file beside it, is written over in place, in one call to the system, and costs some
// microseconds. What is in it outlives this process from then on; it outlives the machine once the file is replaced.
//
//   <SHA-1 of the file's text> <SHA-1 of the newest text> <length of that, 10 digits>\n<newest text>
//
// It counts only beside the very text it was written for, and only whole: a record that a machine's crash tore, or that
// the file has overtaken, is as if it were not there.
import { Buffer } from "node:buffer";
import { closeSync, constants, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { attempt, exists, NO_FILE, refuseSpecialFile } from "./disk.ts";
import { FaultDomain, type Resource } from "./fault-domain.ts";
import { syncData } from "./files/fsync.ts";
import { digest } from "./hash.ts";

const HEAD = /^([0-9a-f]{40}) ([0-9a-f]{40}) (\d{10})\n/;
const HEAD_BYTES = 40 + 1 + 40 + 1 + 10 + 1;
const NOTHING = new Uint8Array(40);

export const journalOf = (path: string): string => `${path}.journal`;

/**
 * What the journal of a file says, where it counts. Throws DiskError.
 * @param text what the file itself says
 */
export function readJournal(path: string, text: string): string | undefined {
  const journal = journalOf(path);
  if (!exists(journal)) return undefined;
  refuseSpecialFile(journal); // reading a pipe would wait for somebody to write into it
  const bytes = attempt(journal, () => readFileSync(journal));
  const [head, follows, expected, length] = HEAD.exec(bytes.toString("latin1", 0, 100)) ?? [];
  if (head === undefined || follows !== hashOf(text)) return undefined;
  const end = head.length + Number(length);
  if (end > bytes.length) return undefined;
  const newest = bytes.toString("utf8", head.length, end);
  return hashOf(newest) === expected ? newest : undefined;
}

export class Journal implements Resource {
  readonly #domain = FaultDomain.current;
  #file = NO_FILE;
  /** What the file said when its hash was needed last, and the hash: thousands of records may follow one text. */
  #follows: string | undefined;
  #followsHash = "";
  /** Where records are put together: they come by the thousand. */
  #record = Buffer.alloc(0);
  /** undefined = not known: a process before this one may have left something. */
  #isClear: boolean | undefined;

  /** @param path of the file whose journal it is */
  constructor(private readonly path: string) {}

  /** Does what the first record would have to wait for. Throws DiskError. @param follows as for `write` */
  prepare(follows: string): void {
    if (follows !== this.#follows) {
      this.#follows = follows;
      this.#followsHash = hashOf(follows);
    }
    this.#open();
  }

  /**
   * Throws DiskError.
   * @param follows what the file itself says
   */
  write(text: string, follows: string): void {
    this.prepare(follows);
    this.#isClear = false;
    const longest = HEAD_BYTES + 3 * text.length; // no character takes more bytes
    if (this.#record.length < longest) this.#record = Buffer.alloc(2 * longest);
    const record = this.#record;
    const length = record.write(text, HEAD_BYTES);
    record.write(`${this.#followsHash} ${hashOf(text)} ${String(length).padStart(10, "0")}\n`, 0, "latin1");
    this.#put(record, HEAD_BYTES + length);
  }

  /**
   * The file says it all now. Throws DiskError.
   * @param isLasting sync the journal: after a power failure its old record would apply again if the file has its old text
   */
  clear(isLasting = false): void {
    this.#isClear ??= !exists(journalOf(this.path));
    if (this.#isClear) return;
    try {
      this.#put(NOTHING, NOTHING.length);
      if (isLasting) syncData(this.#file);
    } catch {
      this.#remove();
    }
    this.#isClear = true;
  }

  /** For good, the file being up to date. */
  remove(): void {
    this.#domain?.disown(this);
    this.#remove();
  }

  abort(): void {
    const file = this.#file;
    this.#file = NO_FILE;
    if (file !== NO_FILE) closeSync(file);
  }

  #remove(): void {
    this.abort();
    const journal = journalOf(this.path);
    attempt(journal, () => rmSync(journal, { force: true }));
  }

  #open(): void {
    if (this.#file !== NO_FILE) return;
    const journal = journalOf(this.path);
    // What is there counts until it is written over.
    this.#file = attempt(journal, () => openSync(journal, constants.O_RDWR | constants.O_CREAT, 0o644));
    this.#domain?.own(this);
  }

  #put(bytes: Uint8Array, length: number): void {
    this.#open();
    attempt(journalOf(this.path), () => {
      for (let at = 0; at < length;) at += writeSync(this.#file, bytes, at, length - at, at);
    });
  }
}

const hashOf = (text: string): string => digest("sha1", text);
