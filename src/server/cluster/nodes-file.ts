// nodes.conf and its journal. State that peers rely on, such as a vote, is fsynced to the file before it is
// sent. Per-slot changes by operators, which come by the thousand, go to the journal before the reply and to
// the file soon after. They survive a process crash immediately, and a power failure within a second.
import { monotonicMs } from "../../io/clock.ts";
import {
  directoryOf,
  DiskError,
  exists,
  readText,
  refuseSpecialFile,
  replaceFileSteps,
} from "../../io/disk.ts";
import { findOnDemandDirectory } from "../../io/files/on-demand-directory.ts";
import { BackgroundSteps, runBlocking, type SyncSteps } from "../../io/files/sync-steps.ts";
import { ClosedFile } from "../../io/files/tracked-file.ts";
import { Journal, readJournal } from "../../io/journal.ts";

/**
 * Delay between a journal write and the replacement of the file, and minimum time between such replacements.
 * A replacement takes three fsyncs, and more journal writes usually follow the first.
 */
const REPLACE_INTERVAL_MS = 1000;

export class NodesFile {
  readonly #journal: Journal;
  /** Replaces the file and the journal in an on-demand directory. */
  readonly #memory: { nodesConf?: string } | undefined;
  /**
   * The file's content. Undefined if it must be read again: a failed replacement may or may not have
   * happened.
   */
  #text: string | undefined;
  /** The journal's content, valid while `isBehind`. */
  #journalText = "";
  #isBehind = false;
  /** When the file was last replaced, or fell behind the journal. */
  #changedAtMs = 0;
  /** The text saved last; undefined if a failed write may have corrupted it. */
  #newest: string | undefined;
  #written: ClosedFile | undefined;
  readonly #background = new BackgroundSteps();
  /** The text of the running replacement, and whether the journal has received a newer one. */
  #replacement: { readonly text: string; isOutdated: boolean } | undefined;

  /**
   * @param isDurable false if the file need not outlive the process
   * @param clock monotonic, in milliseconds
   */
  constructor(
    private readonly path: string,
    private readonly isDurable: boolean,
    private readonly clock = monotonicMs,
  ) {
    this.#journal = new Journal(path);
    this.#memory = findOnDemandDirectory(directoryOf(path));
  }

  /** True if the newest text is not yet durable in the file. */
  get isBehind(): boolean {
    return this.#isBehind || this.#background.isRunning;
  }

  /** True if the file should be replaced now, provided that something has changed. */
  get isDue(): boolean {
    return !this.#background.isRunning && this.clock() - this.#changedAtMs >= REPLACE_INTERVAL_MS;
  }

  /** Compares the file with the last replacement. Reports nothing after a failed one, which must be retried anyway. */
  findChange(): string | undefined {
    return this.#written?.findChange();
  }

  /** Returns the newest saved text, or "" if there is none. Throws DiskError. */
  read(): string {
    if (this.#memory) return this.#memory.nodesConf ?? "";
    refuseSpecialFile(this.path); // reading a FIFO would block
    this.#text = undefined;
    const text = this.#fileText();
    const newest = readJournal(this.path, text);
    this.#isBehind = newest !== undefined;
    return (this.#newest = this.#journalText = newest ?? text);
  }

  /** Throws DiskError, and the previously saved text then remains valid. */
  replace(text: string): void {
    this.#background.abort();
    runBlocking(this.#replaceSteps(text));
  }

  /**
   * Like `replace`, without blocking. Requires `isDue`. `writeJournal` may be called meanwhile.
   * @param onFailed gets an error that occurs after the call, unless `replace` has superseded this replacement
   */
  replaceLater(text: string, onFailed: (error: Error) => void): void {
    this.#background.start(this.#replaceSteps(text), (error) => error && onFailed(error));
  }

  *#replaceSteps(text: string): SyncSteps {
    const replacement = (this.#replacement = { text, isOutdated: false });
    const beganAtMs = this.clock();
    const onRenamed = (): void => {
      this.#text = text;
      if (this.isDurable) this.#written = new ClosedFile(this.path);
    };
    this.#newest = this.#text = this.#written = undefined;
    try {
      if (this.#memory) this.#memory.nodesConf = text;
      else yield* replaceFileSteps(this.path, text, this.isDurable, onRenamed);
    } finally {
      this.#replacement = undefined;
    }
    this.#changedAtMs = replacement.isOutdated ? beganAtMs : this.clock();
    if (replacement.isOutdated) return;
    this.#newest = this.#text = text;
    this.#isBehind = false;
    yield* this.#journal.clearSteps(this.isDurable);
  }

  /**
   * Saves the text in the journal; `replace` must follow later. Skips an unchanged text: a master learns of a
   * lost slot from both the bus and the operator. A failed write may corrupt the previous record, so the file
   * is replaced instead. If that fails too, the previous record is rewritten into its allocated space. Throws
   * DiskError, and the previously saved text then remains valid.
   */
  writeJournal(text: string): void {
    if (text === this.#newest) return;
    if (this.#memory) return this.replace(text);
    this.#newest = undefined;
    try {
      this.#journal.write(text, this.#fileText(), this.#replacement?.text);
      if (this.#replacement !== undefined) this.#replacement.isOutdated = true;
      this.#newest = this.#journalText = text;
      if (!this.#isBehind) this.#changedAtMs = this.clock();
      this.#isBehind = true;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#replaceOrRestore(text);
    }
  }

  /** Opens the journal ahead of a latency-sensitive `writeJournal`. Throws DiskError. */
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

  close(): void {
    this.#background.abort();
    try {
      if (this.#isBehind) this.#journal.abort();
      else this.#journal.remove();
    } catch (error) {
      // A leftover journal does not match the file and is ignored.
      if (!(error instanceof DiskError)) throw error;
    }
  }
}
