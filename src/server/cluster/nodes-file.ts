// nodes.conf and its journal. What is promised to others is in the file, on disk, before it is on the wire. What
// operators change slot by slot, some thousand times in a row, is in the journal before they are answered, and in the
// file soon after: it outlives this process at once, and the machine within a second.
import { monotonicMs } from "../../io/clock.ts";
import { DiskError, exists, readText, refuseSpecialFile, replaceFile } from "../../io/disk.ts";
import { Journal, readJournal } from "../../io/journal.ts";

/**
 * What is in the journal alone is put on disk so long after it got there, and the file is replaced so often at most: that holds
 * everybody, and who has just saved something briefly is in a hurry.
 */
const REPLACE_INTERVAL_MS = 1000;

export class NodesFile {
  readonly #journal: Journal;
  /** What the file says; undefined = to be read: a replacement that failed may have been made or not. */
  #text: string | undefined;
  /** What the journal says, where it counts. */
  #journalText = "";
  #isBehind = false;
  /** When the file was replaced, or has come to be behind. */
  #changedAtMs = 0;
  /** The text saved last; undefined = it may be spoilt. */
  #newest: string | undefined;

  /**
   * @param isDurable false = what is saved is gone with this process anyway
   * @param clock milliseconds; it never goes back
   */
  constructor(
    private readonly path: string,
    private readonly isDurable: boolean,
    private readonly clock = monotonicMs,
  ) {
    this.#journal = new Journal(path);
  }

  /** Something is in the journal alone. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** It is time to replace the file, should there be anything new. */
  get isDue(): boolean {
    return this.clock() - this.#changedAtMs >= REPLACE_INTERVAL_MS;
  }

  /** The newest text; empty when there is none. Throws DiskError. */
  read(): string {
    refuseSpecialFile(this.path); // reading a pipe would wait for somebody to write into it
    this.#text = undefined;
    const text = this.#fileText();
    const newest = readJournal(this.path, text);
    this.#isBehind = newest !== undefined;
    return (this.#newest = this.#journalText = newest ?? text);
  }

  /** Throws DiskError; what was saved last still holds then. */
  replace(text: string): void {
    this.#newest = this.#text = undefined;
    replaceFile(this.path, text, this.isDurable);
    this.#newest = this.#text = text;
    this.#isBehind = false;
    this.#changedAtMs = this.clock();
    this.#journal.clear(this.isDurable);
  }

  /**
   * Saves it for the time being: `replace` is due. A record that could not be written may have spoilt the one before, so
   * the file must take it then; or, where the file takes nothing either, the one before is written again: the disk has
   * its bytes already. What says nothing new is saved: the bus and an operator tell a master of one slot lost, both.
   * Throws DiskError; what was saved last still holds then.
   */
  writeJournal(text: string): void {
    if (text === this.#newest) return;
    this.#newest = undefined;
    try {
      this.#journal.write(text, this.#fileText());
      this.#newest = this.#journalText = text;
      if (!this.#isBehind) this.#changedAtMs = this.clock();
      this.#isBehind = true;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#replaceOrRestore(text);
    }
  }

  /** `writeJournal` will be called, by somebody who is in a hurry. Throws DiskError. */
  prepare(): void {
    this.#journal.prepare(this.#fileText());
  }

  #fileText(): string {
    return (this.#text ??= exists(this.path) ? readText(this.path) : "");
  }

  #replaceOrRestore(text: string): void {
    try {
      this.replace(text);
    } catch (error) {
      if (this.#isBehind) this.#journal.write(this.#journalText, this.#fileText());
      throw error;
    }
  }

  /** The node stops; what was saved stays. */
  close(): void {
    try {
      if (this.#isBehind) this.#journal.abort();
      else this.#journal.remove();
    } catch (error) {
      // It stays, and does not count.
      if (!(error instanceof DiskError)) throw error;
    }
  }
}
